"""Boots Debian 12 with systemd under QEMU's software emulation, on a bridge without an uplink."""

import os
import socket
import subprocess
import sys
from pathlib import Path

import downloads
from traffic import wait_for

ADDRESSES = {"n1": "192.0.2.1", "n2": "192.0.2.2", "n3": "192.0.2.3"}
SHELL_PORT = 2000
TIMEOUT_S = 600
GUEST_FILES = {
    "etc/hosts": "127.0.0.1 localhost\n" + "".join(f"{address} {name}\n" for name, address in ADDRESSES.items()),
    # systemd.setenv on the kernel's command line sets ADDRESS.
    "etc/systemd/system/test-network.service": """
        [Unit]
        Before=network-online.target
        [Service]
        Type=oneshot
        ExecStart=modprobe --all virtio_pci virtio_net
        ExecStart=ip address add ${ADDRESS}/24 dev eth0
        ExecStart=ip link set eth0 up
    """,
    "etc/systemd/system/test-shell.socket": f"""
        [Socket]
        ListenStream={SHELL_PORT}
        Accept=yes
    """,
    # Reads a script from the connection, and writes its output and then a line with its exit status.
    "etc/systemd/system/test-shell@.service": """
        [Service]
        StandardInput=socket
        ExecStart=:bash -c 'bash -e -o pipefail -c "$(cat)" </dev/null 2>&1; status=$?; echo; echo -n $status'
    """,
}


def run(*command: str | Path) -> None:
    subprocess.run(command, check=True)


def guest_system() -> Path:
    return downloads.debian("guest", "bookworm", "--include=systemd systemd-sysv dbus sudo kmod iproute2 openssl")


def emulator() -> Path:
    """Returns a root file system with QEMU and the guest's kernel, so that neither is installed on the host."""
    return downloads.debian("qemu", "bookworm", "--variant=extract", "--include=qemu-system-x86 linux-image-cloud-amd64 libc-bin base-files")


def isolate() -> None:
    """Fills the cache, then runs this program again in new namespaces. The machines end when the program does."""
    if "--isolated" not in sys.argv:
        guest_system()
        emulator()
        os.execvp("unshare", ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", sys.executable, *sys.argv, "--isolated"])
    run("ip", "link", "add", "guests", "up", "type", "bridge")
    run("ip", "address", "add", "192.0.2.254/24", "dev", "guests")


def create_machines(scratch: Path, files: Path) -> list[Machine]:
    """Creates a machine for each address, with a copy of `files` in /opt."""
    qemu = scratch / "qemu"
    guest = scratch / "guest"
    for folder, archive in ((qemu, emulator()), (guest, guest_system())):
        folder.mkdir()
        run("tar", "--numeric-owner", "-C", folder, "-xf", archive)
    (qemu / "dev/net").mkdir(parents=True)
    run("cp", "--archive", "/dev/net/tun", qemu / "dev/net")
    [modules] = qemu.glob("lib/modules/*")
    (qemu / f"boot/vmlinuz-{modules.name}").rename(qemu / "kernel")
    modules.parent.rename(guest / "usr/lib/modules")
    run("chroot", guest, "depmod", modules.name)
    run("cp", "--recursive", "--no-target-directory", files, guest / "opt")
    for path, text in GUEST_FILES.items():
        (guest / path).write_text(text)
    for name in ADDRESSES:
        run("mkfs.ext4", "-q", "-d", guest, qemu / f"{name}.disk", "4G")
        run("ip", "tuntap", "add", name, "mode", "tap")
        run("ip", "link", "set", name, "master", "guests", "up")
    return [Machine(name, qemu) for name in ADDRESSES]


class Machine:
    def __init__(self, name: str, qemu: Path) -> None:
        self.name = name
        self.address = ADDRESSES[name]
        self._qemu = qemu

    def boot(self) -> None:
        # The kernel has a built-in NVMe driver, so it needs no initrd.
        options = f"""
            -accel tcg -cpu max -m 1536 -nodefaults -display none -serial stdio -no-reboot -kernel /kernel
            -drive id=disk,file=/{self.name}.disk,format=raw,if=none,cache=unsafe -device nvme,drive=disk,serial=disk
            -nic tap,ifname={self.name},script=no,downscript=no,model=virtio-net-pci,mac=52:54:00:00:00:0{self.name[-1]}
        """.split()
        kernel_options = f"""
            root=/dev/nvme0n1 rootwait rw console=ttyS0 quiet panic=-1 mitigations=off no_timer_check
            systemd.hostname={self.name} systemd.setenv=ADDRESS={self.address} systemd.show_status=0
            systemd.wants=test-network.service systemd.wants=test-shell.socket systemd.mask=getty.target
        """.split()
        command = ["chroot", str(self._qemu), "/usr/bin/qemu-system-x86_64", *options, "-append", " ".join(kernel_options)]
        self._process = subprocess.Popen(command, stdin=subprocess.DEVNULL)
        self.wait_until("true")

    def cut_power(self) -> None:
        """Stops the machine immediately. It loses every write that is still in its page cache."""
        self._process.kill()
        self._process.wait()

    def attempt(self, script: str) -> tuple[bool, str]:
        """Runs the script as root, without a terminal or input. Returns whether it succeeded, and its output."""
        assert self._process.poll() is None, f"{self.name} is not running"
        with socket.create_connection((self.address, SHELL_PORT), TIMEOUT_S) as shell:
            shell.sendall(script.encode())
            shell.shutdown(socket.SHUT_WR)
            output, _, status = shell.makefile().read().rpartition("\n")
        return status == "0", output.strip()

    def run(self, script: str) -> str:
        succeeded, output = self.attempt(script)
        if not succeeded:
            _, journal = self.attempt("journalctl --unit engage --lines 30")
            raise AssertionError(f"this script failed on {self.name}:\n{script}\n{output}\n{journal}")
        return output

    def wait_until(self, script: str) -> None:
        try:
            wait_for(f"`{script}` on {self.name}", lambda: self.attempt(script)[0], TIMEOUT_S)
        except AssertionError:
            # The last attempt reports the output and the journal.
            self.run(script)

    def write(self, path: str, text: str) -> None:
        self.run(f"cat >{path} <<'END'\n{text}\nEND")

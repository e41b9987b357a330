"""Runs the `docker` or `kubernetes` stage in a disposable system that has its own namespaces and no uplink.

    ENGAGE_BIN=target/debug/engage python3 tests/deploy/sandbox.py kubernetes [TEST...]

The sandbox's root is an unprivileged user outside, so the engines cannot change the host's cgroups, firewall or mounts.
"""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import downloads
import inputs

OUTSIDE_UID = 1_000_000


def copy_inputs(root: Path, stage: str) -> None:
    """Puts the checkout in /current and the release in /released, each with its binary."""
    files = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=inputs.ROOT, text=True)
    for name in files.split("\0"):
        if (inputs.ROOT / name).is_file():
            (root / "current" / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(inputs.ROOT / name, root / "current" / name)
    inputs.export_released(root / "released")
    shutil.copy(inputs.current_binary(), root / "current/engage")
    shutil.copy(inputs.released_binary(), root / "released/engage")
    shutil.copy(downloads.base_image(), root / "base.tar")
    if stage == "kubernetes":
        shutil.copytree(downloads.kubernetes(), root / "usr/local/bin")
    subprocess.run(["chown", "-R", f"{OUTSIDE_UID}:{OUTSIDE_UID}", root], check=True)


def run_inside(root: Path, command: list[str]) -> int:
    # Only a process outside a user namespace can map a range of IDs. This shell holds the namespace until its input ends.
    with subprocess.Popen(["unshare", "--user", "sh", "-c", "echo && cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout and holder.stdout.readline(), "cannot create a user namespace"
        for name in ("uid_map", "gid_map"):
            Path(f"/proc/{holder.pid}/{name}").write_text(f"0 {OUTSIDE_UID} 65536")
        enter = ["nsenter", "--user", f"--target={holder.pid}", "unshare", "--mount", "--net", "--pid", "--ipc", "--uts", "--kill-child"]
        environment = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root"}
        with downloads.sandbox_system().open("rb") as archive:
            return subprocess.call([*enter, "current/tests/deploy/sandbox-init", *command], cwd=root, env=environment, stdin=archive)


def main(stage: str, *tests: str) -> int:
    if os.geteuid() != 0:
        raise SystemExit(f"the {stage} stage needs root to create its namespaces")
    with tempfile.TemporaryDirectory(prefix="engage-sandbox-") as folder:
        root = Path(folder)
        copy_inputs(root, stage)
        status = run_inside(root, ["python3", "-u", f"/current/tests/deploy/{stage}_stage.py", *tests])
        if status != 0:
            logs = inputs.CACHE / f"{stage}-logs"
            shutil.rmtree(logs, ignore_errors=True)
            shutil.copytree(root / "var/log", logs, symlinks=True)
            print(f"the logs are in {logs}", file=sys.stderr)
        return status


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))

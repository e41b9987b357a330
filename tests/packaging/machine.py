"""A fresh Debian in a folder, with the package installed; or, where that can't be had, the package unpacked."""

from __future__ import annotations

import os
import pathlib
import re
import shutil
import subprocess
import tempfile

CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "engage-packaging"


def run(*command: str, env: dict[str, str] | None = None) -> str:
    """What it printed on both."""
    done = subprocess.run(command, env={**os.environ, **(env or {})}, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode:
        raise RuntimeError(f"{' '.join(command)} ended with {done.returncode}:\n{done.stdout[-3000:]}")
    return done.stdout


def fresh_system(root: pathlib.Path) -> bool:
    """A small Debian of this machine's own release, in that folder. False: it can't be had here."""
    if os.getuid() != 0 or not shutil.which("mmdebstrap"):
        print("SKIPPED: the installation into a fresh Debian, which takes root and mmdebstrap; the package is only unpacked")
        return False
    release = re.findall(r"^VERSION_CODENAME=(\w+)", pathlib.Path("/etc/os-release").read_text(), re.MULTILINE)
    if not release:
        print("SKIPPED: the installation into a fresh Debian, since this machine has none; the package is only unpacked")
        return False
    kept = CACHE / f"{release[0]}.tar"
    if not kept.exists():
        print(f"fetching a fresh Debian {release[0]}, which is then kept in {kept}", flush=True)
        CACHE.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as folder:
            try:
                run("mmdebstrap", "--variant=minbase", release[0], f"{folder}/fresh.tar")
            except RuntimeError as error:
                print(f"SKIPPED: the installation into a fresh Debian, which can't be fetched; the package is only unpacked\n{str(error)[-500:]}")
                return False
            os.replace(f"{folder}/fresh.tar", kept)
    run("tar", "-C", str(root), "-xf", str(kept))
    return True


class Machine:
    """Where the package is, and how its commands are run."""

    def __init__(self, root: pathlib.Path, package: str) -> None:
        self.root = root
        self.is_whole = fresh_system(root)
        if self.is_whole:
            shutil.copy(package, root / "engage.deb")
            said = run("chroot", str(root), "dpkg", "-i", "/engage.deb", env={"DEBIAN_FRONTEND": "noninteractive"})
            assert "installed, not started. Next:" in said, said
        else:
            run("dpkg-deb", "-x", package, str(root))
            # Unpacking does not run postinst, which creates the configuration.
            shutil.copy(root / "usr/share/engage/engage.toml", root / "etc/engage")

    def command(self, command: list[str], user: str = "") -> list[str]:
        """The same where it is only unpacked: with the paths that lead there."""
        if self.is_whole:
            return ["chroot", *([f"--userspec={user}:{user}"] if user else []), str(self.root), *command]
        return [f"{self.root}{word}" if word.startswith(("/usr/", "/etc/")) else word for word in command]

    def engage(self, *words: str, env: dict[str, str] | None = None) -> str:
        return run(*self.command(["/usr/bin/engage", *words]), env={**self.place(), **(env or {})})

    def place(self) -> dict[str, str]:
        return {} if self.is_whole else {"ENGAGE_NODE__DATA_DIR": f"{self.root}/var/lib/engage"}

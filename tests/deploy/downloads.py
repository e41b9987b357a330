"""Builds the root file systems and installs the programs that the container stages need. Both are cached."""

import hashlib
import os
import subprocess
import tempfile
from pathlib import Path

from inputs import CACHE

ENGINES = "containerd runc docker.io docker-cli docker-buildx docker-compose containernetworking-plugins"
TOOLS = "iptables iproute2 busybox-static curl git openssl python3"


def cached(name: str, *inputs: str) -> Path:
    """Returns a path in the cache that changes with the inputs."""
    CACHE.mkdir(parents=True, exist_ok=True)
    return CACHE / f"{name}-{hashlib.sha256(' '.join(inputs).encode()).hexdigest()[:8]}"


def debian(name: str, suite: str, *options: str) -> Path:
    """Returns a tar archive of a minimal Debian system."""
    archive = cached(name, suite, *options)
    if not archive.exists():
        print(f"building {archive.name}", flush=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
            os.chmod(scratch, 0o755)
            command = ["unshare", "--mount", "--pid", "--fork", "--mount-proc", "mmdebstrap", "--quiet", "--mode=root", "--variant=minbase", "--dpkgopt=force-unsafe-io"]
            command += [f"--dpkgopt=path-exclude=/usr/share/{folder}/*" for folder in ("doc", "locale", "man")]
            subprocess.run([*command, *options, suite, f"{scratch}/root.tar"], check=True, env={**os.environ, "TMPDIR": scratch})
            os.rename(f"{scratch}/root.tar", archive)
    return archive


def sandbox_system() -> Path:
    """Returns the system on which the engines run."""
    return debian("machine", "trixie", f"--include={ENGINES} {TOOLS}")


def base_image() -> Path:
    """Returns the stand-in for debian:bookworm-slim. Its apt source is a folder with the packages that the images install."""
    hook = """set -e
        APT_CONFIG="$MMDEBSTRAP_APT_CONFIG" apt-get install --yes --download-only ca-certificates nginx
        mkdir "$1/opt/packages" && cd "$1/opt/packages"
        mv "$1"/var/cache/apt/archives/*.deb . && dpkg-scanpackages . >Packages
        echo 'deb [trusted=yes] file:/opt/packages ./' >"$1/etc/apt/sources.list"
    """
    return debian("base", "bookworm", f"--customize-hook={hook}")


def kubernetes() -> Path:
    """Returns the folder with the programs of Kubernetes, etcd, CoreDNS and Helm."""
    packages = [f"kubernetes-{part}=1.34.3" for part in ("server", "node", "client")] + ["kubernetes-helm=4.2.0", "etcd=3.4.16", "coredns=1.8.4"]
    prefix = cached("kubernetes", *packages)
    if not (prefix / "installed").exists():
        subprocess.run(["micromamba", "create", "--yes", "--quiet", "--prefix", prefix, "--channel", "conda-forge", *packages], check=True)
        (prefix / "installed").touch()
    return prefix / "bin"

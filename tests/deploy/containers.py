"""Runs commands in the sandbox, starts Docker, and builds the images."""

import os
import shlex
import subprocess
import sys
import time
import tomllib
from collections.abc import Callable
from pathlib import Path

import manual
from inputs import ROOT
from traffic import Traffic, wait_for

if not Path("/run/engage-sandbox").exists():
    raise SystemExit("this stage runs only in its sandbox; hint: use .ci/full or tests/deploy/sandbox.py")

IMAGE = "engage:" + tomllib.loads((ROOT / "Cargo.toml").read_text())["package"]["version"]
RELEASED_IMAGE = "engage:released"


def shell(script: str, stdin: str = "", check: bool = True) -> subprocess.CompletedProcess[str]:
    """Runs a script, and logs it with its output."""
    with open("/var/log/commands", "a", buffering=1) as log:
        log.write(f"{time.strftime('%T')} $ {script}\n")
        result = subprocess.run(["bash", "-euo", "pipefail", "-c", script], input=stdin, capture_output=True, text=True, timeout=900, check=False)
        log.write(result.stdout + result.stderr)
    assert not check or result.returncode == 0, f"{script}\nexited with {result.returncode}:\n{result.stdout}{result.stderr}"
    return result


def output(script: str) -> str:
    return shell(script).stdout.strip()


def wait_for_success(script: str) -> None:
    wait_for(script, lambda: shell(script, check=False).returncode == 0)


def start(command: str) -> subprocess.Popen[bytes]:
    """Starts a daemon, which ends with the sandbox at the latest."""
    arguments = shlex.split(command)
    with open(f"/var/log/{arguments[0]}.log", "ab") as log:
        return subprocess.Popen(arguments, stdout=log, stderr=log)


def run_tests(*tests: Callable[[], None]) -> None:
    """Runs the tests that the command line names, or all of them."""
    by_name = {test.__name__: test for test in tests}
    for name in sys.argv[1:] or by_name:
        print(f"{time.strftime('%T')} {name}")
        by_name[name]()


def run_steps(traffic: Traffic, *steps: Callable[[Traffic], None]) -> None:
    """Runs the steps on one cluster, and checks all confirmed deliveries after each."""
    for step in steps:
        print(f"{time.strftime('%T')}   {step.__name__}")
        step(traffic)
        traffic.verify()
        print(f"{'':13}{len(traffic.published)} deliveries verified; {len(traffic.failed_publishes)} publishes failed, and the slowest took {traffic.slowest_publish_s:.2f} s")
        for failure in traffic.failed_publishes[:5]:
            print(f"{'':15}{failure}")


def start_docker() -> subprocess.Popen[bytes]:
    os.environ["XDG_RUNTIME_DIR"] = "/run"
    daemon = start("dockerd --rootless --host unix:///run/docker.sock --iptables=false --ip6tables=false --ip-forward=false")
    wait_for_success("docker info")
    return daemon


def base_images(dockerfile: Path) -> list[str]:
    return [line.split()[1] for line in dockerfile.read_text().splitlines() if line.startswith("FROM ")]


def build_stand_in(name: str, instructions: str) -> None:
    shell(f"docker build --tag {name} -", f"FROM stand-in\n{instructions}")


def build_images() -> None:
    """Builds both versions. Every base image is created first, so that Docker never looks for a registry."""
    shell("docker import --change 'ENV PATH=/usr/sbin:/usr/bin:/sbin:/bin' /base.tar stand-in")
    cargo = r"RUN printf '#!/bin/sh\ninstall -D engage target/release/engage\n' >/usr/bin/cargo && chmod +x /usr/bin/cargo"
    for source in (ROOT, Path("/released")):
        rust, debian = base_images(source / "Dockerfile")
        build_stand_in(rust, f"ENV COMPRESSION=none\n{cargo}")
        shell(f"docker tag stand-in {debian}")
    # The manual's command reads the commit.
    shell("git init && git -c user.name=test -c user.email=test@localhost commit --allow-empty --message test")
    shell(manual.command("install", "Docker", "docker build"))
    shell(f"docker build --tag {RELEASED_IMAGE} /released && docker image inspect {IMAGE}")

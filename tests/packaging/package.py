#!/usr/bin/env python3
"""Makes the Debian package, installs it into a fresh Debian, starts the node there as its unit does, and has it do its job: publish, connect, outcome.

    ENGAGE_BIN=target/debug/engage tests/packaging/package.py

As root and with mmdebstrap it is a real installation, in a folder; the fresh system is kept for the next time in ~/.cache. Else the package is only unpacked, and says so.
"""

from __future__ import annotations

import contextlib
import json
import pathlib
import re
import shlex
import socket
import sys
import tempfile
from collections.abc import Iterator

sys.dont_write_bytecode = True

import nodes
import pods
from machine import Machine, run


def unit(machine: Machine) -> dict[str, str]:
    lines = (machine.root / "lib/systemd/system/engage.service").read_text().splitlines()
    return dict(line.split("=", 1) for line in lines if "=" in line and not line.startswith("#"))


@contextlib.contextmanager
def service_manager(path: pathlib.Path) -> Iterator[socket.socket]:
    """Where a service tells systemd how it is."""
    with contextlib.closing(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)) as listener:
        listener.bind(str(path))
        path.chmod(0o777)
        listener.settimeout(60)
        yield listener


def until_notified(manager: socket.socket, text: str) -> str:
    """Returns all notifications up to the first that contains `text`."""
    received = ""
    while text not in received:
        received += manager.recv(4096).decode()
    return received


def reload(machine: Machine, node: nodes.Program) -> None:
    """Runs ExecReload as systemd does. The fresh system has no procps."""
    settings = unit(machine)
    assert node.process is not None
    pid = str(node.process.pid)
    command = [pid if word == "$MAINPID" else word for word in shlex.split(settings["ExecReload"])]
    run(*machine.command(command, user=settings["User"]), env={"MAINPID": pid})
    nodes.wait_for("the node did not receive SIGHUP", lambda: "received SIGHUP" in node.said())


def judge_files(machine: Machine) -> None:
    root = machine.root
    assert re.fullmatch(r"engage \S+ \(\S+\)\n", machine.engage("--version")), machine.engage("--version")
    run("bash", "-n", str(root / "usr/share/bash-completion/completions/engage"))
    for path in ("usr/share/man/man1/engage.1.gz", "usr/share/man/man1/engage-join.1.gz", "usr/share/doc/engage/docs/operating/cluster.md", "usr/share/doc/engage/ops/alerts.yml"):
        assert (root / path).exists(), f"{path} is not in the package"
    config = machine.root / "etc/engage/engage.toml"
    assert "is valid" in machine.engage("check", "/etc/engage/engage.toml")
    # Beyond loopback it wants secrets, and says which. Nothing is started.
    (root / "tmp").mkdir(exist_ok=True)
    (root / "tmp/public.toml").write_text(config.read_text().replace('listen = "127.0.0.1:7400"', 'listen = "0.0.0.0:7400"'))
    try:
        machine.engage("check", "/tmp/public.toml" if machine.is_whole else f"{root}/tmp/public.toml")
    except RuntimeError as error:
        assert "auth.api_keys" in str(error), error
    else:
        raise AssertionError("a public address without secrets is taken for valid")


def judge_image(machine: Machine) -> None:
    """In a container a file of the operator's counts, and without one the image's does."""
    env = nodes.image_environment()
    # The package's own file is for loopback, where it takes no secrets.
    assert "is valid" in machine.engage("check", "/etc/engage/engage.toml", env=env)
    assert env == {"ENGAGE_CONFIG": "/etc/engage/engage.toml"}, env
    (machine.root / "tmp/container.toml").write_text((nodes.ROOT / "packaging/container.toml").read_text())
    file = "/tmp/container.toml" if machine.is_whole else f"{machine.root}/tmp/container.toml"
    secrets = {"ENGAGE_AUTH__JWT_SECRET": nodes.Node.SECRET, "ENGAGE_AUTH__API_KEYS": f"checks:{nodes.Node.KEY}:admin"}
    assert "is valid" in machine.engage("check", file, env=secrets)


def judge_advice(machine: Machine) -> None:
    """The check that the package tells people to run finds what its service could not read, and looks for relative paths where that does."""
    told = re.search(r"runuser .+? engage check \S+", (nodes.ROOT / "packaging/debian/postinst").read_text())
    assert told, "the package says how to check a configuration"
    if not machine.is_whole:
        return
    command = machine.command(told[0].split())
    assert "is valid" in run(*command)
    config = machine.root / "etc/engage/engage.toml"
    before = config.read_text()
    (machine.root / "var/lib/engage/cert.pem").write_text("-----BEGIN CERTIFICATE-----\n")
    key = machine.root / "etc/engage/key.pem"
    key.write_text("-----BEGIN PRIVATE KEY-----\n")
    key.chmod(0o600)
    config.write_text(before.replace("[http]\n", '[http]\ntls_cert = "cert.pem"\ntls_key = "/etc/engage/key.pem"\n'))
    try:
        run(*command)
    except RuntimeError as error:
        assert "http.tls_key" in str(error) and "http.tls_cert" not in str(error), error
    else:
        raise AssertionError("a key that is root's alone is taken for one that the service could read")
    finally:
        config.write_text(before)
        key.unlink()
        (machine.root / "var/lib/engage/cert.pem").unlink()


def judge_service(machine: Machine, folder: pathlib.Path) -> None:
    """As systemd would, but for the sandbox: as the unit's user, by its command, with its signals."""
    settings = unit(machine)
    assert settings["Type"] == "notify"
    start = re.findall(r"^START=(.+)$", (machine.root / "etc/default/engage").read_text(), re.MULTILINE)
    command = settings["ExecStart"].replace("$START", start[0]).split()
    port, cluster_port = nodes.free_ports(2)
    inside = "/tmp/notify" if machine.is_whole else f"{machine.root}/tmp/notify"
    env = {"ENGAGE_HTTP__LISTEN": f"127.0.0.1:{port}", "ENGAGE_CLUSTER__LISTEN": f"127.0.0.1:{cluster_port}", "NOTIFY_SOCKET": inside, **machine.place()}
    node = nodes.Program(machine.command(command, user=settings["User"]), folder / "node.log", env)
    local = ["--config", "/etc/engage/engage.toml"]
    listen = {"ENGAGE_HTTP__LISTEN": env["ENGAGE_HTTP__LISTEN"]}
    device = nodes.Program(machine.command(["/usr/bin/engage", "connect", "--user", "ann", "--device", "phone", "--ack", *local]), folder / "device.log", {**listen, **machine.place()})
    with service_manager(machine.root / "tmp/notify") as manager:
        try:
            node.start()
            try:
                assert b"READY=1" in manager.recv(4096)
            except TimeoutError:
                raise AssertionError(f"it is not ready after a minute:\n{node.said()}") from None
            device.start()
            nodes.wait_for("the device is not connected", lambda: "caught_up" in device.said())
            machine.engage("publish", "--user", "ann", "--id", "hello", "--payload", '{"title":"Hello, Ann"}', *local, env=listen)
            nodes.wait_for("the device was not offered it", lambda: '"type":"confirm"' in device.said())
            secrets = (machine.root / "var/lib/engage/secrets.toml").read_text()
            key = secrets.split('key = "', 1)[1].split('"', 1)[0]
            outcomes = json.loads(nodes.get(port, "/v1/outcomes?outcome=completed", key)[1])["outcomes"]
            assert [outcome["id"] for outcome in outcomes] == ["hello"], outcomes

            reload(machine, node)
            assert nodes.get(port, "/healthz")[0] == 200, "it lives on after a reload"
            assert node.stop(float(settings["TimeoutStopSec"])) == 0, node.said()
            assert b"STOPPING=1" in manager.recv(4096)
        except (AssertionError, TimeoutError):
            print(node.said()[-3000:])
            raise
        finally:
            device.end()
            node.end()


def judge_bootstrap(folder: pathlib.Path) -> None:
    """Starts three bootstrap nodes one after another. As with `systemctl start`, each start waits for READY=1."""
    ports = nodes.free_ports(6)
    with contextlib.ExitStack() as stack:
        started = []
        for index in range(3):
            node = nodes.Node(folder, f"bootstrap{index + 1}", ports[index], ports[3:], ports[3 + index])
            path = folder / node.name / "notify"
            node.env["NOTIFY_SOCKET"] = str(path)
            stack.callback(node.end)
            manager = stack.enter_context(service_manager(path))
            node.start()
            try:
                notified = until_notified(manager, "READY=1")
            except TimeoutError:
                raise AssertionError(f"the start of {node.name} blocks:\n{node.said()}") from None
            if index < 2:
                assert "STATUS=not serving yet" in notified, notified
            started.append((node, manager))
        for node, manager in started[:2]:
            until_notified(manager, "STATUS=serving")
            nodes.wait_for(f"{node.name} is not ready", node.is_ready)


def judge_removal(machine: Machine) -> None:
    if machine.is_whole:
        run("chroot", str(machine.root), "dpkg", "--purge", "engage")
        assert not (machine.root / "usr/bin/engage").exists() and not (machine.root / "etc/engage/engage.toml").exists()
        assert (machine.root / "var/lib/engage/secrets.toml").exists(), "what the node has kept is nobody's but the operator's to delete"


def main() -> int:
    with tempfile.TemporaryDirectory() as folder:
        place = pathlib.Path(folder)
        place.chmod(0o755)
        # Neither stripped nor packed small: it is only tried.
        package = run(str(nodes.ROOT / "packaging/deb"), str(nodes.binary()), folder, env={"COMPRESSION": "none", "KEEP_SYMBOLS": "1"}).strip()
        (place / "root").mkdir()
        machine = Machine(place / "root", package)
        judge_files(machine)
        judge_image(machine)
        judge_advice(machine)
        judge_service(machine, place)
        judge_bootstrap(place)
        pods.judge(machine, place)
        judge_removal(machine)
        where = "installed into a fresh Debian" if machine.is_whole else "unpacked"
        print(f"the package was {where}, and its node did its job")
    return 0


if __name__ == "__main__":
    sys.exit(main())

"""Nodes, and other programs, that a check starts on free ports of loopback and ends again, by their ids."""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import pathlib
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]


def binary() -> pathlib.Path:
    """The program that ENGAGE_BIN names."""
    return pathlib.Path(os.environ["ENGAGE_BIN"]).resolve()


def image_environment() -> dict[str, str]:
    """What the Dockerfile sets for whatever runs in a container."""
    shipped = (ROOT / "Dockerfile").read_text().split("\nFROM ")[-1]
    return dict(pair.split("=", 1) for line in shipped.splitlines() if line.startswith("ENV ") for pair in line.split()[1:])


# Open until the process exits, so that the kernel gives their ports to no other process.
RESERVATIONS: list[socket.socket] = []


def free_ports(count: int) -> list[int]:
    """Reserves ports. The sockets never listen, so a server that sets SO_REUSEADDR can bind the same ports."""
    sockets = [socket.socket() for _ in range(count)]
    for each in sockets:
        each.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        each.bind(("127.0.0.1", 0))
    RESERVATIONS.extend(sockets)
    return [each.getsockname()[1] for each in sockets]


def wait_for(what: str, is_so: Callable[[], Any], seconds: float = 60) -> Any:
    """Until it is so. What fails meanwhile is not so."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError, http.client.HTTPException, ValueError, LookupError):
            if so := is_so():
                return so
        time.sleep(0.1)
    raise TimeoutError(f"after {seconds:.0f} s: {what}")


def get(port: int, path: str, key: str = "", method: str = "GET", body: Any = None, host: str = "127.0.0.1", timeout_s: float = 10) -> tuple[int, str]:
    connection = http.client.HTTPConnection(host, port, timeout=timeout_s)
    with contextlib.closing(connection):
        headers = {"Accept": "application/json", "Content-Type": "application/json", **({"Authorization": f"Bearer {key}"} if key else {})}
        connection.request(method, path, None if body is None else json.dumps(body), headers)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()


def call(port: int, path: str, method: str = "GET", body: Any = None, host: str = "127.0.0.1") -> Any:
    """What a node answers that has our key; an error is an `OSError`."""
    status, text = get(port, path, Node.KEY, method, body, host)
    if status >= 300:
        raise OSError(f"{method} {path}: {status} {text}")
    return json.loads(text) if text else None


class Program:
    """One process, and its log."""

    def __init__(self, command: Sequence[str], log: pathlib.Path, env: dict[str, str] | None = None) -> None:
        self.command, self.log, self.env = list(command), log, {"PATH": os.environ["PATH"], **(env or {})}
        self.process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(self.command, env=self.env, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.log.parent)

    def stop(self, seconds: float = 60) -> int:
        """SIGTERM, and what it ended with."""
        assert self.process is not None, "it runs"
        self.process.terminate()
        return self.process.wait(seconds)

    def end(self) -> None:
        """Whatever it does."""
        if self.process is not None and self.process.poll() is None:
            self.process.send_signal(signal.SIGTERM)
            try:
                self.process.wait(10)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()

    def said(self) -> str:
        return self.log.read_text(errors="replace")


class Node(Program):
    """One of a cluster that makes itself by one command. What they need on a machine that has much else to do is longer times between them."""

    KEY = "packaging-checks-key"
    SECRET = "a secret of the packaging checks, for loopback"

    def __init__(self, folder: pathlib.Path, name: str, port: int, members: Sequence[int], cluster_port: int) -> None:
        self.name, self.port = name, port
        (folder / name).mkdir()
        env = {
            "ENGAGE_NODE__NAME": name,
            "ENGAGE_NODE__DATA_DIR": str(folder / name / "data"),
            "ENGAGE_HTTP__LISTEN": f"127.0.0.1:{port}",
            "ENGAGE_CLUSTER__LISTEN": f"127.0.0.1:{cluster_port}",
            "ENGAGE_CLUSTER__SECRET": self.SECRET,
            "ENGAGE_HTTP__SHUTDOWN_GRACE": "5s",
            "ENGAGE_CLUSTER__SHARDS": "4",
            "ENGAGE_CLUSTER__LEASE": "20s",
            "ENGAGE_CLUSTER__HEARTBEAT": "300ms",
            "ENGAGE_CLUSTER__ELECTION_TIMEOUT_MIN": "1s",
            "ENGAGE_CLUSTER__ELECTION_TIMEOUT_MAX": "1500ms",
            "ENGAGE_AUTH__JWT_SECRET": self.SECRET,
            "ENGAGE_AUTH__API_KEYS": f"checks:{self.KEY}:admin",
        }
        founders = [f"127.0.0.1:{member}" for member in members]
        super().__init__([str(binary()), "join", "--expect", str(len(members)), *founders], folder / name / "log", env)

    def is_ready(self) -> bool:
        return get(self.port, "/readyz")[0] == 200

    def call(self, path: str, method: str = "GET", body: Any = None) -> Any:
        return call(self.port, path, method, body)


@contextlib.contextmanager
def cluster(folder: pathlib.Path, count: int, env: dict[str, str] | None = None) -> Iterator[list[Node]]:
    """So many nodes, ready, with a replica of every shard on each."""
    ports = free_ports(2 * count)
    members = ports[count:]
    nodes = [Node(folder, f"n{index + 1}", ports[index], members, members[index]) for index in range(count)]
    try:
        for node in nodes:
            node.env.update(env or {})
            node.start()
        for node in nodes:
            wait_for(f"{node.name} is not ready; it said:\n{node.said()[-2000:]}", node.is_ready)
        wait_for("not every shard has all its replicas", lambda: all(len(shard["voters"]) == count for shard in nodes[0].call("/v1/cluster")["shards"]))
        yield nodes
    finally:
        for node in nodes:
            node.end()

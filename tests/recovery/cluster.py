"""Runs nodes on the hosts of a `Network`, with the default timeouts."""

import contextlib
import json
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import nodes as packaging
from network import Network
from traffic import wait_for

HTTP_PORT = 7400


class Node(packaging.Program):
    """Node 1 creates the cluster, and the others join it."""

    def __init__(self, folder: Path, number: int, binary: Path, settings: dict[str, str]) -> None:
        self.number = number
        self.binary = str(binary)
        self.name = f"n{number}"
        self.host = f"10.1.{number}.2"
        env = {
            "ENGAGE_NODE__NAME": self.name,
            "ENGAGE_NODE__DATA_DIR": str(folder / self.name),
            "ENGAGE_HTTP__LISTEN": f"{self.host}:{HTTP_PORT}",
            "ENGAGE_HTTP__SHUTDOWN_GRACE": "0s",
            "ENGAGE_CLUSTER__LISTEN": f"10.0.0.{number}:7401",
            "ENGAGE_CLUSTER__SECRET": packaging.Node.SECRET,
            "ENGAGE_AUTH__JWT_SECRET": packaging.Node.SECRET,
            "ENGAGE_AUTH__API_KEYS": f"checks:{packaging.Node.KEY}:admin",
            # `load.add_outcomes` sends each user's acks without a pause.
            "ENGAGE_LIMITS__MESSAGES_PER_SECOND": "1000",
        }
        overrides = {name: value for name, value in os.environ.items() if name.startswith(("ENGAGE_CLUSTER__", "ENGAGE_LOG__"))}
        arguments = ["serve"] if number == 1 else ["join", "10.0.0.1:7401"]
        super().__init__(["ip", "netns", "exec", self.name, self.binary, *arguments], folder / f"{self.name}.log", env | settings | overrides)

    def call(self, path: str, body: object = None, key: str = packaging.Node.KEY) -> Any:
        """Sends a GET, or a POST if there is a body, and returns the response's JSON."""
        status, text = packaging.get(HTTP_PORT, path, key, "GET" if body is None else "POST", body, self.host, timeout_s=300)
        if status >= 300:
            raise OSError(f"{self.name} returned {status} for {path}: {text}")
        return json.loads(text)

    def is_ready(self) -> bool:
        assert self.process and self.process.poll() is None, f"{self.name} has exited"
        try:
            return packaging.get(HTTP_PORT, "/readyz", host=self.host)[0] == 200
        except ConnectionRefusedError:
            return False

    def check_status(self) -> subprocess.CompletedProcess[str]:
        return subprocess.run([self.binary, "status", "--check"], env=self.env, capture_output=True, text=True, timeout=60, check=False)

    def is_healthy(self) -> bool:
        return self.check_status().returncode == 0

    def applied_indexes(self) -> dict[str, float]:
        _, text = packaging.get(HTTP_PORT, "/metrics", packaging.Node.KEY, host=self.host)
        indexes = {shard: float(index) for shard, index in re.findall(r'^engage_shard_applied_index\{shard="(\d+)"\} (\S+)', text, re.MULTILINE)}
        assert indexes, f"{self.name} reports no applied index: {text}"
        return indexes

    def queued_bulk_bytes(self) -> float:
        """Returns the bytes that wait in the snapshot lanes of the node's links."""
        _, text = packaging.get(HTTP_PORT, "/metrics", packaging.Node.KEY, host=self.host)
        return sum(map(float, re.findall(r'^engage_link_queue_bytes\{.*lane="snapshot".*\} (\S+)', text, re.MULTILINE)))

    def sent_snapshots(self) -> list[tuple[int, int]]:
        """Returns the bytes and milliseconds of each shard snapshot that the node has sent."""
        return [(int(size), int(took_ms)) for size, took_ms in re.findall(r'snapshot sent.*shard="?\d.*bytes=(\d+) took_ms=(\d+)', self.said())]

    def memory_mib(self) -> int:
        """Returns the resident memory without mapped files, which the kernel can evict."""
        assert self.process
        found = re.search(r"RssAnon:\s*(\d+)", Path(f"/proc/{self.process.pid}/status").read_text())
        assert found, f"{self.name} has exited"
        return int(found[1]) // 1024


@contextlib.contextmanager
def create(folder: Path, binaries: list[Path], settings: dict[str, str] | None = None) -> Iterator[tuple[Network, list[Node]]]:
    """Creates a node for each binary, without starting it."""
    with contextlib.closing(Network(len(binaries))) as network, contextlib.ExitStack() as stack:
        nodes = [Node(folder, number, binary, settings or {}) for number, binary in enumerate(binaries, start=1)]
        for node in nodes:
            stack.callback(node.end)
        yield network, nodes


def start(nodes: list[Node]) -> None:
    for node in nodes:
        node.start()
        wait_for(f"{node.name} to be ready", node.is_ready)
    wait_until_balanced(nodes)


def wait_until_balanced(nodes: list[Node], timeout_s: float = 300) -> None:
    def is_balanced() -> bool:
        shards = nodes[0].call("/v1/cluster")["shards"]
        leaders = [shard["leader"] for shard in shards]
        return (
            all(node.is_ready() and leaders.count(node.name) >= len(shards) // len(nodes) for node in nodes)
            and all(len(shard["voters"]) == len(nodes) for shard in shards)
            # Two nodes are degraded, because each shard lacks its third replica.
            and (len(nodes) == 2 or all(node.is_healthy() for node in nodes))
        )

    wait_for("a healthy cluster with balanced replicas and leaders", is_balanced, timeout_s)

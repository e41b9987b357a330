"""Starts a cluster on loopback and publishes to it. `nodes.py` is a link to the helpers of the packaging tests."""

import argparse
import contextlib
import http.client
import json
import os
import pathlib
import resource
import signal
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor

from nodes import Node, binary, free_ports, wait_for

STORAGE_NODES = 3
# The packaging tests change these settings. Measurements use the product's defaults.
TEST_SETTINGS = ("SHARDS", "LEASE", "HEARTBEAT", "ELECTION_TIMEOUT_MIN", "ELECTION_TIMEOUT_MAX", "SHUTDOWN_GRACE")
REQUEST_TIMEOUT_S = 30
REQUESTS_MAX = 10_000


def positive(text: str) -> int:
    """Parses a command-line argument."""
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


@contextlib.contextmanager
def collect_figures(as_json: bool) -> Iterator[dict[str, float]]:
    """Yields an empty set of figures. With `as_json`, prints them at the end, and sends all other output to stderr."""
    figures: dict[str, float] = {}
    with contextlib.redirect_stdout(sys.stderr if as_json else sys.stdout):
        yield figures
    if as_json:
        print(json.dumps({"figures": figures}))


def raise_file_limit() -> int:
    """Raises the open file limit of this process and its future children, and returns it."""
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    return hard


@contextlib.contextmanager
def start_cluster(edge_count: int, settings: dict[str, str]) -> Iterator[list[Node]]:
    """Runs three storage nodes and some edge nodes. ENGAGE_<SECTION>__<KEY> in the environment overrides `settings`."""
    if "ENGAGE_BIN" not in os.environ:
        sys.exit("ENGAGE_BIN is not set; hint: set it to the path of an optimised engage binary")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    overrides = {key: value for key, value in os.environ.items() if key.startswith("ENGAGE_") and ("__" in key or key == "ENGAGE_LOG")}
    count = STORAGE_NODES + edge_count
    http_ports, cluster_ports = free_ports(count), free_ports(count)
    with tempfile.TemporaryDirectory(prefix="engage-scale-") as folder, contextlib.ExitStack() as running:
        nodes = [Node(pathlib.Path(folder), f"n{index + 1}", http_ports[index], cluster_ports[:STORAGE_NODES], cluster_ports[index]) for index in range(count)]
        for node in nodes:
            # A node's own name, addresses, directory and secrets cannot be overridden.
            own = {key: value for key, value in node.env.items() if key.partition("__")[2] not in TEST_SETTINGS}
            node.env = settings | overrides | own
        for node in nodes[STORAGE_NODES:]:
            node.command = [str(binary()), "join", "--edge", f"127.0.0.1:{cluster_ports[0]}"]
        try:
            for group in (nodes[:STORAGE_NODES], nodes[STORAGE_NODES:]):
                for node in group:
                    node.start()
                    running.callback(node.end)
                for node in group:
                    wait_until_ready(node)
            wait_for("shard leaders are not balanced", lambda: is_balanced(nodes[0]))
            yield nodes
        except Exception:
            for node in nodes:
                if node.log.exists():
                    print(f"--- end of the log of {node.name}\n{node.said()[-2000:]}", file=sys.stderr)
            raise


def wait_until_ready(node: Node) -> None:
    wait_for(f"{node.name} is not ready", lambda: pid_of(node) and node.is_ready())


def is_balanced(node: Node) -> bool:
    shards = node.call("/v1/cluster")["shards"]
    leaders = [shard["leader"] for shard in shards]
    return all(leaders.count(f"n{index + 1}") >= len(shards) // STORAGE_NODES for index in range(STORAGE_NODES))


def pid_of(node: Node) -> int:
    """Returns the process ID of a node, and fails if the node has exited."""
    if node.process is None or node.process.poll() is not None:
        raise RuntimeError(f"{node.name} is not running")
    return node.process.pid


def resident_mib(node: Node) -> float:
    pages = int(pathlib.Path(f"/proc/{pid_of(node)}/statm").read_text().split()[1])
    return pages * resource.getpagesize() / 2**20


def open_files(node: Node) -> int:
    return len(os.listdir(f"/proc/{pid_of(node)}/fd"))


def disk_mib(node: Node) -> float:
    """Returns the allocated size of a node's data directory."""
    blocks = 0
    for folder, _, names in os.walk(node.env["ENGAGE_NODE__DATA_DIR"]):
        for name in names:
            # The node may delete a file during the walk.
            with contextlib.suppress(FileNotFoundError):
                blocks += os.stat(os.path.join(folder, name)).st_blocks
    return blocks * 512 / 2**20


class Publisher:
    """Sends idempotent API requests in the background, to each node in turn, and retries them."""

    def __init__(self, nodes: list[Node]) -> None:
        self.nodes = nodes
        self.request_count = 0
        self.pending: list[Future[None]] = []
        self.threads = ThreadPoolExecutor(64)

    def close(self) -> None:
        self.threads.shutdown(cancel_futures=True)

    def deliver(self, user: str, due: float, text: str = "") -> None:
        """Publishes an engagement whose payload holds its intended start time on the monotonic clock."""
        self.send("POST", f"/v1/users/{user}/engagements", {"id": f"d{self.request_count}", "payload": {"due": due, "text": text}})

    def start_campaign(self, name: str) -> None:
        self.send("PUT", f"/v1/campaigns/{name}", {"engagement": {"payload": {"text": "x" * 200}}, "audience": "everyone"})

    def send(self, method: str, path: str, body: object = None) -> None:
        if len(self.pending) >= REQUESTS_MAX:
            raise RuntimeError(f"{REQUESTS_MAX} API requests are waiting; hint: lower the rate")
        self.request_count += 1
        self.pending.append(self.threads.submit(self._retry, self.nodes[self.request_count % len(self.nodes)], method, path, body))

    def check(self) -> None:
        """Raises the error of any request that has failed permanently."""
        for request in [request for request in self.pending if request.done()]:
            self.pending.remove(request)
            request.result()

    @staticmethod
    def _retry(node: Node, method: str, path: str, body: object) -> None:
        deadline = time.monotonic() + REQUEST_TIMEOUT_S
        while True:
            try:
                node.call(path, method, body)
                return
            except (OSError, http.client.HTTPException):
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.05)

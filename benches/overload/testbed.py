"""A cluster with connected users and a steady rate of timed deliveries."""

import contextlib
import dataclasses
import math
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from counters import Counters
from generators import Generators
from nodes import Node
from users import SURVEY, Probes, SurveyPool

from cluster import STORAGE_NODES, is_balanced, raise_file_limit, start_cluster

USERS_PER_GENERATOR = 17_000
# The edge that is killed holds this many clients, or a sixth of a smaller crowd.
DISPLACED_MAX = 10_000
SETUP_STEP_TIMEOUT_S = 180
SETTLE_TIMEOUT_S = 90
QUIET_S = 1
PROGRESS_INTERVAL_S = 10


@dataclasses.dataclass(frozen=True)
class Setup:
    """The cluster and its load. Each user has a survey open, and a failed publish is not retried."""

    user_count: int
    edge_count: int
    publishes_per_second: int
    # Uses the method of benches/scale/hold instead: users have acked a campaign, the victim is the last edge, the
    # probes are on all other nodes, and a failed publish is retried.
    targets_edge: bool = False


class Testbed:
    """`victim` is the node that a fault of a single node affects. No probe or publish uses it."""

    def __init__(self, setup: Setup, nodes: list[Node], cleanup: contextlib.ExitStack) -> None:
        self.setup = setup
        self.nodes = nodes
        self.victim = nodes[-1] if setup.targets_edge else nodes[STORAGE_NODES - 1]
        self.other_nodes = [node for node in nodes if node is not self.victim]
        self.worker = cleanup.enter_context(ThreadPoolExecutor(1))
        self.probes = Probes(self.other_nodes if setup.targets_edge else nodes[: STORAGE_NODES - 1], setup.targets_edge)
        cleanup.callback(self.probes.close)
        self.crowd = Generators()
        cleanup.callback(self.crowd.close)
        self.connection_count = setup.user_count + len(self.probes.users)

    def counts(self) -> Counter[str]:
        return self.crowd.totals() + self.probes.counts

    def count(self, key: str) -> int:
        return self.crowd.count(key) + self.probes.counts[key]

    def is_connected(self) -> bool:
        return self.count("connected") == self.connection_count

    def missing_surveys(self) -> int:
        return 0 if self.setup.targets_edge else self.connection_count - self.count("open surveys")

    def wait(self, what: str, is_done: Callable[[], bool], timeout_s: float) -> bool:
        """Serves the clients until the condition holds. Returns False if the time runs out first."""
        start = shown = time.monotonic()
        while not is_done():
            now = time.monotonic()
            if now - start >= timeout_s:
                return False
            if now - shown >= PROGRESS_INTERVAL_S:
                shown = now
                print(f"  waiting for {what}: {now - start:.0f} s, {self.count('connected'):,} clients connected", file=sys.stderr)
            self.probes.poll(0.02)
            self.crowd.poll()
        return True

    def pause(self, seconds: float) -> None:
        self.wait("the end of a pause", lambda: False, seconds)

    def call[T](self, action: Callable[[], T]) -> T:
        """Runs a blocking action on another thread, so that it does not delay the probes. The action must have a time limit."""
        future = self.worker.submit(action)
        self.wait("the nodes", future.done, math.inf)
        return future.result()

    def read_counters(self, nodes: list[Node]) -> Counters:
        return self.call(lambda: Counters.read(nodes))

    def read_quiet_counters(self, nodes: list[Node], timeout_s: float) -> tuple[Counters, bool]:
        """Waits until the counters stop changing. Returns the last reading, and whether they did."""
        deadline = time.monotonic() + timeout_s
        counters = self.read_counters(nodes)
        while time.monotonic() < deadline:
            self.pause(QUIET_S)
            previous, counters = counters, self.read_counters(nodes)
            if counters == previous:
                return counters, True
        return counters, False

    def settle(self) -> None:
        """Waits until nothing is left of earlier events, so that the next fault is the cause of all that follows."""
        deadline = time.monotonic() + SETTLE_TIMEOUT_S
        while (left_s := deadline - time.monotonic()) > 0:
            is_ready = self.is_connected() and not self.missing_surveys() and self.call(lambda: is_balanced(self.nodes[0]))
            if is_ready and self.read_quiet_counters(self.nodes, left_s)[1]:
                return
            self.pause(QUIET_S)
        raise TimeoutError(f"after {SETTLE_TIMEOUT_S} s, users are missing, leaders are unbalanced, or elections or attaches continue")

    def start_load(self) -> None:
        user_count = self.setup.user_count
        ports = [node.port for node in self.nodes]
        first_ports = []
        if self.setup.targets_edge:
            first_ports = [self.victim.port] * min(DISPLACED_MAX, user_count // 6)
            first_ports += [self.other_nodes[user % len(self.other_nodes)].port for user in range(user_count - len(first_ports))]
        self.crowd.start(ports, user_count, math.ceil(user_count / USERS_PER_GENERATOR), SurveyPool, first_ports)
        self._require_everyone("connected")
        campaign = "announcement" if self.setup.targets_edge else SURVEY
        body = {"engagement": {"payload": {"text": "x" * 200}}, "audience": "everyone"}
        self.call(lambda: self.nodes[0].call(f"/v1/campaigns/{campaign}", "PUT", body))
        self._require_everyone("confirms" if self.setup.targets_edge else "open surveys")
        self.probes.every(1 / self.setup.publishes_per_second, self.probes.publish)

    def _require_everyone(self, key: str) -> None:
        if not self.wait(f"the set-up ({key})", lambda: self.count(key) >= self.connection_count, SETUP_STEP_TIMEOUT_S):
            raise TimeoutError(f"{key}: {self.count(key):,} of {self.connection_count:,} after {SETUP_STEP_TIMEOUT_S} s")


@contextlib.contextmanager
def start_testbed(setup: Setup) -> Iterator[Testbed]:
    raise_file_limit()
    print(f"starting {STORAGE_NODES} storage nodes, {setup.edge_count} edge nodes and {setup.user_count:,} users", file=sys.stderr)
    with start_cluster(setup.edge_count, {}) as nodes, contextlib.ExitStack() as cleanup:
        testbed = Testbed(setup, nodes, cleanup)
        # A graceful stop would spend CPU time on moving clients and leaders.
        for node in nodes:
            if node.process:
                cleanup.callback(node.process.kill)
        testbed.start_load()
        testbed.settle()
        yield testbed

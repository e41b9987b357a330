"""Injects one fault into a testbed, and measures its effects.

A measurement has three periods:
1. From the fault until the cluster has recovered, or the time is up. The publishes of this period are the sample.
2. Until terms and attaches stop changing. The counters are read at its end.
3. Without busy loops, until every accepted publish of the sample is confirmed. One without an offer is lost.
"""

import contextlib
import dataclasses
import http.client
import math
import os
import signal
import time
from typing import Literal

from machine import busy_cores, stall, watch_pauses
from nodes import wait_for
from testbed import Setup, Testbed, start_testbed
from users import Delivery

from cluster import STORAGE_NODES, pid_of

SLOW_S = 0.25
WARM_UP_S = 2
DRAIN_TIMEOUT_S = 45
# A cluster that fails can cause any of these. EOFError means that a generator has exited.
RUN_ERRORS = (OSError, RuntimeError, EOFError, http.client.HTTPException)


@dataclasses.dataclass(frozen=True)
class Fault:
    """`stall one` and `kill` affect the testbed's victim, and `stall all` affects all storage nodes."""

    kind: Literal["none", "stall one", "stall all", "kill"]
    seconds: float = 0


@dataclasses.dataclass(frozen=True)
class Recovery:
    """The cluster has recovered when all users are connected, and no delivery of the last `calm_s` was slow."""

    timeout_s: float
    calm_s: float = 3
    # If False, it is enough that every shard has confirmed a publish from after the fault, and that `calm_s` has passed.
    needs_fast_deliveries: bool = True


@dataclasses.dataclass(kw_only=True)
class Result:
    """The figures of one run. Infinity means that the event never happened, and None that the figure does not apply."""

    shards_led: int
    terms_added: int
    terms_added_elsewhere: int
    elections_won: int
    leaders_moved_back: int | None
    publishes: int
    failed_publishes: int
    failed_publishes_percent: float
    recovery_s: float
    p99_ms: float
    slowest_ms: float
    failover_slowest_s: float | None
    displaced_clients: int | None
    back_s: float | None
    p99_until_back_ms: float | None
    attaches: int
    attaches_per_connection: float
    attaches_per_affected_connection: float | None
    leases_run_out: int
    dropped_connections: int
    surveys_withdrawn: int
    surveys_offered_again: int
    surveys_missing: int
    lost: int
    repeated: int
    stall_s: float | None
    machine_pause_s: float
    observed_s: float


def latency_ms(deliveries: list[Delivery], quantile: float) -> float:
    latencies = sorted(delivery.latency_s() for delivery in deliveries if not delivery.is_abandoned())
    return latencies[math.ceil(quantile * len(latencies)) - 1] * 1000 if latencies else math.inf


def is_slow(delivery: Delivery) -> bool:
    return delivery.is_accepted is False or delivery.latency_s() > SLOW_S


def first_confirm_at(deliveries: list[Delivery], shard: int) -> float:
    return min((delivery.confirmed_at for delivery in deliveries if delivery.shard == shard and delivery.confirmed_at), default=math.inf)


def inject(testbed: Testbed, fault: Fault) -> float | None:
    """Returns when the fault is over, with the measured duration if it is a stall."""
    match fault.kind:
        case "stall one":
            return testbed.call(lambda: stall([testbed.victim], fault.seconds))
        case "stall all":
            return testbed.call(lambda: stall(testbed.nodes[:STORAGE_NODES], fault.seconds))
        case "kill":
            os.kill(pid_of(testbed.victim), signal.SIGKILL)
        case "none":
            testbed.pause(fault.seconds)
    return None


def measure(testbed: Testbed, fault: Fault, recovery: Recovery, loop_count: int) -> Result:
    victim = testbed.victim
    on_victim = f"port {victim.port}"
    is_kill = fault.kind == "kill"
    is_single_node = fault.kind in ("kill", "stall one")
    survivors = testbed.other_nodes if is_kill else testbed.nodes
    back_at = math.inf

    def has_recovered() -> bool:
        nonlocal back_at
        now = time.monotonic()
        if not testbed.is_connected() or (is_kill and testbed.count(on_victim)):
            return False
        back_at = min(back_at, now)
        if now < fault_end + recovery.calm_s:
            return False
        if recovery.needs_fast_deliveries:
            return not any(map(is_slow, testbed.probes.since(now - recovery.calm_s)))
        return len({delivery.shard for delivery in testbed.probes.since(fault_end) if delivery.confirmed_at}) == len(shards)

    with watch_pauses() as take_longest_pause_s, busy_cores(loop_count):
        testbed.call(take_longest_pause_s)
        testbed.pause(WARM_UP_S)
        shards = testbed.call(lambda: wait_for("the cluster does not list its shards", lambda: testbed.nodes[0].call("/v1/cluster")["shards"]))
        before = testbed.read_counters(survivors)
        counts_before = testbed.counts()

        start = time.monotonic()
        stall_s = inject(testbed, fault)
        fault_end = time.monotonic()
        is_recovered = testbed.wait("the recovery", has_recovered, recovery.timeout_s)
        sample = testbed.probes.since(start)
        # The newest publishes have had no time to become slow, so they cannot count against a recovery.
        sample_end = time.monotonic() - SLOW_S

        after, _ = testbed.read_quiet_counters(survivors, fault_end + recovery.timeout_s - time.monotonic())
        observed_s = time.monotonic() - start
        machine_pause_s = testbed.call(take_longest_pause_s)
        counts = testbed.counts() - counts_before
    testbed.wait("the last deliveries", lambda: all(map(Delivery.is_finished, sample)) and not testbed.missing_surveys(), DRAIN_TIMEOUT_S)

    led = {shard["shard"] for shard in shards if fault.kind == "stall all" or (is_single_node and shard["leader"] == victim.name)}
    terms = after.terms - before.terms
    elections = after.elections - before.elections
    attaches = after.attaches - before.attaches
    displaced = counts_before[on_victim] if is_kill else 0
    # A connection is affected if its node or its shard's leader has failed. Users are spread evenly over the shards.
    affected = displaced + (testbed.connection_count - displaced) * len(led) / len(shards)
    failed = sum(not delivery.is_accepted for delivery in sample)
    last_slow_due = max((delivery.due for delivery in sample if delivery.due < sample_end and is_slow(delivery)), default=fault_end)
    return Result(
        shards_led=len(led),
        terms_added=terms.total(),
        terms_added_elsewhere=sum(added for shard, added in terms.items() if shard not in led),
        elections_won=elections.total(),
        leaders_moved_back=elections[victim.name] if fault.kind == "stall one" else None,
        publishes=len(sample),
        failed_publishes=failed,
        failed_publishes_percent=100 * failed / len(sample),
        recovery_s=max(0, last_slow_due - fault_end) if is_recovered else math.inf,
        p99_ms=latency_ms(sample, 0.99),
        slowest_ms=latency_ms(sample, 1),
        failover_slowest_s=max(first_confirm_at(sample, shard) for shard in led) - start if led and is_single_node else None,
        displaced_clients=displaced if is_kill else None,
        back_s=back_at - start if is_kill else None,
        p99_until_back_ms=latency_ms([delivery for delivery in sample if delivery.due < back_at], 0.99) if is_kill else None,
        attaches=attaches,
        attaches_per_connection=attaches / testbed.connection_count,
        attaches_per_affected_connection=attaches / affected if affected else None,
        leases_run_out=after.leases_run_out - before.leases_run_out,
        dropped_connections=counts["lost connections"] - displaced + (testbed.count(on_victim) if is_kill else 0),
        surveys_withdrawn=counts["surveys withdrawn"],
        surveys_offered_again=counts["surveys offered again"],
        surveys_missing=testbed.missing_surveys(),
        lost=sum(bool(delivery.is_accepted) and delivery.offered_at is None for delivery in sample),
        repeated=testbed.count("repeated") - counts_before["repeated"],
        stall_s=stall_s,
        machine_pause_s=machine_pause_s,
        observed_s=observed_s,
    )


class Runner(contextlib.AbstractContextManager["Runner"]):
    """Measures faults one after another, and reuses the testbed while it is whole and settles again."""

    def __init__(self) -> None:
        self.cleanup = contextlib.ExitStack()
        self.testbed: Testbed | None = None

    def __exit__(self, *_: object) -> None:
        self.discard_testbed()

    def discard_testbed(self) -> None:
        self.testbed = None
        self.cleanup.close()

    def measure(self, setup: Setup, fault: Fault, recovery: Recovery, loop_count: int = 0) -> Result:
        """Raises one of RUN_ERRORS if the set-up or the measurement fails."""
        try:
            result = measure(self._prepare(setup), fault, recovery, loop_count)
        except RUN_ERRORS:
            self.testbed = None
            # Passing the error on to `start_cluster` prints the end of each node's log.
            with self.cleanup:
                raise
        if fault.kind == "kill" or result.recovery_s == math.inf:
            self.discard_testbed()
        return result

    def _prepare(self, setup: Setup) -> Testbed:
        if self.testbed and self.testbed.setup == setup:
            self.testbed.settle()
        else:
            self.discard_testbed()
            self.testbed = self.cleanup.enter_context(start_testbed(setup))
        return self.testbed

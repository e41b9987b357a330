"""The cases that README.md describes."""

import contextlib
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import dataclass
from pathlib import Path

import inputs
import load
from load import MIB, Publisher
from network import Link
from nodes import Program
from traffic import wait_for

import cluster
from cluster import Node

MEMORY_LIMIT_MIB = 512


@dataclass(frozen=True)
class Options:
    folder: Path
    link: Link
    mib: int

    def timeout_s(self) -> float:
        """Returns a time limit for moving the data, which only detects hangs."""
        return 120 + 5 * self.link.transfer_s(self.mib * MIB)


def assert_stays_healthy(nodes: list[Node]) -> None:
    with Publisher("steady", nodes, payload_bytes=4096) as publisher:
        while len(publisher.requests) < 100:
            for node in nodes:
                status = node.check_status()
                assert status.returncode == 0, f"status --check failed on {node.name} under steady load:\n{status.stdout}{status.stderr}"
            time.sleep(0.25)


def catch_up(options: Options) -> None:
    with cluster.create(options.folder, [inputs.current_binary()] * 3) as (network, nodes):
        cluster.start(nodes)
        *others, returning = nodes
        assert returning.stop() == 0
        wait_for("status --check to report the stopped node", lambda: not any(node.is_healthy() for node in others))
        load.add_deliveries(others[0], options.mib)
        network.set_link(options.link)
        goals = others[0].applied_indexes()
        bytes_before = network.received_bytes(returning.number)
        healthy_at_mib: list[float] = []

        def received_mib() -> float:
            return (network.received_bytes(returning.number) - bytes_before) / MIB

        def has_caught_up() -> bool:
            # A load balancer would use the node as soon as it is ready.
            if returning not in publisher.nodes and returning.is_ready():
                print(f"  ready after {time.monotonic() - started:.1f} s and {received_mib():.1f} MiB")
                publisher.nodes.append(returning)
            healthy = [node for node in others if node.is_healthy()]
            if healthy:
                healthy_at_mib.append(received_mib())
            assert received_mib() <= 1.5 * options.mib, f"the node missed {options.mib} MiB, but has received {received_mib():.0f} MiB"
            return healthy == others and returning in publisher.nodes and all(returning.applied_indexes()[shard] >= goal for shard, goal in goals.items())

        started = time.monotonic()
        returning.start()
        with Publisher("catching-up", others) as publisher:
            try:
                wait_for("the node to catch up", has_caught_up, options.timeout_s())
                print(f"  caught up after {time.monotonic() - started:.1f} s and {received_mib():.1f} MiB")
            finally:
                assert all(mib >= options.mib / 2 for mib in healthy_at_mib), f"status --check passed after {healthy_at_mib[0]:.1f} of {options.mib} MiB"
            cluster.wait_until_balanced(nodes)
        assert_stays_healthy(nodes)


def join(options: Options) -> None:
    """Fills the first node, and adds a second, which must get snapshots."""
    settings = {"ENGAGE_CLUSTER__SHARDS": "4", "ENGAGE_CLUSTER__SNAPSHOT_LOG_BYTES": f"{max(1, options.mib // 8)}MiB"}
    with cluster.create(options.folder, [inputs.current_binary()] * 2, settings) as (network, nodes):
        sender, joining = nodes
        cluster.start([sender])
        # A shard keeps a log as large as its snapshot. Duplicates grow only the log, so that its start is purged.
        for _ in range(3):
            load.add_deliveries(sender, options.mib)
        network.set_link(options.link)
        started = time.monotonic()
        with Publisher(f"{joining.name}-joining", [sender]):
            joining.start()
            cluster.wait_until_balanced(nodes, options.timeout_s())
            took_s = time.monotonic() - started
        received_mib = network.received_bytes(joining.number) / MIB
        print(f"  {joining.name} joined after {took_s:.1f} s and {received_mib:.1f} MiB, at {received_mib / took_s:.1f} MiB/s")
        rates = [size / MIB * 1000 / max(took_ms, 1) for size, took_ms in sender.sent_snapshots()]
        assert rates, f"{sender.name} sent no snapshot"
        print(f"  {sender.name} sent {len(rates)} snapshots, the fastest at {max(rates):.1f} MiB/s")


def large_read(options: Options) -> None:
    count = 10_000
    with cluster.create(options.folder, [inputs.current_binary()] * 3) as (network, nodes):
        cluster.start(nodes)
        load.add_outcomes(nodes[0], count)
        cluster.wait_until_balanced(nodes)
        network.set_link(options.link)
        assert_stays_healthy(nodes)
        with Publisher("reading", nodes):
            started = time.monotonic()
            outcomes = nodes[0].call(f"/v1/outcomes?outcome=step,completed&limit={count}")["outcomes"]
            print(f"  read {len(outcomes)} outcomes in {time.monotonic() - started:.1f} s")
        assert len(outcomes) == count, f"the page has {len(outcomes)} of {count} outcomes"
        assert all(len(outcome["data"]["text"]) == load.ANSWER_BYTES for outcome in outcomes)


def quorum_behind_reads(options: Options) -> None:
    count = 1_000
    with cluster.create(options.folder, [inputs.current_binary()] * 3, {"ENGAGE_CLUSTER__SHARDS": "1"}) as (network, nodes), ThreadPoolExecutor() as pool:
        cluster.start(nodes)
        load.add_outcomes(nodes[0], count)
        cluster.wait_until_balanced(nodes)
        [shard] = nodes[0].call("/v1/cluster")["shards"]
        [leader] = [node for node in nodes if node.name == shard["leader"]]
        near, distant = [node for node in nodes if node is not leader]
        wait_for("the followers to apply the outcomes", lambda: distant.applied_indexes() == leader.applied_indexes())
        network.set_link(options.link, only_host=distant.number)
        pages = [pool.submit(distant.call, f"/v1/outcomes?outcome=step,completed&limit={count}") for _ in range(3)]
        # At 5 Mbit/s, this takes twice a request's timeout.
        wait_for("the pages to be queued", lambda: leader.queued_bulk_bytes() > 6 * MIB)
        export = pool.submit(distant.call, "/v1/users/respondent-0/export")
        for batch in range(4):
            users = [f"offline-{batch}-{number}" for number in range(8)]
            load.publish_bulk(leader, {"items": [{"user": user, "id": "backlog", "payload": load.random_text(user, 8192)} for user in users]})
        assert near.process
        near.process.kill()
        near.process.wait()
        started = time.monotonic()
        leader.call("/v1/users/ann/engagements", {"id": "after-the-crash", "payload": {}})
        print(f"  the first write after the crash took {time.monotonic() - started:.1f} s")
        assert not all(page.done() for page in pages), "the write waited for all pages"
        assert [len(page.result()["outcomes"]) for page in pages] == [count] * 3
        assert export.result()["outcomes"], "the export has no outcomes"


def peak_memory_mib(node: Node, action: Callable[[], object]) -> int:
    """Samples the memory during the action, because the kernel's own peak includes mapped files."""
    with ThreadPoolExecutor(1) as pool:
        task = pool.submit(action)
        peak_mib = node.memory_mib()
        while wait([task], timeout=0.01).not_done:
            peak_mib = max(peak_mib, node.memory_mib())
        task.result()
    return peak_mib


def restart_memory(options: Options) -> None:
    # By default, the machine's speed decides which of the 16 shards take a snapshot. With this limit, most take one near the end.
    settings = {"ENGAGE_CLUSTER__SNAPSHOT_LOG_BYTES": f"{max(1, options.mib // 18)}MiB"}
    with cluster.create(options.folder, [inputs.current_binary()], settings) as (_, [node]):
        cluster.start([node])
        running_mib = peak_memory_mib(node, lambda: load.add_outcomes(node, options.mib * MIB // load.ANSWER_BYTES))
        assert node.stop() == 0
        node.start()
        restart_mib = peak_memory_mib(node, lambda: cluster.wait_until_balanced([node]))
        print(f"  peak memory: {running_mib} MiB while running, {restart_mib} MiB during the restart")
        assert max(running_mib, restart_mib) <= MEMORY_LIMIT_MIB, f"the node needs more than {MEMORY_LIMIT_MIB} MiB"


def measure_traffic(options: Options) -> None:
    span_s = 15
    # Not a multiple of three, so that each user's publishes go through all nodes.
    user_count = 32
    with cluster.create(options.folder, [inputs.current_binary()] * 3) as (network, nodes), contextlib.ExitStack() as stack:

        def bytes_in_span() -> int:
            before = sum(network.received_bytes(node.number) for node in nodes)
            time.sleep(span_s)
            return sum(network.received_bytes(node.number) for node in nodes) - before

        cluster.start(nodes)
        network.set_link(options.link)
        idle_bytes = bytes_in_span()
        print(f"  idle: {idle_bytes / span_s:.0f} bytes per second")
        devices = []
        for number in range(user_count):
            node = nodes[number % len(nodes)]
            device = Program([node.binary, "connect", "--user", f"user-{number}", "--device", "phone", "--ack"], options.folder / f"user-{number}.log", node.env)
            stack.callback(device.end)
            device.start()
            devices.append(device)
        wait_for("the devices to connect", lambda: all("caught_up" in device.said() for device in devices))
        for payload_bytes in (200, 4096):
            with Publisher(f"payload-{payload_bytes}", nodes, payload_bytes, user_count) as publisher:
                added_bytes = bytes_in_span() - idle_bytes
            print(f"  {publisher.name}: {added_bytes / len(publisher.requests):.0f} bytes per delivery")

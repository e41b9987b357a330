"""Times a command of the CLI, and the deliveries to other users while it runs."""

import contextlib
import math
import subprocess
import time
from typing import Any

from nodes import Node, binary

from clients import Pool
from cluster import Publisher

PROBE_COUNT = 60
DELIVERIES_PER_SECOND = 300
DRAIN_TIMEOUT_S = 30


def run_beside_deliveries(nodes: list[Node], step: str, arguments: list[str], figures: dict[str, float]) -> str:
    """Returns the command's output. Adds the figures `<step>_s` and `<step>_offer_p99_ms`."""
    latencies: dict[float, float] = {}
    due_times: list[float] = []
    probes = Pool([node.port for node in nodes], 1)
    for number in range(PROBE_COUNT):
        probes.add(f"probe-{step}-{number}")
    while probes.counts["connected"] < PROBE_COUNT:
        probes.poll()

    def record_offer(_: str, offer: dict[str, Any]) -> None:
        due = offer["payload"]["due"]
        latencies.setdefault(due, time.monotonic() - due)

    def deliver(due: float) -> None:
        if process.poll() is None:
            due_times.append(due)
            publisher.deliver(f"probe-{step}-{len(due_times) % PROBE_COUNT}", due)

    probes.on_offer = record_offer
    command = [str(binary()), *arguments, "--url", f"http://127.0.0.1:{nodes[0].port}", "--key", Node.KEY]
    output = nodes[0].log.with_name(f"{step}.out")
    with contextlib.closing(Publisher(nodes)) as publisher, output.open("wb") as stdout, nodes[0].log.open("ab") as log:
        start = time.monotonic()
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=stdout, stderr=log) as process:
            probes.every(1 / DELIVERIES_PER_SECOND, deliver)
            while process.poll() is None:
                probes.poll()
                publisher.check()
        took = figures[f"{step}_s"] = time.monotonic() - start
        if process.returncode != 0:
            raise RuntimeError(f"{step} failed")
        deadline = time.monotonic() + DRAIN_TIMEOUT_S
        while len(latencies) < len(due_times):
            probes.poll()
            publisher.check()
            if time.monotonic() > deadline:
                raise TimeoutError(f"{len(due_times) - len(latencies)} deliveries were not offered")
    p99_ms = figures[f"{step}_offer_p99_ms"] = sorted(latencies.values())[math.ceil(0.99 * len(latencies)) - 1] * 1000
    print(f"{step}: {took:.1f} s; publish to offer meanwhile, p99: {p99_ms:.0f} ms", flush=True)
    return output.read_text()

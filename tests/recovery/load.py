"""Fills a cluster with data, and publishes in the background."""

import base64
import random
import statistics
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any, Self

from crowd import token

from cluster import Node

MIB = 1 << 20
ANSWER_BYTES = 3950
PUBLISHES_PER_SECOND = 20


def random_text(seed: str, size: int) -> str:
    """Returns a different text for each seed, because nodes store equal payloads only once."""
    return base64.b64encode(random.Random(seed).randbytes(size)).decode()[:size]


def publish_bulk(node: Node, body: object) -> Any:
    results = node.call("/v1/engagements", body)["results"]
    errors = [result for result in results if result["status"] == "error"]
    assert not errors, f"{len(errors)} items of a bulk publish failed, such as {errors[0]}"
    return results


def add_deliveries(node: Node, mib: int) -> None:
    """Publishes this much payload to offline users. A second call publishes duplicates."""
    payload_bytes = 8192
    count = mib * MIB // payload_bytes
    for first in range(0, count, 512):
        users = [f"offline-{number}" for number in range(first, min(first + 512, count))]
        publish_bulk(node, {"items": [{"user": user, "id": "backlog", "payload": random_text(user, payload_bytes)} for user in users]})


def add_outcomes(node: Node, count: int) -> None:
    """Acks steps with long answers. The count is rounded down to hundreds."""
    steps = 100
    acks_per_request = 10

    def answer(delivery: Any) -> None:
        user = delivery["user"]
        acks = [
            {"type": "ack", "id": "survey", "window": delivery["window"], "step": step, "data": {"text": random_text(f"{user}/{step}", ANSWER_BYTES)}}
            for step in range(1, steps + 1)
        ]
        for first in range(0, steps, acks_per_request):
            replies = node.call("/v1/messages", {"device": "phone", "messages": acks[first : first + acks_per_request]}, key=token(user))
            assert all(reply["type"] == "confirm" for reply in replies), replies

    users = [f"respondent-{number}" for number in range(count // steps)]
    deliveries = publish_bulk(node, {"users": users, "engagement": {"id": "survey", "payload": {}, "steps": steps, "window": "forever"}})
    with ThreadPoolExecutor(50) as pool:
        list(pool.map(answer, deliveries))


class Publisher:
    """Publishes at a fixed rate during a `with` block, without retries. It then prints the latency, and fails if a publish failed.

    The requests go to `nodes` in turn, to which the block may append.
    """

    def __init__(self, name: str, nodes: list[Node], payload_bytes: int = 200, user_count: int = 1000) -> None:
        self.name = name
        self.nodes = list(nodes)
        self.payload_bytes = payload_bytes
        self.user_count = user_count
        self.requests: list[Future[float]] = []
        self._stop = threading.Event()
        self._pool = ThreadPoolExecutor(128)

    def __enter__(self) -> Self:
        self._scheduler = self._pool.submit(self._schedule)
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        self._scheduler.result()
        self._pool.shutdown()
        errors = [error for request in self.requests if (error := request.exception())]
        if latencies_ms := [request.result() * 1000 for request in self.requests if not request.exception()]:
            print(f"  {self.name}: {len(latencies_ms)} publishes, median {statistics.median(latencies_ms):.0f} ms, slowest {max(latencies_ms):.0f} ms")
        assert not errors, f"{len(errors)} of {len(self.requests)} publishes failed, such as: {errors[0]}"

    def _schedule(self) -> None:
        while not self._stop.wait(1 / PUBLISHES_PER_SECOND):
            self.requests.append(self._pool.submit(self._publish, len(self.requests), time.monotonic()))

    def _publish(self, number: int, scheduled_at: float) -> float:
        engagement_id = f"{self.name}-{number}"
        body = {"id": engagement_id, "payload": random_text(engagement_id, self.payload_bytes)}
        self.nodes[number % len(self.nodes)].call(f"/v1/users/user-{number % self.user_count}/engagements", body)
        return time.monotonic() - scheduled_at

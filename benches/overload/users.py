"""The simulated users: a crowd that holds connections, and probes whose deliveries are timed."""

import contextlib
import dataclasses
import http.client
import itertools
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, override

from nodes import Node

from clients import Client, Connection, Pool
from cluster import Publisher

SURVEY = "survey"
PROBES_PER_SHARD = 4
LOOKUPS_MAX = 10_000
# Enough that a publish never waits in this process for earlier ones, which would hide its failure.
REQUESTS_IN_FLIGHT_MAX = 2_048


class SurveyPool(Pool):
    """Clients that leave the survey open, also across a reconnect, and ack all other offers.

    The count "open surveys" is a gauge. "repeated" counts offers of a delivery that was already confirmed.
    """

    def __init__(self, ports: list[int], number: int) -> None:
        super().__init__(ports, number)
        # Each user's entry for the hello's `open`, or None after a withdrawal.
        self.surveys: dict[str, dict[str, Any] | None] = {}
        self.confirmed: set[tuple[str, str]] = set()

    @override
    def _hello(self, client: Client) -> dict[str, Any]:
        survey = self.surveys.get(client.user)
        return super()._hello(client) | ({"open": [survey]} if survey else {})

    @override
    def _handle(self, connection: Connection, message: dict[str, Any]) -> bytes:
        user = connection.client.user
        match message["type"]:
            case "offer" if message["id"] == SURVEY:
                self.counts["surveys offered again"] += user in self.surveys
                self.counts["open surveys"] += not self.surveys.get(user)
                self.surveys[user] = {key: message[key] for key in ("id", "window", "revision") if key in message}
                return b""
            case "withdraw" if message["id"] == SURVEY and self.surveys.get(user):
                self.counts["surveys withdrawn"] += 1
                self.counts["open surveys"] -= 1
                self.surveys[user] = None
            case "offer":
                self.counts["repeated"] += (user, message["id"]) in self.confirmed
            case "confirm":
                self.confirmed.add((user, message["id"]))
        return super()._handle(connection, message)


@dataclasses.dataclass(slots=True)
class Delivery:
    """One publish to a probe. The times are on the monotonic clock, and `due` is the intended start."""

    shard: int
    due: float
    # The result of the first attempt, or None while it is in flight.
    is_accepted: bool | None = None
    is_retried: bool = False
    offered_at: float | None = None
    confirmed_at: float | None = None

    def latency_s(self) -> float:
        """Returns the time until the offer, or the time so far if there has been none."""
        return (self.offered_at or time.monotonic()) - self.due

    def is_abandoned(self) -> bool:
        return self.is_accepted is False and not self.is_retried and self.offered_at is None

    def is_finished(self) -> bool:
        return self.is_abandoned() or (self.is_accepted is not None and self.confirmed_at is not None)


def find_probe_users(node: Node) -> list[tuple[str, int]]:
    """Returns user IDs with their shards, ordered so that consecutive users cover all shards."""
    users: dict[int, list[tuple[str, int]]] = {shard["shard"]: [] for shard in node.call("/v1/cluster")["shards"]}
    for number in range(LOOKUPS_MAX):
        user = f"probe-{number}"
        # Only an existing user can be looked up.
        node.call(f"/v1/users/{user}/attributes", "PATCH", {"probe": True})
        shard = node.call(f"/v1/users/{user}")["shard"]
        users[shard].append((user, shard))
        if all(len(found) >= PROBES_PER_SHARD for found in users.values()):
            return [found[index] for index in range(PROBES_PER_SHARD) for found in users.values()]
    raise RuntimeError(f"{LOOKUPS_MAX} user IDs do not cover all shards")


class Probes(SurveyPool):
    """A few users of every shard. They run in the main process, so a busy generator cannot delay them."""

    def __init__(self, nodes: list[Node], retries_publishes: bool) -> None:
        super().__init__([node.port for node in nodes], 1)
        self.nodes = nodes
        self.users = find_probe_users(nodes[0])
        self.deliveries: list[Delivery] = []
        self.threads = ThreadPoolExecutor(REQUESTS_IN_FLIGHT_MAX)
        self.retrier = Publisher(nodes) if retries_publishes else None
        for user, _ in self.users:
            self.add(user)

    def close(self) -> None:
        self.threads.shutdown(wait=False, cancel_futures=True)
        if self.retrier:
            self.retrier.close()
        for connection in self.connections.values():
            connection.socket.close()
        self.epoll.close()

    def since(self, start: float) -> list[Delivery]:
        """Returns the deliveries that were due from `start` on, newest first."""
        return list(itertools.takewhile(lambda delivery: delivery.due >= start, reversed(self.deliveries)))

    def publish(self, due: float) -> None:
        number = len(self.deliveries)
        user, shard = self.users[number % len(self.users)]
        self.deliveries.append(Delivery(shard, due))
        self.threads.submit(self._send, number, user)

    def _send(self, number: int, user: str) -> None:
        delivery = self.deliveries[number]
        path = f"/v1/users/{user}/engagements"
        body = {"id": f"d{number}", "payload": {}}
        # The second term keeps a shard from always getting its publishes through the same node.
        node = self.nodes[(number + number // len(self.users)) % len(self.nodes)]
        with contextlib.suppress(OSError, http.client.HTTPException):
            node.call(path, "POST", body)
            delivery.is_accepted = True
            return
        delivery.is_retried = self.retrier is not None
        delivery.is_accepted = False
        if self.retrier:
            self.retrier.send("POST", path, body)

    @override
    def _handle(self, connection: Connection, message: dict[str, Any]) -> bytes:
        if message["type"] in ("offer", "confirm") and (number := message["id"].removeprefix("d")).isdigit():
            delivery = self.deliveries[int(number)]
            if message["type"] == "offer":
                delivery.offered_at = delivery.offered_at or time.monotonic()
            else:
                delivery.confirmed_at = delivery.confirmed_at or time.monotonic()
        return super()._handle(connection, message)

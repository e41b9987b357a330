"""Many simulated clients on one thread, with raw sockets and epoll.

Like the JavaScript client, they respond to pings, resend unconfirmed acks in the hello, and reconnect with full jitter
but no sooner than the `after_ms` of a `bye`. They ack every offer immediately.
"""

import base64
import dataclasses
import heapq
import hmac
import itertools
import json
import random
import select
import socket
import time
from collections import Counter
from collections.abc import Callable
from typing import Any

from nodes import Node

# The timing of clients/js/src/connection/machine.ts.
BACKOFF_FIRST_S = 0.25
BACKOFF_MAX_S = 30
HELLO_TIMEOUT_S = 10
STABLE_S = 5

SOURCES_PER_POOL = 16
# A Linux socket option that defers the choice of the source port to connect(), which is much cheaper.
IP_BIND_ADDRESS_NO_PORT = 24
TEXT, CLOSE, PING, PONG = 0x81, 0x88, 0x89, 0x8A
UPGRADE = (
    b"GET /v1/connect HTTP/1.1\r\nHost: 127.0.0.1\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
    b"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Protocol: engage.v1.json\r\n\r\n"
)


def frame(kind: int, payload: bytes) -> bytes:
    """Builds a frame with a zero mask, which leaves the payload unchanged."""
    length = bytes([0x80 | len(payload)]) if len(payload) < 126 else b"\xfe" + len(payload).to_bytes(2)
    return bytes([kind]) + length + b"\0\0\0\0" + payload


def sign_token(user: str) -> str:
    def encode(data: bytes) -> bytes:
        return base64.urlsafe_b64encode(data).rstrip(b"=")

    claims = b'{"sub":"%s","exp":%d}' % (user.encode(), int(time.time()) + 30 * 86_400)
    signed = encode(b'{"alg":"HS256","typ":"JWT"}') + b"." + encode(claims)
    return (signed + b"." + encode(hmac.digest(Node.SECRET.encode(), signed, "sha256"))).decode()


@dataclasses.dataclass(slots=True)
class Client:
    """One user's device. With `stay_s`, it leaves that long after it has caught up."""

    user: str
    token: str
    stay_s: float | None
    # Unconfirmed acks, as engagement ID to window.
    acks: dict[str, str] = dataclasses.field(default_factory=dict)
    failures: int = 0
    not_before: float = 0


@dataclasses.dataclass(slots=True)
class Connection:
    client: Client
    socket: socket.socket
    port: int
    unread: bytes = b""
    is_upgraded: bool = False
    caught_up_at: float | None = None
    is_leaving: bool = False


class Pool:
    """A set of clients. `number` selects their source addresses, 127.0.<number>.x."""

    def __init__(self, ports: list[int], number: int) -> None:
        self.ports = list(ports)
        self.sources = [f"127.0.{number}.{host + 1}" for host in range(SOURCES_PER_POOL)]
        self.epoll = select.epoll()
        self.connections: dict[int, Connection] = {}
        self.timers: list[tuple[float, int, Callable[[], None]]] = []
        self.timer_ids = itertools.count()
        self.attempts = itertools.count()
        # "connected" and "port <n>" are gauges of caught-up clients. The other keys count events.
        self.counts: Counter[str] = Counter()
        # Called with the user and the message for each offer.
        self.on_offer: Callable[[str, dict[str, Any]], None] = lambda user, offer: None

    def add(self, user: str, stay_s: float | None = None, port: int | None = None) -> None:
        """Connects a new client. `port` applies only to its first attempt."""
        self._connect(Client(user, sign_token(user), stay_s), port)

    def at(self, due: float, action: Callable[[], None]) -> None:
        heapq.heappush(self.timers, (due, next(self.timer_ids), action))

    def every(self, interval_s: float, action: Callable[[float], None]) -> None:
        """Calls `action` with its intended start time, now and then at a fixed rate."""

        def run(due: float) -> None:
            action(due)
            self.at(due + interval_s, lambda: run(due + interval_s))

        run(time.monotonic())

    def poll(self, timeout_s: float = 0.05) -> None:
        """Handles socket events and due timers, and waits for them for at most `timeout_s`."""
        if self.timers:
            timeout_s = max(0, min(timeout_s, self.timers[0][0] - time.monotonic()))
        for descriptor, events in self.epoll.poll(timeout_s, 1024):
            connection = self.connections[descriptor]
            try:
                if events & select.EPOLLOUT:
                    connection.socket.sendall(UPGRADE)
                    self.epoll.modify(descriptor, select.EPOLLIN)
                else:
                    self._read(connection)
            except OSError as error:
                # Like a load balancer, stop using a node whose port is closed.
                if isinstance(error, ConnectionRefusedError) and connection.port in self.ports and len(self.ports) > 1:
                    self.ports.remove(connection.port)
                self._drop(connection, error.strerror or str(error))
        now = time.monotonic()
        while self.timers and self.timers[0][0] <= now:
            heapq.heappop(self.timers)[2]()

    def _connect(self, client: Client, port: int | None = None) -> None:
        attempt = next(self.attempts)
        stream = socket.socket(socket.AF_INET, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
        stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        stream.setsockopt(socket.IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1)
        stream.bind((self.sources[attempt % SOURCES_PER_POOL], 0))
        connection = Connection(client, stream, port or self.ports[attempt % len(self.ports)])
        # A failure to connect surfaces in the first write.
        stream.connect_ex(("127.0.0.1", connection.port))
        self.connections[stream.fileno()] = connection
        self.epoll.register(stream, select.EPOLLOUT)
        self.at(time.monotonic() + HELLO_TIMEOUT_S, lambda: self._drop(connection, "hello timed out") if connection.caught_up_at is None else None)

    def _drop(self, connection: Connection, cause: str) -> None:
        """Closes a connection if it is still open, and schedules a reconnect unless the client is leaving."""
        if self.connections.pop(connection.socket.fileno(), None) is None:
            return
        connection.socket.close()
        client, now = connection.client, time.monotonic()
        if connection.caught_up_at is not None:
            self.counts["connected"] -= 1
            self.counts[f"port {connection.port}"] -= 1
            if now - connection.caught_up_at >= STABLE_S:
                client.failures = 0
        if connection.is_leaving:
            self.counts["page views"] += 1
            return
        self.counts["failed attempts" if connection.caught_up_at is None else "lost connections"] += 1
        self.counts[f"closed: {cause}"] += 1
        wait_s = random.random() * min(BACKOFF_MAX_S, BACKOFF_FIRST_S * 2 ** min(client.failures, 16))
        client.failures += 1
        self.at(max(now + wait_s, client.not_before), lambda: self._connect(client))

    def _leave(self, connection: Connection) -> None:
        connection.is_leaving = True
        try:
            connection.socket.sendall(frame(CLOSE, (1000).to_bytes(2)))
        except OSError:
            self._drop(connection, "left")
        self.at(time.monotonic() + HELLO_TIMEOUT_S, lambda: self._drop(connection, "left"))

    def _read(self, connection: Connection) -> None:
        received = connection.socket.recv(65_536)
        if not received:
            raise ConnectionError("end of stream")
        data, output = connection.unread + received, b""
        if not connection.is_upgraded:
            head, separator, rest = data.partition(b"\r\n\r\n")
            if not separator:
                connection.unread = data
                return
            if not head.startswith(b"HTTP/1.1 101"):
                raise ConnectionError(f"HTTP status {head[9:12].decode()}")
            connection.is_upgraded, data = True, rest
            output = frame(TEXT, json.dumps(self._hello(connection.client)).encode())
        while len(data) >= 2:
            start = {126: 4, 127: 10}.get(data[1], 2)
            end = start + (data[1] if start == 2 else int.from_bytes(data[2:start]))
            if len(data) < end:
                break
            kind, payload, data = data[0], data[start:end], data[end:]
            if kind == TEXT:
                parsed = json.loads(payload)
                for message in parsed if isinstance(parsed, list) else [parsed]:
                    output += self._handle(connection, message)
            elif kind == PING:
                output += frame(PONG, payload)
            elif kind == CLOSE:
                raise ConnectionError(f"close code {int.from_bytes(payload[:2])}")
        connection.unread = data
        if output and not connection.is_leaving:
            connection.socket.sendall(output)

    def _hello(self, client: Client) -> dict[str, Any]:
        acks = [{"id": name, "window": window, "step": 1} for name, window in client.acks.items()]
        return {"type": "hello", "token": client.token, "device": "browser", "acks": acks}

    def _handle(self, connection: Connection, message: dict[str, Any]) -> bytes:
        """Handles one server message and returns the frames to send."""
        client = connection.client
        match message["type"]:
            case "welcome":
                return b"".join(self._handle(connection, result) for result in message.get("acks", []))
            case "caught_up" if connection.caught_up_at is None:
                connection.caught_up_at = time.monotonic()
                self.counts["connected"] += 1
                self.counts[f"port {connection.port}"] += 1
                if client.stay_s is not None:
                    self.at(connection.caught_up_at + client.stay_s, lambda: self._leave(connection))
            case "offer":
                self.counts["offers"] += 1
                self.on_offer(client.user, message)
                client.acks[message["id"]] = message["window"]
                return ack(message["id"], message["window"])
            case "confirm" if client.acks.pop(message["id"], None) is not None:
                self.counts["confirms"] += 1
            case "error":
                self.counts[f"error: {message['code']}"] += 1
                if not message.get("retry"):
                    client.acks.pop(message.get("id", ""), None)
                elif message.get("id") in client.acks:
                    self.at(time.monotonic() + 1 + random.random(), lambda: self._resend(connection, message["id"]))
            case "bye":
                client.not_before = time.monotonic() + (message.get("after_ms") or 0) / 1000
                raise ConnectionError(f"bye {message['code']}")
        return b""

    def _resend(self, connection: Connection, name: str) -> None:
        if (window := connection.client.acks.get(name)) is not None:
            try:
                connection.socket.sendall(ack(name, window))
            except OSError as error:
                self._drop(connection, error.strerror or str(error))


def ack(name: str, window: str) -> bytes:
    return frame(TEXT, b'{"type":"ack","id":"%s","window":"%s","step":1}' % (name.encode(), window.encode()))


def describe(counts: Counter[str]) -> str:
    """Formats the event counts of a pool, one per line."""
    return "\n".join(f"  {key}: {count:,}" for key, count in sorted(counts.items()) if count and not key.startswith("port "))

"""Many devices on WebSockets, each of which comes back when its connection ends; and for how long each was away."""

from __future__ import annotations

import asyncio
import base64
import contextlib
import hashlib
import hmac
import json
import os
import random
import threading
import time
from collections.abc import AsyncIterator
from typing import Any

import nodes

TEXT, CLOSE, PING, PONG = 1, 8, 9, 10
# As docs/reference/client-protocol.md has it: twice as long at most after each failure, and any part of that.
FIRST_WAIT, MOST_WAIT = 0.25, 30.0


def token(user: str) -> str:
    def part(value: bytes) -> str:
        return base64.urlsafe_b64encode(value).rstrip(b"=").decode()

    claims = {"sub": user, "exp": int(time.time()) + 3_600}
    signed = ".".join(part(json.dumps(each).encode()) for each in ({"alg": "HS256"}, claims))
    return f"{signed}.{part(hmac.digest(nodes.Node.SECRET.encode(), signed.encode(), hashlib.sha256))}"


def frame(kind: int, data: bytes) -> bytes:
    """What a client sends: masked, and short."""
    mask = os.urandom(4)
    length = bytes([0x80 | len(data)]) if len(data) < 126 else bytes([0x80 | 126]) + len(data).to_bytes(2)
    return bytes([0x80 | kind]) + length + mask + bytes(byte ^ mask[index % 4] for index, byte in enumerate(data))


async def read_frame(reader: asyncio.StreamReader) -> tuple[int, bytes]:
    kind, length = await reader.readexactly(2)
    if length >= 126:
        length = int.from_bytes(await reader.readexactly(2 if length == 126 else 8))
    return kind & 0x0F, await reader.readexactly(length)


class Crowd(threading.Thread):
    """So many people with a phone each, on one port."""

    def __init__(self, port: int, name: str, count: int) -> None:
        super().__init__(daemon=True)
        self.port, self.users = port, [f"{name}-{number}" for number in range(count)]
        self.connected: set[str] = set()
        # Seconds from the end of each connection to the next welcome.
        self.away: list[float] = []
        self.is_done = False

    def run(self) -> None:
        asyncio.run(self.live())

    async def live(self) -> None:
        devices = [asyncio.create_task(self.device(user)) for user in self.users]
        while not self.is_done:
            await asyncio.sleep(0.1)
        for device in devices:
            device.cancel()

    async def device(self, user: str) -> None:
        ended_at: float | None = None
        failures, asked_for = 0, 0.0
        while True:
            with contextlib.suppress(OSError, asyncio.IncompleteReadError):
                async for message in self.connection(user):
                    if message["type"] == "bye":
                        asked_for = message["after_ms"] / 1_000
                    if message["type"] == "welcome":
                        if ended_at is not None:
                            self.away.append(time.monotonic() - ended_at)
                        ended_at, failures, asked_for = None, 0, 0.0
                        self.connected.add(user)
            self.connected.discard(user)
            ended_at = ended_at or time.monotonic()
            await asyncio.sleep(max(asked_for, random.uniform(0, min(MOST_WAIT, FIRST_WAIT * 2**failures))))
            failures, asked_for = failures + 1, 0.0

    async def connection(self, user: str) -> AsyncIterator[dict[str, Any]]:
        """What the node says; over when the connection is."""
        reader, writer = await asyncio.open_connection("127.0.0.1", self.port)
        with contextlib.closing(writer):
            key = base64.b64encode(os.urandom(16)).decode()
            lines = ["GET /v1/connect HTTP/1.1", "Host: engage", "Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13"]
            writer.write("\r\n".join([*lines, f"Sec-WebSocket-Key: {key}", "Sec-WebSocket-Protocol: engage.v1.json", "", ""]).encode())
            head = await reader.readuntil(b"\r\n\r\n")
            if b" 101 " not in head.split(b"\r\n")[0]:
                return
            writer.write(frame(TEXT, json.dumps({"type": "hello", "token": token(user), "device": "phone"}).encode()))
            while True:
                kind, data = await read_frame(reader)
                if kind == PING:
                    writer.write(frame(PONG, data))
                if kind == CLOSE:
                    writer.write(frame(CLOSE, data))
                    return
                if kind == TEXT:
                    messages = json.loads(data)
                    for message in messages if isinstance(messages, list) else [messages]:
                        yield message

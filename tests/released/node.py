"""A node of a given binary on loopback, a caller of its HTTP API, and a device on a WebSocket: what it takes to use a released version as its users did. Standard library only."""

import base64
import contextlib
import hashlib
import hmac
import http.client
import json
import os
import pathlib
import select
import socket
import struct
import subprocess
import time
import tomllib
from typing import Any

Settings = dict[str, str]

# The secrets of the nodes of `tests/support`, so that its callers and devices can use what was made here.
SECRET = "the-secret-of-the-tests-0123456789-abcdefghij"
KEYS = {
    "publisher": "key-of-the-publisher-0123456789abcdef",
    "reader": "key-of-the-reader-0123456789abcdef012",
    "admin": "key-of-the-admin-0123456789abcdef0123",
}
SECRETS: Settings = {
    "auth.jwt_secret": SECRET,
    "auth.api_keys": ",".join(f"{name}:{key}:{role}" for (name, key), role in zip(KEYS.items(), ("publish", "read", "admin"))),
    "cluster.secret": "the-secret-of-the-nodes-of-the-tests-0123456789",
}

DEADLINE_S = 20.0
# Tokens end in the year 2100: what is recorded must still be good when it is replayed.
TOKENS_END_AT = 4_102_444_800


class Answer:
    """What a call was answered."""

    def __init__(self, status: int, headers: http.client.HTTPMessage, text: str) -> None:
        self.status, self.headers, self.text = status, headers, text

    def json(self) -> Any:
        return json.loads(self.text)

    def lines(self) -> list[Any]:
        return [json.loads(line) for line in self.text.splitlines() if line]


class Node:
    """A node with a folder of its own, that can be stopped, killed and started again."""

    def __init__(self, binary: pathlib.Path, home: pathlib.Path, settings: Settings, name: str = "n1", cluster_host: str = "127.0.0.1") -> None:
        home.mkdir(parents=True, exist_ok=True)
        self.binary, self.home, self.name, self.settings = binary, home, name, dict(settings)
        self.data_dir = home / "data"
        self.port, cluster_port = free_ports(2)
        self.cluster_address = f"{cluster_host}:{cluster_port}"
        self.process: subprocess.Popen[bytes] | None = None
        # Environment variables that are not settings.
        self.variables: dict[str, str] = {}

    def environment(self) -> dict[str, str]:
        settings = {
            **self.settings,
            "node.name": self.name,
            "node.data_dir": str(self.data_dir),
            "http.listen": f"127.0.0.1:{self.port}",
            "cluster.listen": self.cluster_address,
        }
        return {f"ENGAGE_{key.replace('.', '__').upper()}": value for key, value in settings.items()} | self.variables

    def secrets(self) -> tuple[str, str]:
        """An admin's key and the secret of tokens: those that it was given, or has made."""
        if "auth.jwt_secret" in self.settings:
            return KEYS["admin"], SECRET
        made = tomllib.loads((self.data_dir / "secrets.toml").read_text())["auth"]
        return made["api_keys"][0]["key"], made["jwt_secret"]

    def start(self, *arguments: str) -> None:
        """Runs it, by `serve` where nothing else is said, and waits until it is ready."""
        self.spawn(*arguments)
        self.until_ready()
        # One that joins is not through before it has caught up, and says so then.
        self.until("it says that it serves", lambda: "engage serves http" in self.log())

    def spawn(self, *arguments: str) -> None:
        with open(self.home / "log", "ab") as log:
            command = [str(self.binary), *(arguments or ("serve",))]
            self.process = subprocess.Popen(command, env=self.environment(), cwd=self.home, stdout=log, stderr=log)

    def until_ready(self) -> None:
        self.until("it is ready", self.is_ready)

    def is_ready(self) -> bool:
        if self.process is None or self.process.poll() is not None:
            raise RuntimeError(f"{self.name} ended: {self.log()[-2000:]}")
        with contextlib.suppress(OSError):
            return self.call("GET", "/readyz", key="").status == 200
        return False

    def until(self, what: str, look: Any) -> Any:
        """Looks until it finds something."""
        deadline = time.monotonic() + DEADLINE_S
        while time.monotonic() < deadline:
            if found := look():
                return found
            time.sleep(0.02)
        raise RuntimeError(f"waited in vain on {self.name}: {what}; {self.log()[-2000:]}")

    def stop(self) -> None:
        """Ends it in good order."""
        assert self.process is not None
        self.process.terminate()
        if self.process.wait(DEADLINE_S) != 0:
            raise RuntimeError(f"{self.name} ended with {self.process.returncode}: {self.log()[-2000:]}")

    def kill(self) -> None:
        """Ends it as a crash does; nothing happens where it has ended."""
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def log(self) -> str:
        return (self.home / "log").read_text(errors="replace")

    def run(self, *arguments: str) -> str:
        """Runs a command of the binary as this node's operator, and gives what it printed."""
        command = [str(self.binary), *arguments]
        ran = subprocess.run(command, env=self.environment(), cwd=self.home, capture_output=True, text=True, timeout=60, check=False)
        if ran.returncode != 0:
            raise RuntimeError(f"{' '.join(command)}: {ran.stdout}{ran.stderr}")
        return ran.stdout

    def call(self, method: str, path: str, body: Any = None, key: str | None = None, headers: dict[str, str] | None = None) -> Answer:
        """Makes a call with this key: an admin's, where none is named; without one, where it is empty."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=DEADLINE_S)
        with contextlib.closing(connection):
            bearer = {} if key == "" else {"Authorization": f"Bearer {self.secrets()[0] if key is None else key}"}
            typed = {} if body is None else {"Content-Type": "application/json"}
            text = body if body is None or isinstance(body, str) else json.dumps(body, ensure_ascii=False)
            connection.request(method, path, None if text is None else text.encode(), {**bearer, **typed, **(headers or {})})
            answer = connection.getresponse()
            return Answer(answer.status, answer.headers, answer.read().decode(errors="replace"))


class Device:
    """A device on a WebSocket."""

    def __init__(self, node: Node, headers: dict[str, str] | None = None) -> None:
        self.socket = socket.create_connection(("127.0.0.1", node.port), timeout=DEADLINE_S)
        self.bytes = b""
        self.inbox: list[Any] = []
        upgrade = {
            "Host": f"127.0.0.1:{node.port}",
            "Upgrade": "websocket",
            "Connection": "Upgrade",
            "Sec-WebSocket-Version": "13",
            "Sec-WebSocket-Key": base64.b64encode(os.urandom(16)).decode(),
            "Sec-WebSocket-Protocol": "engage.v1.json",
            **(headers or {}),
        }
        lines = [f"{name}: {value}\r\n" for name, value in upgrade.items()]
        self.socket.sendall(f"GET /v1/connect HTTP/1.1\r\n{''.join(lines)}\r\n".encode())
        while b"\r\n\r\n" not in self.bytes:
            self._read()
        head, _, self.bytes = self.bytes.partition(b"\r\n\r\n")
        if b" 101 " not in head.splitlines()[0]:
            raise RuntimeError(f"the upgrade was refused: {head!r}")

    @staticmethod
    def hello(node: Node, user: str, device: str, claims: dict[str, Any] | None = None, **more: Any) -> "Device":
        """Connects a device, whose token may say more of the person, and takes the welcome."""
        connected = Device(node)
        connected.say({"type": "hello", "token": token(user, node.secrets()[1], **(claims or {})), "device": device, **more})
        assert connected.hear()["type"] == "welcome"
        return connected

    def say(self, message: Any) -> None:
        """Sends one text frame: a message, a list of them, or any text."""
        text = message if isinstance(message, str) else json.dumps(message, ensure_ascii=False)
        self._send(1, text.encode())

    def hear(self) -> Any:
        """The next message; the close code, a number, at the end of the connection."""
        while not self.inbox:
            kind, content = self._frame()
            if kind == 9:
                self._send(10, content)
            elif kind == 8:
                return int.from_bytes(content[:2], "big")
            elif kind == 1:
                heard = json.loads(content)
                self.inbox += heard if isinstance(heard, list) else [heard]
        return self.inbox.pop(0)

    def hear_until(self, kind: str) -> list[Any]:
        """The messages before one of this type, and that one."""
        heard = [self.hear()]
        while heard[-1]["type"] != kind:
            heard.append(self.hear())
        return heard

    def ask(self, message: dict[str, Any]) -> Any:
        """Sends an ack or a dismiss; its answer."""
        self.say(message)
        return next(one for one in iter(self.hear, None) if one["type"] in ("confirm", "error"))

    def close(self) -> None:
        """Says goodbye, and waits until the node has heard it."""
        self._send(8, struct.pack(">H", 1000))
        while self._frame()[0] != 8:
            pass
        self.socket.close()

    def _send(self, kind: int, content: bytes) -> None:
        length = len(content)
        size = bytes([0x80 | length]) if length < 126 else struct.pack(">BH", 0x80 | 126, length)
        # Masked with zeros, so as it stands.
        self.socket.sendall(bytes([0x80 | kind]) + size + bytes(4) + content)

    def _frame(self) -> tuple[int, bytes]:
        while True:
            if len(self.bytes) >= 10 or (len(self.bytes) >= 2 and len(self.bytes) >= 2 + (self.bytes[1] & 127)):
                kind, length, start = self.bytes[0] & 15, self.bytes[1] & 127, 2
                if length == 126:
                    length, start = int.from_bytes(self.bytes[2:4], "big"), 4
                elif length == 127:
                    length, start = int.from_bytes(self.bytes[2:10], "big"), 10
                if len(self.bytes) >= start + length:
                    content, self.bytes = self.bytes[start : start + length], self.bytes[start + length :]
                    return kind, content
            self._read()

    def _read(self) -> None:
        if not select.select([self.socket], [], [], DEADLINE_S)[0]:
            raise RuntimeError("the node says nothing more")
        more = self.socket.recv(65_536)
        if not more:
            raise RuntimeError("the connection has ended")
        self.bytes += more


def token(user: str, secret: str = SECRET, ends_at: int = TOKENS_END_AT, **claims: Any) -> str:
    """A client's token, the same for the same user."""

    def part(content: bytes) -> str:
        return base64.urlsafe_b64encode(content).rstrip(b"=").decode()

    said = json.dumps({"sub": user, "exp": ends_at, **claims}, separators=(",", ":"))
    signed = part(b'{"alg":"HS256","typ":"JWT"}') + "." + part(said.encode())
    return signed + "." + part(hmac.new(secret.encode(), signed.encode(), hashlib.sha256).digest())


# Open until the process exits, so that the kernel gives their ports to no other process.
RESERVATIONS: list[socket.socket] = []


def free_ports(count: int) -> list[int]:
    """Reserves ports. The sockets never listen, so a server that sets SO_REUSEADDR can bind the same ports."""
    sockets = [socket.socket() for _ in range(count)]
    for each in sockets:
        each.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        each.bind(("127.0.0.1", 0))
    RESERVATIONS.extend(sockets)
    return [each.getsockname()[1] for each in sockets]

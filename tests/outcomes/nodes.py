"""Three nodes on free ports of loopback, as the cluster page starts them: the first makes the secrets, the others copy them."""

import contextlib
import http.client
import json
import os
import pathlib
import socket
import time
from typing import Any

from processes import Program


class Refused(Exception):
    """A node answered with an error."""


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


def wait_for(what: str, is_so: Any, seconds: float) -> None:
    """Until it is so. What fails meanwhile is not so."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError, http.client.HTTPException, Refused, ValueError):
            if is_so():
                return
        time.sleep(0.1)
    raise TimeoutError(f"after {seconds:.0f} s: {what}")


class Cluster:
    def __init__(self, binary: pathlib.Path, folder: pathlib.Path) -> None:
        self.binary, self.folder = binary, folder
        ports = free_ports(6)
        self.ports, cluster_ports = ports[:3], ports[3:]
        self.programs = []
        for index, (port, cluster_port) in enumerate(zip(self.ports, cluster_ports, strict=True)):
            home = folder / f"n{index + 1}"
            home.mkdir(parents=True)
            env = {
                "PATH": os.environ["PATH"],
                "ENGAGE_NODE__NAME": f"n{index + 1}",
                "ENGAGE_HTTP__LISTEN": f"127.0.0.1:{port}",
                "ENGAGE_CLUSTER__LISTEN": f"127.0.0.1:{cluster_port}",
                # Few, so that they are soon on all nodes.
                "ENGAGE_CLUSTER__SHARDS": "4",
            }
            secrets = str(folder / "n1" / "data" / "secrets.toml")
            join = ["join", f"127.0.0.1:{cluster_ports[0]}", "--secrets", secrets]
            self.programs.append(Program("node", [str(binary), *(join if index else ["serve"])], home, env))
        self.key = ""

    def start(self) -> None:
        for index, program in enumerate(self.programs):
            program.start()
            wait_for(f"n{index + 1} is not ready; see {program.folder}", lambda port=self.ports[index]: self.is_ready(port), 30)
            # The others need what the first one made.
            self.key = self.key or self.read_key()
        everywhere = lambda: all(len(shard["voters"]) == 3 for shard in self.call("GET", "/v1/cluster")["shards"])
        wait_for("not every shard has three replicas", everywhere, 60)

    def read_key(self) -> str:
        secrets = (self.folder / "n1" / "data" / "secrets.toml").read_text()
        return secrets.split('key = "', 1)[1].split('"', 1)[0]

    def is_ready(self, port: int) -> bool:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=5)
        with contextlib.closing(connection):
            connection.request("GET", "/readyz")
            return connection.getresponse().status == 200

    def call(self, method: str, path: str, body: Any = None, port: int | None = None, accept: str = "application/json") -> Any:
        """A call to one node, the first unless said otherwise."""
        connection = http.client.HTTPConnection("127.0.0.1", port or self.ports[0], timeout=20)
        with contextlib.closing(connection):
            headers = {"Content-Type": "application/json", "Accept": accept}
            # What a device says has its own token.
            if path != "/v1/messages":
                headers["Authorization"] = f"Bearer {self.key}"
            # With line breaks, as some clients write it: they must not come out in the middle of a line.
            connection.request(method, path, None if body is None else json.dumps(body, indent=1), headers)
            answer = connection.getresponse()
            text = answer.read()
        if answer.status >= 300:
            raise Refused(f"{method} {path}: {answer.status} {text.decode()}")
        return json.loads(text) if text and accept == "application/json" else text

    def call_any(self, method: str, path: str, body: Any) -> Any:
        """A call that may be made again, to whichever node answers."""
        deadline, attempt = time.monotonic() + 30, 0
        while True:
            try:
                return self.call(method, path, body, self.ports[attempt % 3])
            except (OSError, http.client.HTTPException, Refused):
                if time.monotonic() > deadline:
                    raise
                attempt += 1
                time.sleep(0.1)

    def owner_of(self, shard: int) -> int:
        """The index of the node that leads it."""
        leader = self.call("GET", "/v1/cluster")["shards"][shard]["leader"]
        return int(str(leader).removeprefix("n")) - 1

    def restart(self, index: int) -> None:
        """Kills a node, and starts it again when the others have gone on without it."""
        self.programs[index].kill()
        time.sleep(3)
        self.programs[index].start()
        wait_for(f"n{index + 1} doesn't come back", lambda: self.is_ready(self.ports[index]), 30)

    def stop(self) -> None:
        for program in self.programs:
            program.kill()

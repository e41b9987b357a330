#!/usr/bin/env python3
"""The settings for nginx and HAProxy in docs/operating/proxies.md, with publishers, WebSockets and event streams going through both while three nodes are restarted one after the other.

    ENGAGE_BIN=target/debug/engage tests/packaging/proxies.py

Everything runs on loopback, with Debian's nginx and haproxy. Each publish must be taken, shown to its device and confirmed, and it says how many had to be sent twice by the publisher.
300 more devices must all be back in the end, and it says how long they were away.
Devices use the public port, which must forward only the page's public routes. Publishers use the internal port.
A POST that has reached a node must be sent again only if it is a publish. No log may have a link's token.
"""

from __future__ import annotations

import contextlib
import fnmatch
import functools
import http.client
import http.server
import json
import pathlib
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator

sys.dont_write_bytecode = True

import nodes
from crowd import Crowd

# So often somebody publishes, in each way.
EVERY_SECONDS = 0.2
# Devices that are connected through each proxy.
CROWD = 150
MANUAL = (nodes.ROOT / "docs/operating/proxies.md").read_text()
# Paths that the OpenAPI document does not list. A campaign ID can contain dots and encoded slashes.
MORE_PUBLIC_PATHS = [
    "/s/assets/survey.js",
    "/s/assets/survey.css",
    "/s?answer=9",
    "/s/%C3%A4%20v1..2%20%2F%201",
    "/s%23a.b.c",
    "/s%2523a.b.c",
    "/s%3Fanswer%3D9%23a.b.c",
    "/s%3fanswer%3d9%23a.b.c",
    "/engage-ui.js?token-url=/../token",
]
MORE_PRIVATE_PATHS = [
    "/",
    "//metrics",
    "/%6detrics",
    "/metrics?/s",
    "/v1/import",
    "/v1/track",
    "/s%73o",
    "/s%23/../metrics",
    "/s/../metrics",
    "/s/%2e%2E/metrics",
    "/s/..%2Fmetrics",
    "/console/../s",
    "/console/%2E./s/nps",
    "/v1/users/ann%2F..%2f..%2F..%2Fs",
]
PUBLISH_PATHS = ["/v1/users/ann/engagements", "/v1/engagements?dry_run=false"]
LINK_PATHS = ["/s%23TOKEN", "/s%2523TOKEN", "/s/%23TOKEN", "/s?answer=9%23TOKEN", "/s%3Fanswer%3D9%23TOKEN", "/s%3fanswer%3d9%23TOKEN"]
EVENT_PATHS = ["/v1/users/ann/events", "/v1/users/engagements/events", "/v1/batch"]


def documented(language: str) -> str:
    blocks = re.findall(rf"```{language}\n(.*?)```", MANUAL, re.DOTALL)
    assert len(blocks) == 1, f"{len(blocks)} blocks of {language}"
    return str(blocks[0])


class Proxy(nodes.Program):
    def __init__(self, name: str, folder: pathlib.Path, ports: list[int], logs_requests: bool = False) -> None:
        self.name = name
        self.public_port, self.internal_port = nodes.free_ports(2)
        settings = documented("nginx" if name == "nginx" else "haproxy")
        for index, port in enumerate(ports):
            settings = settings.replace(f"n{index + 1}:7400", f"127.0.0.1:{port}")
        settings = settings.replace("127.0.0.1:8080", f"127.0.0.1:{self.internal_port}")
        file = folder / f"{name}.conf"
        if name == "nginx":
            settings = settings.replace("listen 80;", f"listen 127.0.0.1:{self.public_port};")
            paths = "".join(f"{kind}_temp_path {folder}/{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
            settings = settings.replace("http {", f"http {{ access_log {'/dev/stderr' if logs_requests else 'off'}; {paths}")
            file.write_text(f"daemon off; pid {folder}/nginx.pid; error_log stderr;\n{settings}")
            command = ["nginx", "-e", "stderr", "-p", str(folder), "-c", str(file)]
        else:
            if logs_requests:
                settings = settings.replace("defaults\n", "defaults\n    log stderr format raw local0\n    option httplog\n")
            file.write_text(settings.replace("bind :80", f"bind 127.0.0.1:{self.public_port}"))
            command = ["haproxy", "-db", "-f", str(file)]
        super().__init__(command, folder / f"{name}.log", {"PATH": "/usr/sbin:/usr/bin:/bin"})


class Publisher(threading.Thread):
    """One that sends again what was not taken, as docs/reference/http-api.md has it."""

    def __init__(self, port: int, user: str) -> None:
        super().__init__(daemon=True)
        self.port, self.user = port, user
        self.ids: list[str] = []
        self.again: list[str] = []
        self.is_done = threading.Event()

    def run(self) -> None:
        while not self.is_done.wait(EVERY_SECONDS):
            id = f"e{len(self.ids)}"
            while not self.is_taken(id) and not self.is_done.wait(0.5):
                pass
            self.ids.append(id)

    def is_taken(self, id: str) -> bool:
        try:
            nodes.call(self.port, f"/v1/users/{self.user}/engagements", "POST", {"id": id, "payload": {}})
        except (OSError, http.client.HTTPException) as error:
            self.again.append(f"{id} for {self.user} at {time.strftime('%X')}: {error!r}")
            return False
        return True


class Stream(threading.Thread):
    """A device without WebSockets: it reads an event stream, and acks by calls. It comes back when the stream ends."""

    def __init__(self, port: int, user: str, token: str) -> None:
        super().__init__(daemon=True)
        self.port, self.user, self.token = port, user, token
        self.is_done = threading.Event()
        self.welcomes = 0

    def run(self) -> None:
        while not self.is_done.is_set():
            with contextlib.suppress(OSError, http.client.HTTPException, ValueError):
                self.read()
            time.sleep(0.25)

    def read(self) -> None:
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        with contextlib.closing(connection):
            hello = {"type": "hello", "token": self.token, "device": "old-tv"}
            # Like a React Native app, it sends the proxy's public address as its origin.
            headers = {"Content-Type": "application/json", "Host": "engage.test:8443", "Origin": "https://engage.test:8443"}
            connection.request("POST", "/v1/stream", json.dumps(hello), headers)
            for line in connection.getresponse():
                if self.is_done.is_set():
                    return
                if line.startswith(b"data:"):
                    messages = json.loads(line[5:])
                    for message in messages if isinstance(messages, list) else [messages]:
                        self.take(message)

    def take(self, message: dict[str, object]) -> None:
        if message["type"] == "welcome":
            self.welcomes += 1
        if message["type"] == "offer":
            ack = {"type": "ack", "id": message["id"], "window": message["window"], "step": 1}
            body = {"token": self.token, "device": "old-tv", "messages": [ack]}
            # Where it fails the stream is read anew, and the offer comes again.
            status, answers = nodes.get(self.port, "/v1/messages", method="POST", body=body)
            if status != 200 or '"error"' in answers:
                raise OSError(answers)


@contextlib.contextmanager
def going_through(proxy: Proxy, folder: pathlib.Path, env: dict[str, str]) -> Iterator[tuple[list[Publisher], Stream, nodes.Program, Crowd]]:
    """Two people with a device each, and who publishes to them. And a crowd that nothing is published to."""
    proxy.start()
    socket_user, stream_user = f"{proxy.name}-socket", f"{proxy.name}-stream"
    url = f"http://127.0.0.1:{proxy.public_port}"
    token = subprocess.run([str(nodes.binary()), "token", "--user", stream_user], env=env, capture_output=True, text=True, check=True).stdout.strip()
    stream = Stream(proxy.public_port, stream_user, token)
    # The proxy is not the local node, so the command needs a token.
    socket_token = subprocess.run([str(nodes.binary()), "token", "--user", socket_user], env=env, capture_output=True, text=True, check=True).stdout.strip()
    device = nodes.Program([str(nodes.binary()), "connect", "--url", url, "--user", socket_user, "--device", "phone", "--ack", "--token", socket_token], folder / f"{proxy.name}-device.log", env)
    publishers = [Publisher(proxy.internal_port, user) for user in (socket_user, stream_user)]
    crowd = Crowd(proxy.public_port, proxy.name, CROWD)
    try:
        nodes.wait_for(f"{proxy.name} lets nobody through:\n{proxy.said()}", lambda: nodes.get(proxy.internal_port, "/readyz")[0] == 200, 20)
        device.start()
        stream.start()
        for publisher in publishers:
            publisher.start()
        crowd.start()
        nodes.wait_for(f"{proxy.name}: the crowd isn't connected", lambda: len(crowd.connected) == CROWD)
        yield publishers, stream, device, crowd
    finally:
        crowd.is_done = True
        for is_done in (*(publisher.is_done for publisher in publishers), stream.is_done):
            is_done.set()
        device.end()
        proxy.end()


def check_public_routes(proxy: Proxy) -> list[str]:
    """Requests every route through the public port. Returns those that the proxy handles differently than the manual's table."""
    listed = re.findall(r"`(/[^`]*)`", "".join(re.findall(r"^\| `/.*", MANUAL, re.MULTILINE)))
    routes = [re.sub(r"\{\w+\}", "x", path) for path in nodes.call(proxy.internal_port, "/openapi.json")["paths"]]
    public = [path for path in routes if any(fnmatch.fnmatchcase(path, pattern) for pattern in listed)] + MORE_PUBLIC_PATHS
    failures = []
    for path in routes + MORE_PUBLIC_PATHS + MORE_PRIVATE_PATHS:
        status, body = nodes.get(proxy.public_port, path)
        # The heading tells the proxy's own 404 from a node's.
        is_forwarded = "<h1>404 Not Found</h1>" not in body
        if is_forwarded != (path in public):
            failures.append(f"{proxy.name}: the public port {'forwards' if is_forwarded else 'rejects'} {path} ({status})")
    return failures


def check_retries(name: str, folder: pathlib.Path) -> list[str]:
    """Sends POSTs to stand-ins for the nodes that return 503. Only a publish may reach more than one of them."""
    received: list[str] = []

    class Unavailable(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response(200)
            self.end_headers()

        def do_POST(self) -> None:
            self.rfile.read(int(self.headers["Content-Length"]))
            received.append(self.path)
            self.send_response(503)
            self.end_headers()

        def log_message(self, format: str, *args: object) -> None:
            pass

    folder.mkdir()
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Unavailable)) for _ in range(3)]
        for server in servers:
            threading.Thread(target=server.serve_forever, daemon=True).start()
            stack.callback(server.shutdown)
        proxy = Proxy(name, folder, [server.server_port for server in servers])
        proxy.start()
        stack.callback(proxy.end)
        nodes.wait_for(f"{name} does not start", lambda: nodes.get(proxy.internal_port, "/readyz")[0] == 200, 20)
        for path in PUBLISH_PATHS + EVENT_PATHS:
            nodes.get(proxy.internal_port, path, method="POST", body={})
        nodes.get(proxy.public_port, "/v1/messages", method="POST", body={})
    wrong = [path for path in PUBLISH_PATHS if received.count(path) < 2]
    wrong += [path for path in (*EVENT_PATHS, "/v1/messages") if received.count(path) != 1]
    return [f"{name}: POST {path} was sent {received.count(path)} times" for path in wrong]


def check_logs(name: str, folder: pathlib.Path, ports: list[int]) -> list[str]:
    """Opens encoded links with request logs on, as Debian configures both proxies. The logs must not have the token."""
    folder.mkdir()
    proxy = Proxy(name, folder, ports, logs_requests=True)
    proxy.start()
    try:
        for port in (proxy.public_port, proxy.internal_port):
            nodes.wait_for(f"{name} does not start", functools.partial(nodes.get, port, "/engage-ui.js"), 20)
            for path in LINK_PATHS:
                nodes.get(port, path)
        nodes.get(proxy.internal_port, "/sso/logged")
        nodes.wait_for(f"{name} does not log other requests", lambda: "/sso/logged" in proxy.said(), 20)
    finally:
        proxy.end()
    return [f"{name} logs a link's token: {line}" for line in proxy.said().splitlines() if "TOKEN" in line]


def is_settled(proxy: Proxy, user: str, id: str) -> bool:
    return str(nodes.call(proxy.internal_port, f"/v1/users/{user}/engagements/{id}")["state"]) == "completed"


def judge(proxy: Proxy, publishers: list[Publisher], stream: Stream, device: nodes.Program, crowd: Crowd) -> list[str]:
    """After the restarts, while the proxy still runs."""
    failures = []
    # A terminal's device sends an ack that no owner could take with its next hello.
    device.end()
    device.start()
    for publisher in publishers:
        publisher.is_done.set()
        publisher.join(30)
        for id in publisher.ids:
            try:
                nodes.wait_for("", functools.partial(is_settled, proxy, publisher.user, id), 60)
            except TimeoutError:
                failures.append(f"{id} for {publisher.user} was never shown")
                break
    again = [line for publisher in publishers for line in publisher.again]
    for line in again[:5]:
        print(line)
    welcomes = device.said().count('"type":"welcome"')
    print(
        f"{proxy.name}: {sum(len(publisher.ids) for publisher in publishers)} publishes, {len(again)} sent again; the socket was opened {welcomes} times, the stream {stream.welcomes} times"
    )
    nodes.wait_for(f"{proxy.name}: {CROWD - len(crowd.connected)} devices didn't come back", lambda: len(crowd.connected) == CROWD)
    slowest, median = max(crowd.away, default=0), statistics.median(crowd.away or [0])
    print(f"{proxy.name}: {CROWD} more devices came back {len(crowd.away)} times, after {median:.2f} s in the median, and {slowest:.2f} s at most")
    if stream.welcomes < 1 or welcomes < 1:
        failures.append(f"a device was never connected by {proxy.name}")
    return failures


def main() -> int:
    names = [name for name in ("nginx", "haproxy") if shutil.which(name, path="/usr/sbin:/usr/bin:/usr/local/sbin:/usr/local/bin")]
    for name in {"nginx", "haproxy"} - set(names):
        print(f"SKIPPED: {name} is not installed")
    if not names:
        return 0
    failures: list[str] = []
    with tempfile.TemporaryDirectory() as place, nodes.cluster(pathlib.Path(place), 3) as three, contextlib.ExitStack() as stack:
        folder = pathlib.Path(place)
        ports = [node.port for node in three]
        proxies = [Proxy(name, folder, ports) for name in names]
        crowds = [(proxy, *stack.enter_context(going_through(proxy, folder, three[0].env))) for proxy in proxies]
        for proxy in proxies:
            failures += check_public_routes(proxy)
            failures += check_retries(proxy.name, folder / f"{proxy.name}-retries")
            failures += check_logs(proxy.name, folder / f"{proxy.name}-logs", ports)
            # Without a reachable node, nginx also writes to its error log.
            failures += check_logs(proxy.name, folder / f"{proxy.name}-error-logs", nodes.free_ports(3))
        time.sleep(1)
        for node in three:
            assert node.stop() == 0, node.said()
            node.start()
            nodes.wait_for(f"{node.name} does not come back", node.is_ready)
            nodes.wait_for("replicas are behind", lambda: all(shard["leader"] for shard in three[0].call("/v1/cluster")["shards"]))
        time.sleep(1)
        for crowd in crowds:
            failures += judge(*crowd)
    print("\n".join(failures[:20]) or "nothing was lost on the way through a rolling restart")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())

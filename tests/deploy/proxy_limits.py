#!/usr/bin/env python3
"""Checks the limits of the manual's nginx and HAProxy configurations on loopback, with stand-ins for the nodes.

tests/packaging/proxies.py checks their routes and a rolling restart with real nodes.
"""

import http.client
import http.server
import os
import resource
import shutil
import socket
import subprocess
import tempfile
import threading
import tomllib
import unittest
from pathlib import Path

import manual
from inputs import ROOT
from traffic import wait_for

CONNECTIONS_PER_ADDRESS = 2000
OFFICE = "127.0.0.2"
CDN = "127.0.0.3"
HANDSHAKE = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ=="}
HANDSHAKE_RESPONSE = b"HTTP/1.1 101 \r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n"


class Node(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        if self.path == "/v1/connect":
            self.wfile.write(HANDSHAKE_RESPONSE)
            self.rfile.read()
        else:
            self.respond(200)

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.respond(503 if "no-quorum" in self.path else 200)

    def respond(self, status: int) -> None:
        self.wfile.write(f"HTTP/1.1 {status} \r\nContent-Length: 0\r\nConnection: close\r\n\r\n".encode())
        self.close_connection = True


class Nginx(unittest.TestCase):
    program = "nginx"

    def configure(self, folder: Path) -> tuple[str, list[str]]:
        """Returns the configuration, and the arguments that precede its path."""
        [recipe] = manual.blocks("proxies", "nginx", "nginx")
        real_ip = manual.command("proxies", "Limit connections per address", "real_ip_header")
        paths = "".join(f"{kind}_temp_path {folder}/{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        replacements = {
            "worker_processes auto;": f"worker_processes 1; daemon off; pid {folder}/pid; error_log stderr emerg;",
            "http {": f"http {{ access_log off; {paths}",
            "listen 80;": f"listen 127.0.0.1:{self.public_port}; {real_ip}",
        }
        return manual.substitute(recipe, replacements), ["-e", "stderr", "-c"]

    def setUp(self) -> None:
        program = shutil.which(self.program, path=f"{os.environ['PATH']}:/usr/sbin")
        if not program:
            self.skipTest(f"{self.program} is not installed")
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        folder.chmod(0o755)
        self.public_port = self.reserve_port()
        self.internal_port = self.reserve_port()
        config, arguments = self.configure(folder)
        # The stand-ins send no heartbeats, so the idle timeouts must outlast the test.
        replacements = {"127.0.0.1:8080": f"127.0.0.1:{self.internal_port}", "192.0.2.0/24": CDN, " 60s": " 1h"}
        replacements |= {f"{name}:7400": self.start_node() for name in ("n1", "n2", "n3")}
        (folder / "config").write_text(manual.substitute(config, replacements))
        proxy = self.enterContext(subprocess.Popen([program, *arguments, folder / "config"]))
        self.addCleanup(proxy.terminate)
        wait_for(self.program, lambda: proxy.poll() is not None or self.post("/v1/engagements") == 200)
        self.assertIsNone(proxy.returncode)

    def reserve_port(self) -> int:
        reservation = self.enterContext(socket.socket())
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reservation.bind(("127.0.0.1", 0))
        return int(reservation.getsockname()[1])

    def start_node(self) -> str:
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Node))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        return f"127.0.0.1:{server.server_port}"

    def post(self, path: str, body: bytes = b"{}") -> int:
        connection = http.client.HTTPConnection("127.0.0.1", self.internal_port, timeout=120)
        self.addCleanup(connection.close)
        connection.request("POST", path, body)
        return connection.getresponse().status

    def connect(self, source: str, forwarded_for: str = "192.0.2.1") -> int:
        """Opens a WebSocket that stays open until the test ends, and returns the handshake's status."""
        connection = http.client.HTTPConnection("127.0.0.1", self.public_port, timeout=120, source_address=(source, 0))
        self.addCleanup(connection.close)
        connection.request("GET", "/v1/connect", headers={**HANDSHAKE, "X-Forwarded-For": forwarded_for})
        return connection.getresponse().status

    def test_connections_are_limited_per_client_address(self) -> None:
        for count in range(CONNECTIONS_PER_ADDRESS):
            self.assertEqual(self.connect(OFFICE), 101, f"after {count} connections")
        self.assertEqual(self.connect(OFFICE), 429)
        self.assertEqual(self.connect(OFFICE, forwarded_for="192.0.2.2"), 429)
        self.assertEqual(self.connect(CDN, forwarded_for=f"192.0.2.2, {OFFICE}"), 429)
        self.assertEqual(self.connect(CDN, forwarded_for="192.0.2.2"), 101)

    def test_largest_bulk_publish_is_forwarded(self) -> None:
        limit = tomllib.loads((ROOT / "config/engage.toml").read_text())["limits"]["max_bulk_body"]
        self.assertEqual(self.post("/v1/engagements", bytes(int(limit.removesuffix("MiB")) << 20)), 200)

    def test_unavailable_shard_keeps_nodes_in_rotation(self) -> None:
        for _ in range(5):
            self.assertEqual(self.post("/v1/users/no-quorum/engagements"), 503)
            self.assertEqual(self.connect(OFFICE), 101)


class Haproxy(Nginx):
    """Runs the same tests with HAProxy."""

    program = "haproxy"

    def configure(self, folder: Path) -> tuple[str, list[str]]:
        [recipe] = manual.blocks("proxies", "HAProxy", "haproxy")
        real_ip = manual.command("proxies", "Limit connections per address", "set-src")
        # On a slow machine, a health check can take longer than its interval.
        replacements = {"bind :80": f"bind 127.0.0.1:{self.public_port}\n{real_ip}", "inter 1s": "inter 1m"}
        return manual.substitute(recipe, replacements), ["-db", "-f"]


if __name__ == "__main__":
    _, open_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (open_files, open_files))
    unittest.main(verbosity=2)

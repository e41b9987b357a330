#!/usr/bin/env python3
"""Checks that the Compose cluster tells clients apart behind a proxy on the host, and ignores forged addresses.

    ENGAGE_BIN=target/debug/engage tests/packaging/compose.py

The test runs the Compose file's nginx.conf and trusted proxies without Docker, with 127.74.0.x in place of 10.74.0.x.
A second nginx is the host's proxy, with the header from docs/operating/install.md. It connects from the network's
gateway, which is where Docker's published ports forward from.
"""

import http.client
import ipaddress
import os
import re
import shutil
import sys
import tempfile
import unittest
from pathlib import Path

sys.dont_write_bytecode = True

import nodes

NGINX = shutil.which("nginx", path=f"{os.environ['PATH']}:/usr/sbin") or ""
# The test lowers both the visitor limit and the connection limit to this number.
LIMIT = 3
ANN, BOB, FORGED = "127.0.0.2", "127.0.0.3", "192.0.2.1"
HANDSHAKE = {
    "Connection": "Upgrade",
    "Upgrade": "websocket",
    "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==",
    "Sec-WebSocket-Version": "13",
}


def read_with_loopback_addresses(path: str) -> str:
    return (nodes.ROOT / path).read_text().replace("10.74.0.", "127.74.0.")


def find(pattern: str, text: str) -> str:
    match = re.search(pattern, text)
    assert match, f"nothing matches {pattern}"
    return match[1]


@unittest.skipUnless(NGINX, "nginx is not installed")
class Compose(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.folder.chmod(0o755)
        self.host_port, self.public_port, internal_port = nodes.free_ports(3)
        compose = read_with_loopback_addresses("packaging/compose.yaml")
        gateway = ipaddress.ip_network(find(r"subnet: ([\d./]+)", compose))[1]
        nginx_address = find(r"(?s)\n  nginx:.*?ipv4_address: ([\d.]+)", compose)
        settings = {
            "ENGAGE_HTTP__TRUSTED_PROXIES": find(r"TRUSTED_PROXIES: (.*)", compose),
            "ENGAGE_VISITORS__ENABLED": "true",
            "ENGAGE_VISITORS__PER_ADDRESS": str(LIMIT),
            "ENGAGE_LIMITS__HELLO_TIMEOUT": "60s",
        }
        [node] = self.enterContext(nodes.cluster(self.folder, 1, settings))

        config = read_with_loopback_addresses("packaging/compose/nginx.conf")
        config = re.sub(r"n\d:7400", f"127.0.0.1:{node.port}", config[config.index("\nhttp {") :])
        config = config.replace("listen 80;", f"listen 127.0.0.1:{self.public_port};")
        config = config.replace("listen 8080;", f"listen 127.0.0.1:{internal_port};")
        config = config.replace("engage_clients 2000;", f"engage_clients {LIMIT};")
        self.start_nginx("compose", config, source=nginx_address, port=internal_port)

        manual = (nodes.ROOT / "docs/operating/install.md").read_text()
        header = find(r"`(proxy_set_header X-Forwarded-For [^`]+)`", manual)
        config = f"""http {{ server {{ listen 127.0.0.1:{self.host_port}; location / {{
            proxy_pass http://127.0.0.1:{self.public_port};
            proxy_http_version 1.1;
            proxy_set_header Upgrade $http_upgrade;
            proxy_set_header Connection $http_connection;
            {header}
        }} }} }}"""
        self.start_nginx("host", config, source=str(gateway), port=self.host_port)

    def start_nginx(self, name: str, http_block: str, source: str, port: int) -> None:
        """Starts an nginx that connects from the address `source`, and waits until `port` reaches the node."""
        prefix = self.folder / name
        kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
        paths = "".join(f"{kind}_temp_path {prefix}-{kind};" for kind in kinds)
        http_block = http_block.replace("http {", f"http {{ access_log off; proxy_bind {source}; {paths}")
        file = prefix.with_suffix(".conf")
        file.write_text(f"daemon off; pid {prefix}.pid; error_log stderr; events {{}} {http_block}")
        nginx = nodes.Program([NGINX, "-e", "stderr", "-c", str(file)], prefix.with_suffix(".log"))
        nginx.start()
        self.addCleanup(nginx.end)
        nodes.wait_for(f"the {name} nginx forwards nothing", lambda: nodes.get(port, "/engage-ui.js")[0] == 200)

    def send(self, port: int, source: str, method: str, path: str, headers: dict[str, str]) -> int:
        """Returns the response's status. The connection stays open until the test ends."""
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60, source_address=(source, 0))
        self.addCleanup(connection.close)
        connection.request(method, path, headers=headers)
        return connection.getresponse().status

    def check_limit_per_address(self, method: str, path: str, headers: dict[str, str], success: int) -> None:
        for source in (ANN, BOB):
            statuses = [self.send(self.host_port, source, method, path, headers) for _ in range(LIMIT + 1)]
            self.assertEqual(statuses, [success] * LIMIT + [429], source)
        # A forged header gives no new allowance, neither through the host's proxy nor directly at the container.
        for port in (self.host_port, self.public_port):
            self.assertEqual(self.send(port, ANN, method, path, {**headers, "X-Forwarded-For": FORGED}), 429)

    def test_visitor_tokens_are_limited_per_client(self) -> None:
        self.check_limit_per_address("POST", "/v1/visitors", {}, success=200)

    def test_connections_are_limited_per_client(self) -> None:
        self.check_limit_per_address("GET", "/v1/connect", HANDSHAKE, success=101)


if __name__ == "__main__":
    unittest.main(verbosity=2)

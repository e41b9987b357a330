"""A loopback HTTP proxy that stalls, drops or denies chosen requests on their way to the S3 server."""

import contextlib
import http.client
import http.server
import re
import threading
from collections.abc import Iterator
from typing import Literal

Fault = Literal["stall", "drop", "deny"]


class Proxy(http.server.ThreadingHTTPServer):
    """Applies `fault` to each request whose method and path match `pattern`, and forwards the others.

    Like a bucket with Object Lock, it also rejects uploads without a checksum.
    """

    def __init__(self, upstream_port: int, fault: Fault, pattern: str) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.upstream_port, self.fault, self.pattern = upstream_port, fault, re.compile(pattern)
        self.has_matched, self.is_closing = threading.Event(), threading.Event()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Proxy

    def forward(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", "0")))
        if self.command == "PUT" and body and "x-amz-checksum-sha256" not in self.headers:
            self.send_error(400, "Missing checksum")
            return
        if self.server.pattern.search(f"{self.command} {self.path}"):
            self.server.has_matched.set()
            if self.server.fault == "deny":
                self.send_error(403)
            if self.server.fault == "stall":
                self.server.is_closing.wait()
            self.close_connection = True
            return
        # The Host header stays as it is, because the signature covers it.
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.server.upstream_port, timeout=30)) as upstream:
            upstream.request(self.command, self.path, body, dict(self.headers))
            response = upstream.getresponse()
            content = response.read()
        self.send_response_only(response.status)
        for name, value in response.getheaders():
            if name.lower() != "transfer-encoding":
                self.send_header(name, value)
        if response.getheader("Content-Length") is None:
            self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    def log_message(self, *_: object) -> None:
        """Rejected requests are expected."""

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward


@contextlib.contextmanager
def proxy(upstream_port: int, fault: Fault, pattern: str) -> Iterator[Proxy]:
    with Proxy(upstream_port, fault, pattern) as running:
        threading.Thread(target=running.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield running
        finally:
            running.is_closing.set()
            running.shutdown()

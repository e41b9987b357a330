"""A SeaweedFS server on loopback, and a minimal S3 client to inspect it."""

import contextlib
import hashlib
import hmac
import http.client
import json
import os
import pathlib
import re
import shutil
import subprocess
import time
from collections.abc import Iterator

import nodes

KEY_ID = "engage-tests"
SECRET_KEY = "secret-key-of-the-s3-tests"
REGION = "eu-west-1"
BUCKET = "backups"
PACKAGE = "seaweedfs=4.18"
PARTS = ("s3", "master", "volume", "filer")


def install() -> pathlib.Path:
    """Returns the `weed` program: the one that WEED_BIN names, or the one from conda-forge."""
    if named := os.environ.get("WEED_BIN"):
        return pathlib.Path(named).resolve()
    prefix = (nodes.ROOT / os.environ.get("CARGO_TARGET_DIR", "target")).resolve() / PACKAGE.replace("=", "-")
    weed = prefix / "bin/weed"
    if not weed.exists():
        if not shutil.which("micromamba"):
            raise SystemExit("cannot install SeaweedFS; hint: install micromamba, or set WEED_BIN to the weed program")
        subprocess.run(["micromamba", "create", "--yes", "--quiet", "--prefix", str(prefix), "--channel", "conda-forge", PACKAGE], check=True)
    return weed


class Server(nodes.Program):
    """One process that runs the master, a volume server, the filer and the S3 gateway."""

    def __init__(self, folder: pathlib.Path) -> None:
        folder.mkdir()
        identity = {"name": "tests", "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET_KEY}], "actions": ["Admin", "Read", "Write", "List"]}
        (folder / "s3.json").write_text(json.dumps({"identities": [identity]}))
        flags = [f"{part}.port{kind}" for part in PARTS for kind in ("", ".grpc")]
        ports = nodes.free_ports(len(flags))
        self.port = ports[0]
        # SeaweedFS always creates these, and leaves them behind when it is killed.
        self.sockets = [pathlib.Path(f"/tmp/seaweedfs-{part}-grpc-{port}.sock") for part, port in zip(PARTS, ports[1::2], strict=True)]
        command = [str(install()), "server", f"-dir={folder}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false"]
        command += ["-master.raftHashicorp", "-master.volumeSizeLimitMB=1024", "-volume.max=32", "-volume.minFreeSpace=0"]
        command += ["-s3", f"-s3.config={folder}/s3.json", "-s3.port.iceberg=0"]
        command += [f"-filer.localSocket={folder}/filer.sock", f"-s3.localSocket={folder}/s3.sock"]
        command += [f"-{flag}={port}" for flag, port in zip(flags, ports, strict=True)]
        # One volume is enough, and creating more delays the start.
        super().__init__(command, folder / "log", {"WEED_MASTER_VOLUME_GROWTH_COPY_1": "1"})

    def request(self, method: str, path: str, query: str = "", body: bytes = b"") -> str:
        """Sends a request with AWS Signature Version 4. `query` must be sorted and encoded. An error response raises `OSError`."""
        now, digest = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()), hashlib.sha256(body).hexdigest()
        headers = {"host": f"127.0.0.1:{self.port}", "x-amz-content-sha256": digest, "x-amz-date": now}
        signed, scope = ";".join(headers), f"{now[:8]}/{REGION}/s3/aws4_request"
        canonical = "\n".join([method, path, query, *(f"{name}:{value}" for name, value in headers.items()), "", signed, digest])
        signature = f"AWS4{SECRET_KEY}".encode()
        for part in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"]:
            signature = hmac.digest(signature, part.encode(), "sha256")
        headers["authorization"] = f"AWS4-HMAC-SHA256 Credential={KEY_ID}/{scope}, SignedHeaders={signed}, Signature={signature.hex()}"
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)) as connection:
            connection.request(method, f"{path}?{query}" if query else path, body, headers)
            response = connection.getresponse()
            text = response.read().decode()
        if response.status >= 300:
            raise OSError(f"{method} {path}: {response.status} {text}")
        return text

    def buckets(self) -> list[str]:
        return re.findall(r"<Name>(.*?)</Name>", self.request("GET", "/"))

    def keys(self, prefix: str) -> list[str]:
        """Returns the sorted keys of the objects under a prefix."""
        return keys_in(self.request("GET", f"/{BUCKET}", f"list-type=2&prefix={prefix}%2F"), prefix)

    def uploads(self, prefix: str) -> list[str]:
        """Returns the keys of the incomplete multipart uploads under a prefix."""
        return keys_in(self.request("GET", f"/{BUCKET}", "uploads="), prefix)

    def is_writable(self) -> bool:
        if BUCKET not in self.buckets():
            self.request("PUT", f"/{BUCKET}")
        # A new server accepts one write immediately, but can delay the next until it has run for 15 s.
        for number in range(2):
            self.request("PUT", f"/{BUCKET}/probe-{number}", body=bytes(1 << 20))
        return True


def keys_in(listing: str, prefix: str) -> list[str]:
    return sorted(key for key in re.findall(r"<Key>(.*?)</Key>", listing) if key.startswith(f"{prefix}/"))


@contextlib.contextmanager
def server(folder: pathlib.Path) -> Iterator[Server]:
    """Runs a server that has the bucket."""
    running = Server(folder)
    running.start()
    assert running.process is not None
    try:
        nodes.wait_for("SeaweedFS does not accept writes", running.is_writable)
        yield running
    finally:
        # A graceful stop takes many seconds, and the data is discarded.
        running.process.kill()
        running.process.wait()
        for path in running.sockets:
            path.unlink(missing_ok=True)

"""Starts the gateway and its stores on loopback, and stops them."""

import contextlib
import os
import pwd
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
PROGRAMS = HERE / "env/bin"
HOST = "127.0.0.1"
STORES = ("postgres", "postgres-batched", "valkey", "no-store")
START_TIMEOUT_S = 30
POSTGRES_OPTIONS = (
    # A commit returns once the primary and either standby have synced it.
    "--synchronous_commit=on",
    "--synchronous_standby_names=ANY 1 (*)",
    "--unix_socket_directories=",
    "--shared_buffers=512MB",
    "--jit=off",
    # Statements are planned while the table is almost empty. These settings make their plans use the index anyway.
    "--enable_seqscan=off",
    "--enable_hashjoin=off",
    "--enable_mergejoin=off",
)


class RunError(Exception):
    """A server or the load generator failed."""


class Processes(contextlib.ExitStack):
    """The processes and temporary folders of one run. Leaving the context stops and deletes them."""

    def __init__(self) -> None:
        super().__init__()
        self.started: list[subprocess.Popen[str]] = []
        self.log = self.create_folder() / "log"

    def create_folder(self) -> Path:
        return Path(self.enter_context(tempfile.TemporaryDirectory(prefix="engage-gateway-")))

    def start(self, *command: object, stop_signal: int = signal.SIGKILL, **options: Any) -> subprocess.Popen[str]:
        with self.log.open("a") as log:
            options = {"stdout": log, "stderr": log} | options
            process = self.enter_context(subprocess.Popen([str(word) for word in command], text=True, process_group=0, **options))
        self.started.append(process)

        @self.callback
        def stop() -> None:
            if process.returncode is None:
                os.killpg(process.pid, stop_signal)
                process.wait()

        return process

    def run(self, *command: object, **options: Any) -> str:
        """Returns the output of a command, or raises RunError if the command fails."""
        process = self.start(*command, stdout=subprocess.PIPE, **options)
        output, _ = process.communicate()
        self.started.remove(process)
        if process.returncode != 0:
            self.fail(f"{command[0]} failed")
        return output

    def wait_for(self, name: str, is_ready: Callable[[], object]) -> None:
        deadline = time.monotonic() + START_TIMEOUT_S
        while not is_ready():
            if time.monotonic() > deadline or any(process.poll() is not None for process in self.started):
                self.fail(f"{name} did not become ready")
            time.sleep(0.1)

    def fail(self, message: str) -> None:
        raise RunError(f"{message}\n{self.log.read_text()[-2000:]}")

    def list_pids(self) -> list[int]:
        """Returns the servers and their long-lived children. A child that exits adds its CPU time to its parent's."""
        servers = [process.pid for process in self.started]
        children = []
        for folder in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                parent = int((folder / "stat").read_bytes().rpartition(b")")[2].split()[1])
                title = (folder / "cmdline").read_bytes() if parent in servers else b""
                if title.startswith(b"postgres:") and b"autovacuum worker" not in title:
                    children.append(int(folder.name))
        return servers + children


def send_request(port: int, request: bytes) -> bytes:
    """Returns the start of the response, or nothing if the server is not listening yet."""
    with contextlib.suppress(OSError), socket.create_connection((HOST, port), 1) as connection:
        connection.sendall(request)
        return connection.recv(4096)
    return b""


def start_valkey(processes: Processes, primary: int, replicas: list[int]) -> None:
    for port in (primary, *replicas):
        storage = ["--dir", processes.create_folder(), "--save", "", "--appendonly", "yes", "--appendfsync", "always"]
        role = ["--repl-diskless-sync-delay", 0] if port == primary else ["--replicaof", HOST, primary]
        processes.start(PROGRAMS / "valkey-server", "--bind", HOST, "--port", port, *storage, *role)
    processes.wait_for("Valkey", lambda: send_request(primary, b"INFO replication\r\n").count(b"state=online") == len(replicas))


def start_postgres(processes: Processes, primary: int, standbys: list[int]) -> None:
    folder = processes.create_folder()
    options: dict[str, Any] = {"cwd": folder, "env": {"PGHOST": HOST, "PGPORT": str(primary), "PGUSER": "postgres"}}
    if os.geteuid() == 0:
        # PostgreSQL does not run as root.
        nobody = pwd.getpwnam("nobody")
        os.chown(folder, nobody.pw_uid, nobody.pw_gid)
        options |= {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}

    def run(program: str, *arguments: object) -> str:
        try:
            return processes.run(PROGRAMS / program, *arguments, **options)
        except PermissionError as error:
            raise RunError(f"{error}; hint: as root, use a checkout that the user `nobody` can read") from error

    def start(port: int) -> None:
        # On SIGQUIT, the server stops its children and frees its shared memory, without a checkpoint.
        processes.start(PROGRAMS / "postgres", "-D", port, "-h", HOST, "-p", port, *POSTGRES_OPTIONS, stop_signal=signal.SIGQUIT, **options)

    # Each data directory is named after its server's port.
    run("initdb", "-D", primary, "--username=postgres", "--auth=trust", "--no-locale", "--no-data-checksums")
    start(primary)
    processes.wait_for("PostgreSQL", lambda: "ready to accept connections" in processes.log.read_text())
    for port in standbys:
        run("pg_basebackup", "-D", port, "--write-recovery-conf", "--checkpoint=fast")
        start(port)
    query = "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum'"
    processes.wait_for("PostgreSQL's standbys", lambda: int(run("psql", "--no-psqlrc", "--tuples-only", "-c", query)) == len(standbys))


def start_gateway(processes: Processes, store: str, secret: str) -> str:
    """Starts the gateway with an empty store, and returns its URL."""
    with contextlib.ExitStack() as stack:
        gateway, primary, *replicas = (stack.enter_context(socket.create_server((HOST, 0))).getsockname()[1] for _ in range(4))
    if store == "valkey":
        start_valkey(processes, primary, replicas)
    elif store.startswith("postgres"):
        start_postgres(processes, primary, replicas)
    processes.start("node", HERE / "server.js", gateway, secret, store, primary)
    processes.wait_for("the gateway", lambda: send_request(gateway, b"GET / HTTP/1.0\r\n\r\n"))
    return f"http://{HOST}:{gateway}"

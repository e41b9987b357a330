"""The servers that are compared, each on free ports of loopback with a folder of its own, as a competent user would set it up for this: durable where it can be, limits raised, no
debug logs. Each is ended by its process id with the block that it was started for, and leaves nothing behind.
"""

import contextlib
import dataclasses
import json
import os
import pathlib
import shutil
import socket
import subprocess
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
READY_WITHIN = 40


class Missing(Exception):
    """A server that is not installed: a reason to leave it out, and to say so."""


@dataclasses.dataclass
class Running:
    """A server that runs: where clients connect to, and its processes."""

    doors: list
    pids: list


def find(name):
    """The path of a server; the variable (NODE) goes first."""
    given = os.environ.get(name.upper().replace("-", "_"))
    path = given or shutil.which(name)
    if path is None:
        raise Missing(f"{name} is not installed; hint: benches/peers/install")
    return path


def free_ports(count):
    """Ports that nobody has; all are taken before one is let go, so that no two are the same."""
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [one.getsockname()[1] for one in sockets]


@contextlib.contextmanager
def processes(commands, folder):
    """Runs commands, with what they say in files; ends them by their ids."""
    started = []
    try:
        for number, command in enumerate(commands):
            with open(folder / f"said-{number}", "wb") as said:
                started.append(subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=said, stderr=said, cwd=folder))
        yield started
    finally:
        for process in started:
            process.terminate()
        for process in started:
            try:
                process.wait(10)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()


def wait_until(is_so, started, folder):
    """Waits until a server is ready. One that ended says why."""
    give_up = time.monotonic() + READY_WITHIN
    while True:
        with contextlib.suppress(OSError, ValueError, KeyError):
            if is_so():
                return
        ended = next((number for number, process in enumerate(started) if process.poll() is not None), None)
        if ended is not None or time.monotonic() > give_up:
            said = (folder / f"said-{ended or 0}").read_text(errors="replace")
            raise RuntimeError(f"{started[ended or 0].args[0]} is not ready: {said[-800:]}")
        time.sleep(0.1)


def is_open(port):
    with socket.create_connection(("127.0.0.1", port), 1):
        return True


def with_children(pids):
    """Processes, and all that they have started."""
    all_of_them = list(pids)
    for pid in all_of_them:
        for task in pathlib.Path(f"/proc/{pid}/task").glob("*/children"):
            with contextlib.suppress(OSError):
                all_of_them += [int(child) for child in task.read_text().split()]
    return all_of_them


def local(ports):
    return [f"127.0.0.1:{port}" for port in ports]


@contextlib.contextmanager
def folder_of(name):
    with tempfile.TemporaryDirectory(prefix=f"engage-peers-{name}-", ignore_cleanup_errors=True) as folder:
        yield pathlib.Path(folder)


@contextlib.contextmanager
def socketio():
    """One process, in memory."""
    if not (HERE / "socketio" / "node_modules" / "socket.io").exists():
        raise Missing("socket.io is not installed; hint: benches/peers/install")
    [port] = free_ports(1)
    with folder_of("socketio") as folder:
        command = [find("node"), "--max-old-space-size=6144", HERE / "socketio" / "server.js", str(port)]
        with processes([command], folder) as started:
            wait_until(lambda: is_open(port), started, folder)
            yield Running(local([port]), [started[0].pid])


def socketio_version():
    lock = json.loads((HERE / "socketio" / "package-lock.json").read_text())
    node = subprocess.run([find("node"), "--version"], capture_output=True, text=True, timeout=20).stdout.strip().lstrip("v")
    return f"{lock['packages']['node_modules/socket.io']['version']} (node {node})"


@dataclasses.dataclass
class Server:
    """What it is called in tables, how it is started, and how it says its version."""

    label: str
    start: object
    version: object


PEERS = {
    "socketio": Server("socket.io, one node, memory, state recovery", socketio, socketio_version),
}

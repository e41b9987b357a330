"""Stalls nodes, keeps the cores busy, and measures the pauses that the machine adds by itself."""

import contextlib
import multiprocessing
import os
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from multiprocessing.connection import Connection

from nodes import Node

from cluster import pid_of

# The loop ends with this process, even if this process is killed.
BUSY_LOOP = "while kill -0 $PPID; do i=0; while [ $i -lt 10000 ]; do i=$((i + 1)); done; done"
TICK_S = 0.02
TICKS_PER_SYNC = 5


def stall(nodes: list[Node], seconds: float) -> float:
    """Stops the nodes for a time, and returns an upper limit for how long they were stopped."""
    pids = [pid_of(node) for node in nodes]
    start = time.monotonic()
    try:
        for pid in pids:
            os.kill(pid, signal.SIGSTOP)
        time.sleep(seconds)
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)
    return time.monotonic() - start


@contextlib.contextmanager
def busy_cores(loop_count: int) -> Iterator[None]:
    with contextlib.ExitStack() as running:
        for _ in range(loop_count):
            loop = running.enter_context(subprocess.Popen(["sh", "-c", BUSY_LOOP], stderr=subprocess.DEVNULL))
            running.callback(loop.kill)
        yield


def time_ticks(pipe: Connection) -> None:
    """Responds to each request with the longest delay of a tick since the previous request."""
    longest_s = 0.0
    tick_count = 0
    last_tick = time.monotonic()
    with tempfile.TemporaryFile(buffering=0) as file, contextlib.suppress(EOFError):
        while True:
            is_requested = pipe.poll(TICK_S)
            tick_count += 1
            if tick_count % TICKS_PER_SYNC == 0:
                os.pwrite(file.fileno(), b"x", 0)
                os.fdatasync(file.fileno())
            now = time.monotonic()
            longest_s = max(longest_s, now - last_tick - TICK_S)
            last_tick = now
            if is_requested:
                pipe.recv()
                pipe.send(longest_s)
                longest_s = 0


@contextlib.contextmanager
def watch_pauses() -> Iterator[Callable[[], float]]:
    """Yields a function that returns the machine's longest pause since its previous call, in seconds.

    A pause is the time for which an otherwise idle process waits for a core or for a sync of the nodes' disk.
    """
    ours, theirs = multiprocessing.Pipe()
    process = multiprocessing.Process(target=time_ticks, args=(theirs,))
    process.start()
    theirs.close()

    def take_longest_pause_s() -> float:
        ours.send(None)
        return float(ours.recv())

    try:
        yield take_longest_pause_s
    finally:
        process.kill()
        process.join()
        ours.close()

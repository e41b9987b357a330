"""Spreads simulated clients over several processes, because each process has a limit on open files."""

import multiprocessing
import os
import time
from collections import Counter
from collections.abc import Sequence
from multiprocessing.connection import Connection

from clients import Pool

# Concurrent first connection attempts per generator. Reconnects are not limited.
OPENING_MAX = 64
REPORT_INTERVAL_S = 0.05
# Pool 1 is left to the caller's own clients.
FIRST_POOL_NUMBER = 2


def generate(pool_type: type[Pool], ports: list[int], number: int, users: range, first_ports: Sequence[int], reports: Connection) -> None:
    """Runs one generator process, which sends its counts to the parent whenever they change."""
    pool = pool_type(ports, number)
    reached: set[str] = set()
    pool.on_offer = lambda user, _: reached.add(user)
    waiting, reported, reported_at = list(users), Counter[str](), 0.0
    parent = os.getppid()
    while os.getppid() == parent:
        while waiting and len(pool.connections) - pool.counts["connected"] < OPENING_MAX:
            user = waiting.pop()
            pool.add(f"user-{user}", port=first_ports[user] if first_ports else None)
        pool.poll(REPORT_INTERVAL_S)
        pool.counts["reached"] = len(reached)
        if time.monotonic() - reported_at >= REPORT_INTERVAL_S and pool.counts != reported:
            reported, reported_at = pool.counts.copy(), time.monotonic()
            reports.send(reported)


class Generators:
    """The generator processes and their latest counts. "reached" counts the users who have had an offer."""

    def __init__(self) -> None:
        self.processes: list[multiprocessing.Process] = []
        self.reports: dict[Connection, Counter[str]] = {}

    def start(self, ports: list[int], user_count: int, process_count: int, pool_type: type[Pool] = Pool, first_ports: Sequence[int] = ()) -> None:
        """Starts to connect the users. `first_ports` has the port of each user's first attempt, and defaults to each port in turn."""
        for index in range(process_count):
            receiver, sender = multiprocessing.Pipe(duplex=False)
            users = range(index, user_count, process_count)
            process = multiprocessing.Process(target=generate, args=(pool_type, ports, FIRST_POOL_NUMBER + index, users, first_ports, sender))
            process.start()
            self.processes.append(process)
            # With this end closed, a generator that exits causes an EOFError.
            sender.close()
            self.reports[receiver] = Counter()

    def close(self) -> None:
        for process in self.processes:
            process.kill()
            process.join()

    def poll(self) -> None:
        for pipe in self.reports:
            while pipe.poll():
                self.reports[pipe] = pipe.recv()

    def count(self, key: str) -> int:
        return sum(counts[key] for counts in self.reports.values())

    def totals(self) -> Counter[str]:
        return sum(self.reports.values(), Counter[str]())

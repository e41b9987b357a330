"""Reads terms, elections and attaches from the nodes' metrics."""

import dataclasses
import re
from collections import Counter
from typing import Self

from nodes import Node, get, wait_for

SAMPLE = re.compile(r"^(engage_\w+)(?:\{(.*)\})? (\S+)$", re.MULTILINE)
SHARD_LABEL = re.compile(r'\bshard="(\d+)"')
SCRAPE_TIMEOUT_S = 30


def scrape(node: Node) -> str:
    def attempt() -> str:
        status, text = get(node.port, "/metrics", Node.KEY)
        return text if status == 200 else ""

    return str(wait_for(f"{node.name} does not return its metrics", attempt, SCRAPE_TIMEOUT_S))


@dataclasses.dataclass
class Counters:
    """Totals over a set of nodes. Only readings of the same set can be compared."""

    # The highest term of each shard.
    terms: Counter[int] = dataclasses.field(default_factory=Counter)
    # The elections that each node has won, including leader transfers.
    elections: Counter[str] = dataclasses.field(default_factory=Counter)
    attaches: int = 0
    leases_run_out: int = 0

    @classmethod
    def read(cls, nodes: list[Node]) -> Self:
        counters = cls()
        for node in nodes:
            for name, labels, value in SAMPLE.findall(scrape(node)):
                match name:
                    case "engage_shard_term" if label := SHARD_LABEL.search(labels):
                        shard = int(label[1])
                        counters.terms[shard] = max(counters.terms[shard], int(value))
                    case "engage_shard_elections_total" if SHARD_LABEL.search(labels):
                        counters.elections[node.name] += int(value)
                    case "engage_session_attaches_total":
                        counters.attaches += int(value)
                    case "engage_leases_run_out_total":
                        counters.leases_run_out += int(value)
        # Without this check, a renamed metric would look like a perfect result.
        if not (counters.terms and counters.elections and counters.attaches):
            raise RuntimeError("the nodes report no terms, elections or attaches; hint: check the metric names in counters.py")
        return counters

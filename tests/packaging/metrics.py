#!/usr/bin/env python3
"""Every metric and label that ops/dashboard.json and ops/alerts.yml ask for is one that nodes show: compared with /metrics of two real ones, after they did their job.

    ENGAGE_BIN=target/debug/engage tests/packaging/metrics.py

The syntax of the queries is judged by promtool, where it is installed.
"""

from __future__ import annotations

import json
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True

import nodes

OURS = re.compile(r"\b(?:engage|process)_[a-z_]+\b(?!\s*\()")
# What Prometheus and the other exporters add.
ADDED = {"job", "instance", "le"}
# Nodes look at their readers every 10 s, and this check doesn't wait for it. And these here have no certificates.
UNSEEN = {"engage_outcome_reader_held_percent": {"reader"}, "engage_certificate_expiry_timestamp_seconds": {"kind"}}
# Only nodes with auth.jwks_url export these.
UNSEEN |= {"engage_jwks_keys": set(), "engage_jwks_stale": set()}
# Exported only while the cluster has a problem.
UNSEEN |= {"engage_health_problem": {"code"}}
# Exported only after a restore has set data aside.
UNSEEN |= {"engage_erasure_blocked": {"folder"}}
# Only nodes with scheduled backups export these.
UNSEEN |= {"engage_backup_age_seconds": set(), "engage_backup_interval_seconds": set(), "engage_backup_failures_total": set()}


def queries() -> dict[str, str]:
    """Each with where it stands. Grafana's variables have got values."""
    dashboard = json.loads((nodes.ROOT / "ops/dashboard.json").read_text())
    found = {}
    for panel in dashboard["panels"]:
        for target in panel.get("targets", []):
            query = target["expr"].replace("$__rate_interval", "1m").replace("$job", "engage").replace("$instance", ".+")
            assert "$" not in query, f"{panel['title']}: an unknown variable in {query}"
            found[f"dashboard, {panel['title']}, {target['refId']}"] = query
    for name, query in re.findall(r"- alert: (\w+)\n\s+expr: (\|\n(?: {10,}.*\n)+|.*\n)", (nodes.ROOT / "ops/alerts.yml").read_text()):
        found[f"alert {name}"] = query.lstrip("|\n").strip()
    return found


def shown(text: str) -> dict[str, set[str]]:
    """The labels of each metric."""
    metrics: dict[str, set[str]] = {}
    for name, labels in re.findall(r"^(\w+)(?:\{(.*)\})? \S+$", text, re.MULTILINE):
        metrics.setdefault(name, set()).update(re.findall(r"(\w+)=\"", labels))
    return metrics


def what_is_wrong(query: str, metrics: dict[str, set[str]]) -> list[str]:
    names = OURS.findall(re.sub(r'"[^"]*"', '""', query))
    wrong = [f"no node shows {name}" for name in names if name not in metrics]
    known = ADDED.union(*(metrics.get(name, set()) for name in names))
    asked = [label for labels in re.findall(r"\b(?:by|on) \(([^)]*)\)", query) for label in re.split(r",\s*", labels)]
    for name, selector in re.findall(r"(\w+)\{([^}]*)\}", query):
        asked += [label for label in re.findall(r"(\w+)\s*=~?", selector) if name in names]
    return wrong + [f"there is no label {label}" for label in asked if label not in known and names]


def judge_syntax(found: dict[str, str]) -> str:
    """What promtool finds wrong."""
    rules = [{"record": f"q{index}", "expr": query} for index, query in enumerate(found.values())]
    with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
        # JSON is YAML.
        json.dump({"groups": [{"name": "queries", "rules": rules}]}, file)
        file.flush()
        judged = subprocess.run(["promtool", "check", "rules", file.name], capture_output=True, text=True, check=False)
        return judged.stderr if judged.returncode else ""


def work(pair: list[nodes.Node], folder: pathlib.Path) -> None:
    """One delivery: what it brings is in the metrics then."""
    device = nodes.Program(
        [str(nodes.binary()), "connect", "--url", f"http://127.0.0.1:{pair[1].port}", "--user", "ann", "--device", "phone", "--ack"],
        folder / "device.log",
        pair[1].env,
    )
    device.start()
    try:
        # A webhook has a state gauge. Its filter matches nothing, so it sends no request.
        pair[0].call("/v1/webhooks/idle", "PUT", {"url": f"http://127.0.0.1:{pair[0].port}/healthz", "campaigns": ["unused"]})
        nodes.wait_for("the device is not connected", lambda: "caught_up" in device.said())
        pair[0].call("/v1/users/ann/engagements", "POST", {"id": "hello", "payload": {}})
        nodes.wait_for("it was not completed", lambda: pair[0].call("/v1/users/ann/engagements/hello")["state"] == "completed")
    finally:
        device.end()


def main() -> int:
    found = queries()
    listed = (nodes.ROOT / "src/telemetry.rs").read_text()
    failures = [f"{name} is no metric any more" for name in UNSEEN if f'"{name}"' not in listed]
    with tempfile.TemporaryDirectory() as folder, nodes.cluster(pathlib.Path(folder), 2, {"ENGAGE_NODE__ZONE": "a"}) as pair:
        work(pair, pathlib.Path(folder))
        metrics = dict(UNSEEN)

        def all_shown() -> bool:
            for node in pair:
                for name, labels in shown(nodes.get(node.port, "/metrics")[1]).items():
                    metrics.setdefault(name, set()).update(labels)
            return not any(what_is_wrong(query, metrics) for query in found.values())

        try:
            # Some begin a few seconds after what they tell of.
            nodes.wait_for("", all_shown, 20)
        except TimeoutError:
            failures += [f"{where}: {wrong}: {query}" for where, query in found.items() for wrong in what_is_wrong(query, metrics)]
    if shutil.which("promtool"):
        failures += filter(None, [judge_syntax(found)])
    else:
        print("SKIPPED: the syntax of the queries, since promtool is not here")
    print("\n".join(failures) or f"all {len(found)} queries ask for what nodes show")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())

"""Runs the pods of packaging/kubernetes/engage.yaml as three processes: their command, settings, secrets and names, each at a loopback address of its own, in the system where the package is.

What a cluster of Kubernetes would add is not tried: scheduling, volumes and probes. rollout.py tests rolling updates.
"""

from __future__ import annotations

import functools
import pathlib
import random
from typing import Any

import nodes
from machine import Machine

MANIFEST = nodes.ROOT / "packaging/kubernetes/engage.yaml"
# What a machine needs that has much else to do, and runs all pods.
PATIENCE = {
    "ENGAGE_CLUSTER__SHARDS": "4",
    "ENGAGE_CLUSTER__LEASE": "20s",
    "ENGAGE_CLUSTER__HEARTBEAT": "300ms",
    "ENGAGE_CLUSTER__ELECTION_TIMEOUT_MIN": "1s",
    "ENGAGE_CLUSTER__ELECTION_TIMEOUT_MAX": "1500ms",
}


def judge(machine: Machine, folder: pathlib.Path) -> None:
    try:
        import yaml
    except ImportError:
        print("SKIPPED: the pods of Kubernetes, since there is no PyYAML")
        return
    if not machine.is_whole:
        print("SKIPPED: the pods of Kubernetes, which need a system of their own for their names")
        return
    parts = {(part["kind"], part["metadata"]["name"]): part for part in yaml.safe_load_all(MANIFEST.read_text())}
    pod = parts["StatefulSet", "engage"]["spec"]["template"]["spec"]
    names = [f"engage-{index}" for index in range(parts["StatefulSet", "engage"]["spec"]["replicas"])]
    nobodys = f"127.{random.randint(1, 254)}.{random.randint(1, 254)}"
    addresses = {name: f"{nobodys}.{index + 1}" for index, name in enumerate(names)}
    lay_files(machine, parts["StatefulSet", "engage"]["spec"]["template"]["metadata"]["annotations"], addresses)

    programs = {name: program(machine, folder, pod["containers"][0], name) for name in names}
    try:
        # In any order.
        for name in reversed(names):
            programs[name].start()
        for name in names:
            nodes.wait_for(f"{name} is not ready; it said:\n{programs[name].said()[-2000:]}", functools.partial(is_ready, addresses[name]), 120)
        clusters = {call(address, "GET", "/v1/cluster")["cluster_id"] for address in addresses.values()}
        assert len(clusters) == 1, f"they made {len(clusters)} clusters"
        queued = call(addresses["engage-0"], "POST", "/v1/users/ann/engagements", {"id": "hello", "payload": {}})
        assert queued["status"] == "queued", queued
        # As `kubectl exec` would.
        status = machine.engage("status", env=programs["engage-0"].env)
        assert f"{len(names)} nodes" in status, status
        # As a rolling update does.
        last = programs[names[-1]]
        nodes.wait_for(f"it does not catch up; it said:\n{last.said()[-2000:]}", lambda: "engage serves" in last.said())
        assert last.stop() == 0, last.said()
        last.start()
        nodes.wait_for("it does not come back by the same command", lambda: is_ready(addresses[names[-1]]))
        assert call(addresses[names[-1]], "GET", "/v1/users/ann/engagements/hello")["state"], "it knows what was published"
    finally:
        for each in programs.values():
            each.end()
    print("the pods of Kubernetes made one cluster, and one of them came back")


def lay_files(machine: Machine, config: dict[str, str], addresses: dict[str, str]) -> None:
    """What the volumes hold, and what the headless Service answers."""
    etc = machine.root / "etc"
    for name, address in addresses.items():
        # Pods have addresses and disks of their own. They stand in the file, which so must win over what the image sets.
        own = config["engage.toml"].replace("0.0.0.0:", f"{address}:").replace("/var/lib/engage/data", f"/var/lib/engage/{name}")
        (etc / f"engage/{name}.toml").write_text(own)
    (etc / "engage/secrets").mkdir()
    for name, secret in {"cluster": nodes.Node.SECRET, "tokens": nodes.Node.SECRET, "api-keys": f"checks:{nodes.Node.KEY}:admin\n"}.items():
        (etc / "engage/secrets" / name).write_text(secret)
    (etc / "hosts").write_text("".join(f"{address} engage-nodes\n{address} {name}.engage-nodes\n" for name, address in addresses.items()))
    (etc / "host.conf").write_text("multi on\n")


def program(machine: Machine, folder: pathlib.Path, container: dict[str, Any], name: str) -> nodes.Program:
    # Before Kubernetes 1.35, pods have no zone label, and the variable is empty.
    fields = {"metadata.name": name, "metadata.labels['topology.kubernetes.io/zone']": ""}
    env = nodes.image_environment()
    env |= {each["name"]: each["value"] if "value" in each else fields[each["valueFrom"]["fieldRef"]["fieldPath"]] for each in container["env"]}
    env = {key: value.replace("$(ENGAGE_NODE__NAME)", name) for key, value in env.items()}
    assert env["ENGAGE_CONFIG"] in [each["mountPath"] for each in container["volumeMounts"]], "the pods read the mounted settings"
    own = {"ENGAGE_CONFIG": f"/etc/engage/{name}.toml"}
    return nodes.Program(machine.command(["/usr/bin/engage", *container["args"]], user="engage"), folder / f"{name}.log", {**env, **own, **PATIENCE})


def is_ready(address: str) -> bool:
    return nodes.get(7400, "/readyz", host=address)[0] == 200


def call(address: str, method: str, path: str, body: Any = None) -> Any:
    return nodes.call(7400, path, method, body, host=address)

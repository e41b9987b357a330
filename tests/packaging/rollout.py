"""Runs a Kubernetes rollout against three real nodes, with the shutdown settings of packaging/kubernetes/engage.yaml.

    ENGAGE_BIN=target/debug/engage python3 tests/packaging/rollout.py

The model follows `updateStatefulSet` in Kubernetes' pkg/controller/statefulset/stateful_set_control.go, for
`podManagementPolicy: Parallel`.
"""

from __future__ import annotations

import dataclasses
import functools
import pathlib
import tempfile
import tomllib

import nodes
import pods
import yaml

DELAYED = "shutdown delayed because it would break a quorum"
# Enough users to reach every shard.
USERS = [f"user-{number}" for number in range(24)]


@dataclasses.dataclass
class Pod:
    node: nodes.Node
    revision: int = 1
    is_terminating: bool = False

    def is_running(self) -> bool:
        return self.node.process is not None and self.node.process.poll() is None

    def is_available(self) -> bool:
        try:
            return not self.is_terminating and nodes.get(self.node.port, "/readyz?shards=most")[0] == 200
        except OSError:
            return False

    def delete(self) -> None:
        assert self.node.process is not None
        self.is_terminating = True
        self.node.process.terminate()

    def crash(self) -> None:
        assert self.node.process is not None
        self.node.process.kill()
        self.node.process.wait()

    def delay_count(self) -> int:
        return self.node.said().count(DELAYED)


def sync(replicas: list[Pod], revision: int) -> bool:
    """Runs one pass of the controller, and returns whether the rollout is complete."""
    assert sum(pod.is_running() for pod in replicas) >= 2, "the rollout broke the quorum"
    for pod in replicas:
        if pod.is_terminating and not pod.is_running():
            pod.revision, pod.is_terminating = revision, False
            pod.node.start()
    # The controller never looks at the pods below the one that it deletes.
    for pod in reversed(replicas):
        if pod.revision != revision and not pod.is_terminating:
            pod.delete()
            return False
        if not pod.is_available():
            return False
    return True


def start_rollout_with_first_pod_down(replicas: list[Pod], revision: int) -> None:
    first, _, last = replicas
    first.crash()
    before = last.delay_count()
    nodes.wait_for("the deleted pod did not delay its shutdown", lambda: not sync(replicas, revision) and last.delay_count() > before)


def rollout_waits_for_a_pod_that_is_down(replicas: list[Pod]) -> None:
    first, second, last = replicas
    start_rollout_with_first_pod_down(replicas, 2)
    for user in USERS:
        publish = functools.partial(second.node.call, f"/v1/users/{user}/engagements", "POST", {"id": "hello", "payload": {}})
        nodes.wait_for(f"the publish to {user} failed", publish)
        assert not sync(replicas, 2)
    assert last.is_terminating and last.is_running() and not second.is_terminating

    first.node.start()
    nodes.wait_for("the rollout did not finish", lambda: sync(replicas, 2), 240)
    for user in USERS:
        nodes.wait_for(f"the delivery to {user} is lost", functools.partial(last.node.call, f"/v1/users/{user}/engagements/hello"))


def uninstall_ends_a_delayed_shutdown(replicas: list[Pod]) -> None:
    _, second, last = replicas
    start_rollout_with_first_pod_down(replicas, 3)
    second.delete()
    assert_exit([second, last])


def uninstall_stops_a_healthy_cluster(replicas: list[Pod]) -> None:
    for pod in replicas:
        pod.is_terminating = False
        pod.node.start()
    nodes.wait_for("the cluster did not restart", lambda: all(pod.is_available() for pod in replicas), 120)
    for pod in replicas:
        pod.delete()
    assert_exit(replicas)


def assert_exit(replicas: list[Pod]) -> None:
    for pod in replicas:
        assert pod.node.process is not None and pod.node.process.wait(60) == 0, pod.node.said()[-2000:]


def manifest_quorum_wait() -> str:
    """Returns the manifest's `cluster.quorum_wait`, after checking that Kubernetes would let a pod wait that long."""
    parts = {part["kind"]: part for part in yaml.safe_load_all(pods.MANIFEST.read_text())}
    wait: str = tomllib.loads(parts["StatefulSet"]["spec"]["template"]["metadata"]["annotations"]["engage.toml"])["cluster"]["quorum_wait"]
    pod = parts["StatefulSet"]["spec"]["template"]["spec"]
    assert pod["terminationGracePeriodSeconds"] > int(wait.removesuffix("h")) * 3600
    for probe in ("startupProbe", "livenessProbe"):
        assert pod["containers"][0][probe]["terminationGracePeriodSeconds"] <= 60, "a hung process must be killed promptly"
    return wait


def main() -> None:
    settings = {"ENGAGE_CLUSTER__QUORUM_WAIT": manifest_quorum_wait()}
    with tempfile.TemporaryDirectory() as folder, nodes.cluster(pathlib.Path(folder), 3, settings) as members:
        replicas = [Pod(node) for node in members]
        rollout_waits_for_a_pod_that_is_down(replicas)
        uninstall_ends_a_delayed_shutdown(replicas)
        uninstall_stops_a_healthy_cluster(replicas)
    print("a rollout kept the quorum while a pod was down, and uninstalling stopped all pods")


if __name__ == "__main__":
    main()

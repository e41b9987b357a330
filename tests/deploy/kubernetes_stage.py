"""Runs the commands of docs/operating/kubernetes.md. sandbox.py starts this script."""

import base64
import json
import re
from pathlib import Path

import manual
from containers import IMAGE, RELEASED_IMAGE, output, run_steps, run_tests, shell, wait_for_success
from kubernetes_cluster import create, get, service_url, start_cluster, write
from traffic import Traffic, wait_for

CHART = "packaging/helm/engage"
MANIFEST = "packaging/kubernetes/engage.yaml"
UPGRADE = "Upgrade or change settings"
HELM_UPGRADE = f"helm upgrade engage {CHART} --values engage-values.yaml"
# The correct key is `allowed_origins`.
MISSPELT_KEY = "allowed_origin"


def command(heading: str, containing: str) -> str:
    return manual.command("kubernetes", heading, containing)


def set_values(**values: object) -> None:
    """Writes the Helm values. All pods must fit on one small machine, and must not look for a registry."""
    write("engage-values.yaml", {"image": {"pullPolicy": "Never"}, "resources": {"requests": {"cpu": "50m", "memory": "100Mi"}}, **values})


def adapt(manifest: str, image: str = IMAGE) -> str:
    """Returns a plain manifest with the same changes as in `set_values`."""
    text = manual.substitute(Path(manifest).read_text(), {'cpu: "1", memory: 1Gi': "cpu: 50m, memory: 100Mi"})
    return re.sub(r"( +)image: .*", rf"\1image: {image}\n\1imagePullPolicy: Never", text)


def wait_until_healthy(pods: int = 3) -> None:
    for number in range(pods):
        wait_for_success(f"kubectl wait --for=condition=Ready pod/engage-{number} && kubectl exec engage-{number} -- engage status --check")
    wait_for(f"{pods} members", lambda: len(json.loads(output("kubectl exec engage-0 -- engage status --json"))["nodes"]) == pods)


def install(replacements: dict[str, str]) -> Traffic:
    shell(manual.substitute(command("Install", "helm install"), replacements))
    wait_until_healthy()
    secrets = {name: base64.b64decode(value).decode() for name, value in get("secret/engage")["data"].items()}
    return Traffic(service_url, secrets["api-keys"].split(":")[1], secrets["tokens"])


def uninstall(script: str) -> None:
    shell(f"{script} && kubectl delete pvc,secret --all")


def images() -> list[str]:
    return [pod["spec"]["containers"][0]["image"] for pod in get("pods")["items"]]


def pod_ids() -> set[str]:
    return {pod["metadata"]["uid"] for pod in get("pods")["items"]}


def crash(pod: str) -> None:
    """Kills the pod's container, and waits until it is ready again."""
    # Any change to a pod makes the kubelet refresh its volumes, which otherwise takes up to a minute.
    shell(f"kubectl annotate --overwrite pod/{pod} refresh=$RANDOM")
    [before] = get(f"pod/{pod}")["status"]["containerStatuses"]
    shell(f"ctr --namespace k8s.io tasks kill --signal KILL {before['containerID'].removeprefix('containerd://')}")

    def has_restarted() -> bool:
        [now] = get(f"pod/{pod}")["status"]["containerStatuses"]
        return bool(now["restartCount"] > before["restartCount"] and now["ready"])

    wait_for(f"the restart of {pod}", has_restarted)


def back_up() -> None:
    """Waits until the DNS cache has the address of each pod, which an earlier step may have replaced."""
    for pod in get("pods")["items"]:
        name, address = pod["metadata"]["name"], pod["status"]["podIP"]
        wait_for_success(f"kubectl exec engage-0 -- getent ahosts {name}.engage-nodes | grep -wF {address}")
    shell(command("Create a backup", "engage backup"))


def wait_for_stopped_rollout() -> None:
    wait_for_success(command("If a rollout stops", "kubectl logs") + f" | grep -w {MISSPELT_KEY}")


def old_pods_keep_their_settings(traffic: Traffic) -> None:
    set_values(settings={"http": {MISSPELT_KEY: "https://app.example.com"}})
    with traffic:
        shell(command(UPGRADE, "helm upgrade"))
        wait_for_stopped_rollout()
        crash("engage-0")
        # The default grace period would keep the pod running, because the quorum depends on it.
        shell("kubectl delete pod engage-1 --grace-period=1")
        wait_for_success("kubectl wait --for=condition=Ready pod/engage-1")
        traffic.wait_for_answers()
        shell(command("If a rollout stops", "helm rollback"))
        shell(command(UPGRADE, "rollout status"))
        wait_until_healthy()
    set_values()


def upgrade_with_unchanged_values(traffic: Traffic) -> None:
    assert images() == [RELEASED_IMAGE] * 3
    with traffic:
        back_up()
        shell(command(UPGRADE, "helm upgrade"))
        shell(command(UPGRADE, "rollout status"))
        wait_until_healthy()
    assert images() == [IMAGE] * 3


def rollout_fails_no_publish(traffic: Traffic) -> None:
    before = pod_ids()
    with traffic:
        shell(f"{HELM_UPGRADE} --set settings.http.keep_alive=90s && kubectl rollout status statefulset/engage")
        wait_until_healthy()
    assert before.isdisjoint(pod_ids()), "a changed setting must restart every pod"
    assert not traffic.failed_publishes, traffic.failed_publishes


def rollout_without_pauses_fails_no_publish(traffic: Traffic) -> None:
    """Before 1.34, Kubernetes ignores `minReadySeconds`, so several pods restart within one DNS cache period."""
    shell("""kubectl patch statefulset/engage --patch '{"spec":{"minReadySeconds":0}}'""")
    with traffic:
        shell("kubectl rollout restart statefulset/engage && kubectl rollout status statefulset/engage")
        wait_until_healthy()
    assert not traffic.failed_publishes, traffic.failed_publishes


def replace_a_volume(traffic: Traffic) -> None:
    old_volume = get("pvc/data-engage-2")["spec"]["volumeName"]
    with traffic:
        shell(command("Replace a lost volume", "kubectl delete"))
        wait_until_healthy()
    assert get("pvc/data-engage-2")["spec"]["volumeName"] != old_volume


def back_up_and_restore(traffic: Traffic) -> None:
    old_cluster = traffic.request("/v1/cluster")["cluster_id"]
    back_up()
    shell(command("Restore a backup", "kubectl cp"))
    job = adapt("packaging/kubernetes/restore/job.yaml")
    write("job.yaml", manual.substitute(job, {"s3://example-backups/engage/NAME.backup": "/var/lib/engage/engage.backup"}))
    for script in manual.blocks("kubernetes", "Restore a backup"):
        shell(script)
    with traffic:
        wait_until_healthy()
    assert traffic.request("/v1/cluster")["cluster_id"] != old_cluster


def scale_up_and_down(traffic: Traffic) -> None:
    def for_last_pod(containing: str) -> str:
        return manual.substitute(command("Scale", containing), {"engage-4": "engage-3"})

    before = pod_ids()
    with traffic:
        shell(f"{HELM_UPGRADE} --set replicas=4")
        wait_until_healthy(4)
        shell(for_last_pod("engage drain"))
        shell(HELM_UPGRADE)
        shell(for_last_pod("delete pvc"))
        wait_until_healthy()
    assert before <= pod_ids(), "scaling must restart no pod"
    assert not traffic.failed_publishes, traffic.failed_publishes


def helm_release_keeps_its_deliveries() -> None:
    set_values()
    shell(f"helm package /released/{CHART} --app-version released --destination /released")
    traffic = install({CHART: "/released/engage-*.tgz"})
    run_steps(
        traffic,
        old_pods_keep_their_settings,  # Those of the released chart.
        upgrade_with_unchanged_values,
        old_pods_keep_their_settings,
        replace_a_volume,
        back_up_and_restore,
        scale_up_and_down,
        rollout_fails_no_publish,
    )
    uninstall("helm uninstall engage")


def tls_cluster_rolls_out() -> None:
    names = ",".join(["DNS:engage-nodes", *(f"DNS:engage-{number}.engage-nodes" for number in range(3))])
    shell(f"""
        openssl req -x509 -noenc -subj /CN=ca -keyout ca.key -out ca
        openssl req -x509 -noenc -subj /CN=node -keyout key -out cert -CA ca -CAkey ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName={names}
        kubectl create secret generic tls --from-file=ca,cert,key
    """)
    set_values(
        settings={"cluster": {"tls_ca": "/tls/ca", "tls_cert": "/tls/cert", "tls_key": "/tls/key"}},
        extraVolumes=[{"name": "tls", "secret": {"secretName": "tls", "defaultMode": 0o440}}],
        extraVolumeMounts=[{"name": "tls", "mountPath": "/tls"}],
    )
    run_steps(install({}), rollout_fails_no_publish, rollout_without_pauses_fails_no_publish)
    uninstall("helm uninstall engage")


def apply_the_current_manifest(traffic: Traffic) -> None:
    manifest = adapt(MANIFEST)
    with traffic:
        shell("kubectl apply -f -", manual.substitute(manifest, {"[http]": f'[http]\n          {MISSPELT_KEY} = ""'}))
        wait_for_stopped_rollout()
        crash("engage-0")
        shell("kubectl apply -f - && kubectl rollout status statefulset/engage", manifest)
        wait_until_healthy()
    assert images() == [IMAGE] * 3


def plain_manifest_upgrades() -> None:
    write("released.yaml", adapt(f"/released/{MANIFEST}", RELEASED_IMAGE))
    traffic = install({HELM_UPGRADE.replace("upgrade", "install"): "kubectl apply -f released.yaml"})
    run_steps(traffic, apply_the_current_manifest)
    uninstall("kubectl delete -f released.yaml")


def pods_spread_without_zone_labels() -> None:
    """Two of three simulated machines have other work, so the scheduler's default is to prefer the third."""
    size = {"cpu": "16", "memory": "64Gi", "pods": "100"}
    simulated = {"simulated": "true"}
    create("Node", *({"metadata": {"name": name, "labels": {"kubernetes.io/hostname": name, **simulated}}, "status": {"capacity": size}} for name in "abc"))
    for source in (f"helm template engage {CHART}", f"cat {MANIFEST}"):
        template = json.loads(output(f"{source} | kubectl create --dry-run=client -f - --output jsonpath={{.spec.template}}"))
        spec = {**template["spec"], "nodeSelector": simulated}
        spec["volumes"].append({"name": "data", "emptyDir": {}})
        other_work = {key: value for key, value in spec.items() if key != "affinity"}
        create("Pod", *({"metadata": {"generateName": "other-"}, "spec": {**other_work, "nodeName": name}} for name in "ab" * 6))
        create("Pod", *[{"metadata": {**template["metadata"], "generateName": "engage-"}, "spec": spec}] * 3)
        pods = "pods --selector app.kubernetes.io/name=engage"
        wait_for_success(f"kubectl wait --for=condition=PodScheduled {pods}")
        machines = sorted(pod["spec"]["nodeName"] for pod in get(pods)["items"])
        assert machines == ["a", "b", "c"], f"{source}: {machines}"
        shell("kubectl delete pods --all --force")
    shell("kubectl delete nodes a b c")


if __name__ == "__main__":
    start_cluster()
    try:
        run_tests(pods_spread_without_zone_labels, helm_release_keeps_its_deliveries, tls_cluster_rolls_out, plain_manifest_upgrades)
    finally:
        shell("kubectl get pods,pvc,events --output wide", check=False)

"""The Helm chart: by default it is packaging/kubernetes/engage.yaml, whose pods pods.py runs; what people set reaches the node as they meant it; what would do harm is refused.

    HELM=helm ENGAGE_BIN=target/debug/engage python3 tests/packaging/chart.py
"""

from __future__ import annotations

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import tomllib
from typing import Any

import nodes
import pods
import yaml

CHART = nodes.ROOT / "packaging/helm/engage"
HELM = os.environ.get("HELM", "helm")
# What a release has beyond the plain manifest.
OF_HELM = ("app.kubernetes.io/instance", "app.kubernetes.io/managed-by")

Parts = dict[tuple[str, str], Any]


def template(values: dict[str, Any], release: str = "engage") -> subprocess.CompletedProcess[str]:
    command = [HELM, "template", release, str(CHART), "--values", "-"]
    return subprocess.run(command, input=json.dumps(values, ensure_ascii=False), capture_output=True, text=True, timeout=60, check=False)


def parts_of(text: str) -> Parts:
    return {(part["kind"], part["metadata"]["name"]): part for part in yaml.safe_load_all(text) if part}


def rendered(values: dict[str, Any], release: str = "engage") -> Parts:
    """What Helm makes of the values, which must fit the schemas of Kubernetes."""
    made = template(values, release)
    assert made.returncode == 0, made.stderr
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        file.write(made.stdout)
        file.flush()
        subprocess.run([pathlib.Path(sys.executable).with_name("kubernetes-validate"), "--strict", "--quiet", file.name], timeout=120, check=True)
    return parts_of(made.stdout)


def meaning(value: Any) -> Any:
    """Without what only Helm has, and with the settings read."""
    if isinstance(value, list):
        return [meaning(item) for item in value]
    if not isinstance(value, dict):
        return value
    kept = {key: item for key, item in value.items() if key not in OF_HELM and (key, item) != ("type", "ClusterIP")}
    return {key: tomllib.loads(item) if key == "engage.toml" else meaning(item) for key, item in kept.items()}


def pod_of(parts: Parts, name: str = "engage") -> Any:
    return parts["StatefulSet", name]["spec"]["template"]


def by_default_it_is_the_manifest() -> None:
    subprocess.run([HELM, "lint", "--strict", "--quiet", str(CHART)], timeout=60, check=True)
    chart, manifest = meaning(rendered({})), meaning(parts_of(pods.MANIFEST.read_text()))
    for key in chart.keys() | manifest.keys():
        assert chart.get(key) == manifest.get(key), f"{key} differs:\n{chart.get(key)}\n{manifest.get(key)}"
    version = tomllib.loads((nodes.ROOT / "Cargo.toml").read_text())["package"]["version"]
    assert yaml.safe_load((CHART / "Chart.yaml").read_text())["appVersion"] == version


def restore_job_matches_the_pods() -> None:
    job = yaml.safe_load((pods.MANIFEST.parent / "restore/job.yaml").read_text())["spec"]["template"]["spec"]
    pod = pod_of(parts_of(pods.MANIFEST.read_text()))["spec"]
    for key in ("image", "volumeMounts", "securityContext"):
        assert job["containers"][0][key] == pod["containers"][0][key], key
    assert job["securityContext"] == pod["securityContext"] and job["volumes"][2:] == pod["volumes"][1:]


def settings_reach_the_node_as_they_were_meant() -> None:
    with tempfile.TemporaryDirectory() as folder:
        secret, keys, file = (pathlib.Path(folder) / name for name in ("secret", "keys", "engage.toml"))
        secret.write_text(nodes.Node.SECRET)
        keys.write_text(f"checks:{nodes.Node.KEY}:admin\n")
        settings: dict[str, dict[str, Any]] = {
            "http": {"listen": "[::]:7400", "allowed_origins": ["https://a.example", "https://b.example"], "access_log": "off"},
            "cluster": {"shards": 32, "secret_file": str(secret), "advertise": "engage-0.engage-nodes:7401"},
            "auth": {"jwt_secret_file": None, "jwks_url": "https://id.example/keys?a=1&b=2", "issuer": 'Zoë "<\\>', "audience": "none", "api_keys_file": str(keys)},
            "limits": {"connections": 1_000_000},
        }
        text = pod_of(rendered({"settings": settings}))["metadata"]["annotations"]["engage.toml"]
        read = tomllib.loads(text)
        for section, wanted in settings.items():
            for key, value in wanted.items():
                found = read[section].get(key)
                assert (found, type(found)) == (value, type(value)), f"{section}.{key} in\n{text}"
        file.write_text(text.replace("/var/lib/engage", folder))
        checked = subprocess.run([nodes.binary(), "check", file], capture_output=True, text=True, timeout=60, check=False)
        assert checked.returncode == 0, checked.stdout + checked.stderr


def another_setting_restarts_the_pods_and_more_pods_do_not() -> None:
    pod = pod_of(rendered({}))
    assert pod_of(rendered({"replicas": 5})) == pod
    assert pod_of(rendered({"settings": {"log": {"format": "text"}}})) != pod


def a_release_has_names_of_its_own_and_what_a_pod_may_be_given() -> None:
    values = {
        "replicas": 1,
        "image": {"repository": "registry.example/engage", "tag": "1.10", "pullPolicy": "Always"},
        "secretName": "ours",
        "settings": {"http": {"tls_cert": "/tls/tls.crt", "tls_key": "/tls/tls.key"}},
        "storage": {"className": "local"},
        "service": {"type": "LoadBalancer", "annotations": {"a": "b"}},
        "podLabels": {"team": "growth", "app.kubernetes.io/instance": "other"},
        "podAnnotations": {"prometheus.io/scrape": "true"},
        "tolerations": [{"key": "disks", "operator": "Exists"}],
        "priorityClassName": "high",
        "extraEnv": [{"name": "TZ", "value": "UTC"}],
        "extraVolumes": [{"name": "tls", "secret": {"secretName": "tls"}}],
        "extraVolumeMounts": [{"name": "tls", "mountPath": "/tls"}],
    }
    parts = rendered(values, "shop")
    assert {name for _, name in parts} == {"shop-engage", "shop-engage-nodes"}
    pod = pod_of(parts, "shop-engage")
    selector = parts["Service", "shop-engage-nodes"]["spec"]["selector"]
    assert selector["app.kubernetes.io/instance"] == "shop" and pod["metadata"]["labels"] == {**selector, "team": "growth"}
    container = pod["spec"]["containers"][0]
    assert container["args"] == ["join", "--expect", "1", "shop-engage-nodes:7401"]
    assert container["image"] == "registry.example/engage:1.10"
    assert {container[probe]["httpGet"]["scheme"] for probe in ("startupProbe", "livenessProbe", "readinessProbe")} == {"HTTPS"}
    assert [volume["secret"]["secretName"] for volume in pod["spec"]["volumes"] if "secret" in volume] == ["ours", "tls"]
    assert (pod["spec"]["tolerations"], pod["spec"]["priorityClassName"]) == (values["tolerations"], "high")


def zone_comes_from_the_chosen_field() -> None:
    def sources(values: dict[str, Any]) -> list[str]:
        env = pod_of(rendered(values))["spec"]["containers"][0]["env"]
        return [each["valueFrom"]["fieldRef"]["fieldPath"] for each in env if each["name"] == "ENGAGE_NODE__ZONE"]

    assert sources({"zoneFrom": "metadata.annotations['rack']"}) == ["metadata.annotations['rack']"]
    assert sources({"zoneFrom": ""}) == []
    assert sources({"settings": {"node": {"zone": "a"}}}) == [], "an empty variable would override the setting"


def backups_get_their_settings_and_credentials() -> None:
    backup, sources = {"url": "s3://backups/engage", "every": "6h"}, [{"secretRef": {"name": "s3"}}]
    parts = rendered({"settings": {"backup": backup}, "extraEnvFrom": sources, "serviceAccountName": "backups"})
    assert tomllib.loads(pod_of(parts)["metadata"]["annotations"]["engage.toml"])["backup"] == backup
    pod = pod_of(parts)["spec"]
    assert (pod["serviceAccountName"], pod["containers"][0]["envFrom"]) == ("backups", sources)


def affinity_keeps_the_default_unless_it_replaces_it() -> None:
    default = pod_of(rendered({}))["spec"]["affinity"]
    own = {"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": "rack"}]}
    affinities: list[dict[str, object]] = [{"podAffinity": own}, {"podAntiAffinity": own}, {"podAntiAffinity": {}}]
    for affinity in affinities:
        assert pod_of(rendered({"affinity": affinity}))["spec"]["affinity"] == {**default, **affinity}


def edge_release_joins_another_release() -> None:
    pod = pod_of(rendered({"edgeOf": "engage"}, "engage-edge"), "engage-edge")["spec"]
    assert pod["containers"][0]["args"] == ["join", "--edge", "engage-nodes:7401"]
    assert [volume["secret"]["secretName"] for volume in pod["volumes"] if "secret" in volume] == ["engage"]


def what_would_do_harm_is_refused_by_its_name() -> None:
    refused: list[tuple[dict[str, Any], str, str]] = [
        ({"replicaCount": 5}, "engage", "replicaCount"),
        ({"replicas": 0}, "engage", "replicas"),
        ({"settings": {"cluster": {"secret": "x" * 32}}}, "engage", "settings.cluster.secret would be exposed in a pod annotation"),
        ({"settings": {"http": {"listen": "0.0.0.0:80"}}}, "engage", "7400"),
        ({"settings": {"http": {"listen": "127.0.0.1:7400"}}}, "engage", "listen"),
        ({"settings": {"node": {"data_dir": "/data"}}}, "engage", "data_dir"),
        # What YAML makes of `off`.
        ({"settings": {"http": {"access_log": False}}}, "engage", "access_log"),
        ({"settings": {"shards": 32}}, "engage", "shards"),
        ({}, "x" * 46, "choose a release name"),
    ]
    for values, release, words in refused:
        made = template(values, release)
        assert made.returncode != 0 and words in made.stderr, f"{values} as {release}: {made.stderr}"


if __name__ == "__main__":
    by_default_it_is_the_manifest()
    restore_job_matches_the_pods()
    settings_reach_the_node_as_they_were_meant()
    another_setting_restarts_the_pods_and_more_pods_do_not()
    a_release_has_names_of_its_own_and_what_a_pod_may_be_given()
    zone_comes_from_the_chosen_field()
    backups_get_their_settings_and_credentials()
    affinity_keeps_the_default_unless_it_replaces_it()
    edge_release_joins_another_release()
    what_would_do_harm_is_refused_by_its_name()
    print("the chart is the manifest by default, and takes what people set")

"""Starts a Kubernetes cluster with one kubelet in the sandbox."""

import json
import random
import re
from pathlib import Path
from typing import Any

from containers import IMAGE, RELEASED_IMAGE, build_images, output, shell, start, start_docker, wait_for_success

NODE_IP = "10.88.0.1"
KUBECONFIG = Path.home() / ".kube/config"
PAUSE_IMAGE = "pause:local"

CONTAINERD = f"""
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{PAUSE_IMAGE}"
cni.bin_dir = "/usr/lib/cni"
# A user namespace lacks the privileges for these features.
disable_apparmor = true
disable_cgroup = true
disable_hugetlb_controller = true
restrict_oom_score_adj = true
"""

KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1",
    "kind": "KubeletConfiguration",
    "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
    "authorization": {"mode": "AlwaysAllow"},
    "clusterDNS": [NODE_IP],
    "clusterDomain": "cluster.local",
    "resolvConf": "",
    # The sandbox cannot manage cgroups, swap or the firewall.
    "featureGates": {"KubeletInUserNamespace": True},
    "cgroupsPerQOS": False,
    "enforceNodeAllocatable": [],
    "failSwapOn": False,
    "makeIPTablesUtilChains": False,
    # A full disk on the host must not evict pods or delete images.
    "evictionHard": {"memory.available": "1Mi"},
    "imageGCHighThresholdPercent": 100,
    "localStorageCapacityIsolation": False,
}

# Caches for 30 seconds, as kubeadm's configuration does, so that a restarted pod's name has a stale address.
COREDNS = f"""
. {{
    bind {NODE_IP}
    kubernetes cluster.local {{
        kubeconfig {KUBECONFIG}
        ttl 30
    }}
    cache 30
}}
"""


def write(path: str, content: object) -> str:
    """Writes a string as it is, and anything else as JSON. Returns the path."""
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(content if isinstance(content, str) else json.dumps(content))
    return path


def get(arguments: str) -> Any:
    return json.loads(output(f"kubectl get {arguments} --output json"))


def create(kind: str, *objects: dict[str, Any]) -> None:
    shell("kubectl create -f -", "\n".join(json.dumps({"apiVersion": "v1", "kind": kind, **fields}) for fields in objects))


def start_runtime() -> None:
    docker = start_docker()
    build_images()
    shell(f"""tar -C /usr/bin -c busybox | docker import --change 'ENTRYPOINT ["/busybox", "sleep", "365d"]' - {PAUSE_IMAGE}""")
    shell(f"docker save --output /images.tar {IMAGE} {RELEASED_IMAGE} {PAUSE_IMAGE}")
    docker.terminate()
    docker.wait()

    shell(f"ip link add pods type bridge && ip address add {NODE_IP}/24 dev pods && ip link set pods address 02:00:00:00:00:01 up")
    bridge = {"type": "bridge", "bridge": "pods", "isGateway": True, "ipam": {"type": "host-local", "subnet": "10.88.0.0/24"}}
    write("/etc/cni/net.d/pods.conflist", {"cniVersion": "1.0.0", "name": "pods", "plugins": [bridge]})
    start(f"containerd --config {write('/cluster/containerd.toml', CONTAINERD)}")
    wait_for_success("ctr version")
    shell("ctr --namespace k8s.io images import /images.tar")


def start_control_plane() -> None:
    shell("""
        openssl genrsa -out /cluster/accounts.key
        echo test,admin,admin,system:masters >/cluster/tokens.csv
        kubectl config set-cluster test --server https://127.0.0.1:6443 --insecure-skip-tls-verify
        kubectl config set-credentials admin --token test
        kubectl config set-context test --cluster test --user admin
        kubectl config use-context test
    """)
    start("etcd --data-dir /run/etcd")
    # Without the taints and the life-cycle controller, a Node needs no kubelet to be schedulable.
    start(f"""kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address {NODE_IP} --cert-dir /cluster
        --token-auth-file /cluster/tokens.csv --service-cluster-ip-range 10.96.0.0/24 --service-account-issuer https://localhost
        --service-account-key-file /cluster/accounts.key --service-account-signing-key-file /cluster/accounts.key
        --disable-admission-plugins TaintNodesByCondition --min-request-timeout 86400""")
    wait_for_success("kubectl get --raw /readyz")
    options = f"--kubeconfig {KUBECONFIG} --leader-elect=false --secure-port 0"
    start(f"kube-controller-manager {options} --controllers *,-node-lifecycle-controller")
    start(f"kube-scheduler {options}")


def create_volumes() -> None:
    """Creates one volume for each claim that the tests will create."""
    affinity = {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": ["sandbox"]}]}]}}
    volumes = []
    for number in range(24):
        folder = Path(f"/cluster/volume-{number}")
        folder.mkdir()
        spec = {"capacity": {"storage": "20Gi"}, "accessModes": ["ReadWriteOnce"], "local": {"path": str(folder)}, "nodeAffinity": affinity}
        volumes.append({"metadata": {"name": folder.name}, "spec": spec})
    create("PersistentVolume", *volumes)


def start_cluster() -> None:
    start_runtime()
    start_control_plane()
    start(f"kubelet --config {write('/cluster/kubelet.json', KUBELET)} --kubeconfig {KUBECONFIG} --node-ip {NODE_IP}")
    start(f"coredns -conf {write('/cluster/Corefile', COREDNS)}")
    create_volumes()
    wait_for_success("kubectl wait --for=condition=Ready node/sandbox && kubectl get serviceaccount default")
    shell("kubectl label namespace default pod-security.kubernetes.io/enforce=restricted")
    # Stands in for kube-proxy. Each line of the log lists the Service's ready addresses.
    start(r"""kubectl get endpoints --field-selector metadata.name=engage --watch --output 'jsonpath={.subsets[*].addresses[*].ip}{"\n"}'""")


def service_url() -> str:
    """Returns the URL of a ready pod of the Service `engage`."""
    *_, last_line, _ = Path("/var/log/kubectl.log").read_text().split("\n")
    addresses = re.findall(r"10\.88\.0\.\d+", last_line)
    if not addresses:
        raise ConnectionRefusedError("the Service has no ready pod")
    return f"http://{random.choice(addresses)}:7400"

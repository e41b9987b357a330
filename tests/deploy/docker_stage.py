"""Runs the Docker commands of docs/operating/install.md. sandbox.py starts this script."""

import contextlib
import json
import re
import resource
from pathlib import Path

import manual
from containers import IMAGE, RELEASED_IMAGE, build_images, build_stand_in, output, run_steps, run_tests, shell, start_docker, wait_for_success
from traffic import Traffic, wait_for

URL = "http://127.0.0.1:7400"
PUBLIC_URL = "http://127.0.0.1:8000"
NODES = ("n1", "n2", "n3")


def compose_command(containing: str) -> str:
    return manual.command("install", "Docker Compose", containing)


def inspect(container: str, field: str) -> str:
    return output(f"docker inspect --format '{{{{.{field}}}}}' {container}")


def crash(container: str) -> None:
    """Kills the process and waits for its restart. `docker kill` would disable the restart policy."""
    shell(f"kill -KILL {inspect(container, 'State.Pid')}")
    wait_for(f"the restart of {container}", lambda: inspect(container, "RestartCount") != "0")


def wait_until_healthy() -> None:
    for node in NODES:
        wait_for_success(f"docker compose exec {node} engage status --check")


def http_status(url: str) -> str:
    return output(f"curl --silent --output /dev/null --write-out '%{{http_code}}' {url}")


def image_needs_secrets() -> None:
    result = shell(f"docker run --pull=never --rm {IMAGE}", check=False)
    assert result.returncode != 0 and "secret" in result.stderr, result.stderr


def release_workflow_builds_from_the_package() -> None:
    shell("mkdir -p artefacts/package && COMPRESSION=none packaging/deb engage artefacts/package")
    build, run, save = re.findall(r"- run: (docker .*)", Path(".github/workflows/release.yml").read_text())
    assert "cargo" not in shell(build).stderr, "the build stage was not replaced"
    assert output(manual.substitute(run, {"docker run": "docker run --pull=never"})) == output("engage --version")
    shell(save)


def single_node_restarts_with_its_data() -> None:
    # A user namespace cannot raise the hard limit.
    open_files = min(131072, resource.getrlimit(resource.RLIMIT_NOFILE)[1])
    script = manual.substitute(manual.command("install", "Docker", "docker run"), {"docker run": "docker run --pull=never", "131072": str(open_files)})
    _, key, jwt_secret = output(script + 'echo "$KEY $JWT_SECRET"').split()
    wait_for("the health check", lambda: inspect("engage", "State.Health.Status") == "healthy")
    with Traffic(lambda: URL, key, jwt_secret) as traffic:
        crash("engage")
    traffic.verify()
    shell("docker stop engage")
    assert inspect("engage", "State.ExitCode") == "0"


def compose_uses_the_nginx_recipe() -> None:
    recipe = manual.blocks("proxies", "nginx", "nginx")[0]
    real_ip = "    set_real_ip_from 10.74.0.1;\n    real_ip_header X-Forwarded-For;\n"
    expected = manual.substitute(recipe, {"127.0.0.1:8080": "8080", "engage.example.com": "localhost", "http {\n": "http {\n" + real_ip})
    assert Path("packaging/compose/nginx.conf").read_text().endswith(expected), f"packaging/compose/nginx.conf should end with:\n{expected}"


def upgrade(traffic: Traffic) -> None:
    shell(f"sed -i s/{RELEASED_IMAGE}/{IMAGE}/ .env")
    with traffic:
        shell(compose_command("for node in"))
    assert {inspect(f"engage-{node}-1", "Config.Image") for node in NODES} == {IMAGE}
    assert not traffic.failed_publishes, traffic.failed_publishes


def kill_a_node(traffic: Traffic) -> None:
    with traffic:
        crash("engage-n1-1")
        wait_until_healthy()


def restart_without_one_node(traffic: Traffic) -> None:
    shell("docker compose down && docker compose up --wait n1 n2 nginx")
    with traffic:
        shell("docker compose up --wait")
        wait_until_healthy()


def back_up_and_restore(traffic: Traffic) -> None:
    shell(compose_command("docker compose cp"))
    old_cluster = traffic.request("/v1/cluster")["cluster_id"]
    shell(compose_command("engage restore"))
    wait_until_healthy()
    with traffic:
        cluster = traffic.request("/v1/cluster")
    assert cluster["cluster_id"] != old_cluster and len(cluster["nodes"]) == 3, cluster


def compose_cluster_keeps_its_deliveries() -> None:
    build_stand_in("nginx:stable", 'RUN apt-get update && apt-get install --yes nginx\nCMD ["nginx", "-g", "daemon off;"]')
    services = {name: {"pull_policy": "never"} for name in (*NODES, "nginx")}
    Path("packaging/compose.override.yaml").write_text(json.dumps({"services": services}))
    shell(manual.substitute(compose_command("cd packaging"), {IMAGE: RELEASED_IMAGE}))
    with contextlib.chdir("packaging"):
        try:
            wait_until_healthy()
            assert http_status(f"{URL}/metrics") == http_status(f"{PUBLIC_URL}/engage-ui.js") == "200"
            assert http_status(f"{PUBLIC_URL}/metrics") == "404"
            assert set(re.findall(r"(\S+):\d+->", output("docker compose ps"))) == {"127.0.0.1"}
            key, jwt_secret = output('source .env && echo "$KEY $JWT_SECRET"').split()
            run_steps(Traffic(lambda: URL, key, jwt_secret), upgrade, kill_a_node, restart_without_one_node, back_up_and_restore)
        finally:
            shell("docker compose logs >/var/log/compose.log")


if __name__ == "__main__":
    start_docker()
    build_images()
    run_tests(
        compose_uses_the_nginx_recipe,
        image_needs_secrets,
        release_workflow_builds_from_the_package,
        single_node_restarts_with_its_data,
        compose_cluster_keeps_its_deliveries,
    )

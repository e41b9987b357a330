#!/usr/bin/env python3
"""Runs the manual's commands for the Debian package on three virtual machines. Needs root on x86-64."""

import os
import random
import subprocess
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import inputs
import manual
import vm
from traffic import Traffic, wait_for
from vm import Machine

CONFIG = "/etc/engage/engage.toml"
DEFAULTS = "/etc/default/engage"
SECRETS = "/etc/engage/secrets"
IS_HEALTHY = f"engage status --check --config {CONFIG}"
MAIN_PID = "systemctl show --value --property MainPID engage"
CONFIG_EDITS = {
    "[node]": '[node]\ndata_dir = "/var/lib/engage"',
    '"secrets/': f'"{SECRETS}/',
    # Emulated machines are too slow for the default timeouts.
    "[http]": '[http]\nrequest_timeout = "20s"',
    "[cluster]": """[cluster]
        shards = 2
        heartbeat = "1s"
        election_timeout_min = "4s"
        election_timeout_max = "6s"
        lease = "60s"
    """,
}


def step(description: str) -> None:
    print(f"{time.strftime('%T')} {description}", flush=True)


def on_all(machines: list[Machine], action: Callable[[Machine], object]) -> None:
    with ThreadPoolExecutor() as executor:
        list(executor.map(action, machines))


def build_package(source: Path, binary: Path, folder: Path, built_at_s: int) -> None:
    """Builds a package in the folder. The build time orders two packages of the same version."""
    folder.mkdir(parents=True)
    env = {**os.environ, "COMPRESSION": "none", "SOURCE_DATE_EPOCH": str(built_at_s)}
    subprocess.run([source / "packaging/deb", binary, folder], env=env, check=True)


def package_command(containing: str) -> str:
    return manual.command("install", "Debian package", containing)


def install(machine: Machine, version: str) -> None:
    # The block's earlier lines build the package.
    machine.run(f"cd /opt/{version}\n" + package_command("apt install").splitlines()[-1])


def assert_private(machine: Machine) -> None:
    for path in (CONFIG, DEFAULTS):
        permissions = machine.run(f"stat --format '%a %U:%G' {path}")
        assert permissions == "640 root:engage", f"{path} has {permissions}"


def check_single_node(machine: Machine) -> None:
    step("install a single node")
    install(machine, "current")
    assert machine.run(MAIN_PID) == "0", "the installation started the node"
    assert_private(machine)
    machine.run(package_command("sudo engage status"))
    machine.run("systemctl reload engage")
    machine.wait_until("journalctl --unit engage --grep 'received SIGHUP'")
    check_purge(machine)
    machine.run("rm -r /var/lib/engage")


def check_purge(machine: Machine) -> None:
    step("purge the package, which keeps the data")
    machine.run("apt-get purge --yes engage")
    assert machine.run(MAIN_PID) == "0", "the node still runs"
    machine.run(f"test ! -e {CONFIG}; test ! -e {DEFAULTS}; test -d /var/lib/engage/log")


def create_cluster(machines: list[Machine]) -> Traffic:
    step("create a cluster from the released package")
    on_all(machines, lambda machine: install(machine, "released"))
    first = machines[0]
    first.run("cd /etc/engage\n" + manual.command("cluster", "Create a cluster", "openssl"))
    secrets = {name: first.run(f"cat {SECRETS}/{name}") for name in ("cluster", "tokens", "api-keys")}
    [example] = manual.blocks("cluster", "Create a cluster", "toml")
    for machine in machines:
        machine.run(f"mkdir -p -m 700 {SECRETS}")
        for name, secret in secrets.items():
            machine.write(f"{SECRETS}/{name}", secret)
        machine.run(package_command("chown"))
        machine.write(CONFIG, manual.substitute(example, {**CONFIG_EDITS, '"n1': f'"{machine.name}'}))
        machine.run(f"sed -i '/^START=serve/d; s/^#START/START/; s/.example.com//g' {DEFAULTS}")
        machine.run(package_command("engage check"))
        machine.run("sudo systemctl enable --now engage")
    first.wait_until(IS_HEALTHY)
    return Traffic(lambda: f"http://{random.choice(machines).address}:7400", secrets["api-keys"].split(":")[1], secrets["tokens"])


def upgrade(machine: Machine) -> None:
    step(f"upgrade {machine.name}")
    settings = machine.run(f"cat {CONFIG} {DEFAULTS}")
    pid = machine.run(MAIN_PID)
    install(machine, "current")
    assert machine.run(f"cat {CONFIG} {DEFAULTS}") == settings, "the upgrade changed the settings"
    assert machine.run(MAIN_PID) == pid, "the upgrade restarted the node"
    assert_private(machine)
    runs_installed_binary = f"test /proc/$({MAIN_PID})/exe -ef /usr/bin/engage"
    machine.run(f"! {runs_installed_binary}")
    machine.run(package_command("systemctl restart"))
    machine.run(runs_installed_binary)
    machine.wait_until(IS_HEALTHY)


def kill_node(machine: Machine) -> None:
    step(f"kill the node on {machine.name}")
    machine.run(f"kill -9 $({MAIN_PID})")
    machine.wait_until("test $(systemctl show --value --property NRestarts engage) = 1; systemctl is-active engage")
    machine.wait_until(IS_HEALTHY)


def cut_power(machines: list[Machine], traffic: Traffic) -> None:
    step("cut the power of all machines")
    # The edited settings must be on disk. The deliveries that follow depend on the nodes' own fsync.
    on_all(machines, lambda machine: machine.run("sync"))
    traffic.wait_for_answers()
    on_all(machines, Machine.cut_power)
    on_all(machines, Machine.boot)
    machines[0].wait_until(IS_HEALTHY)


def back_up_and_restore(machines: list[Machine], traffic: Traffic) -> None:
    step("back up and restore")
    first, *others = machines
    backup = manual.command("backups", "Create a backup", "engage backup").splitlines()[0]
    first.run("mkdir /backups\n" + manual.substitute(backup, {"node.toml": CONFIG}))
    first.run(manual.substitute(manual.command("backups", "Test a restore", "DATA_DIR"), {"node.toml": CONFIG}))
    first.wait_until(f"engage publish --user after-backup --id survey --payload 1 --config {CONFIG}")

    on_all(machines, lambda machine: machine.run(manual.command("backups", "Restore with systemd", "systemctl stop")))
    restore = manual.command("backups", "Restore with systemd", "engage restore")
    first.run(manual.substitute(restore, {"s3://my-bucket/engage": "/backups/engage.backup"}))
    for machine in others:
        machine.run(f"sed -i '/^START=/s/$/ --set-aside/' {DEFAULTS}; sudo systemctl start engage")
    wait_for("all members", lambda: len(traffic.request("/v1/cluster")["nodes"]) == len(machines))
    first.wait_until(IS_HEALTHY)
    on_all(others, lambda machine: machine.run(f"sed -i 's/ --set-aside//' {DEFAULTS}"))
    assert traffic.deliveries("after-backup") == [], "the cluster does not run on the restored data"


def schedule_backups(machines: list[Machine]) -> None:
    step("schedule backups from within the unit's sandbox")
    for machine in machines:
        machine.run(manual.command("backups", "Schedule backups", "ReadWritePaths"))
        machine.run(f"echo ENGAGE_BACKUP__URL=file:///mnt/backups >>{DEFAULTS}; echo ENGAGE_BACKUP__EVERY=30s >>{DEFAULTS}")
        machine.run(package_command("systemctl restart"))
    # The machines do not share the directory, so only the metadata leader has a backup.
    wait_for("a scheduled backup", lambda: any(machine.attempt("engage backup --verify /mnt/backups")[0] for machine in machines))


def check_cluster(machines: list[Machine]) -> None:
    traffic = create_cluster(machines)
    with traffic:
        for machine in machines:
            upgrade(machine)
            traffic.wait_for_answers()
        kill_node(machines[1])
        cut_power(machines, traffic)
    traffic.verify()
    back_up_and_restore(machines, traffic)
    with traffic:
        schedule_backups(machines)
    traffic.verify()
    step(f"all {len(traffic.published)} confirmed publishes and {len(traffic.answered)} confirmed answers survived")
    check_purge(machines[0])


def main() -> None:
    if os.geteuid() != 0 or os.uname().machine != "x86_64":
        raise SystemExit("the systemd stage needs root on x86-64")
    current = inputs.current_binary()
    released = inputs.released_binary()
    vm.isolate()
    with tempfile.TemporaryDirectory(dir=inputs.CACHE, prefix="systemd-") as folder:
        step("build the packages and boot the machines")
        scratch = Path(folder)
        inputs.export_released(scratch / "source", "packaging", "config", "docs", "ops", "README.md")
        build_package(scratch / "source", released, scratch / "packages/released", built_at_s=0)
        build_package(inputs.ROOT, current, scratch / "packages/current", built_at_s=int(time.time()))
        machines = vm.create_machines(scratch, scratch / "packages")
        on_all(machines, Machine.boot)
        check_single_node(machines[0])
        check_cluster(machines)


if __name__ == "__main__":
    main()

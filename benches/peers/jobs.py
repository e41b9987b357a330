"""The jobs, and how each is asked of engage and of a peer. Asked of both are the same numbers."""

import dataclasses
import json
import subprocess

import servers

# A run that takes longer is told as one that didn't end.
RUN_MAX_S = 230
# Three nodes on a few cores need no more threads than that, and a publisher sends what waits together, as those of the peers do: their protocols are pipelined.
CLIENTS = ["--node-threads", "1", "--batch", "256"]
# The nodes of engage: as they are meant to run, and one in memory, to hold beside servers of one process.
ENGAGE = {
    "engage": ("engage, 3 nodes, synced", CLIENTS),
    "engage-1": ("engage, one node, in memory", ["--nodes", "1", "--memory", *CLIENTS]),
    "engage-single": ("engage, one node, in memory, a request for each publish", ["--nodes", "1", "--memory", "--node-threads", "1"]),
}


@dataclasses.dataclass
class Job:
    """A job with its numbers, who takes part, and what is told: (key, label) of each figure, the main one first."""

    title: str
    job: str
    who: list
    figures: list
    users: int = 1000
    rate: int | None = None
    is_quick: bool = False

    def user_count(self):
        # With fewer users at the same rate, the page views of one user would overlap.
        return max(self.users // 5, 200) if self.is_quick and self.job != "page-views" else self.users

    def arguments(self, second=""):
        """What both are told; durations with the unit that is asked for."""
        span, warm_up = ("3", "2") if self.is_quick else ("8", "3")
        asked = ["--users", self.user_count(), "--span", span + second, "--warm-up", warm_up + second]
        asked += ["--rate", self.rate] if self.rate else []
        return [str(word) for word in asked]


DELIVERED = [("deliveries_per_second", "deliveries/s"), ("server_cpu_s_per_1000", "CPU s of all servers per 1,000"),
             ("publish_to_confirm_p50_ms", "publish → confirm p50, ms"), ("publish_to_confirm_p99_ms", "p99, ms"),
             ("unfinished", "not done")]
PACED = [("publish_to_offer_p99_ms", "publish → offer p99, ms"), ("publish_to_offer_p50_ms", "p50, ms"),
         ("deliveries_per_second", "deliveries/s"), ("server_cpu_s_per_1000", "CPU s of all servers per 1,000"), ("unfinished", "not done")]
IDLE = [("resident_kib_per_user", "KiB resident per connection, all nodes"), ("idle_cpu_percent", "% of a core, idle")]
RECOVERED = [("all_confirmed_s", "all confirmed after, s"), ("not_confirmed", "not confirmed"), ("repeats", "repeats"),
             ("second_offers", "offers at the second return"), ("peak_mib", "MiB at the peak, largest node")]
VIEWED = [("server_cpu_ms_per_view", "CPU ms of all servers per view"), ("disk_bytes_per_view", "bytes to disk per view"),
          ("hello_p50_ms", "connect → ready p50, ms"), ("hello_p99_ms", "p99, ms"), ("errors", "errors")]
REACHED = [("all_reached_s", "all reached after, s"), ("half_reached_s", "half reached after, s"), ("server_cpu_s", "CPU s of all servers")]
USERS_OF_ALL = ["engage", "engage-1", "engage-single", "socketio"]

JOBS = {
    "deliver": Job("`deliver`, 1,000 users, closed loop", "deliver", USERS_OF_ALL, DELIVERED),
    "deliver-many": Job("`deliver`, 10,000 users, closed loop", "deliver", USERS_OF_ALL, DELIVERED, users=10_000),
    "rate": Job("`deliver`, 1,000 users, 1,000/s whatever the servers do", "deliver", USERS_OF_ALL, PACED, rate=1000),
    "idle": Job("`idle`, 6,000 connected users", "idle", USERS_OF_ALL, IDLE, users=6000),
    "recover": Job("`recover`, 1,000 users × 20 waiting", "recover", USERS_OF_ALL, RECOVERED),
    "page-views": Job("`page-views`, 800 users × 5 views, 400/s", "page-views", ["engage", "engage-1", "socketio"], VIEWED, users=800, rate=400),
    "campaign": Job("`campaign`, 15,000 connected users", "campaign", ["engage", "socketio"], REACHED, users=15_000),
}


def ask(job, name, tools):
    """One run of a job on servers that are started for it and ended with it; its figures, or why there are none."""
    if name in ENGAGE:
        return figures(job, [tools.engage, "bench", job.job, *job.arguments("s"), *ENGAGE[name][1], "--json"])
    peer = servers.PEERS[name]
    with peer.start() as running:
        doors = [word for door in running.doors for word in ("--door", door)]
        pids = [word for pid in servers.with_children(running.pids) for word in ("--pid", str(pid))]
        return figures(job, [tools.generator, job.job, *job.arguments(), *doors, *pids])


def figures(job, command):
    try:
        ran = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=RUN_MAX_S)
    except subprocess.TimeoutExpired:
        return {"failed": f"not done after {RUN_MAX_S} s"}
    try:
        found = json.loads(ran.stdout)
    except ValueError:
        return {"failed": "; ".join(ran.stderr.strip().splitlines()[-2:])[:300] or "it said nothing"}
    told = {key: value for key, value in found["figures"].items()}
    if job.job == "recover":
        told["repeats"] = told["offered_again_after_confirm"] + told["offered_again_before_confirm"]
        told.setdefault("not_confirmed", 0)
    run = {"figures": told, "errors": found.get("errors", {}), "broken": found.get("broken", [])}
    main = job.figures[0][0]
    if told.get(main) is None:
        run["failed"] = f"the run did not report {main}"
    return run

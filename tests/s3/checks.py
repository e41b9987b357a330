"""The checks of backups to S3. Each uses its own prefix in the bucket."""

import base64
import contextlib
import dataclasses
import functools
import json
import pathlib
import random
import re
import subprocess
import tempfile
from collections.abc import Iterator

import nodes
import seaweed
from proxy import proxy
from seaweed import BUCKET

# With these payloads, a backup needs two parts of 8 MiB.
USER_COUNT = 800
PAYLOAD_BYTES = 11_000
SECOND_PART = r"^PUT .*partNumber=2"
READ_BACK = r"^GET /[^?]*\.unfinished$"
DELETE_OBJECT = r"^DELETE /[^?]*$"


def payload(number: int) -> dict[str, str]:
    """Returns a payload that does not compress."""
    return {"text": base64.b64encode(random.Random(number).randbytes(PAYLOAD_BYTES)).decode()}


def aws(port: int) -> dict[str, str]:
    return {
        "AWS_ENDPOINT_URL": f"http://127.0.0.1:{port}",
        "AWS_ACCESS_KEY_ID": seaweed.KEY_ID,
        "AWS_SECRET_ACCESS_KEY": seaweed.SECRET_KEY,
        "AWS_REGION": seaweed.REGION,
        "AWS_EC2_METADATA_DISABLED": "true",
        # Otherwise each lasting fault would be retried for a minute.
        "AWS_MAX_ATTEMPTS": "3",
    }


def engage(arguments: list[str], env: dict[str, str]) -> subprocess.CompletedProcess[str]:
    return subprocess.run([str(nodes.binary()), *arguments], env=env, capture_output=True, text=True, timeout=120, check=False)


def assert_fails(result: subprocess.CompletedProcess[str], *expected: str) -> None:
    assert result.returncode == 1 and all(text in result.stderr for text in expected), f"expected {expected}: {result}"
    assert seaweed.SECRET_KEY not in result.stderr, result


def metric(node: nodes.Node, name: str) -> float:
    return float(re.findall(rf"^{name} (\S+)$", nodes.get(node.port, "/metrics")[1], re.MULTILINE)[0])


@contextlib.contextmanager
def running(cluster: list[nodes.Node]) -> Iterator[None]:
    try:
        for node in cluster:
            node.start()
            nodes.wait_for(f"{node.name} is not ready", node.is_ready)
        yield
    finally:
        for node in cluster:
            if node.process is not None:
                node.process.kill()
                node.process.wait()


def new_cluster(folder: pathlib.Path, count: int, env: dict[str, str]) -> list[nodes.Node]:
    """Returns nodes that have not been started."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="cluster-", dir=folder))
    ports = nodes.free_ports(2 * count)
    cluster = [nodes.Node(folder, f"n{index + 1}", ports[index], ports[count:], ports[count + index]) for index in range(count)]
    for node in cluster:
        node.env.update(env)
        node.command = [str(nodes.binary()), *(["serve"] if node is cluster[0] else ["join", f"127.0.0.1:{ports[count]}"])]
    return cluster


def publish(node: nodes.Node, count: int) -> None:
    items = [{"user": f"user-{number}", "id": "hello", "payload": payload(number)} for number in range(count)]

    def is_stored(start: int) -> bool:
        response = node.call("/v1/engagements", "POST", {"items": items[start : start + 100]})
        return all(result.get("status") in ("queued", "duplicate") for result in response["results"])

    for start in range(0, count, 100):
        nodes.wait_for("a publish failed", functools.partial(is_stored, start))


@dataclasses.dataclass
class Fixture:
    """The S3 server, and a node with `USER_COUNT` users that has no backup schedule."""

    folder: pathlib.Path
    s3: seaweed.Server
    node: nodes.Node

    def backup_arguments(self, url: str) -> list[str]:
        return ["backup", url, "--json", "--url", f"http://127.0.0.1:{self.node.port}", "--key", nodes.Node.KEY]

    def back_up(self, url: str, env: dict[str, str]) -> subprocess.CompletedProcess[str]:
        return engage(self.backup_arguments(url), env)

    def restore(self, url: str, env: dict[str, str]) -> subprocess.CompletedProcess[str]:
        """Restores into a scratch directory."""
        return engage(["restore", url, "--json"], new_cluster(self.folder, 1, env)[0].env)

    def assert_restores(self, url: str, user_count: int) -> str:
        """Restores a new cluster and reads from it. Returns the URL of the restored backup."""
        [node] = new_cluster(self.folder, 1, aws(self.s3.port))
        result = engage(["restore", url, "--json"], node.env)
        assert result.returncode == 0, result
        summary = json.loads(result.stdout)
        assert summary["users"] == user_count and summary["file"] in result.stderr, result
        with running([node]):
            for number in (0, user_count - 1):
                assert payload(number)["text"] in json.dumps(node.call(f"/v1/users/user-{number}/export"))
        return str(summary["file"])


def bad_settings_give_clear_errors(fixture: Fixture) -> None:
    url, good = f"s3://{BUCKET}/bad", aws(fixture.s3.port)
    # The port is reserved by this process, and nothing listens on it.
    closed = f"http://127.0.0.1:{nodes.free_ports(1)[0]}"
    # Without keys, Engage asks the instance metadata service. Both of its address variables point to loopback.
    keyless = {"AWS_ENDPOINT_URL": good["AWS_ENDPOINT_URL"], "AWS_EC2_METADATA_SERVICE_ENDPOINT": closed, "AWS_METADATA_ENDPOINT": closed}
    cases = [
        (url, good | {"AWS_SECRET_ACCESS_KEY": "wrong"}, ["SignatureDoesNotMatch", "AWS_SECRET_ACCESS_KEY"]),
        (url, good | {"AWS_ACCESS_KEY_ID": "unknown"}, ["InvalidAccessKeyId", "AWS_ACCESS_KEY_ID"]),
        (url, keyless | {"AWS_MAX_ATTEMPTS": "1"}, ["no AWS credentials", "AWS_ACCESS_KEY_ID"]),
        (url, good | {"AWS_ENDPOINT_URL": closed}, [closed, "AWS_ENDPOINT_URL"]),
        ("s3://missing/bad", good, ["bucket missing does not exist"]),
    ]
    for target, env, expected in cases:
        assert_fails(fixture.back_up(target, env), *expected)
        assert_fails(fixture.restore(target, env), *expected)
    assert_fails(fixture.back_up("s3://missing/one.backup", good), "bucket missing does not exist")
    assert_fails(fixture.restore(f"{url}/one.backup", good), "404")
    assert (fixture.s3.buckets(), fixture.s3.keys("bad"), fixture.s3.uploads("bad")) == ([BUCKET], [], [])


def broken_connection_leaves_nothing(fixture: Fixture) -> None:
    for pattern, expected in [(SECOND_PART, "cannot write"), (READ_BACK, "cannot read")]:
        with proxy(fixture.s3.port, "drop", pattern) as faulty:
            assert_fails(fixture.back_up(f"s3://{BUCKET}/broken", aws(faulty.server_port)), expected)
        assert (fixture.s3.keys("broken"), fixture.s3.uploads("broken")) == ([], [])


def killed_command_leaves_no_backup(fixture: Fixture) -> None:
    url = f"s3://{BUCKET}/killed"
    for pattern, expected in [(SECOND_PART, []), (READ_BACK, [".unfinished"])]:
        with proxy(fixture.s3.port, "stall", pattern) as faulty:
            command = nodes.Program([str(nodes.binary()), *fixture.backup_arguments(url)], fixture.folder / "killed.log", aws(faulty.server_port))
            command.start()
            assert command.process is not None
            has_stalled = faulty.has_matched.wait(60)
            command.process.kill()
            command.process.wait()
            assert has_stalled, command.said()
        assert [pathlib.PurePath(key).suffix for key in fixture.s3.keys("killed")] == expected
        assert_fails(fixture.restore(url, aws(fixture.s3.port)), "no usable backup")


def manual_backup_is_restored(fixture: Fixture) -> None:
    url, env = f"s3://{BUCKET}/manual", aws(fixture.s3.port)
    result = fixture.back_up(url, env)
    assert result.returncode == 0, result
    created = json.loads(result.stdout)["file"]
    assert [f"s3://{BUCKET}/{key}" for key in fixture.s3.keys("manual")] == [created]
    assert_fails(fixture.back_up(created, env), "never overwrites")
    assert fixture.assert_restores(url, USER_COUNT) == created
    [listed] = json.loads(engage(["backup", "--list", url, "--json"], env).stdout)["backups"]
    assert (listed["file"], listed["bytes"]) == (created, json.loads(result.stdout)["bytes"]), listed
    assert json.loads(engage(["backup", "--verify", url, "--json"], env).stdout)["users"] == USER_COUNT


def protected_bucket_accepts_backups(fixture: Fixture) -> None:
    s3, url = fixture.s3, f"s3://{BUCKET}/protected"
    with proxy(s3.port, "deny", DELETE_OBJECT) as protected:
        env = aws(protected.server_port)
        result = fixture.back_up(f"{url}/one.backup", env)
        assert result.returncode == 0 and "warning: cannot delete" in result.stderr, result
        [listed] = json.loads(engage(["backup", "--list", url, "--json"], env).stdout)["backups"]
        assert listed["file"] == f"{url}/one.backup", listed
        [node] = new_cluster(fixture.folder, 1, env | {"ENGAGE_BACKUP__URL": url, "ENGAGE_BACKUP__EVERY": "1s", "ENGAGE_BACKUP__KEEP": "1"})
        with running([node]):
            nodes.wait_for("the schedule does not continue", lambda: node.said().count("scheduled backup created") >= 3)
            assert metric(node, "engage_backup_failures_total") == 0 and "are not pruned" in node.said(), node.said()


def scheduled_backups_are_pruned_and_restored(fixture: Fixture) -> None:
    url, s3 = f"s3://{BUCKET}/scheduled", fixture.s3
    env = aws(s3.port) | {"ENGAGE_BACKUP__URL": url, "ENGAGE_BACKUP__EVERY": "1s", "ENGAGE_BACKUP__KEEP": "2"}

    def backups() -> list[str]:
        return [key for key in s3.keys("scheduled") if key.endswith(".backup")]

    def wait_for_two_after(key: str) -> list[str]:
        return list(nodes.wait_for("two newer backups do not replace the others", lambda: len(keys := backups()) == 2 and keys[0] > key and keys))

    s3.request("PUT", f"/{BUCKET}/scheduled/notes.txt", body=b"not a backup")
    cluster = new_cluster(fixture.folder, 3, env)
    with running(cluster):
        publish(cluster[0], 20)
        # The first of the two may have started before the publish, but the second did not.
        wait_for_two_after(max(backups(), default=""))
    old = backups()
    assert "scheduled/notes.txt" in s3.keys("scheduled")
    assert fixture.assert_restores(url, 20) == f"s3://{BUCKET}/{old[-1]}"

    # A new, empty cluster prunes its own backups under the same prefix.
    with running(new_cluster(fixture.folder, 1, env | {"ENGAGE_BACKUP__KEEP": "1"})):
        first = nodes.wait_for("the new cluster takes no backup", lambda: set(backups()) - set(old))
        nodes.wait_for("the new cluster does not prune", lambda: not first & set(backups()))
    assert set(old) < set(backups())
    assert_fails(fixture.restore(url, aws(s3.port)), "2 clusters", old[-1])
    fixture.assert_restores(f"s3://{BUCKET}/{old[-1]}", 20)


def failing_schedule_keeps_the_last_good_backup(fixture: Fixture) -> None:
    s3 = fixture.s3
    env = {"ENGAGE_BACKUP__URL": f"s3://{BUCKET}/failing", "ENGAGE_BACKUP__EVERY": "1s", "ENGAGE_BACKUP__KEEP": "1"}
    [node] = new_cluster(fixture.folder, 1, env | aws(s3.port))

    def backups() -> list[str]:
        return [key for key in s3.keys("failing") if key.endswith(".backup")]

    with running([node]):
        nodes.wait_for("no backup is taken", backups)
    with proxy(s3.port, "drop", READ_BACK) as faulty:
        good = backups()[-1]
        node.env.update(aws(faulty.server_port))
        with running([node]):
            nodes.wait_for("no failure is counted", lambda: metric(node, "engage_backup_failures_total") >= 1)
            nodes.wait_for("the age does not grow", lambda: metric(node, "engage_backup_age_seconds") > 3)
    assert backups()[-1] == good


ALL = [
    bad_settings_give_clear_errors,
    broken_connection_leaves_nothing,
    killed_command_leaves_no_backup,
    manual_backup_is_restored,
    protected_bucket_accepts_backups,
    scheduled_backups_are_pruned_and_restored,
    failing_schedule_keeps_the_last_good_backup,
]

#!/usr/bin/env python3
"""Records what a program of publishers and clients says to a node of the released binary, and what it is answered: `recording/program.jsonl` and `recording/rollover.jsonl`.

    python3 tests/released/record.py <binary> [folder]

A line is a call with its answer, or one message on a connection. `<any text>` and `<any number>` stand for what differs from run to run, `<window 1>` and its like for what
an answer gave and a later line uses.
"""

import argparse
import http.client
import json
import pathlib
import re
import tempfile
from collections.abc import Callable
from typing import Any

from node import KEYS, SECRET, SECRETS, Answer, Device, Node, Settings, token

FOLDER = pathlib.Path(__file__).parent / "a4dfb19" / "recording"

# Of one user, so that one more is soon there.
CONNECTIONS_MAX = 3

# Fields that have another value in each run.
NUMBERS = {
    *("at", "opened_at", "closes_at", "published_at", "expires_at", "settled_at", "waits_until", "connected_at", "lease_until", "server_time", "expires_in_ms", "ttl_ms"),
    *("after_ms", "term", "applied_index", "lag", "bytes", "users", "connections"),
    # Which of several devices is the first doesn't matter.
    "offer",
}
# Words for people, and names that a node makes.
TEXTS = {"title", "detail", "message", "connection", "cluster_id", "http", "cluster", "state_hash"}
# What publishers and clients say, and get back as it was.
CONTENT = {"payload", "data"}


class Recorder:
    """Talks to a node, and writes it down."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.lines: list[str] = [json.dumps({"settings": {key: value for key, value in node.settings.items() if key not in SECRETS}})]
        self.devices: dict[str, Any] = {}
        # The names of what answers gave.
        self.names: dict[str, str] = {}

    def call(self, method: str, path: str, body: Any = None, key: str = "publisher", keeps: Callable[[Any], Any] | None = None, **headers: str) -> Any:
        """Makes a call with the key of that name. Of its answer, `keeps` may choose what is to stay the same."""
        headers = headers_of(body, headers)
        answer = self.node.call(method, path, body, KEYS.get(key, key), headers)
        asked = {"call": f"{method} {path}", "key": key, "headers": headers, "body": body}
        content = content_of(answer)
        answered = {"status": answer.status, "type": answer.headers.get("content-type"), "cursor": answer.headers.get("engage-cursor")}
        self._write({**without_none(asked), "answer": {**without_none(answered), **(keeps(content) if keeps else content)}})
        return next(iter(content.values()), None)

    def connect(self, name: str, **headers: str) -> None:
        """Opens a device's connection, without a hello."""
        self.devices[name] = Device(self.node, headers)
        self._write({"open": name, **without_none({"headers": headers})})

    def open(self, name: str, **hello: Any) -> list[Any]:
        """Connects a device, and hears what it is told until it has caught up."""
        self.say(name, {"type": "hello", "device": name.split()[0], **hello})
        return self.hear_until(name, "caught_up")

    def stream(self, name: str, method: str, path: str, body: Any = None, key: str = "", **headers: str) -> None:
        """Opens an event stream."""
        headers = headers_of(body, headers)
        self.devices[name] = Events(self.node, method, path, body, KEYS.get(key, key), headers)
        self._write({"open": name, **without_none({"call": f"{method} {path}", "key": key, "headers": headers, "body": body})})

    def say(self, name: str, message: Any) -> None:
        """Sends a message, on a new connection where there is none of this name."""
        if name not in self.devices:
            self.connect(name)
        self.devices[name].say(message)
        self._write({"on": name, "say": message})

    def hear(self, name: str) -> Any:
        """The next message, or the code of the end."""
        heard = self.devices[name].hear()
        self._write({"on": name, "closed" if isinstance(heard, int) else "hear": heard})
        return heard

    def hear_until(self, name: str, kind: str) -> list[Any]:
        heard = [self.hear(name)]
        while heard[-1]["type"] != kind:
            heard.append(self.hear(name))
        return heard

    def ask(self, name: str, message: Any) -> Any:
        """Says something that has one answer."""
        self.say(name, message)
        return self.hear(name)

    def close(self, name: str) -> None:
        self.devices.pop(name).close()
        self._write({"close": name})

    def _write(self, line: dict[str, Any]) -> None:
        read = {"answer": self._masked, "hear": self._masked}
        self.lines.append(json.dumps({name: read.get(name, self._named)(value) for name, value in line.items()}, ensure_ascii=False))

    def _named(self, asked: Any) -> Any:
        """What is asked, with names for what was answered before."""
        if isinstance(asked, dict):
            return {name: self._named(one) for name, one in asked.items()}
        if isinstance(asked, list):
            return [self._named(one) for one in asked]
        if not isinstance(asked, str):
            return asked
        # In a path it is the value of a parameter.
        return "".join(self.names.get(part, part) for part in re.split("([=&])", asked))

    def _masked(self, answered: Any, field: str = "", inside: str = "") -> Any:
        """What is answered, with names for what is new, and without what differs from run to run."""
        if isinstance(answered, dict):
            return {name: one if name in CONTENT else self._masked(one, name, field) for name, one in answered.items()} | told(answered)
        if isinstance(answered, list):
            return [self._masked(one, field, inside) for one in answered]
        if isinstance(answered, int) and not isinstance(answered, bool) and field in NUMBERS:
            return "<any number>"
        if not isinstance(answered, str):
            return answered
        if field in TEXTS:
            return "<any text>"
        kind = "window" if (field, inside) == ("id", "window") else field.split("_")[-1]
        if kind not in ("window", "cursor"):
            return answered
        count = sum(name.startswith(f"<{kind}") for name in self.names.values())
        return self.names.setdefault(answered, f"<{kind} {count + 1}>")


def told(message: dict[str, Any]) -> dict[str, str]:
    """Why a connection ends is told to people; why a delivery does, to programs."""
    return {"reason": "<any text>"} if message.get("type") == "bye" else {}


class Events:
    """An event stream, read as a device's connection is."""

    def __init__(self, node: Node, method: str, path: str, body: Any, key: str, headers: dict[str, str]) -> None:
        self.connection = http.client.HTTPConnection("127.0.0.1", node.port, timeout=20)
        bearer = {"Authorization": f"Bearer {key}"} if key else {}
        self.connection.request(method, path, None if body is None else json.dumps(body), {**bearer, **headers})
        self.response = self.connection.getresponse()
        assert self.response.status == 200, self.response.read()
        self.inbox: list[Any] = []

    def hear(self) -> Any:
        while not self.inbox:
            line = self.response.readline().decode()
            if line.startswith("data:"):
                heard = json.loads(line.removeprefix("data:"))
                self.inbox += heard if isinstance(heard, list) else [heard]
        return self.inbox.pop(0)

    def close(self) -> None:
        self.response.close()
        self.connection.close()


def headers_of(body: Any, named: dict[str, str]) -> dict[str, str]:
    """What a call sends beside its key."""
    typed = {} if body is None else {"Content-Type": "application/json"}
    return typed | {name.replace("_", "-"): value for name, value in named.items()}


def content_of(answer: Answer) -> dict[str, Any]:
    kind = answer.headers.get("content-type", "")
    if "json" in kind and "ndjson" not in kind:
        return {"body": answer.json()}
    return {"lines": answer.lines()} if "ndjson" in kind else {"text": answer.text}


def without_none(fields: dict[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value not in (None, {})}


def publisher(to: Recorder) -> None:
    """What a publisher sends, and every way in which it is refused."""
    ann = "/v1/users/ann/engagements"
    survey = {"id": "nps", "payload": {"title": "Two questions"}, "steps": 2}
    to.call("POST", ann, survey)
    to.call("POST", ann, survey)
    to.call("POST", ann, {**survey, "payload": "another"})
    said = {"steps": 3, "settle_on": "completed", "scope": "user", "targets": "all", "mode": "standard", "priority": -5, "max_offers": 100}
    times = {"window": "15m", "ttl": "90s", "not_before": 1_000_000_000_000, "snooze": "4h"}
    to.call("POST", ann, {"id": "tour", "payload": ["any", "JSON"], **said, **times})
    to.call("POST", ann, {"id": "each", "payload": None, "scope": "device"})
    to.call("POST", "/v1/users/ann%2Fb%40example.com/engagements", {"id": "ü 1/2", "payload": 1})
    to.call("POST", ann, {"id": "flash", "payload": 1, "mode": "fire_and_forget"})

    wrong: list[Any] = [{"payload": 1}, {"id": "", "payload": 1}, {"id": "x"}, [], "{"]
    for body in wrong:
        to.call("POST", ann, body)
    for field, value in {"step": 2, "steps": 101, "settle_on": "seen", "window": "2 minutes", "ttl": 5, "priority": 101}.items():
        to.call("POST", ann, {"id": "x", "payload": 1, field: value})
    to.call("POST", ann, {"id": "x", "payload": 1, "mode": "fire_and_forget", "ttl": "5s"})
    to.call("POST", ann, {"id": "x", "payload": "x" * 16_384})
    to.call("POST", ann, survey, key="")
    to.call("POST", ann, survey, key="nobody's key")
    to.call("POST", ann, survey, key="reader")
    to.call("POST", ann, "id=x", Content_Type="text/plain")
    to.call("PUT", ann, survey)
    to.call("GET", "/v1/nothing")

    to.call("POST", "/v1/engagements", {"users": ["ben", "carla"], "engagement": {"id": "news", "payload": 1}})
    items = [{"user": "ben", "id": "news", "payload": 1}, {"user": "ben", "id": "news", "payload": 2}, {"user": "dora", "id": "x"}, {"user": "dora", "id": "x", "payload": 1}]
    to.call("POST", "/v1/engagements", {"items": items})
    to.call("POST", "/v1/engagements", {"users": []})
    # One more than a user's buffer holds.
    to.call("POST", "/v1/engagements", {"items": [{"user": "eve", "id": f"e{number}", "payload": 1} for number in range(9)]})
    to.call("POST", "/v1/users/eve/engagements", {"id": "too-many", "payload": 1})


def reader(to: Recorder) -> None:
    """What is read of users, and what ends their deliveries from outside."""
    to.call("GET", "/v1/users/ann", key="reader")
    to.call("GET", "/v1/users/nobody", key="reader")
    page = to.call("GET", "/v1/users/eve/engagements?limit=5", key="reader")
    to.call("GET", f"/v1/users/eve/engagements?after={page['cursor']}", key="reader")
    to.call("GET", "/v1/users/eve/engagements?limit=0", key="reader")
    to.call("GET", "/v1/users/nobody/engagements", key="reader")
    to.call("GET", "/v1/users/ann/engagements/nps", key="reader")
    to.call("GET", "/v1/users/ann/engagements/nothing", key="reader")
    to.call("DELETE", "/v1/users/eve/engagements/e0")
    to.call("DELETE", "/v1/users/eve/engagements/e0")
    to.call("DELETE", "/v1/users/eve/engagements/nothing")
    to.call("DELETE", "/v1/users/eve", key="publisher")
    to.call("DELETE", "/v1/users/eve", key="admin")
    to.call("GET", "/v1/users/eve/engagements", key="reader")


def devices(to: Recorder) -> None:
    """A person with a phone and a laptop: every message of a client, and what it leads to."""
    hello = {"token": token("ann"), "visible": True, "max_in_flight": 16, "acks": [], "open": [], "client": "engage-js/1.0"}
    offers = {offer["id"]: offer for offer in to.open("phone", **hello) if offer["type"] == "offer"}

    def key(id: str) -> dict[str, Any]:
        return {"id": id, "window": offers[id]["window"]}

    to.ask("phone", {"type": "ack", **key("nps"), "step": 0, "ref": 1})
    to.ask("phone", {"type": "ack", **key("nps"), "step": 1, "data": {"q1": 9}, "ref": 2})
    to.ask("phone", {"type": "ack", **key("nps"), "step": 3, "ref": 3})
    to.ask("phone", {"type": "ack", "id": "nothing", "window": offers["nps"]["window"], "step": 1, "ref": 4})
    to.ask("phone", {"type": "ack", "id": "nps", "ref": 5})
    to.ask("phone", {"type": "nonsense"})
    to.ask("phone", {"type": "ping", "ref": 6})
    to.say("phone", {"type": "token", "token": token("ann")})
    to.say("phone", [{"type": "ping", "ref": 7}, {"type": "ping", "ref": 8, "a field of later": 1}])
    to.hear("phone")
    to.hear("phone")
    to.call("POST", "/v1/users/ann/engagements", {"id": "flash", "payload": {"now": True}, "mode": "fire_and_forget"})
    to.hear("phone")
    to.say("phone", {"type": "seen", "id": "flash"})

    # What the phone has moves to the laptop, with its data; what is for all is on both.
    to.open("laptop", token=token("ann"), visible=False)
    to.say("laptop", {"type": "visible", "visible": True})
    to.ask("phone", {"type": "visible", "visible": False})
    to.hear("laptop")
    to.ask("laptop", {"type": "ack", **key("tour"), "step": 1, "data": "half"})
    to.hear("phone")
    to.ask("laptop", {"type": "dismiss", **key("tour"), "ref": 9})
    to.hear("phone")
    to.ask("laptop", {"type": "ack", **key("nps"), "step": 2, "ref": 10})
    to.ask("phone", {"type": "ack", **key("nps"), "step": 2, "ref": 11})
    to.ask("phone", {"type": "dismiss", **key("each")})
    to.call("GET", "/v1/users/ann", key="reader")

    for id in ("for-all", "taken-back"):
        to.call("POST", "/v1/users/ann/engagements", {"id": id, "payload": 1, "targets": "all"})
        offer = to.hear("laptop")
        to.hear("phone")
        if id == "for-all":
            to.ask("laptop", {"type": "ack", "id": id, "window": offer["window"], "step": 1})
        else:
            to.call("DELETE", f"/v1/users/ann/engagements/{id}")
            to.hear("laptop")
        to.hear("phone")
    to.call("POST", "/v1/users/ann/engagements", {"id": "soon-over", "payload": 1, "ttl": "1s"})
    to.hear("laptop")
    to.hear("laptop")

    # The laptop goes, and the phone is looked at again.
    to.call("POST", "/v1/users/ann/engagements", {"id": "last", "payload": 1, "steps": 4})
    last = to.hear("laptop")
    to.close("laptop")
    to.ask("phone", {"type": "visible", "visible": True})

    # Another connection of the same device, with acks that had no confirm, and with what is on its screen.
    on_screen = {"id": "last", "window": last["window"]}
    to.open("phone again", token=token("ann"), acks=[{**on_screen, "step": 1, "data": [1]}, {**on_screen, "step": 5}], open=[on_screen, key("nps")])
    to.hear("phone")
    to.hear("phone")
    to.close("phone again")


def refused_devices(to: Recorder) -> None:
    """Hellos that end the connection."""
    for name, hello in {
        "no token": {"device": "d1"},
        "wrong token": {"device": "d1", "token": token("ann", SECRET[::-1])},
        "old token": {"device": "d1", "token": token("ann", ends_at=1_000_000_000)},
        "another's token": {"device": "d1", "token": token("ann", device="d2")},
        "no device": {"token": token("ann")},
    }.items():
        to.ask(name, {"type": "hello", **hello})
        to.hear(name)
    to.ask("no hello", {"type": "ping"})
    to.hear("no hello")
    # One more than a user may have.
    for number in range(CONNECTIONS_MAX):
        to.open(f"d{number}", token=token("hal"))
    to.ask("one too many", {"type": "hello", "device": "d9", "token": token("hal")})
    to.hear("one too many")


def without_a_socket(to: Recorder) -> None:
    """A client that cannot hold a WebSocket."""
    to.call("POST", "/v1/users/fred/engagements", {"id": "nps", "payload": 1, "steps": 2})
    hello = {"type": "hello", "token": token("fred"), "device": "tv"}
    to.stream("tv", "POST", "/v1/stream", hello)
    offer = to.hear_until("tv", "caught_up")[1]
    window = offer["window"]
    messages = [
        {"type": "ack", "id": "nps", "window": window, "step": 1, "ref": 1},
        {"type": "visible", "visible": True},
        {"type": "seen", "id": "flash"},
        {"type": "ping", "ref": 2},
        {"type": "nonsense", "ref": 3},
        {"type": "dismiss", "id": "nps", "window": window, "ref": 4},
    ]
    to.call("POST", "/v1/messages", {"token": token("fred"), "device": "tv", "messages": messages}, key="")
    to.close("tv")
    to.connect("watch", Authorization=f"Bearer {token('fred')}")
    to.ask("watch", {"type": "hello", "device": "watch"})
    to.close("watch")
    to.call("POST", "/v1/messages", {"device": "tv", "messages": messages}, key="")
    to.call("POST", "/v1/messages", {"token": token("fred"), "device": "tv"}, key="")
    to.call("POST", "/v1/stream", {"type": "hello", "device": "tv"}, key="")


def outcomes(to: Recorder) -> None:
    """The feed, in both of its forms."""
    lines = to.call("GET", "/v1/outcomes?limit=10", key="reader")
    lines = to.call("GET", f"/v1/outcomes?after={lines[-1]['cursor']}&limit=1000&wait=1s", key="reader")
    to.call("GET", f"/v1/outcomes?after={lines[-1]['cursor']}", key="reader")
    to.call("GET", "/v1/outcomes?after=nonsense", key="reader")
    to.call("GET", "/v1/outcomes?since=1", key="reader")
    to.call("GET", "/v1/outcomes?wait=1h", key="reader")
    to.call("GET", "/v1/outcomes", key="publisher")
    to.stream("feed", "GET", f"/v1/outcomes?after={lines[-1]['cursor']}", key="reader", Accept="text/event-stream")
    to.call("POST", "/v1/users/gus/engagements", {"id": "news", "payload": 1})
    to.hear("feed")
    to.close("feed")


def operator(to: Recorder) -> None:
    """What an operator and the tools beside a node ask."""
    for path in ("/healthz", "/readyz"):
        to.call("GET", path, key="")
    to.call("GET", "/v1/cluster", key="admin")
    to.call("GET", "/v1/cluster", key="publisher")
    to.call("GET", "/v1/cluster/replicas", key="admin")
    to.call("GET", "/v1/cluster/figures", key="admin", keeps=lambda content: {"body": shape(content["body"])})
    to.call("GET", "/v1/cluster/backup?shard=0", key="admin", keeps=lambda _: {})
    to.call("GET", "/v1/cluster/backup", key="admin")
    to.call("POST", "/v1/cluster/nodes/n1/drain", key="admin")
    to.call("DELETE", "/v1/cluster/nodes/n1", key="admin")
    to.call("DELETE", "/v1/cluster/nodes/n9", key="admin")
    to.call("GET", "/openapi.json", key="", keeps=lambda content: {"body": {"openapi": "3.1.0", "paths": operations(content["body"])}})
    to.call("GET", "/asyncapi.json", key="", keeps=lambda content: {"body": {"asyncapi": "3.0.0", "channels": channels(content["body"])}})
    to.call("GET", "/console", key="", keeps=lambda _: {"has": ["<title>engage console</title>"]})
    to.call("GET", "/metrics", key="", keeps=lambda content: {"has": sorted(line for line in content["text"].splitlines() if line.startswith("# TYPE"))})


def shape(value: Any) -> Any:
    """The fields of something whose values are another matter."""
    if isinstance(value, dict):
        return {name: shape(one) for name, one in value.items()}
    if isinstance(value, list):
        return [shape(one) for one in value] if value and isinstance(value[0], dict) else "<any list>"
    return "<any text>" if isinstance(value, str) else "<any number>"


def operations(openapi: Any) -> Any:
    """The calls of the document, by the names that generated clients know them by."""
    return {path: {method: {"operationId": call["operationId"]} for method, call in calls.items() if "operationId" in call} for path, calls in openapi["paths"].items()}


def channels(asyncapi: Any) -> Any:
    return {name: {"address": channel["address"]} for name, channel in asyncapi["channels"].items()}


def rollover(to: Recorder) -> None:
    """A session window that closes while a device is there."""
    to.open("phone", token=token("ann"))
    to.hear("phone")
    to.close("phone")


def record(binary: pathlib.Path, file: pathlib.Path, settings: Settings, *parts: Callable[[Recorder], None]) -> None:
    with tempfile.TemporaryDirectory(prefix="engage-released-") as home:
        node = Node(binary, pathlib.Path(home), {**SECRETS, "cluster.shards": "1", **settings})
        try:
            node.start()
            to = Recorder(node)
            for part in parts:
                part(to)
        finally:
            node.kill()
        file.write_text("\n".join(to.lines) + "\n")
        print(f"{file.name}: {len(to.lines)} lines, {file.stat().st_size} bytes")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary", type=pathlib.Path, help="the released binary")
    parser.add_argument("folder", type=pathlib.Path, nargs="?", default=FOLDER, help="where to put them; to compare another binary, say")
    arguments = parser.parse_args()
    arguments.folder.mkdir(exist_ok=True)
    binary = arguments.binary.resolve()
    few: Settings = {"buffer.max_deliveries": "8", "limits.connections_per_user": str(CONNECTIONS_MAX)}
    record(binary, arguments.folder / "program.jsonl", few, publisher, reader, devices, refused_devices, without_a_socket, outcomes, operator)
    record(binary, arguments.folder / "rollover.jsonl", {"window.length": "1s"}, rollover)


if __name__ == "__main__":
    main()

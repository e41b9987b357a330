#!/usr/bin/env python3
"""Makes the samples that stand beside this file, by a released binary: data directories and backups, each with what must be found in it.

    python3 tests/released/make.py <binary> [sample …]      all that 1f145af makes, where none is named

What must be found, `expected.json`, is what the same binary says when it opens the sample again.
"""

import argparse
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable
from typing import Any
from urllib.parse import quote

from node import SECRETS, Device, Node, Settings

HERE = pathlib.Path(__file__).parent
VERSION = "1f145af"

YEAR_MS = 365 * 86_400_000
# The longest that the released version takes, so that a sample is still as it was when it is opened a year later.
LONGEST = "366d"
FEW_SHARDS: Settings = {"cluster.shards": "2", "cluster.lease": "1s", "window.length": LONGEST, "window.carry": LONGEST}

# What is due after the sample was made is due so soon.
DUE_S = 1
# What another run, or another time, has otherwise.
NOT_COMPARED = {"at", "cursor", "expires_in_ms", "holders", "user"}
# States in which a publish of the same is a duplicate, whatever time it is.
STAYS_KNOWN = {"offered", "shown", "in_progress", "completed", "dismissed"}

Engagement = dict[str, Any]


class Publisher:
    """Publishes to the users of a sample, and remembers what."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.published: dict[str, dict[str, Engagement]] = {}
        # Further paths whose responses are recorded.
        self.reads: list[str] = []
        # Paths of which only these fields are recorded, because the others differ between runs.
        self.partial_reads: dict[str, list[str]] = {}
        # By user, the windows of records that a request has superseded.
        self.superseded: dict[str, list[str]] = {}

    def publish(self, user: str, id: str, **more: Any) -> None:
        engagement = {"id": id, "payload": {"title": f"{id} für {user}", "questions": [1, 2.5, None]}, **more}
        answer = self.node.call("POST", path(user), engagement)
        assert answer.status == 201, answer.text
        self.published.setdefault(user, {})[id] = engagement

    def until(self, user: str, id: str, state: str) -> None:
        """Waits until a delivery is in this state."""

        def has_come() -> bool:
            return bool(self.node.call("GET", f"{path(user)}/{id}").json()["state"] == state)

        self.node.until(f"{id} of {user} is {state}", has_come)

    def until_leases_end(self) -> None:
        """Waits until no device holds a delivery, so that the offers to a new device do not depend on timing."""

        def is_held(user: str) -> bool:
            return any(delivery.get("holders") for delivery in self.node.call("GET", f"{path(user)}?limit=1000").json()["deliveries"])

        self.node.until("all leases have ended", lambda: not any(map(is_held, self.published)))


def path(user: str) -> str:
    return f"/v1/users/{quote(user, safe='')}/engagements"


def put_campaign(node: Node, id: str, **wanted: Any) -> None:
    engagement = {"payload": {"title": f"{id} für alle"}, "steps": 2, **wanted.pop("engagement", {})}
    answer = node.call("PUT", f"/v1/campaigns/{id}", {"engagement": engagement, "audience": "everyone", **wanted})
    assert answer.status in (200, 201), answer.text


class Screen:
    """A device that has taken all that waits for it."""

    def __init__(self, node: Node, user: str, device: str, **claims: Any) -> None:
        self.device = Device.hello(node, user, device, claims, max_in_flight=256)
        self.offers = {offer["id"]: offer for offer in self.device.hear_until("caught_up")[:-1]}

    def ack(self, id: str, step: int, **more: Any) -> None:
        self._ask("ack", id, step=step, **more)

    def dismiss(self, id: str) -> None:
        self._ask("dismiss", id)

    def _ask(self, kind: str, id: str, **more: Any) -> None:
        answer = self.device.ask({"type": kind, "id": id, "window": self.offers[id]["window"], **more})
        assert answer["type"] == "confirm", answer

    def close(self) -> None:
        self.device.close()


def a_few(to: Publisher, user: str) -> None:
    """One delivery that is completed, one that is half done, and one that nobody has seen."""
    to.publish(user, "done", window=LONGEST)
    to.publish(user, "half", window=LONGEST, steps=5)
    phone = Screen(to.node, user, "phone")
    phone.ack("done", 1)
    phone.ack("half", 2, data={"q1": 9, "q2": "schön"})
    phone.close()
    to.publish(user, "waiting", window=LONGEST)


def take_snapshots(node: Node) -> None:
    """Has a snapshot of each shard; what comes next stands in the log behind them."""
    node.stop()
    node.settings["cluster.snapshot_interval"] = "1s"
    node.start()
    node.until("every shard has a snapshot", lambda: len(list(node.data_dir.glob("snapshots/*/snapshot"))) == 3)
    node.stop()
    del node.settings["cluster.snapshot_interval"]
    node.start()


def log_only(node: Node) -> Publisher:
    """A node as `engage serve` makes it without a configuration, with the secrets that it made itself; stopped in good order."""
    node.start()
    to = Publisher(node)
    a_few(to, "ann")
    a_few(to, "bob@example.com/ü")
    node.stop()
    return to


def log_and_snapshot(node: Node) -> Publisher:
    """A snapshot of each shard, and a log that goes on behind it; killed."""
    node.start()
    to = Publisher(node)
    for number in range(4):
        a_few(to, f"early-{number}")
    take_snapshots(node)
    later = Screen(node, "early-0", "laptop")
    later.ack("half", 5, data={"q5": True})
    later.close()
    for number in range(4):
        a_few(to, f"late-{number}")
    node.kill()
    return to


def states(node: Node) -> Publisher:
    """Every state and every reason; own windows and carried ones; engagements for each device. Goes on running."""
    short: Settings = {"window.length": "2s", "buffer.max_deliveries": "1", "buffer.overflow": "drop_oldest"}
    node.settings |= short
    node.start()
    to = Publisher(node)
    carried_and_dropped(to)
    node.stop()
    node.settings |= FEW_SHARDS
    del node.settings["buffer.max_deliveries"], node.settings["buffer.overflow"]
    node.start()
    ended_by_themselves(to)
    for_each_device(to)
    for_all_devices(to)
    forgotten(to)
    # The last: a part of it is due soon, while nobody is there to do it.
    by_a_person(to)
    return to


def carried_and_dropped(to: Publisher) -> None:
    to.publish("carla", "carried")
    phone = Screen(to.node, "carla", "phone")
    phone.ack("carried", 1)
    phone.close()
    to.publish("carla", "unseen")
    to.publish("dora", "dropped", window=LONGEST)
    to.publish("dora", "newer", window=LONGEST)
    to.until("carla", "unseen", "expired")


def ended_by_themselves(to: Publisher) -> None:
    to.publish("ben", "by-its-ttl", ttl="1s")
    to.publish("ben", "by-its-window", window="1s")
    to.publish("ben", "offered-too-often", max_offers=1)
    for device in ("phone", "laptop"):
        Screen(to.node, "ben", device).close()
    to.until("ben", "by-its-ttl", "expired")


def for_each_device(to: Publisher) -> None:
    to.publish("dave", "on-each", scope="device", steps=2)
    for device, step in (("phone", 2), ("laptop", 1)):
        screen = Screen(to.node, "dave", device)
        screen.ack("on-each", step)
        screen.close()


def for_all_devices(to: Publisher) -> None:
    to.publish("eve", "everywhere", targets="all", steps=3)
    to.publish("eve", "done-elsewhere", targets="all")
    phone, laptop = (Screen(to.node, "eve", device) for device in ("phone", "laptop"))
    laptop.ack("everywhere", 1, data="shared")
    phone.ack("done-elsewhere", 1)
    phone.close()
    laptop.close()


def forgotten(to: Publisher) -> None:
    to.publish("frank", "forgotten")
    assert to.node.call("DELETE", "/v1/users/frank").status == 204


def by_a_person(to: Publisher) -> None:
    engagements: dict[str, Engagement] = {
        "offered": {"priority": 100},
        "shown": {"steps": 3},
        "in-progress": {"steps": 100},
        "completed": {},
        "completed-in-steps": {"steps": 3},
        "shown-until-completed": {"settle_on": "completed"},
        "dismissed": {"steps": 2, "priority": -100},
        "snoozed": {"snooze": "365d"},
        "withdrawn": {},
        "in-its-own-window": {"window": LONGEST, "steps": 2},
    }
    for id, more in engagements.items():
        to.publish("ann", id, **more)
    phone = Screen(to.node, "ann", "phone")
    phone.ack("shown", 0)
    phone.ack("in-progress", 42, data={"q1": 9, "text": 'a\tb \\ "c" 😀', "deep": [[[{}]]], "float": 0.1})
    phone.ack("completed", 1)
    phone.ack("completed-in-steps", 2, data=["half"])
    phone.ack("completed-in-steps", 3)
    phone.ack("shown-until-completed", 0)
    phone.dismiss("dismissed")
    phone.dismiss("snoozed")
    phone.ack("in-its-own-window", 1)
    assert to.node.call("DELETE", f"{path('ann')}/withdrawn").json()["state"] == "withdrawn"
    phone.close()
    to.publish("ann", "queued")
    to.publish("ann", "not-before", not_before=int(time.time() * 1_000) + YEAR_MS)
    to.publish("ann", "due-while-nobody-was-there", ttl=f"{DUE_S}s")


def one_user(to: Publisher, user: str, made_until: int) -> dict[str, Any]:
    def compared(found: dict[str, Any]) -> dict[str, Any]:
        # What became due since has another time whenever it is opened.
        is_new = max(found.get("settled_at", 0), found.get("at", 0)) > made_until
        volatile = NOT_COMPARED | {"settled_at"} if is_new else NOT_COMPARED
        return {name: value for name, value in found.items() if name not in volatile}

    deliveries = to.node.call("GET", f"{path(user)}?limit=1000").json()["deliveries"]
    outcomes = [compared(line) for line in to.node.call("GET", "/v1/outcomes?limit=10000").lines() if line["user"] == user]
    known = {delivery["id"] for delivery in deliveries if delivery["state"] in STAYS_KNOWN} | {"carried"}
    again = []
    for engagement in (engagement for id, engagement in to.published[user].items() if id in known):
        answer = to.node.call("POST", path(user), engagement)
        assert answer.status == 200, answer.text
        again.append({"engagement": engagement, "answer": answer.json()})
    tablet = Screen(to.node, user, "tablet")
    offers = [compared(offer) for offer in tablet.offers.values()]
    tablet.close()
    superseded = to.superseded.get(user, [])
    lasting = [compared(one) for one in deliveries if one["window"] not in superseded]
    return {"user": user, "superseded": superseded, "deliveries": lasting, "outcomes": outcomes, "again": again, "offers": offers}


def now_ms() -> int:
    return int(time.time() * 1_000)


def campaigns(node: Node) -> Publisher:
    """Campaigns in every state, for each kind of audience; groups, edits, a merged visitor, a sign-out, a reader; a snapshot, and a log behind it; killed."""
    node.start()
    to = Publisher(node)
    put_campaign(node, "banner", engagement={"group": "news", "spacing": "7d"})
    put_campaign(node, "nps", audience={"tags": {"plan": ["pro", "team"]}}, stop_after={"completed": 1000})
    put_campaign(node, "terms", audience="listed")
    put_campaign(node, "later", starts_at=now_ms() + YEAR_MS)
    put_campaign(node, "over")
    named = node.call("POST", "/v1/campaigns/terms/users", {"users": ["ann", "absent"]})
    assert named.status == 200, named.text
    ann = Screen(node, "ann", "phone", tags={"plan": "pro"})
    ann.ack("nps", 2, data={"score": 9})
    ann.ack("banner", 1, data="half")
    ann.ack("over", 2)
    ann.close()
    take_snapshots(node)
    assert node.call("DELETE", "/v1/campaigns/over").status == 200
    assert node.call("PATCH", "/v1/campaigns/terms", {"paused": True}).status == 200
    put_campaign(node, "banner", engagement={"group": "news", "spacing": "7d", "payload": {"title": "edited"}})
    visitor = Screen(node, "visitor-1", "laptop")
    visitor.ack("banner", 2)
    visitor.close()
    assert node.call("POST", "/v1/users/bob/merge", {"from": "visitor-1"}).status == 200
    to.publish("bob", "forever", window="forever", unseen_after="30d")
    to.publish("bob", "edited", window=LONGEST, revision=1)
    to.publish("bob", "edited-group", window=LONGEST, group="news")
    signed_out = node.call("POST", "/v1/users/carl/sign-out", {})
    assert signed_out.status == 200, signed_out.text
    cursor = node.call("GET", "/v1/outcomes?limit=3", headers={"Accept": "application/json"}).json()["cursor"]
    assert node.call("POST", "/v1/outcomes/readers/warehouse", {"cursor": cursor}).status == 200
    to.published.setdefault("ann", {})
    # From rule version 9, a deleted campaign's records are freed after 10 seconds. Earlier versions keep them.
    time.sleep(15)
    return to


def devices(node: Node) -> Publisher:
    """What only rules 6 heed: both ids of a person have something for each device, and the phone answers after the laptop's copy has made way; a snapshot, and a log behind it; killed."""
    node.start()
    to = Publisher(node)
    for user in ("visitor-4", "kim"):
        to.publish(user, "sound", window=LONGEST, scope="device", steps=2)
    visitor = Screen(node, "visitor-4", "laptop")
    visitor.ack("sound", 2)
    visitor.close()
    Screen(node, "kim", "laptop").close()
    assert node.call("POST", "/v1/users/kim/merge", {"from": "visitor-4"}).status == 200
    to.published.pop("visitor-4")
    take_snapshots(node)
    phone = Screen(node, "kim", "phone")
    phone.ack("sound", 2, data={"on": True})
    phone.close()
    return to


def targeting(node: Node) -> Publisher:
    """Rule version 7: responses, attributes, a condition, a trigger, a draft, an erasure and the audit log."""
    node.start()
    to = Publisher(node)
    questions = [{"id": "nps", "type": "rating", "score": "nps", "title": "Recommend?"}, {"id": "why", "type": "text", "title": "Why?"}]
    survey = {"kind": "survey", "questions": questions}
    put_campaign(node, "nps", name="NPS", engagement={"payload": survey}, audience={"match": {"seats": {"$gt": 5}}}, record=["seats"])
    put_campaign(node, "csat", trigger={"event": "checkout", "count": 3})
    put_campaign(node, "draft", draft=True, percent=10)

    def respond(user: str, step: int) -> None:
        assert node.call("PATCH", f"/v1/users/{user}/attributes", {"seats": 8}).status == 200
        assert node.call("POST", f"/v1/users/{user}/events", {"event": "checkout", "id": "order-1"}).status == 200
        phone = Screen(node, user, "phone")
        phone.ack("nps", step, data={"nps": 8 + step})
        phone.close()

    respond("lea", 2)
    respond("erased", 2)
    assert node.call("POST", "/v1/users/erased/sign-out", {}).status == 200
    assert node.call("DELETE", "/v1/users/erased").status == 204
    take_snapshots(node)
    respond("max", 1)
    to.published = {"lea": {}, "max": {}}
    to.reads = ["/v1/campaigns/nps/responses?limit=10", "/v1/campaigns/nps/summary", "/v1/users/lea/attributes", "/v1/audit"]
    return to


def experiments(node: Node) -> Publisher:
    """Rule version 8: variants, a goal, revisions with two layouts, a remembered answer and a personalised follow-up."""
    node.start()
    to = Publisher(node)

    def modal(title: str, *buttons: str) -> dict[str, Any]:
        return {"payload": {"kind": "modal", "title": title, "buttons": [{"text": text} for text in buttons]}, "steps": 1}

    def respond(user: str, button: int) -> None:
        assert node.call("PATCH", f"/v1/users/{user}/attributes", {"name": user.title()}).status == 200
        phone = Screen(node, user, "phone")
        assert node.call("POST", f"/v1/users/{user}/events", {"event": "export", "id": "first"}).status == 200
        phone.ack("join", 1, data={"button": button})
        phone.close()

    variants = [{"id": "a", "weight": 1}, {"id": "b", "weight": 1, "payload": modal("B", "OK")["payload"]}, {"id": "none", "weight": 1, "control": True}]
    clicked = {"match": {"$campaign": {"id": "join", "match": {"answer.button": 2}}}}
    put_campaign(node, "join", engagement=modal("Join?", "Yes", "No"), remember=["button"])
    put_campaign(node, "tip", engagement=modal("A", "OK"), variants=variants, goal={"event": "export", "within": "2s"})
    put_campaign(node, "why", engagement={**modal("Hi {{name}}", "OK"), "show_on": {"platform": "web"}}, audience=clicked, personalize=["name"])
    respond("lea", 1)
    respond("ida", 2)
    put_campaign(node, "join", engagement=modal("Join?", "No"), remember=["button"])
    take_snapshots(node)
    respond("max", 1)
    put_campaign(node, "join", engagement=modal("Join us?", "No"), remember=["button"])

    def is_final() -> bool:
        variants = node.call("GET", "/v1/campaigns/tip/experiment").json()["variants"]
        return all(variant["matured"] == variant["assigned"] for variant in variants)

    node.until("all users have matured", is_final)
    to.published = {"lea": {}, "ida": {}, "max": {}}
    to.reads = ["/v1/campaigns/join/summary", "/v1/campaigns/join/revisions", "/v1/campaigns/tip/definition", "/v1/campaigns/tip/experiment"]
    return to


def requests(node: Node) -> Publisher:
    """Rule version 9: requested deliveries, a checklist, an archived campaign, a winner, the cap and the team's theme."""
    node.start()
    to = Publisher(node)

    def respond(user: str) -> None:
        phone = Screen(node, user, "phone")
        phone.ack("start", 0, data={"profile": True})
        phone.ack("past", 2, data={"score": 9})
        phone.ack("news", 2)
        windows: list[str] = []
        for score in (3, 8):
            phone.device.say({"type": "request", "id": "feedback", "ref": score})
            phone.offers["feedback"] = phone.device.hear_until("offer")[-1]
            phone.ack("feedback", 2, data={"score": score})
            windows.append(phone.offers["feedback"]["window"])
        to.superseded[user] = windows[:-1]
        phone.close()

    items = [{"id": "profile", "text": "Profile"}, {"id": "invite", "text": "Invite"}]
    checklist = {"payload": {"kind": "engage.checklist", "title": "Get started", "items": items}, "steps": 1}
    variants = [{"id": "a", "weight": 1}, {"id": "b", "weight": 1, "payload": {"title": "B"}}]
    assert node.call("PUT", "/v1/settings", {"cap": {"max": 1, "per": "30d"}, "theme": {"accent": "#0055aa"}}).status == 200
    put_campaign(node, "start", engagement=checklist, ignore_cap=True)
    put_campaign(node, "past", ignore_cap=True)
    put_campaign(node, "news", variants=variants)
    put_campaign(node, "feedback", on_request="repeat", automatic=False)
    respond("lea")
    take_snapshots(node)
    respond("max")
    assert node.call("PATCH", "/v1/campaigns/news", {"winner": "b"}).status == 200
    assert node.call("PATCH", "/v1/campaigns/past", {"archived": True}).status == 200
    node.until("the archived records are freed", lambda: all('"past"' not in node.call("GET", path(user)).text for user in ("lea", "max")))
    to.published = {"lea": {}, "max": {}}
    to.reads = ["/v1/settings", "/v1/campaigns/news/experiment", *(f"/v1/campaigns/{id}/summary" for id in ("start", "past", "feedback"))]
    return to


def deletions(node: Node) -> Publisher:
    """Rule version 10: deleted and duplicate responses, retention, an added question, kept ticks and a closed replay."""
    node.settings["visitors.enabled"] = "true"
    node.start()
    to = Publisher(node)

    def write(method: str, path: str, body: Any = None) -> Any:
        response = node.call(method, path, body)
        assert response.status < 300, response.text
        return response.text and response.json()

    def survey(*ids: str) -> dict[str, Any]:
        questions = [{"id": id, "type": "rating", "score": "nps", "title": id} for id in ids]
        return {"payload": {"kind": "survey", "questions": questions}}

    def connect(user: str) -> Screen:
        to.published[user] = {}
        return Screen(node, user, "phone")

    def request(phone: Screen, id: str) -> None:
        phone.device.say({"type": "request", "id": id})
        phone.offers[id] = phone.device.hear_until("offer")[-1]

    def delete_response(user: str, step: int) -> None:
        phone = connect(user)
        phone.ack("nps", step, data={"nps": 0})
        phone.close()
        write("DELETE", f"/v1/campaigns/nps/responses/{user}")

    def merge_duplicate(user: str, answers: dict[str, int]) -> None:
        guest = f"guest-of-{user}"
        for id, step, tick in ((guest, 1, "profile"), (user, 2, "invite")):
            phone = connect(id)
            phone.ack("nps", step, data=answers)
            phone.ack("start", 0, data={tick: True})
            phone.close()
        write("POST", f"/v1/users/{user}/merge", {"from": guest})
        del to.published[guest]

    def sign_in_visitor(user: str) -> None:
        token = write("POST", "/v1/visitors")["token"]
        page = Device.hello(node, "", "phone", token=token)
        window = page.hear_until("offer")[-1]["window"]
        assert page.ask({"type": "ack", "id": "site", "window": window, "step": 1, "data": {"nps": 7}})["stored"]
        page.close()
        Device.hello(node, user, "phone", visitor_token=token).close()
        to.published[user] = {}

    def close_replay_and_checklist(user: str) -> None:
        phone = connect(user)
        request(phone, "tour")
        phone.ack("tour", 2)
        request(phone, "tour")
        phone.dismiss("tour")
        to.superseded[user] = [phone.offers["tour"]["window"]]
        phone.ack("start", 0, data={"profile": True})
        phone.dismiss("start")
        phone.close()

    def respond(suffix: str, answers: dict[str, int]) -> None:
        delete_response(f"finished-{suffix}", 2)
        delete_response(f"unfinished-{suffix}", 1)
        merge_duplicate(f"member-{suffix}", answers)
        sign_in_visitor(f"customer-{suffix}")
        close_replay_and_checklist(f"replayer-{suffix}")

    items = [{"id": "tour", "text": "Tour", "request": "tour"}, *({"id": id, "text": id} for id in ("profile", "invite"))]
    checklist = {"payload": {"kind": "engage.checklist", "title": "Get started", "items": items}, "steps": 1}
    write("PUT", "/v1/settings", {"keep_responses": LONGEST})
    put_campaign(node, "nps", engagement=survey("nps", "speed"), remember=["nps"])
    put_campaign(node, "site", engagement=survey("nps", "speed"), visitors=True)
    put_campaign(node, "tour", on_request="repeat", automatic=False)
    put_campaign(node, "start", engagement=checklist, on_request="once")
    respond("in-snapshot", {"nps": 3})
    take_snapshots(node)
    put_campaign(node, "nps", engagement=survey("nps", "speed", "ease"), remember=["nps"])
    respond("in-log", {"nps": 9, "ease": 8})
    # A deleted answer that was still remembered would cause an offer of this follow-up.
    critics = {"match": {"$campaign": {"id": "nps", "match": {"answer.nps": {"$lte": 6}}}}}
    put_campaign(node, "sorry", audience=critics)
    # The one real critic gets it now, because a later offer would have another window in every run.
    connect("member-in-snapshot").close()
    results = (f"/v1/campaigns/{id}/{part}" for id in ("nps", "site", "start") for part in ("responses?limit=100", "summary"))
    to.reads = ["/v1/settings", "/v1/campaigns/nps/definition", *results]
    return to


def start_in_the_past(node: Node, days: int) -> None:
    """Starts the node with its wall clock set back. Later starts use the real clock."""
    library = next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
    assert library, "libfaketime is missing; hint: install the Debian package libfaketime"
    node.variables = {"LD_PRELOAD": str(library), "FAKETIME": f"-{days}d", "FAKETIME_DONT_FAKE_MONOTONIC": "1", "FAKETIME_DISABLE_SHM": "1"}
    node.start()
    node.variables = {}


def topics(node: Node) -> Publisher:
    """Rule version 11: topics, tuning, exclusive choices, stepless answers, ticks, moved responses and retention."""
    to = Publisher(node)
    choices = [{"id": "api", "text": "API"}, {"id": "none", "text": "None of these", "exclusive": True}]
    questions = [
        {"id": "nps", "type": "rating", "score": "nps", "title": "Recommend?"},
        {"id": "uses", "type": "some", "title": "What do you use?", "choices": choices},
        {"id": "why", "type": "text", "title": "Why?"},
    ]
    survey = {"payload": {"kind": "survey", "questions": questions}, "steps": 3}
    items = [{"id": "team", "text": "Invite", "done": "{{has_team}}"}, {"id": "export", "text": "Export"}]
    checklist = {"payload": {"kind": "engage.checklist", "title": "Get started", "items": items}, "steps": 1}
    variants = [{"id": "a", "weight": 1}, {"id": "none", "weight": 1, "control": True}]
    all_topics = [{"name": "Price", "keywords": ["price", "can't afford"]}, {"name": "Größe", "keywords": ["größe"]}]

    def write(method: str, path: str, body: Any = None) -> None:
        response = node.call(method, path, body)
        assert response.status < 300, response.text

    def read(path: str) -> Any:
        return node.call("GET", path).json()

    def answer(user: str, id: str, step: int, **data: Any) -> None:
        write("POST", f"/v1/campaigns/{id}/users", {"users": [user]})
        phone = Screen(node, user, "phone")
        phone.ack(id, step, data=data)
        phone.close()

    def expire_response() -> None:
        """Deletes a response by retention, then extends the period. The summary keeps the earlier cutoff."""
        start_in_the_past(node, days=31)
        put_campaign(node, "uses", engagement=survey, audience="listed", remember=["nps"])
        answer("expired", "uses", 3, nps=5, uses=["api"], why="expired price")
        node.stop()
        node.start()
        write("PUT", "/v1/settings", {"keep_responses": "30d"})
        node.until("the response has expired", lambda: not node.call("GET", "/v1/campaigns/uses/responses").lines())
        # The cutoff of this period does not reach the earlier cutoff within a year.
        write("PUT", "/v1/settings", {"keep_responses": "400d"})
        # The API does not report that the first round under the new period has run.
        time.sleep(3)

    def run_experiment(id: str, tuning: int, users_count: int) -> None:
        put_campaign(node, id, audience="listed", variants=variants, goal={"event": "paid", "within": "2s", "tuning": tuning})
        users = [f"{id}-{number}" for number in range(users_count)]
        write("POST", f"/v1/campaigns/{id}/users", {"users": users})
        for number, user in enumerate(users):
            Screen(node, user, "phone").close()
            if number % 2:
                write("POST", f"/v1/users/{user}/events", {"event": "paid"})
        to.reads += [f"/v1/campaigns/{id}/definition", f"/v1/campaigns/{id}/experiment"]
        node.until("all users have matured", lambda: sum(variant["matured"] for variant in read(to.reads[-1])["variants"]) == users_count)

    def remove_campaign(id: str) -> None:
        """Removes a deleted campaign by reusing its ID. Its outcomes still have answers."""
        put_campaign(node, id, engagement=survey, audience="listed")
        answer(f"leaver-of-{id}", id, 3, nps=1, uses=["api"], why="removed")
        write("DELETE", f"/v1/campaigns/{id}")
        put_campaign(node, id, engagement=survey, audience="listed")
        to.reads.append(f"/v1/campaigns/{id}/summary")

    def respond(suffix: str) -> None:
        # A merge moves the remembered answers of a settled response, and an open response itself.
        for user, step, why in (("settled", 3, "I can\u2019t afford it"), ("moved", 1, "GRÖSSE"), ("deleted", 1, "deleted price")):
            answer(f"guest-{user}-{suffix}", "uses", step, nps=2, uses=["none"], why=why)
            write("POST", f"/v1/users/{user}-{suffix}/merge", {"from": f"guest-{user}-{suffix}"})
        write("DELETE", f"/v1/campaigns/uses/responses/deleted-{suffix}")
        answer(f"stepless-{suffix}", "short", 0, nps=4)
        answer(f"inviter-{suffix}", "start", 0)
        # The tick stays when the attribute becomes false again.
        for has_team in (True, False):
            write("PATCH", f"/v1/users/inviter-{suffix}/attributes", {"has_team": has_team})
        remove_campaign(f"exit-{suffix}")
        to.published |= {f"{user}-{suffix}": {} for user in ("settled", "moved", "deleted", "stepless", "inviter")}

    expire_response()
    put_campaign(node, "short", engagement={**survey, "steps": 1}, audience="listed")
    put_campaign(node, "start", engagement=checklist, audience="listed", personalize=["has_team"])
    write("PUT", "/v1/topics", {"topics": all_topics[:1]})
    # The interval depends on the tuning. It needs ten users with and ten without a conversion in each variant.
    run_experiment("tuned-in-snapshot", tuning=100, users_count=100)
    respond("in-snapshot")
    take_snapshots(node)
    write("PUT", "/v1/topics", {"topics": all_topics})
    run_experiment("tuned-in-log", tuning=500, users_count=4)
    respond("in-log")
    # The follow-up shows whose answers are remembered. Its users get it now, so that its windows are part of the sample.
    put_campaign(node, "help", audience={"match": {"$campaign": {"id": "uses", "match": {"answer.nps": 2}}}})
    for user in to.published:
        Screen(node, user, "phone").close()
    results = (f"/v1/campaigns/{id}/{part}" for id in ("uses", "short", "start") for part in ("responses?limit=100", "summary"))
    to.reads += ["/v1/settings", "/v1/topics", "/v1/campaigns/uses/definition", "/v1/campaigns/uses/summary?by=$topic", *results]
    return to


def imports(node: Node) -> Publisher:
    """Rule version 12: users marked as finished, event properties, word topics, a tour's stops and shared payloads."""
    node.start()
    to = Publisher(node)
    questions = [{"id": "nps", "type": "rating", "score": "nps", "title": "Recommend?"}, {"id": "why", "type": "text", "title": "Why?"}]
    survey = {"payload": {"kind": "survey", "questions": questions}}
    stops = [{"title": "Menu", "target": "nav a", "label": "Reports", "side": "right"}, {"title": "Share", "event": "shared"}]
    tour = {"payload": {"kind": "tour", "record_stops": True, "if_missing": "show", "stops": stops}}
    all_topics = [{"name": "AI", "match": "words", "keywords": ["ai"]}, {"name": "Mail", "keywords": ["mail"]}]

    def write(method: str, path: str, body: Any) -> Any:
        response = node.call(method, path, body)
        assert response.status < 300, response.text
        return response.json()

    def enrol(user: str, id: str) -> None:
        write("PATCH", f"/v1/users/{user}/attributes", {"plan": id, "name": user.title()})
        to.published[user] = {}

    def answer(user: str, id: str, step: int, data: dict[str, Any] | None) -> None:
        phone = Screen(node, user, "phone")
        phone.ack(id, step, data=data)
        phone.close()

    def mark(user: str, days_ago: int) -> None:
        write("POST", "/v1/campaigns/nps/finished", {"users": [{"user": user, "at": now_ms() - days_ago * 86_400_000}]})

    def mark_users(suffix: str) -> None:
        """Only `former` and `undone` get the survey, whose window is 90 days. The other marks last beyond a month."""
        for user, days_ago in (("recent", 10), ("former", 100), ("undone", 10), ("guest", 20)):
            mark(f"{user}-{suffix}", days_ago)
        write("POST", "/v1/campaigns/nps/finished", {"users": [f"undone-{suffix}"], "undo": True})
        write("POST", f"/v1/users/member-{suffix}/merge", {"from": f"guest-{suffix}"})
        for user in ("recent", "former", "undone", "member"):
            enrol(f"{user}-{suffix}", "nps")

    def record_properties(suffix: str) -> None:
        """The properties of `waiting` are not in a response yet. "email" contains both keywords, but not the word "ai"."""
        for user in (f"praising-{suffix}", f"halfway-{suffix}", f"waiting-{suffix}"):
            enrol(user, "ticket")
            properties = {"agent": f"Zoë of {user}", "queue": {"name": "billing"}}
            write("POST", f"/v1/users/{user}/events", {"event": "closed", "properties": properties})
        answer(f"praising-{suffix}", "ticket", 2, {"nps": 9, "why": "The AI is good"})
        answer(f"halfway-{suffix}", "ticket", 1, {"nps": 4, "why": "email again"})
        # A triggered delivery would expire within a month unless it was shown.
        answer(f"waiting-{suffix}", "ticket", 0, None)

    def record_stops(suffix: str) -> None:
        for user, states in ((f"through-{suffix}", ["missing", "seen"]), (f"going-{suffix}", ["seen"])):
            enrol(user, "tour")
            answer(user, "tour", len(states), {"$stops": states})

    def publish_in_bulk(suffix: str) -> None:
        """Five users in two shards share a payload, so a log entry must repeat it. The sixth has another payload."""
        texts = ["for several users " * 5] * 5 + ["for one user"]
        engagements = {f"reader-{number}-{suffix}": {"id": "news", "payload": {"text": text}, "window": LONGEST} for number, text in enumerate(texts)}
        results = write("POST", "/v1/engagements", {"items": [{"user": user, **engagement} for user, engagement in engagements.items()]})["results"]
        assert all(result["status"] == "queued" for result in results), results
        to.published |= {user: {"news": engagement} for user, engagement in engagements.items()}

    def fill(suffix: str, topics_count: int) -> None:
        write("PUT", "/v1/topics", {"topics": all_topics[:topics_count]})
        mark_users(suffix)
        record_properties(suffix)
        record_stops(suffix)
        publish_in_bulk(suffix)

    put_campaign(node, "nps", engagement={**survey, "window": "90d"}, audience={"match": {"plan": "nps"}})
    put_campaign(node, "tour", engagement=tour, audience={"match": {"plan": "tour"}})
    recorded = ["$event.agent", "$event.queue.name"]
    put_campaign(node, "ticket", engagement=survey, audience={"match": {"plan": "ticket"}}, trigger={"event": "closed"}, record=recorded)
    fill("in-snapshot", topics_count=1)
    take_snapshots(node)
    fill("in-log", topics_count=2)
    # The users get their campaigns now, so that their windows are part of the sample.
    for user in to.published:
        Screen(node, user, "phone").close()
    completed = quote(json.dumps({"$state": "completed"}))
    summaries = (f"/v1/campaigns/ticket/summary?{query}" for query in ("by=$topic", "by=$event.agent", f"match={completed}"))
    to.reads = ["/v1/topics", "/v1/campaigns/ticket/responses?include=topics,name", "/v1/campaigns/tour/summary", *summaries]
    exported = (user for user in to.published if user.startswith(("recent", "former", "undone", "member", "waiting")))
    to.partial_reads = {f"/v1/users/{user}/export": ["imported", "event_properties"] for user in exported}
    return to


def usage(node: Node) -> Publisher:
    """Rule version 13: devices that report use, a settled revision, withheld event values and an undone import."""
    # A restart would disconnect the devices, so this node takes its snapshots while they are connected.
    node.settings["cluster.snapshot_interval"] = "1s"
    node.start()
    to = Publisher(node)
    questions = [{"id": "nps", "type": "rating", "score": "nps", "title": "Recommend?"}, {"id": "why", "type": "text", "title": "Why?"}]
    survey = {"payload": {"kind": "survey", "questions": questions}}

    def write(method: str, path: str, body: Any) -> None:
        response = node.call(method, path, body)
        assert response.status < 300, response.text

    def enrol(user: str, id: str) -> None:
        write("PATCH", f"/v1/users/{user}/attributes", {"plan": id})
        to.published[user] = {}

    def answer(user: str, id: str, step: int, data: dict[str, Any] | None) -> None:
        phone = Screen(node, user, "phone")
        phone.ack(id, step, data=data)
        phone.close()

    def settle_revision(user: str) -> None:
        to.publish(user, "export", window=LONGEST, revision=2)
        answer(user, "export", 1, None)

    def withhold_event_values(suffix: str) -> None:
        """Only the response of `answering` has the event's value."""
        for user, step, data in ((f"answering-{suffix}", 1, {"nps": 7}), (f"looking-{suffix}", 0, None)):
            enrol(user, "ticket")
            write("POST", f"/v1/users/{user}/events", {"event": "closed", "properties": {"agent": f"Zoë of {user}"}})
            answer(user, "ticket", step, data)

    def undo_import(user: str) -> None:
        """The user has seen the delivery that the import withdraws. The undo reopens the campaign."""
        enrol(user, "nps")
        answer(user, "nps", 0, None)
        write("POST", "/v1/campaigns/nps/finished", {"users": [user]})
        write("POST", "/v1/campaigns/nps/finished", {"users": [user], "undo": True})
        answer(user, "nps", 1, {"nps": 10})

    def release_delivery(user: str) -> list[Device]:
        """The phone releases a half-finished flow, which moves to the unattended laptop. Both stay connected."""
        to.publish(user, "flow", window=LONGEST, steps=3)
        phone = Device.hello(node, user, "phone", idle_ms=0)
        offer = phone.hear_until("offer")[-1]
        confirm = phone.ask({"type": "ack", "id": "flow", "window": offer["window"], "step": 1, "data": {"q1": user}})
        assert confirm["type"] == "confirm", confirm
        laptop = Device.hello(node, user, "laptop", idle_ms=60_000)
        laptop.hear_until("caught_up")
        phone.say({"type": "visible", "visible": False, "release": True})
        laptop.hear_until("offer")
        return [phone, laptop]

    def report_use(user: str) -> list[Device]:
        """The user returns to the laptop, while the phone keeps its flow. Both stay connected."""
        to.publish(user, "flow", window=LONGEST, steps=3)
        phone = Device.hello(node, user, "phone", idle_ms=0)
        phone.hear_until("offer")
        laptop = Device.hello(node, user, "laptop", idle_ms=60_000)
        laptop.hear_until("report_use")
        laptop.say({"type": "used"})
        phone.hear_until("report_use")
        return [phone, laptop]

    def fill(suffix: str) -> list[Device]:
        settle_revision(f"revised-{suffix}")
        withhold_event_values(suffix)
        undo_import(f"undone-{suffix}")
        return release_delivery(f"releasing-{suffix}") + report_use(f"returning-{suffix}")

    put_campaign(node, "nps", engagement={**survey, "window": "90d"}, audience={"match": {"plan": "nps"}})
    put_campaign(node, "ticket", engagement=survey, audience={"match": {"plan": "ticket"}}, trigger={"event": "closed"}, record=["$event.agent"])
    connected = fill("in-snapshot")
    # The API does not report how much of the log a snapshot covers.
    time.sleep(4)
    assert len(list(node.data_dir.glob("snapshots/*/snapshot"))) == 3
    node.kill()
    del node.settings["cluster.snapshot_interval"]
    node.start()
    connected += fill("in-log")
    node.kill()
    for device in connected:
        device.socket.close()
    to.reads = ["/v1/campaigns/nps/responses", "/v1/campaigns/ticket/responses", "/v1/campaigns/ticket/summary?by=$event.agent"]
    return to


class Sample:
    """What is made of one sample: its folder here, and one for the nodes that make it."""

    def __init__(self, binary: pathlib.Path, name: str, scratch: pathlib.Path, version: str = VERSION) -> None:
        self.version = version
        self.binary, self.folder, self.scratch = binary, HERE / name, scratch
        self.nodes: list[Node] = []
        self.stands_until = now_ms() + YEAR_MS
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)

    def node(self, settings: Settings, name: str = "n1", cluster_host: str = "127.0.0.1") -> Node:
        self.nodes.append(Node(self.binary, self.scratch / name, settings, name, cluster_host))
        return self.nodes[-1]

    def pack(self, *nodes: Node) -> None:
        """Keeps their data as it is now."""
        for node in nodes:
            # The log's file is 64 MiB long, and nearly all of it a hole.
            options = ["--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=./pid"]
            archive = self.folder / f"{node.name}.tar.xz"
            subprocess.run(["tar", *options, "-cJf", archive, "-C", node.data_dir, "."], check=True, env={**os.environ, "XZ_OPT": "-9e"})

    def expect(self, to: Publisher, made_until: int) -> None:
        """Writes down what the sample holds, as the nodes say that have opened it again."""
        key, secret = to.node.secrets()
        to.until_leases_end()
        reads = {path: to.node.call("GET", path).lines() for path in to.reads}
        for path, names in to.partial_reads.items():
            response = to.node.call("GET", path).json()
            reads[path] = [{name: response[name] for name in names}]
        users = [one_user(to, user, made_until) for user in to.published]
        settings = {key: value for key, value in to.node.settings.items() if key not in SECRETS}
        found = {"made_by": self.version, "stands_until": self.stands_until, "settings": settings, "admin_key": key, "token_secret": secret, "users": users}
        if reads:
            found["reads"] = reads
        if self.version != VERSION:
            found["campaigns"] = to.node.call("GET", "/v1/campaigns").json()["campaigns"]
            readers = to.node.call("GET", "/v1/outcomes/readers").json()["readers"]
            found["readers"] = [{name: reader[name] for name in ("name", "cursor")} for reader in readers]
        (self.folder / "expected.json").write_text(laid_out(found) + "\n")


def laid_out(value: Any, depth: int = 0) -> str:
    """JSON with a line for each delivery, outcome, publish and offer."""
    if not isinstance(value, dict | list) or depth >= 4 or not value:
        return json.dumps(value, ensure_ascii=False)
    indent = "\n" + " " * (depth + 1)
    if isinstance(value, list):
        return f"[{indent}{f',{indent}'.join(laid_out(one, depth + 1) for one in value)}\n{' ' * depth}]"
    fields = (f"{json.dumps(name)}: {laid_out(one, depth + 1)}" for name, one in value.items())
    return f"{{{indent}{f',{indent}'.join(fields)}\n{' ' * depth}}}"


def one_node(sample: Sample, node: Node, fill: Callable[[Node], Publisher]) -> None:
    to = fill(node)
    node.kill()
    made_until = now_ms()
    sample.pack(node)
    # What is due soon is due when it is opened again.
    time.sleep(DUE_S)
    node.start()
    sample.expect(to, made_until)


def three_nodes(sample: Sample) -> None:
    """Three nodes that were stopped one after another, while there was something to do: the first to stop lacks the most."""
    # Whoever opens them looks for the others where they were: at addresses of loopback that nobody else takes.
    nodes = [sample.node({**SECRETS, **FEW_SHARDS}, f"n{number}", f"127.99.0.{number}") for number in (1, 2, 3)]
    first, second, third = nodes
    first.start()
    for joiner in (second, third):
        joiner.start("join", first.cluster_address)

    def is_whole() -> bool:
        return all(len(shard["voters"]) == 3 for shard in third.call("GET", "/v1/cluster").json()["shards"])

    third.until("every shard has three voters", is_whole)
    to = Publisher(third)
    a_few(to, "with-three")
    first.stop()
    a_few(to, "with-two")
    second.stop()
    third.stop()
    made_until = now_ms()
    sample.pack(*nodes)
    for node in nodes:
        node.spawn()
    for node in nodes:
        node.until_ready()
    sample.expect(to, made_until)


def backup(sample: Sample) -> None:
    """A backup of a node that holds every state."""
    node = sample.node({**SECRETS, **FEW_SHARDS})
    to = states(node)
    made_until = now_ms()
    file = sample.folder / "backup.engage"
    node.run("backup", str(file), "--url", f"http://127.0.0.1:{node.port}")
    file.chmod(0o644)
    node.kill()
    time.sleep(DUE_S)
    to.node = sample.node(node.settings, "restored")
    to.node.run("restore", str(file))
    to.node.start()
    sample.expect(to, made_until)


# Each with the version that made it: the first with its formats.
LATER: dict[str, tuple[str, Callable[[Sample], None]]] = {
    "campaigns": ("f9d87e2", lambda sample: one_node(sample, sample.node(FEW_SHARDS), campaigns)),
    "devices": ("1b6cc53", lambda sample: one_node(sample, sample.node(FEW_SHARDS), devices)),
    "targeting": ("3bbb3be", lambda sample: one_node(sample, sample.node(FEW_SHARDS), targeting)),
    "experiments": ("db8544f", lambda sample: one_node(sample, sample.node(FEW_SHARDS), experiments)),
    "requests": ("7caf48e", lambda sample: one_node(sample, sample.node(FEW_SHARDS), requests)),
    "deletions": ("5274d2f", lambda sample: one_node(sample, sample.node(FEW_SHARDS), deletions)),
    "topics": ("df277f4", lambda sample: one_node(sample, sample.node(FEW_SHARDS), topics)),
    "imports": ("9293ea4", lambda sample: one_node(sample, sample.node(FEW_SHARDS), imports)),
    "usage": ("a4dfb19", lambda sample: one_node(sample, sample.node(FEW_SHARDS), usage)),
}

SAMPLES: dict[str, Callable[[Sample], None]] = {
    "log-only": lambda sample: one_node(sample, sample.node({}), log_only),
    "log-and-snapshot": lambda sample: one_node(sample, sample.node(FEW_SHARDS), log_and_snapshot),
    "states": lambda sample: one_node(sample, sample.node(FEW_SHARDS), states),
    "three-nodes": three_nodes,
    "backup": backup,
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary", type=pathlib.Path, help="the released binary")
    parser.add_argument("samples", nargs="*", metavar="sample", help=", ".join(SAMPLES))
    parser.add_argument("--release", metavar="COMMIT", help="the commit of a later release; writes the samples to a folder of that name")
    arguments = parser.parse_args()
    if unknown := set(arguments.samples) - set(SAMPLES) - set(LATER):
        parser.error(f"there is no sample {', '.join(unknown)}")
    for name in arguments.samples or SAMPLES:
        with tempfile.TemporaryDirectory(prefix="engage-released-") as scratch:
            version, make = LATER.get(name) or (VERSION, SAMPLES[name])
            if arguments.release:
                version, name = arguments.release, f"{arguments.release}/{name}"
            sample = Sample(arguments.binary.resolve(), name, pathlib.Path(scratch), version)
            try:
                make(sample)
            finally:
                for node in sample.nodes:
                    node.kill()
            print(f"{name}: {sum(file.stat().st_size for file in sample.folder.iterdir())} bytes")


if __name__ == "__main__":
    main()

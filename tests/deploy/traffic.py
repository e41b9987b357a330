"""Publishes and answers deliveries in the background, and later checks that the confirmed ones survived.

traffic = Traffic(lambda: "http://127.0.0.1:7400", key, jwt_secret)
with traffic:
    restart_the_nodes()
traffic.verify()
"""

import base64
import hmac
import http.client
import json
import threading
import time
import urllib.error
import urllib.request
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Self

REQUEST_ERRORS = (OSError, http.client.HTTPException)
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def wait_for[T](description: str, condition: Callable[[], T], timeout_s: float = 300) -> T:
    """Returns the condition's first true result. A failed request counts as false."""
    deadline = time.monotonic() + timeout_s
    while True:
        last_error = None
        try:
            if result := condition():
                return result
        except REQUEST_ERRORS as error:
            last_error = error
        if time.monotonic() > deadline:
            raise AssertionError(f"timed out waiting for {description}") from last_error
        time.sleep(0.5)


def sign_token(user: str, secret: str) -> str:
    def encode(data: bytes) -> str:
        return base64.urlsafe_b64encode(data).decode().rstrip("=")

    claims = {"sub": user, "exp": int(time.time()) + 3600}
    message = ".".join(encode(json.dumps(part).encode()) for part in ({"alg": "HS256"}, claims))
    return f"{message}.{encode(hmac.digest(secret.encode(), message.encode(), 'sha256'))}"


class Traffic:
    """Sends each delivery to a new user, without retries. `url` returns the base URL for the next request.

    Each `with` block begins and ends with confirmed answers, and resets `failed_publishes` and `slowest_publish_s`.
    """

    def __init__(self, url: Callable[[], str], key: str, jwt_secret: str) -> None:
        self.url = url
        self.key = key
        self.jwt_secret = jwt_secret
        self.published: set[str] = set()
        self.answered: set[str] = set()
        self.failed_publishes: list[str] = []
        self.slowest_publish_s = 0.0
        self._stop = threading.Event()
        self._executor = ThreadPoolExecutor(1)

    def __enter__(self) -> Self:
        self.failed_publishes = []
        self.slowest_publish_s = 0.0
        self._stop.clear()
        self._sender = self._executor.submit(self._send)
        try:
            self.wait_for_answers()
        except BaseException:
            self._stop.set()
            raise
        return self

    def __exit__(self, error_type: object, *_: object) -> None:
        try:
            if error_type is None:
                self.wait_for_answers()
        finally:
            self._stop.set()
            self._sender.result()

    def wait_for_answers(self, count: int = 10) -> None:
        """Waits until this many more answers are confirmed."""
        goal = len(self.answered) + count
        wait_for("confirmed answers", lambda: len(self.answered) >= goal or self._sender.done())

    def verify(self) -> None:
        """Checks that every confirmed publish and answer is stored. Call it outside the `with` block."""
        assert self.answered, "no answer was confirmed"
        for user in self.published:
            deliveries = self.deliveries(user)
            assert len(deliveries) == 1, f"{user} should have one delivery: {deliveries}"
            if user in self.answered:
                assert deliveries[0]["state"] == "completed", f"{user} lost a confirmed answer: {deliveries}"

    def deliveries(self, user: str) -> Any:
        return wait_for(f"the deliveries of {user}", lambda: self.request(f"/v1/users/{user}/engagements"))["deliveries"]

    def request(self, path: str, body: object = None) -> Any:
        """Sends a GET, or a POST if there is a body, and returns the response's JSON."""
        headers = {"Content-Type": "application/json"}
        if path != "/v1/messages":
            headers["Authorization"] = f"Bearer {self.key}"
        data = None if body is None else json.dumps(body).encode()
        url = self.url() + path
        try:
            with OPENER.open(urllib.request.Request(url, data, headers), timeout=30) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            raise OSError(f"{url} returned {error.code}: {error.read().decode()}") from None

    def _send(self) -> None:
        while not self._stop.wait(0.1):
            user = uuid.uuid4().hex
            if window := self._publish(user):
                self._answer(user, window)

    def _publish(self, user: str) -> Any:
        start = time.monotonic()
        try:
            response = self.request(f"/v1/users/{user}/engagements", {"id": "survey", "payload": {}, "window": "forever"})
        except REQUEST_ERRORS as error:
            self.failed_publishes.append(f"{time.strftime('%T')} {error}")
            return None
        finally:
            self.slowest_publish_s = max(self.slowest_publish_s, time.monotonic() - start)
        self.published.add(user)
        return response["window"]

    def _answer(self, user: str, window: str) -> None:
        ack = {"type": "ack", "id": "survey", "window": window, "step": 1}
        try:
            [reply] = self.request("/v1/messages", {"token": sign_token(user, self.jwt_secret), "device": "phone", "messages": [ack]})
        except REQUEST_ERRORS:
            return
        if reply["type"] == "confirm":
            self.answered.add(user)
        else:
            assert reply["retry"], f"the answer of {user} was rejected: {reply}"

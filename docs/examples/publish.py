"""Publishes to one user or to several. A failed request is tried up to five times, each time on the next node.

Set ENGAGE_API_KEY, and list your nodes or a load balancer in ENGAGE_URLS, as in http://n1:7400,http://n2:7400. Without
that variable, the module uses ENGAGE_URL.

    from publish import publish, publish_many

    report = {"id": "report-4", "payload": {"kind": "toast", "title": "A report was shared"}}
    result = publish("ann", report)
    print(result["status"], *result.get("warnings", []))
    for item in publish_many(["bob", "cleo"], report):
        print("failed:", item["user"], item["code"], item["detail"])
"""

import json
import os
import time
from http.client import HTTPException
from typing import Any
from urllib.error import HTTPError
from urllib.parse import quote
from urllib.request import HTTPRedirectHandler, Request, build_opener

# Twice the default `http.request_timeout`.
TIMEOUT_SECONDS = 10

nodes = os.getenv("ENGAGE_URLS") or os.environ["ENGAGE_URL"]
urls = [url.rstrip("/") for url in nodes.replace(",", " ").split()]


class NoRedirects(HTTPRedirectHandler):
    """After a redirect, urllib would send a GET, which returns 200 and publishes nothing."""

    def redirect_request(self, *_: object, **__: object) -> None:
        return None


opener = build_opener(NoRedirects)


def try_last(url: str) -> None:
    """Moves a node that has failed to the end of the list."""
    global urls
    urls = [other for other in urls if other != url] + [url]


def post(path: str, body: object, retries: int = 4) -> Any:
    url, wait = urls[0], 1
    headers = {"Authorization": f"Bearer {os.environ['ENGAGE_API_KEY']}", "Content-Type": "application/json"}
    try:
        with opener.open(Request(url + path, json.dumps(body).encode(), headers), timeout=TIMEOUT_SECONDS) as response:
            return json.load(response)
    except HTTPError as error:
        if retries == 0 or error.code not in (429, 502, 503, 504):
            raise RuntimeError(f"publish failed with {error.code}: {error.read().decode()}") from error
        wait = int(error.headers.get("Retry-After", 1))
    except (OSError, HTTPException):  # The connection failed or timed out.
        if retries == 0:
            raise
    try_last(url)
    time.sleep(wait)
    return post(path, body, retries - 1)


def publish(user: str, engagement: dict[str, Any]) -> Any:
    """Publishes to one user, and returns the response."""
    return post(f"/v1/users/{quote(user, safe='')}/engagements", engagement)


def publish_many(users: list[str], engagement: dict[str, Any], retries: int = 4) -> list[Any]:
    """Publishes to several users, and returns the results that still failed after the retries.

    For an invalid ID, the result's `user` is None, and `detail` has its position.
    """
    response = post("/v1/engagements", {"users": users, "engagement": engagement})
    for warning in response.get("warnings", []):
        print(warning)
    for item in response["results"]:
        for warning in item.get("warnings", []):
            print(item["user"], warning)
    failed = [item for item in response["results"] if item["status"] == "error"]
    retryable = [item for item in failed if "retry_after" in item]
    if retries == 0 or not retryable:
        return failed
    try_last(urls[0])
    time.sleep(max(item["retry_after"] for item in retryable))
    rejected = [item for item in failed if "retry_after" not in item]
    return rejected + publish_many([item["user"] for item in retryable], engagement, retries - 1)

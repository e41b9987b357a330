"""Keeps the SQLite database CAMPAIGN.db equal to a full export of the campaign's responses.

Set ENGAGE_URL and ENGAGE_API_KEY, and run `python3 sync.py CAMPAIGN` on a schedule. A failed run changes nothing.
"""

import io
import json
import os
import sqlite3
import sys
from email.utils import parsedate_to_datetime
from http.client import HTTPResponse
from urllib.request import Request, urlopen

campaign = sys.argv[1]
database = sqlite3.connect(f"{campaign}.db")


def get(path: str) -> HTTPResponse:
    url = f"{os.environ['ENGAGE_URL']}/v1/campaigns/{campaign}{path}"
    headers = {"Authorization": f"Bearer {os.environ['ENGAGE_API_KEY']}"}
    response: HTTPResponse = urlopen(Request(url, headers=headers), timeout=60)
    return response


def load(since_ms: int) -> None:
    """Stores the responses that changed since the given time, and the time from which the next run reads."""
    lines = get(f"/responses?changed_since={since_ms}")
    # The reader raises an error if the node aborts the export. The response's own iterator would just end.
    for row in map(json.loads, io.BufferedReader(lines)):
        database.execute("REPLACE INTO responses VALUES (?, ?, ?)", (row["user"], row["window"], json.dumps(row)))
    # Overlap by a minute, for writes in flight and clock differences between nodes.
    started = parsedate_to_datetime(lines.headers["Date"]).timestamp()
    database.execute("REPLACE INTO sync VALUES (1, ?)", (int(started - 60) * 1000,))


database.execute("CREATE TABLE IF NOT EXISTS responses (user, window, response, PRIMARY KEY (user, window))")
database.execute("CREATE TABLE IF NOT EXISTS sync (id PRIMARY KEY, since)")
with database:
    load(database.execute("SELECT coalesce(max(since), 0) FROM sync").fetchone()[0])
    # `changed_since` does not report removed responses, so reload everything if the counts differ.
    if database.execute("SELECT count(*) FROM responses").fetchone()[0] != json.load(get(""))["responses"]:
        database.execute("DELETE FROM responses")
        load(0)

"""Copies the outcome feed into the SQLite database outcomes.db, as the named reader `crm`.

Set ENGAGE_URL and ENGAGE_API_KEY. The program exits when a request fails, so run it in a loop.
"""

import json
import os
import sqlite3
from typing import Any
from urllib.request import Request, urlopen

HEADERS = {
    "Authorization": f"Bearer {os.environ['ENGAGE_API_KEY']}",
    "Accept": "application/json",
    "Content-Type": "application/json",
}


def call(path: str, body: bytes | None = None) -> Any:
    """Sends a GET, or a POST if there is a body."""
    with urlopen(Request(f"{os.environ['ENGAGE_URL']}/v1/outcomes{path}", body, HEADERS), timeout=60) as response:
        return json.load(response)


database = sqlite3.connect("outcomes.db")
database.execute("CREATE TABLE IF NOT EXISTS outcomes (name PRIMARY KEY, at, user, id, outcome, data)")

while True:
    page = call("?reader=crm&wait=30s")
    with database:
        for outcome in page["outcomes"]:
            # The part of the cursor before the dot identifies the outcome, so a repeat is ignored.
            name = outcome["cursor"].split(".")[0]
            row = (name, outcome["at"], outcome["user"], outcome["id"], outcome["outcome"], json.dumps(outcome["data"]))
            database.execute("INSERT OR IGNORE INTO outcomes VALUES (?, ?, ?, ?, ?, ?)", row)
    # Commit the cursor only after the outcomes are stored, so that a crash loses nothing.
    call("/readers/crm", json.dumps({"cursor": page["cursor"]}).encode())

"""Keeps the table `responses` equal to the stored responses of all campaigns, in SQLite or PostgreSQL.

Set ENGAGE_URL and ENGAGE_API_KEY, and run one of these on a schedule. The next run continues after a failed one.

    python3 sync.py responses.db
    python3 sync.py postgresql://engage@localhost/warehouse    # needs `pip install "psycopg[binary]"`
"""

import json
import math
import os
import re
import sqlite3
import sys
from http.client import HTTPException
from importlib import import_module
from typing import Any, NamedTuple, NoReturn
from urllib.error import HTTPError
from urllib.parse import urlencode
from urllib.request import Request, urlopen


class Page(NamedTuple):
    changes: list[dict[str, Any]]
    cursor: str
    has_more: bool


def fail(problem: str, cause: object) -> NoReturn:
    """Prints one line, and exits with 1."""
    sys.exit(" ".join(f"{problem}: {cause}".split()))


def fetch(cursor: str) -> Page:
    """Returns the changes after the cursor. Without one, the feed starts with every stored response."""
    query = urlencode({"after": cursor} if cursor else {})
    url = f"{os.environ['ENGAGE_URL']}/v1/responses/changes?{query}"
    headers = {"Authorization": f"Bearer {os.environ['ENGAGE_API_KEY']}"}
    with urlopen(Request(url, headers=headers), timeout=60) as response:
        # `read` raises an error if the body is cut off. The response's own iterator would just end.
        changes = [json.loads(line, parse_float=finite) for line in response.read().splitlines()]
        return Page(changes, response.headers["Engage-Cursor"], response.headers["Engage-More"] == "true")


def finite(text: str) -> float | None:
    """Returns `None` for a number such as 1e999, which Python would write as invalid JSON."""
    number = float(text)
    return number if math.isfinite(number) else None


def to_json(response: dict[str, Any]) -> str:
    """Replaces NUL and unpaired surrogates. A device can send them, and PostgreSQL would reject the whole page."""
    text = json.dumps(response, ensure_ascii=False).encode(errors="replace").decode()
    return re.sub(r"(\\\\)|\\u0000", lambda match: match[1] or "?", text)


class Copy:
    """The responses, and the cursor up to which they are complete."""

    def __init__(self, driver: Any, address: str) -> None:
        self.database = driver.connect(address)
        self.placeholder = "?" if driver is sqlite3 else "%s"
        if driver is sqlite3:
            # Otherwise an erased user's answers stay in the file.
            self.execute("PRAGMA secure_delete = ON")
        self.execute("CREATE TABLE IF NOT EXISTS responses (key TEXT PRIMARY KEY, campaign TEXT, response JSONB)")
        self.execute("CREATE TABLE IF NOT EXISTS responses_sync (id INTEGER PRIMARY KEY, cursor TEXT)")
        self.execute("INSERT INTO responses_sync VALUES (1, '') ON CONFLICT DO NOTHING")
        self.cursor: str = self.execute("SELECT cursor FROM responses_sync").fetchone()[0]
        self.database.commit()

    def execute(self, statement: str, *values: str) -> Any:
        return self.database.execute(statement.replace("?", self.placeholder), values)

    def apply(self, page: Page, is_reload: bool) -> None:
        """Stores a page and its cursor in one transaction."""
        if self.execute("UPDATE responses_sync SET cursor = ? WHERE cursor = ?", page.cursor, self.cursor).rowcount != 1:
            sys.exit("another run is updating this database")
        if is_reload:
            self.execute("DELETE FROM responses")
        for change in page.changes:
            if change["change"] == "put":
                upsert = "INSERT INTO responses VALUES (?, ?, ?) ON CONFLICT (key) DO UPDATE SET response = excluded.response"
                self.execute(upsert, change["key"], change["campaign"], to_json(change["response"]))
            else:
                self.execute("DELETE FROM responses WHERE key = ?", change["key"])
        self.database.commit()
        self.cursor = page.cursor


def update(copy: Copy) -> None:
    after = copy.cursor
    while True:
        try:
            page = fetch(after)
        except HTTPError as error:
            if error.code != 410 or not after:
                fail(str(error), error.read().decode(errors="replace"))
            print("the cursor has expired; reloading all responses", file=sys.stderr)
            after = ""
            continue
        except (OSError, HTTPException) as error:
            fail(f"cannot read from {os.environ['ENGAGE_URL']}", error)
        copy.apply(page, is_reload=not after)
        if not page.has_more:
            return
        after = page.cursor


def main() -> None:
    if len(sys.argv) != 2 or not {"ENGAGE_URL", "ENGAGE_API_KEY"} <= os.environ.keys():
        fail("usage", "ENGAGE_URL=... ENGAGE_API_KEY=... python3 sync.py DATABASE")
    address = sys.argv[1]
    try:
        driver = import_module("psycopg" if address.startswith(("postgresql://", "postgres://")) else "sqlite3")
    except ImportError as error:
        fail("cannot load the database's driver", error)
    try:
        update(Copy(driver, address))
    except driver.Error as error:
        fail("cannot update the database", error)


if __name__ == "__main__":
    main()

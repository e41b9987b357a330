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
from typing import Any, NamedTuple
from urllib.error import HTTPError
from urllib.parse import urlencode
from urllib.request import Request, urlopen


class Page(NamedTuple):
    changes: list[dict[str, Any]]
    cursor: str
    has_more: bool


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

    def __init__(self, address: str) -> None:
        self.database: Any
        if address.startswith(("postgresql://", "postgres://")):
            import psycopg  # type: ignore[import-not-found]

            self.database, self.placeholder = psycopg.connect(address), "%s"
        else:
            self.database, self.placeholder = sqlite3.connect(address), "?"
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


def main() -> None:
    copy = Copy(sys.argv[1])
    after = copy.cursor
    while True:
        try:
            page = fetch(after)
        except HTTPError as error:
            if error.code != 410 or not after:
                sys.exit(f"{error}: {error.read().decode()}")
            print("the cursor has expired; reloading all responses", file=sys.stderr)
            after = ""
            continue
        copy.apply(page, is_reload=not after)
        if not page.has_more:
            return
        after = page.cursor


if __name__ == "__main__":
    main()

"""The code blocks of docs/guides/outcomes.md, by the name after their language, and the example programs that it links to."""

import json
import pathlib
import re
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
FENCED = re.compile(r"^```(?P<language>\w+) (?P<name>\S+)\n(?P<text>.*?)^```$", re.MULTILINE | re.DOTALL)
PROGRAMS = ("consumer.py", "consumer.mjs", "receiver.py", "receiver.mjs")
# What the page says, and a test has others of: ports, and the names of the two hooks.
NODE_PORT, RECEIVER_PORT, HOOK = "7400", "8080", "webhooks/crm"


def blocks() -> dict[str, str]:
    """Returns the named blocks, and the source of each program by its file name."""
    page = (ROOT / "docs" / "guides" / "outcomes.md").read_text()
    found = {match["name"]: match["text"] for match in FENCED.finditer(page)}
    wanted = {"settings", "look", "run", "table", "hook", "test"}
    if set(found) != wanted:
        raise SystemExit(f"docs/guides/outcomes.md has other blocks than this test runs: {set(found) ^ wanted}")
    for name in PROGRAMS:
        if f"(../examples/{name})" not in page:
            raise SystemExit(f"docs/guides/outcomes.md does not link to docs/examples/{name}")
        found[name] = (ROOT / "docs" / "examples" / name).read_text()
    return found


def put(text: str, **instead: object) -> str:
    """A block with what the test has in place of the page's: `node_port`, `receiver_port`, `hook`."""
    for name, value in instead.items():
        said = {"node_port": NODE_PORT, "receiver_port": RECEIVER_PORT, "hook": HOOK}[name]
        if said not in text:
            raise SystemExit(f"a block of docs/guides/outcomes.md doesn't say {said} any more")
        text = text.replace(said, str(value))
    return text


def json_of(text: str) -> Any:
    """What a call of the page answered."""
    answer = json.loads(text)
    if "code" in answer:
        raise AssertionError(f"a call of the page was refused: {text}")
    return answer

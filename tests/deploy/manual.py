"""Reads commands and files from the manual, so that the tests run what a reader would."""

import re
import textwrap

from inputs import ROOT

FENCED = r"^ *```(?P<language>\w*)\n(?P<code>.*?)^ *```$"


def section(page: str, heading: str) -> str:
    """Returns the text between a heading of docs/operating/<page>.md and the next heading of any level."""
    text = (ROOT / "docs/operating" / f"{page}.md").read_text()
    # Matching the code blocks too skips their comments, which look like headings.
    headings = [match for match in re.finditer(rf"{FENCED}|^#+ (?P<title>[^\n]+)", text, re.MULTILINE | re.DOTALL) if match["title"]]
    ends = [match.start() for match in headings[1:]] + [len(text)]
    found = [text[match.end() : end] for match, end in zip(headings, ends) if match["title"] == heading]
    assert len(found) == 1, f"{page}.md has {len(found)} sections named {heading!r}"
    return found[0]


def blocks(page: str, heading: str, language: str = "sh") -> list[str]:
    """Returns the section's code blocks in the language."""
    matches = re.finditer(FENCED, section(page, heading), re.MULTILINE | re.DOTALL)
    return [textwrap.dedent(match["code"]) for match in matches if match["language"] == language]


def command(page: str, heading: str, containing: str) -> str:
    """Returns the section's only shell block or inline code that contains the text."""
    prose = re.sub(FENCED, "", section(page, heading), flags=re.MULTILINE | re.DOTALL)
    inline = [" ".join(code.split()) for code in re.findall(r"`([^`]+)`", prose)]
    found = {code for code in blocks(page, heading) + inline if containing in code}
    assert len(found) == 1, f"{heading!r} in {page}.md has {len(found)} commands with {containing!r}"
    return found.pop()


def substitute(text: str, replacements: dict[str, str]) -> str:
    """Replaces example values, and fails if one of them is not in the text."""
    for old, new in replacements.items():
        assert old in text, f"{old!r} is not in:\n{text}"
        text = text.replace(old, new)
    return text

"""The examples on the pages that explain findings."""

from __future__ import annotations

import re

from tests.support.actor_worlds import Program

from spanproof.report.pages import page
from spanproof.topics.registry import CODES

PROGRAM = re.compile(r"^```python\n(.+?)^```$", re.MULTILINE | re.DOTALL)


def list_codes_with(notation: str, *checks: str) -> list[str]:
    """The codes of these checks whose examples are in the notation of "Spans" or of "Events"."""
    own = (code for code in CODES if code.partition(".")[0] in checks)
    codes = [code for code in own if f"{notation} are written as" in page(code)]
    assert codes
    return codes


def program_of(text: str) -> Program:
    names: dict[str, object] = {}
    exec(compile(text, "page", "exec"), names)
    return names["program"]

"""The programs on the pages of `actor`: the first has its fault, the second has none."""

from __future__ import annotations

import re
import time

import pytest
from tests.actor_worlds import Clock, Program, recorded

from spanproof.order import build
from spanproof.recording import Recording
from spanproof.report.pages import page
from spanproof.topics.messages.actor.judge import judge
from spanproof.topics.registry import CODES

PROGRAM = re.compile(r"^```python\n(.+?)^```$", re.MULTILINE | re.DOTALL)
ALSO = {  # what comes with it
    "actor.mailbox_growth": {"actor.dead_letter"},
    "actor.restart_storm": {"actor.never_recovers"},
}


def program_of(text: str) -> Program:
    names: dict[str, object] = {}
    exec(compile(text, "page", "exec"), names)
    return names["program"]


@pytest.mark.parametrize("code", [code for code in CODES if code.startswith("actor.")])
def test_the_program_offends_and_is_mended(code, monkeypatch):
    clock = Clock()
    monkeypatch.setattr(time, "sleep", lambda s: clock.pass_ms(1000 * s))
    offending, mended = (
        judge(Recording(build(recorded(program_of(text), clock))))
        for text in PROGRAM.findall(page(code))
    )
    assert set(offending.counts) == {code} | ALSO.get(code, set())
    assert mended.counts == {}, [finding.message for finding in mended.findings]

"""The programs on the pages of `actor`: the first has its fault, the second has none."""

from __future__ import annotations

import time

import pytest
from tests.support.actor_worlds import Clock, recorded
from tests.support.finding_pages import PROGRAM, program_of

from spanproof.order import build
from spanproof.recording import Recording
from spanproof.report.pages import page
from spanproof.topics.messages.actor.judge import judge
from spanproof.topics.registry import CODES

pytestmark = pytest.mark.integration

ALSO = {  # what comes with it
    "actor.mailbox_growth": {"actor.dead_letter"},
    "actor.restart_storm": {"actor.never_recovers"},
}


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

"""The programs on the pages of `channel`: the first has its fault, the second has none."""

from __future__ import annotations

import pytest
from tests.support.channel_worlds import recorded
from tests.support.finding_pages import PROGRAM

from spanproof.order import build
from spanproof.recording import Recording
from spanproof.report.pages import page
from spanproof.topics.messages.channel.judge import judge
from spanproof.topics.registry import CODES

pytestmark = pytest.mark.integration


@pytest.mark.parametrize("code", [code for code in CODES if code.startswith("channel.")])
def test_the_program_offends_and_is_mended(code, capsys):
    offending, mended = (run(program) for program in PROGRAM.findall(page(code)))
    assert set(offending.counts) == {code}, [f.message for f in offending.findings]
    assert (mended.counts, mended.lacking) == ({}, "")


def run(program):
    names = {}
    exec(compile(program, "page", "exec"), names)
    return judge(Recording(build(recorded(names["program"]))))

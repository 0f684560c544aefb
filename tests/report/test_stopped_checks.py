"""A check that is cut short says by what, and its readers act on that."""

from __future__ import annotations

from itertools import count

import pytest
from tests.support.assistant import encode, make_request

import spanproof
from spanproof.errors import CheckError, TraceError, UsageError
from spanproof.guards import budget
from spanproof.recording import Recording
from spanproof.report.judging import run_checks

SPANS = encode(make_request(1, 2))


def break_skew(monkeypatch, error):
    def judge(*_arguments, **_options):
        raise error

    monkeypatch.setattr("spanproof.topics.clocks.judge.judge_whole", judge)


def judge_skew(seconds=None):
    recording = Recording(SPANS)
    [judgement] = recording.run(run_checks(recording, ["skew"], None, seconds))
    return judgement


@pytest.mark.filterwarnings("ignore:the check skew:RuntimeWarning")
@pytest.mark.parametrize(
    ("error", "stopped_by"),
    [
        (CheckError("wrong"), "mistake"),
        (MemoryError(), "memory"),
        (KeyError(), "bug"),
        (TraceError("stopped clock"), ""),
    ],
)
def test_each_error_has_its_kind(monkeypatch, error, stopped_by):
    break_skew(monkeypatch, error)
    judgement = judge_skew()
    assert judgement.lacking
    assert judgement.stopped_by == stopped_by


def test_a_check_is_stopped_by_its_budget_only_if_that_runs_out(monkeypatch):
    monkeypatch.setattr(budget, "monotonic", count().__next__)
    monkeypatch.setattr("spanproof.report.failures.thread_time", count().__next__)
    assert judge_skew(seconds=0.5).stopped_by == "budget"
    assert judge_skew(seconds=10**6).stopped_by == ""


@pytest.mark.integration
def test_why_mentions_a_check_that_was_stopped(monkeypatch):
    def list_notes():
        notes = spanproof.why(before=SPANS, during=SPANS, config=False).notes
        return [note for note in notes if "the check pattern" in note]

    assert not list_notes()
    analyse = spanproof.Check.analyse

    def run_out_of_memory(check, *arguments):
        yield from analyse(check, *arguments)
        raise MemoryError

    monkeypatch.setattr(spanproof.Check, "analyse", run_out_of_memory)
    assert list_notes() == ["the check pattern has no answer: out of memory"]


def test_a_picture_is_refused_only_for_a_mistake_in_a_check(monkeypatch):
    break_skew(monkeypatch, MemoryError())
    assert spanproof.draw(SPANS)
    break_skew(monkeypatch, CheckError("wrong"))
    with pytest.raises(UsageError, match="wrong"):
        spanproof.draw(SPANS)

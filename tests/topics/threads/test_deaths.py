"""A thread's death is a finding of its own, unless the finding of a hang names its exception."""

from __future__ import annotations

import pytest

import spanproof
from spanproof.runtime import Recorder
from spanproof.vocabulary import concurrency, standstill
from spanproof.vocabulary.standstill import Doing, EndsBy, Fact, LocalFact


def list_deaths(errors, facts=(), *, hangs=True):
    """Return the messages about threads that died of these (class, place), while main waits."""
    recorder = Recorder(environment={})
    tracer = recorder.get_tracer("test")
    for nth, (error, place) in enumerate(errors):
        attributes = {
            concurrency.PROC: f"worker{nth}",
            concurrency.SEQ: 1,
            concurrency.TASK_ENDED_SEQ: 2,
            concurrency.TASK_UNCAUGHT: True,
            concurrency.TASK_ERROR: error,
            concurrency.TASK_ERROR_AT: place,
        }
        tracer.start_span(concurrency.TASK_RUN, attributes=attributes, start_time=nth + 1).end(9)
    if hangs:
        attributes = {standstill.WHOLE: True, standstill.STILL_MS: 1000}
        span = tracer.start_span(standstill.STANDSTILL, attributes=attributes, start_time=10)
        wait = {standstill.DOING: Doing.EVENT.value, standstill.ENDS_BY: EndsBy.ANYONE.value}
        span.add_event(standstill.STANDING, {concurrency.PROC: "main", **wait})
        for fact in facts:
            span.add_event(standstill.FACT, fact.to_attributes())
    report = spanproof.check(recorder.table(open=True), only="deadlock")
    return [one.message for one in report.findings if one.code == "deadlock.dead_thread"]


def failed(error, place, *concerns):
    return Fact(LocalFact.THREAD_FAILED.value, "worker0", error, place, concerns=concerns)


KEY_ERROR = ("KeyError", "/app/jobs.py:12")


def test_a_death_without_a_hang_is_a_finding():
    assert list_deaths([KEY_ERROR], hangs=False) == ["worker0 died of KeyError at jobs.py:12"]


@pytest.mark.integration
@pytest.mark.parametrize(
    "facts",
    [[], [failed(*KEY_ERROR)], [failed(*KEY_ERROR, "main")]],
    ids=["as an ended thread", "as another fact", "as its cause"],
)
def test_a_death_that_a_hang_names_is_not_repeated(facts):
    assert list_deaths([KEY_ERROR], facts) == []


@pytest.mark.parametrize("other", [("KeyError", "/app/jobs.py:30"), ("OSError", "/app/jobs.py:12")])
def test_a_hang_that_names_another_exception_or_line_hides_nothing(other):
    assert list_deaths([KEY_ERROR], [failed(*other)]) == ["worker0 died of KeyError at jobs.py:12"]


def test_a_death_at_an_unknown_line_is_known_by_its_class():
    assert list_deaths([("KeyError", "")], [failed(*KEY_ERROR)]) == []
    assert list_deaths([("OSError", "")], [failed(*KEY_ERROR)]) == ["worker0 died of OSError"]


def test_a_death_for_which_the_hang_has_no_room_is_a_finding():
    errors = [("KeyError", f"jobs.py:{line}") for line in (11, 12, 13, 14)]
    assert list_deaths(errors) == ["worker0 died of KeyError at jobs.py:11"]

"""A live check that runs out of its budget withdraws nothing, clears nothing, and says so."""

import threading
from dataclasses import replace
from itertools import count

import pytest
from tests.support.assistant import encode, make_request
from tests.support.judged_store import START, judged_store, make_chain, make_options
from tests.support.own_checks import make_check

from spanproof.guards import budget
from spanproof.recording import Recording
from spanproof.report import failures
from spanproof.serve.judge import inspection
from spanproof.serve.judge.messages import Notice
from spanproof.serve.judge.options import BUDGET

pytestmark = pytest.mark.integration

FAILS = "status.origin"


@pytest.fixture
def store(tmp_path):
    with judged_store(tmp_path, make_options(only="structure,status", budget=BUDGET)) as opened:
        yield opened


def send(store, trace, error=""):
    store.send(*make_chain(trace, "a", error=error, at=START + trace * 10**9 + 123_457))
    store.wait(100)


def give_up_above(patch, n_spans):
    def run_checks(options, recording, checks, *rest, original=inspection.run_checks):
        if len(recording.spans) > n_spans:  # `status` would skip traces without an error
            options, checks = replace(options, budget=0), ["status"]
        return original(options, recording, checks, *rest)

    patch.setattr(inspection, "run_checks", run_checks)


def list_notices(store):
    return [one.text for one in store.messages if isinstance(one, Notice)]


def test_waiting_for_a_processor_uses_up_no_budget(store, monkeypatch):
    monkeypatch.setattr(budget, "monotonic", count(step=60).__next__)
    monkeypatch.setattr(failures, "thread_time", lambda: 0)
    send(store, 1, "boom")
    assert (store.counts, list_notices(store)) == ({FAILS: 1}, [])


def test_processor_time_uses_up_the_usual_budget(store, monkeypatch):
    monkeypatch.setattr(budget, "monotonic", count(step=60).__next__)
    monkeypatch.setattr(failures, "thread_time", count(step=60).__next__)
    send(store, 1, "boom")
    assert (store.counts, len(list_notices(store))) == ({}, 2)


def test_a_users_check_that_waits_for_ever_is_still_stopped():
    check = make_check(lambda _recording: threading.Event().wait())
    recording = Recording(encode(make_request(1, 2)))
    judgement = recording.run(failures.judge_or_give_up(check, 10, 0, 0.05))
    assert judgement.stopped_by == "budget"


def test_earlier_findings_stay_and_no_request_is_clean(store, monkeypatch):
    send(store, 1, "boom")
    with monkeypatch.context() as patch:
        give_up_above(patch, 0)
        for trace in range(2, 14):
            send(store, trace)
    [finding] = store.findings
    assert (finding.count, finding.state, finding.clean_requests) == (1, "open", 0)
    assert len(list_notices(store)) == 1
    send(store, 14)
    assert [one.clean_requests > 0 for one in store.findings] == [True]


def test_new_traces_are_checked_alone_if_their_window_is_too_much(store, monkeypatch):
    give_up_above(monkeypatch, 1)
    for trace in (1, 2, 3):
        send(store, trace, "boom")
    assert [(one.code, one.cases) for one in store.findings] == [(FAILS, 3)]

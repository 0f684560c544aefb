"""When `wait` returns and what it claims, against a server that follows a script."""

import threading
from itertools import count

import pytest
from msgspec.structs import replace
from tests.support.assistant import encode, make_request
from tests.support.judged_store import STORED

import spanproof
from spanproof.mcp.changes import Known, follow_forgotten, list_changes
from spanproof.mcp.findings import list_findings
from spanproof.mcp.waiting import Watcher
from spanproof.page.documents.search import Hit, NewRequests
from spanproof.page.faults.cards import outline_card
from spanproof.serve.faults.outcome import Listing, describe_outcome
from spanproof.serve.status import Checking, Received, Status

HIT = Hit("ab" * 16, "cd" * 8, "shop", "GET /books", 1, 1000, failed=False, findings=[])
CHECKING = Checking(True, 0, 0.0, 21, 0, [])


def make_status(checking):
    return Status(Received({"traces": 1}, {}, {}), STORED, checking)


class Scripted:
    """It has one request and no finding. `check(n)` is the state of its checks at the nth look."""

    def __init__(self, check):
        self._statuses = (make_status(check(n)) for n in count())
        self.latest = None

    def read_status(self):
        self.latest = next(self._statuses)
        return self.latest

    def read_findings(self):
        return describe_outcome(Listing([]), self.latest)

    def list_requests(self, _cursor, _since_ns):
        return NewRequests([HIT], 0, "1-1-1", [])

    def summarize(self, hits):
        return hits


def wait(server):
    return str(Watcher(server).wait(1, 50, "", threading.Event()))


@pytest.mark.integration
def test_under_steady_traffic_it_returns_and_names_the_spans_that_still_wait():
    server = Scripted(lambda n: Checking(True, 0, 0.0, 5 * n, 20, []))
    text = wait(server)
    assert 25 <= server.latest.checking.spans_checked <= 35  # those that waited at its first look
    assert "1 new request; not checked yet: 20 spans" in text
    assert "No open findings in what was checked so far" in text
    assert "The next wait counts from" in text


@pytest.mark.integration
def test_a_server_that_checks_nothing_gives_no_pass():
    text = wait(Scripted(lambda _n: None))
    assert "the checks are not running" in text
    assert "No open findings." not in text
    assert "No open findings." in wait(Scripted(lambda _n: Checking(True, 0, 0.0, 1, 0, [])))


def test_a_forgotten_finding_is_not_seen_only_when_enough_clean_requests_are_checked():
    [fault] = spanproof.check(encode(make_request(1, 20))).faults
    known = {fault.id: Known(replace(outline_card(fault), clean_requests_needed=10), HIT.name)}

    def follow(hits, n_waiting=0):
        findings = describe_outcome(
            Listing([]), make_status(Checking(True, 0, 0, 9, n_waiting, []))
        )
        return follow_forgotten(known, findings, hits, has_forgotten=True)[0].card.state

    assert follow([HIT] * 10) == "not_seen"
    assert follow([HIT] * 10, n_waiting=5) == "open"
    assert follow([HIT] * 9 + [replace(HIT, failed=True), replace(HIT, name="GET /")]) == "open"


@pytest.fixture(scope="module")
def card():
    [fault] = spanproof.check(encode(make_request(1, 20))).faults
    return outline_card(fault)


@pytest.mark.parametrize(
    ("later", "persists"),
    [
        ({}, False),
        ({"n_cases": 100}, True),
        ({"change": "same", "state_reason": "another"}, True),
        ({"change": "better", "state_reason": "another"}, False),
    ],
)
def test_a_finding_persists_only_if_new_requests_show_it_as_it_was(card, later, persists):
    findings = describe_outcome(Listing([replace(card, **later)], 1), make_status(None))
    [update] = list_changes({card.id: Known(card, "")}, findings, [])
    assert update.persists is persists


@pytest.mark.parametrize(
    ("checking", "state", "has_title"),
    [(CHECKING, "open", False), (CHECKING, "muted", True), (None, "open", True)],
)
def test_the_title_is_left_out_only_if_a_card_repeats_it(card, checking, state, has_title):
    status = make_status(checking)
    findings = describe_outcome(Listing([replace(card, state=state)], 1), status)
    text = str(list_findings(findings, 0, status))
    assert text.count(card.message) == 1
    assert (f"{findings.title}. {findings.summary}" in text) is has_title

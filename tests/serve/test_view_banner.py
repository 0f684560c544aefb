"""The first line of the server's page."""

import pytest
from msgspec.structs import replace
from tests.support.paths import ROOT

import spanproof
from spanproof.findings.printable import printable
from spanproof.order.runs import UNCONFIRMED
from spanproof.serve.faults.outcome import Listing, describe_outcome
from spanproof.serve.status import Checking, Received, Status, Stored, Unchecked


def describe(*cards, gaps=(), unchecked=(), **clearing):
    received, stored = (
        Received({"traces": 9}, {}, {}, [*gaps]),
        Stored(1, 1, 0, 0, 0, None, [], None, **clearing),
    )
    status = Status(received, stored, Checking(True, 0, 0.0, 9, 0, [*unchecked]))
    return describe_outcome(Listing([*cards], len(cards)), status)


@pytest.mark.integration
def test_failed_calls_lead_unless_they_are_old_or_there_is_an_error():
    report = spanproof.check(ROOT / "examples/shop/recorded/demo.jsonl.gz", draw=True)
    cards = {card.code: card for card in report.documents.findings.cards}
    lost, failed = cards["propagation.lost"], cards["status.origin"]
    assert describe(failed, lost).title == failed.message
    assert describe(failed, lost).summary.startswith("2 findings in 9 checked spans. ")
    assert describe(replace(lost, harm="error", last_seen_us=1), failed).title == lost.message
    assert describe(replace(failed, last_seen_us=1), lost).title == lost.message
    assert describe(replace(failed, harm="minor", severity="note")).tone == "passed"
    assert [describe(*some).tone for some in ([lost], [lost, failed])] == ["warning", "error"]


def test_an_incomplete_import_is_no_pass():
    assert (describe().tone, describe(gaps=["a.json: 1 span skipped"]).tone) == (
        "passed",
        "unknown",
    )


def test_a_reason_is_one_caveat_however_often_the_system_restarts():
    why = f"cannot decide whether linearizable holds: {UNCONFIRMED}"
    first, second = (f"stock ({runs}): {why}" for runs in ("run 2", "runs 3 to 4"))
    cut = [printable(f"{first}; {second}", len(first) + n) for n in (*range(3, 90), 1000)]
    unchecked = [Unchecked("consistency", reason, 1) for reason in (first, second, *cut)]
    unchecked += [Unchecked("race", "span 49: a gap", 5), Unchecked("lock", "span 7: a gap", 4)]
    unchecked.append(Unchecked("consistency", f"cart (run 2): {why}", 3))
    assert [caveat.text for caveat in describe(unchecked=unchecked).caveats] == [
        f"consistency on 90 spans: stock: {why}",
        "race, lock on up to 5 spans: a gap",
        f"consistency on 3 spans: cart: {why}",
    ]


@pytest.mark.parametrize(
    ("later_spans", "title", "tone"),
    [(None, "No spans checked yet", "plain"), (2, "No findings in 2 checked spans", "passed")],
)
def test_cleared_spans_do_not_count_as_checked(later_spans, title, tone):
    outcome = describe(shown_since="2026-01-01T00:00:00Z", later_spans=later_spans)
    assert (outcome.title, outcome.tone, outcome.is_empty) == (title, tone, later_spans is None)

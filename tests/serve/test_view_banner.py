"""The first line of the server's page."""

from msgspec.structs import replace
from tests.support.paths import ROOT

import spanproof
from spanproof.serve.faults.outcome import Listing, describe_outcome
from spanproof.serve.status import Checking, Received, Status, Stored


def describe(*cards, gaps=()):
    received, stored = (
        Received({"traces": 9}, {}, {}, [*gaps]),
        Stored(1, 1, 0, 0, 0, None, [], None),
    )
    status = Status(received, stored, Checking(True, 0, 0.0, 9, 0, []))
    return describe_outcome(Listing([*cards], len(cards)), status)


def test_failed_calls_lead_unless_they_are_old_or_there_is_an_error():
    report = spanproof.check(ROOT / "examples/shop/recorded/demo.jsonl.gz", draw="html")
    cards = {card.code: card for card in report.documents.findings.cards}
    lost, failed = cards["propagation.lost"], cards["status.origin"]
    assert describe(failed, lost).title == failed.message
    assert describe(failed, lost).summary.startswith("2 findings in 9 checked spans. ")
    assert describe(replace(lost, severity="error"), failed).title == lost.message
    assert describe(replace(failed, last_seen_us=1), lost).title == lost.message
    assert describe(replace(failed, harm="minor")).tone == "passed"


def test_an_incomplete_import_is_no_pass():
    assert (describe().tone, describe(gaps=["a.json: 1 span skipped"]).tone) == (
        "passed",
        "unknown",
    )

"""A `merged_clock` includes the `remote_clock` beside it."""

import pytest
from tests.support.otlp_spans import make_span, to_request
from tests.support.parts import as_data

import spanproof
from spanproof import Verdict

pytestmark = pytest.mark.integration


def receive(trace, remote, merged):
    held = make_span(trace, 1, "n2", "receive", 1_700_000_000 * 10**9, 5)
    clocks = {"remote_clock": remote, "merged_clock": merged}
    held[2]["attributes"] = [{"key": k, "value": {"stringValue": v}} for k, v in clocks.items()]
    return held


@pytest.mark.parametrize(
    ("merged", "counted"),
    [
        ('{"n1": 1, "n2": 1}', [1]),
        ('{"n2": 9}', [0]),
        ('{"n1": 3}', []),
        ('{"n1": 4, "n2": 1}', []),
    ],
)
def test_a_count_below_the_received_one_is_found(merged, counted):
    report = spanproof.check(to_request([receive(1, '{"n1": 3}', merged)]))
    found = [(each.code, each.evidence["counted"]) for each in report.findings]
    assert found == [("causality.stale_clock", n) for n in counted]


def test_a_clock_that_cannot_be_read_is_no_pass():
    report = spanproof.check(to_request([receive(1, "n1=3", '{"n1": 1}')]), only=["causality"])
    assert report.verdict is Verdict.UNKNOWN


@pytest.mark.parametrize(("budget", "verdict"), [(10**6, Verdict.HOLDS), (0, Verdict.UNKNOWN)])
def test_clocks_that_are_too_many_to_check_are_no_pass(monkeypatch, tmp_path, budget, verdict):
    monkeypatch.setattr("spanproof.order.stale_clocks.BUDGET", budget)
    (log := tmp_path / "a.log").write_text('a {"a":1}\nsend\nb {"a":1, "b":1}\nreceive\n')
    assert spanproof.check(log, only=["causality"]).verdict is verdict


@pytest.mark.extended
def test_parts_give_the_report_of_the_whole():
    spans = to_request([receive(n, '{"n1": 3}', f'{{"n1": {n % 5}}}') for n in range(1, 12)])
    whole = spanproof.check(spans)
    assert whole.counts == {"causality.stale_clock": 7}
    assert as_data(spanproof.check(spans, parts=3)) == as_data(whole)

"""What a tracker says of a delivery out of causal order is a finding of `check`."""

from __future__ import annotations

import pytest

import spanproof
from spanproof.runtime import CausalConsistencyTracker, Recorder


@pytest.mark.parametrize("overtakes", [False, True])
def test_a_message_that_overtakes_its_cause_fails_the_check(overtakes):
    recorder = Recorder({"service.name": "shop"})
    orders, stock, billing = (
        CausalConsistencyTracker(node, recorder.get_tracer("test"))
        for node in ("orders", "stock", "billing")
    )
    with orders.trace_operation("place"):
        placed = orders.carry()
    with stock.receive_operation(placed):
        reserved = stock.carry()
    for stamp in (reserved, placed) if overtakes else (placed, reserved):
        with billing.receive_operation(stamp):
            pass
    report = spanproof.check(recorder.table())
    evidence = {"node": "billing", "missing": ["orders>* 1"], "missing_count": 1}
    found = [(finding.code, finding.evidence) for finding in report.findings]
    assert found == [("causality.delivery", evidence)] * overtakes
    assert (report.verdict is spanproof.Verdict.VIOLATED) == overtakes


@pytest.mark.integration
@pytest.mark.parametrize("prefix", ["", "spanproof."])
@pytest.mark.parametrize("missing", [b"\xff", 7, [1], "a>b 1"])
def test_it_is_read_as_an_event_or_an_attribute_and_once_a_span(prefix, missing):
    recorder, name = Recorder({"service.name": "shop"}), f"{prefix}causal_delivery.violated"
    told = {"spanproof.causal_delivery.missing": missing}
    for says, n_events in (True, 0), (False, 0), (False, 2), (True, 1):
        with recorder.get_tracer("test").start_span(
            "receive", attributes={name: says} | told
        ) as span:
            for _ in range(n_events):
                span.add_event(name, told)
    assert spanproof.check(recorder.table()).counts == {"causality.delivery": 3}

"""A receive may start before the message that it links to is sent, but not end before."""

from __future__ import annotations

import json

import pytest

import spanproof

pytestmark = pytest.mark.integration

KEYS = ["messaging.operation.type", "messaging.operation"]


def polled(folder, key, operation, *, sent_s):
    """On one clock: a span from 0 s to 20 s, with a link to a send."""

    def span(number, start_s, end_s):
        return {
            "traceId": "ab" * 16,
            "spanId": f"{number:016x}",
            "startTimeUnixNano": str((1_780_000_000 + start_s) * 10**9 + 1),
            "endTimeUnixNano": str((1_780_000_000 + end_s) * 10**9 + 1),
        }

    def attributes(pairs):
        return {"attributes": [{"key": k, "value": {"stringValue": v}} for k, v in pairs.items()]}

    link = {"traceId": "ab" * 16, "spanId": f"{1:016x}"}
    spans = {
        "sender": span(1, sent_s, sent_s + 1),
        "worker": span(2, 0, 20) | attributes({key: operation}) | {"links": [link]},
    }
    sources = [
        {
            "resource": attributes({"service.name": name, "host.name": "one"}),
            "scopeSpans": [{"spans": [each]}],
        }
        for name, each in spans.items()
    ]
    path = folder / "poll.json"
    path.write_text(json.dumps({"resourceSpans": sources}))
    return path


@pytest.mark.parametrize("key", KEYS)
def test_a_message_sent_during_the_poll_is_right_and_drawn_to_its_end(key, tmp_path):
    path = polled(tmp_path, key, "receive", sent_s=12)
    assert spanproof.check(path).counts == {}
    (arrow,) = spanproof.draw(path).diagram.messages
    assert (arrow.relation.label, arrow.wrong) == ("link-end", False)


@pytest.mark.parametrize("key", KEYS)
def test_a_message_sent_after_the_poll_is_impossible(key, tmp_path):
    assert "skew.impossible" in spanproof.check(polled(tmp_path, key, "receive", sent_s=21)).counts


@pytest.mark.parametrize("key", KEYS)
def test_processing_cannot_start_before_the_send(key, tmp_path):
    report = spanproof.check(polled(tmp_path, key, "process", sent_s=12))
    assert report.counts["causality.reversed_edge"] == 1

"""A damaged span of the framework document never turns a failure into a pass."""

import pytest
from tests.support.consensus_verdicts import verdicts
from tests.support.summary_spans import (
    FAILING,
    election,
    written,
)

import spanproof


def damaged(spans):
    """(the spans with one attribute or event renamed or garbled, or a fact and its twin gone)."""
    for at, (node, name, attributes, events) in enumerate(spans):
        variants = [
            ({k: v for k, v in attributes.items() if k != key}, events) for key in attributes
        ]
        variants += [
            (attributes | {key: "3x"}, events)
            for key, v in attributes.items()
            if isinstance(v, int)
        ]
        variants += [
            (attributes, [*events[:nth], changed, *events[nth + 1 :]])
            for nth, (event, fields) in enumerate(events)
            for changed in ((event[:-1], fields), (event, {}))
        ]
        variants += [(about, []) for about, _events in variants[: len(attributes)]]
        for variant in variants:
            yield [*spans[:at], (node, name, *variant), *spans[at + 1 :]]


@pytest.mark.extended
@pytest.mark.parametrize("code", FAILING)
def test_damage_never_turns_a_failure_into_a_pass(code):
    for spans in damaged(FAILING[code]):
        assert verdicts(written(spans)).get(code) != "holds", spans


def test_damage_is_counted_and_named():
    spans = [election("a", 1, "", ""), election("b", "two", "c"), election("c", 3, "a")]
    rows = {row.check: row.reason for row in spanproof.check(written(spans)).checks}
    assert rows["raft.election_safety"] == "1 raft_election span without a usable term"
    assert rows["raft.one_vote_per_term"].startswith("2 vote_received events without from; 1 raft")

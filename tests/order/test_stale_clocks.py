"""Recorded vector clocks are held against the order that parents and links make."""

from __future__ import annotations

import json
from itertools import permutations, product

import networkx as nx
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.oracles import event_order as oracle
from tests.support.notation import Sketch, parse, table_of
from tests.support.properties import examples

import spanproof
from spanproof.order.event_order import build_events
from spanproof.order.stale_clocks import How, Stale, stale_clocks
from spanproof.table.identity import identify

pytestmark = pytest.mark.kernels

EXAMPLES = 150


def found(spans: list[Sketch] | str) -> tuple[Stale, ...]:
    answer = stale_clocks(identify(table_of(spans)))
    return () if answer is None else answer.stale


def test_a_clock_that_was_not_carried_is_found():
    assert found("a@x 0-9 |x1; b@y 2-5 <a |x1y1; c@x 6-8 <b |x2y1") == ()
    assert found("a@x 0-9 |x1; b@y 2-5 <a |y1; c@x 6-8 <b |x2y1") == (Stale(1, 0, "x", 1, 0),)
    # Of two that were missed the later one is named; its own node's count must rise.
    assert found("a@x 0-9 |x1; b@x 1-8 <a |x2; c@y 2-5 <b |x1y1") == (Stale(2, 1, "x", 2, 1),)
    assert found("a@x 0-9 |x3; b@x 1-8 <a |x3") == (Stale(1, 0, "x", 3, 3),)


def test_a_node_never_forgets_nor_counts_twice():
    """Without any parent: a node's own counts say which of its events came first."""
    assert found("a@x 0-1 |x1; b@x 2-3 |x2y1; c@x 4-5 |x3; d@y 0-1 |y1") == (
        Stale(2, 1, "y", 1, 0, How.FORGOTTEN),
    )
    assert found("a@x 0-1 |x1; b@x 2-3 |x1; c@y 4-5 |x1y1") == (
        Stale(1, 0, "x", 1, 1, How.REPEATED),
    )
    # x starts anew: which events of its two lives came first, nobody can say.
    restart = "a@x 0-1 |x1; b@x 2-3 |x2; c@x 4-5 |x3; d@y 6-7 |x2y1; e@x 8-9 |x1y1; f@x 9-9 |x2y1"
    assert found(restart) == (
        Stale(4, 0, "x", 1, 1, How.REPEATED),
        Stale(5, 1, "x", 2, 2, How.REPEATED),
    )


def test_what_says_no_clock_is_counted():
    answer = stale_clocks(identify(table_of("a@x 0-9 |x1; b@y 1-2 <a |x1; c@y 1-2 <a")))
    assert answer is not None
    assert (answer.clocks, answer.unreadable) == (1, 1)  # b counts no event of its own node
    assert stale_clocks(identify(table_of("a@x 0-9"))) is None


def test_clocks_tell_whose_event_each_is():
    """Nodes are no services here: p and q are two processes of one."""
    order = build_events(table_of("a@s 0-1 |p1; b@s 2-3 |p1q1; c@s 4-5 |p2; d@s 6-7 |p2q2"))
    assert order.happens_before([0, 0, 2, 4], [2, 4, 6, 6]).all()
    assert order.concurrent(2, 4)
    assert found("a@s 0-9 |p2; b@t 1-2 <a |q1") == (Stale(1, 0, "p", 2, 0),)
    # The event of p that both know of was not recorded: the first may be it, or be of q.
    answer = stale_clocks(identify(table_of("a@s 0-1 |p1q1; b@s 2-3 |p1q2")))
    assert answer is not None
    assert (answer.clocks, answer.unreadable) == (1, 1)
    # A node named like a service is no other's.
    answer = stale_clocks(identify(table_of("a@s 0-1; b@t 2-3 |s1")))
    assert answer is not None
    assert (answer.clocks, answer.unreadable) == (0, 1)


@pytest.mark.parametrize("kind", ["list", "map", "number", "event"])
def test_clocks_that_are_no_texts(kind, tmp_path):
    def clock(counts):
        entries = [{"key": n, "value": {"intValue": str(c)}} for n, c in counts.items()]
        value = {
            "list": {"arrayValue": {"values": [{"intValue": "1"}]}},
            "number": {"intValue": "1"},
        }.get(kind, {"kvlistValue": {"values": entries}})
        return [{"key": "vector_clock", "value": value}]

    def spans(service, number, counts, **more):
        told = clock(counts)
        event = {"name": "e", "timeUnixNano": "5", "attributes": told}
        span = {"traceId": "1" * 32, "spanId": f"{number:016x}", "name": "s", **more}
        span |= {"startTimeUnixNano": "4", "endTimeUnixNano": "6"}
        span |= {"events": [event]} if kind == "event" else {"attributes": told}
        name = {"key": "service.name", "value": {"stringValue": service}}
        return {"resource": {"attributes": [name]}, "scopeSpans": [{"spans": [span]}]}

    groups = [spans("a", 1, {"a": 2}), spans("b", 2, {"b": 1}, parentSpanId="0" * 15 + "1")]
    path = tmp_path / "t.json"
    path.write_text(json.dumps({"resourceSpans": groups}))
    report = spanproof.check(path, only=["causality"], fail_on="error")
    read = kind in ("map", "event")
    assert report.verdict is (spanproof.Verdict.HOLDS if read else spanproof.Verdict.UNKNOWN)
    assert report.counts.get("causality.stale_clock", 0) == (1 if kind == "map" else 0)


@st.composite
def clocked(draw: st.DrawFn) -> list[Sketch]:
    """Spans below each other and linked, with clocks that may be anything."""
    chance = draw(st.randoms(use_true_random=False))
    spans = []
    for i, name in enumerate("abcdef"[: chance.randint(1, 6)]):
        host = chance.choice("xyz")
        parent = ("t", "abcdef"[chance.randrange(i)]) if i and chance.random() < 0.8 else None
        links = (("t", "abcdef"[chance.randrange(i)]),) if i and chance.random() < 0.3 else ()
        clock = {node: chance.randint(1, 3) for node in "xyz" if chance.random() < 0.6}
        clock[host] = chance.randint(1, 4)
        told = tuple(sorted(clock.items())) if chance.random() < 0.8 else ()
        spans.append(Sketch(name, host, i, i + 9, ("t", name), parent, links, 0, told))
    return spans


@pytest.mark.integration
@examples(EXAMPLES)
@given(clocked())
def test_every_disagreement_is_found_and_no_other(spans):
    number = {point: i for i, point in enumerate(oracle.points(spans))}
    kinds = ("within", "parent_start", "link_end")
    pairs = set().union(*(oracle.edges(spans, kind) for kind in kinds))
    before = oracle.closed(len(number), {(number[a], number[b]) for a, b in pairs})
    expected = set()
    for b, effect in enumerate(spans):
        for a, cause in enumerate(spans):
            if effect.clock and cause.clock and (2 * a, 2 * b) in before:
                count = dict(cause.clock)[cause.host]
                told = dict(effect.clock).get(cause.host, 0)
                if told < count or (told == count and effect.host == cause.host):
                    expected.add((b, cause.host))
    answers = found(spans)
    assert {(s.event, s.node) for s in answers if s.how is How.MISSED} == expected
    told = {(frozenset(s[:2]), s.node) for s in answers}
    clocks = [dict(span.clock) for span in spans]
    of_node = [(i, j) for i, j in permutations(range(len(spans)), 2) if clocks[i] and clocks[j]]
    of_node = [(i, j) for i, j in of_node if spans[i].host == spans[j].host]
    for i, j in of_node:
        node = spans[i].host
        counts = [
            clock.get(node) for clock, span in zip(clocks, spans, strict=True) if span.host == node
        ]
        own, later = clocks[i][node], clocks[j][node]
        if own == later:  # of three such events two pairs are told
            assert counts.count(own) > 2 or (frozenset((i, j)), node) in told
        between = any(own < count < later for count in counts if count)
        if own < later and not between and counts.count(own) == counts.count(later) == 1:
            forgotten = {n for n, count in clocks[i].items() if clocks[j].get(n, 0) < count}
            assert all((frozenset((i, j)), n) in told for n in forgotten)
    for stale in answers:
        assert stale.how is How.MISSED or (stale.missed, stale.event) in of_node


@pytest.mark.integration
@examples(EXAMPLES)
@given(clocked())
def test_clocks_order_as_whole_vectors_do(spans):
    """Where clocks are those of a run: counted anew here, as Fidge and Mattern have it."""
    clocks: list[dict[str, int]] = []
    counts: dict[str, int] = {}
    last: dict[str, dict[str, int]] = {}
    for span in spans:  # in the order of the run; each knows of its parent, links and own past
        causes = [k[1] for k in (span.parent, *span.links) if k]
        known = [last.get(span.host, {}), *(clocks["abcdef".index(name)] for name in causes)]
        clock = {node: max(c.get(node, 0) for c in known) for c in known for node in c}
        counts[span.host] = clock[span.host] = counts.get(span.host, 0) + 1
        clocks.append(clock)
        last[span.host] = clock
    run = [s._replace(clock=tuple(sorted(c.items()))) for s, c in zip(spans, clocks, strict=True)]
    order = build_events(table_of(run))
    for a, first in enumerate(clocks):
        for b, second in enumerate(clocks):
            less = first != second and all(n <= second.get(node, 0) for node, n in first.items())
            assert order.happens_before(2 * a, 2 * b) == less
    assert found(run) == ()


def test_events_that_share_a_count_are_ordered_by_whole_vectors():
    order = build_events(table_of("a@x 0-1 |x1; b@x 2-3 |x1; c@y 4-5 |x1y1; d@x 6-7 |x2"))
    assert order.concurrent([0, 4], [2, 6]).all()  # a and b, c and d
    assert order.happens_before([0, 2, 0, 2], [4, 4, 6, 6]).all()
    assert [s.node for s in found(parse("a@x 0-9 |x1; b@x 2-3 <a |x1"))] == ["x"]


@pytest.mark.integration
@examples(EXAMPLES)
@given(st.randoms(use_true_random=False), st.integers(1, 25))
def test_nodes_that_start_anew_are_ordered_by_whole_vectors(chance, n_events):
    """All that they order is ordered. Beyond it only what a forgotten count still tells: that
    something was before, in the run itself."""
    clocks: dict[str, dict[str, int]] = {}
    spans, sent, causes = [], [{}], nx.DiGraph()
    causes.add_nodes_from(range(n_events))
    for i in range(n_events):
        host = chance.choice("xyz")
        if chance.random() < 0.15:
            clocks[host] = {}
        message = chance.randrange(len(sent))
        known = [clocks.get(host, {}), sent[message]]
        clock = {n: max(c.get(n, 0) for c in known) for c in known for n in c}
        clock[host] = clocks.get(host, {}).get(host, 0) + 1
        clocks[host] = clock
        sent.append(clock)
        causes.add_edges_from((cause - 1, i) for cause in (message,) if cause)
        causes.add_edges_from((j, i) for j in range(i) if spans[j].host == host)
        spans.append(Sketch(f"s{i}", host, i, i, ("t", f"s{i}"), clock=tuple(clock.items())))
    less = {
        (a, b)
        for a, first in enumerate(sent[1:])
        for b, second in enumerate(sent[1:])
        if first != second and all(n <= second.get(node, 0) for node, n in first.items())
    }
    causes.add_edges_from(less)
    order = build_events(table_of(spans))
    for a, b in product(range(n_events), repeat=2):
        if (a, b) in less or not nx.has_path(causes, a, b):
            assert order.happens_before(2 * a, 2 * b) == ((a, b) in less)

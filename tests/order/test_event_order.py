"""The order of points agrees with its definition, however it is asked."""

from __future__ import annotations

import json
from itertools import product

import networkx as nx
import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry.sdk.trace import ReadableSpan, TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from tests.oracles import event_order as oracle
from tests.support.clock_logs import LOGS, known_of, path_of, regex_of
from tests.support.notation import Sketch, parse, table_of
from tests.support.properties import examples
from tests.support.sketches import sketches

import spanproof
from spanproof.errors import LimitError, UsageError
from spanproof.order import build
from spanproof.order.edges import Edges
from spanproof.order.event_order import CERTAIN, EVERY_BUILDER, USUAL, EventOrder, build_events
from spanproof.order.index import index_of
from spanproof.order.relations import Relation
from spanproof.runtime import CausalConsistencyTracker

pytestmark = pytest.mark.kernels

EXAMPLES = 100
KINDS = ("within", "parent_start", "sync_end", "internal_end", "link_start", "link_end")
USUAL_KINDS = ("within", "parent_start", "sync_end", "link_start", "link_end")
BY_NAME = {relation.name.lower(): relation for relation in Relation}
few = examples(EXAMPLES)


def defined(spans: list[Sketch], kinds: tuple[str, ...]) -> set[tuple[int, int]]:
    """Pairs of numbers of points, strictly ordered by these kinds of edges."""
    number = {point: i for i, point in enumerate(oracle.points(spans))}
    pairs = set().union(*(oracle.edges(spans, kind) for kind in kinds))
    return oracle.closed(len(number), {(number[a], number[b]) for a, b in pairs})


def told(order: EventOrder) -> set[tuple[int, int]]:
    every = np.arange(len(order.points))
    return set(zip(*np.nonzero(order.happens_before(every[:, None], every)), strict=True))


def wired(n: int, pairs: list[tuple[int, int]], kind: Relation = Relation.SEQUENCE) -> EventOrder:
    """Points of n spans, ordered within them and by these edges between points."""
    table = table_of("; ".join(f"s{i}@h {i}-{i + 1}" for i in range(n)))
    more = Edges.sure(kind, [a for a, _b in pairs], [b for _a, b in pairs])
    kinds = {Relation.WITHIN, Relation.PARENT_START}  # of which there are none
    return build_events(table, relations=kinds, more=[more])


@st.composite
def graphs(draw: st.DrawFn) -> tuple[int, list[tuple[int, int]]]:
    """(spans, edges between their points): circles and edges given twice too."""
    n = draw(st.integers(1, 6))
    chance = draw(st.randoms(use_true_random=False))
    pairs = [
        (chance.randrange(2 * n), chance.randrange(2 * n)) for _ in range(chance.randint(0, 14))
    ]
    if chance.random() < 0.7:  # mostly without circles
        pairs = [(min(pair), max(pair)) for pair in pairs]
    return n, [(a, b) for a, b in pairs if a != b]


def closed(n: int, pairs: list[tuple[int, int]]) -> set[tuple[int, int]]:
    return oracle.closed(2 * n, {*pairs, *((2 * i, 2 * i + 1) for i in range(n))})


# -- against the definitions


@few
@given(sketches(n_max=6), st.sets(st.sampled_from(KINDS)))
def test_points_are_ordered_as_defined(spans, kinds):
    order = build_events(table_of(spans), relations={BY_NAME[kind] for kind in kinds})
    assert told(order) == defined(spans, tuple(kinds))


@few
@given(graphs())
def test_every_question_has_one_answer(graph):
    n, pairs = graph
    order, before = wired(n, pairs), closed(n, pairs)
    every = range(2 * n)
    assert told(order) == before
    a, b = (np.array([pair[k] for pair in product(every, every)], np.int32) for k in (0, 1))
    expected = [(x, y) in before for x, y in zip(a, b, strict=True)]
    apart = [
        x != y and (x, y) not in before and (y, x) not in before for x, y in zip(a, b, strict=True)
    ]
    for index in (index_of(order.chains), index_of(order.chains, vectors_max=-1)):
        assert index.ask(a, b, either=False)[0].tolist() == expected
        assert index.ask(a, b, either=True)[0].tolist() == apart
    for point in every:
        assert order.past(point).tolist() == [(p, point) in before for p in every]
        assert order.future(point).tolist() == [(point, p) in before for p in every]
        assert order.is_consistent(order.cut(point))
    bits = np.unpackbits(order.closure(), axis=1, bitorder="little")[:, : 2 * n]
    assert {(a, b) for b, a in zip(*np.nonzero(bits), strict=True)} == before


@few
@given(graphs())
def test_a_path_is_made_of_edges_and_there_where_there_is_order(graph):
    n, pairs = graph
    order, before = wired(n, pairs), closed(n, pairs)
    edges = {*pairs, *((2 * i, 2 * i + 1) for i in range(n))}
    for a, b in product(range(2 * n), repeat=2):
        path = order.path(a, b)
        assert (path is not None) == ((a, b) in before)
        if path is not None:
            steps = [(step.cause, step.effect) for step in path]
            assert set(steps) <= edges
            assert [a, *(effect for _cause, effect in steps)] == [*(c for c, _e in steps), b]


@few
@given(graphs(), st.sampled_from([Relation.PARENT_START, Relation.WITHIN, Relation.MESSAGE]))
def test_shapes_are_what_trying_everything_finds(graph, kind):
    n, pairs = graph
    order, before = wired(n, pairs, kind), closed(n, pairs)
    (shape,) = order.statistics()
    assert shape.points == 2 * n
    assert shape.ordered_pairs == len(before)
    assert shape.width == oracle.widest(range(2 * n), before)
    assert shape.height == oracle.longest_chain(2 * n, before)
    widest = order.antichain()
    assert widest is not None
    assert widest.size == shape.width
    assert not any(pair in before for pair in product(widest.tolist(), repeat=2))
    if order.graph.knots:
        return
    kept = set(zip(*(end.tolist() for end in order.reduction()), strict=True))
    graph_of = nx.DiGraph([*before])
    assert kept == set(nx.transitive_reduction(graph_of).edges)
    assert shape.reduction_edges == len(kept)


@few
@given(sketches(n_max=6), st.just(set(USUAL_KINDS)) | st.sets(st.sampled_from(KINDS)))
def test_each_trace_is_counted_within_the_whole_order(spans, kinds):
    """Paths through other traces count, and trees of spans are counted another way."""
    order = build_events(table_of(spans), relations={BY_NAME[kind] for kind in kinds})
    before = defined(spans, tuple(kinds))
    names = list(dict.fromkeys(span.id[0] for span in spans))
    found = order.statistics()
    assert len(found) == len(names)
    for name, shape in zip(names, found, strict=True):
        mine = [2 * i + k for i, span in enumerate(spans) if span.id[0] == name for k in (0, 1)]
        inside = {(a, b) for a, b in before if a in mine and b in mine}
        assert shape.points == len(mine)
        assert shape.ordered_pairs == len(inside)
        assert shape.concurrent_pairs == len(mine) * (len(mine) - 1) // 2 - len(inside)
        assert shape.width == oracle.widest(mine, inside)
        assert shape.height == oracle.longest_chain(len(oracle.points(spans)), inside)


def test_a_path_through_another_trace_orders():
    # b links to a of another trace, and c of the first one links to b.
    spans = parse("a@x 0-1; u/b@y 2-3 ~t/a; c@z 4-5 ~u/b; d@z 6-7")
    order = build_events(table_of(spans))
    assert order.happens_before(0, 4)  # start of a, start of c
    first, second = order.statistics()
    assert (first.points, first.ordered_pairs) == (6, 3 + 2)  # a before c, and c's end
    assert (second.points, second.ordered_pairs) == (2, 1)


# -- what takes part


def test_the_usual_kinds_are_the_certain_ones_and_calls_and_links():
    assert {r.label for r in CERTAIN} == {
        "within", "parent-start", "link-end", "sequence", "clock"
    }  # fmt: skip
    assert {r.label for r in USUAL - CERTAIN} == {"sync-end", "link-start"}
    assert {r.label for r in EVERY_BUILDER.keys() - USUAL} == {"internal-end", "thread"}


def test_what_one_clock_refutes_is_dropped_and_counted():
    # One clock shows the server's end after its client's: it answered before it ended.
    spans = "a[client]@x 0-5; b[server]@x 1-7 <a"
    order = build_events(table_of(spans))
    assert order.left_out == {"doubtful": 0, "refuted": 1}
    assert not order.happens_before(3, 1)
    elsewhere = build_events(table_of(spans.replace("b[server]@x", "b[server]@y")))
    assert elsewhere.left_out == {"doubtful": 0, "refuted": 0}
    assert elsewhere.happens_before(3, 1)


def test_points_that_do_not_exist_are_the_callers_mistake():
    order = build_events(table_of("a@x 0-5"))
    assert order.happens_before(0, 1)
    assert order.concurrent(0, 0) is False
    for ask in (order.happens_before, order.concurrent):
        with pytest.raises(UsageError, match="no points 0 and 2"):
            ask(0, 2)
    with pytest.raises(UsageError, match="no such point"):
        order.past([7])
    with pytest.raises(UsageError, match="no builder makes temporal"):
        build_events(order.identity, relations={Relation.TEMPORAL})
    with pytest.raises(LimitError, match="closure of 2 points"):
        order.closure(bytes_max=1)


def test_a_cut_without_a_cause_is_not_consistent():
    order = build_events(table_of("a@x 0-9; b@y 2-5 <a"))
    cut = order.cut(2)
    assert cut.tolist() == [True, False, True, False]
    cut[0] = False
    assert not order.is_consistent(cut)


@pytest.mark.parametrize("builder", [build, build_events])
def test_building_an_order_can_be_traced(builder):
    exporter = InMemorySpanExporter()
    provider = TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    table = table_of("a@x 0-9; b@y 2-5 <a")
    order = builder(table, tracer=provider.get_tracer("t"))
    (span,) = exporter.get_finished_spans()
    told = dict(span.attributes)
    assert span.name == "build_hb_graph"
    assert told.pop("duration_us") >= 0
    edges = {f"edges.{kind}": n for kind, n in order.counts().items()}
    assert told == {"spans": 2, **edges}
    assert builder(table).counts() == order.counts()


# -- vector clocks that were recorded


@pytest.mark.integration
@pytest.mark.compiled
@pytest.mark.parametrize("file", LOGS)
def test_logs_are_ordered_as_their_clocks_say_on_every_pair(file):
    order = build_events(spanproof.read(path_of(file), log_regex=regex_of(file)))
    rows = known_of(file, "golden.csv")
    found = order.statistics()
    assert len(found) == len(rows)
    for row, shape in zip(rows, found, strict=True):
        assert [
            shape.points, shape.processes, shape.ordered_pairs, shape.concurrent_pairs,
            shape.reduction_edges, shape.height,
        ] == [
            int(row[name])
            for name in (
                "events", "hosts", "hb_pairs", "concurrent_pairs", "reduction_edges", "height"
            )
        ]  # fmt: skip
    assert np.array_equal(
        order.happens_before(*np.indices((len(order.points),) * 2)), _by_clocks(order)
    )


def test_what_trackers_record_is_ordered_across_traces(tmp_path):
    """Three nodes, each operation a trace of its own: only the clocks join them."""
    exporter = InMemorySpanExporter()
    provider = TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    a, b, c = (CausalConsistencyTracker(node, provider.get_tracer("t")) for node in "abc")
    with a.trace_operation("ask"):
        stamp = a.carry()
    with c.trace_operation("sleep"):
        pass
    with b.receive_operation(stamp, "answer"):
        pass
    with a.trace_operation("go on"):
        pass
    file = tmp_path / "spans.json"
    file.write_text(json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": [
        otlp(span) for span in exporter.get_finished_spans()
    ]}]}]}))  # fmt: skip
    order = build_events(spanproof.read(file))
    ask, sleep, answer, on = order.points.start.tolist()
    (sent,) = order.points.event.tolist()
    assert order.identity.n_traces == 4
    assert order.happens_before([ask, sent, ask], [answer, answer, on]).all()
    assert order.concurrent([sleep, sleep, answer], [ask, answer, on]).all()


def otlp(span: ReadableSpan) -> dict[str, object]:
    def told(attributes) -> list[dict[str, object]]:
        return [{"key": k, "value": {"stringValue": str(v)}} for k, v in attributes.items()]

    return {
        "traceId": f"{span.context.trace_id:032x}",
        "spanId": f"{span.context.span_id:016x}",
        "name": span.name,
        "startTimeUnixNano": str(span.start_time),
        "endTimeUnixNano": str(span.end_time),
        "attributes": told(span.attributes),
        "events": [
            {"name": e.name, "timeUnixNano": str(e.timestamp), "attributes": told(e.attributes)}
            for e in span.events
        ],
    }


def _by_clocks(order: EventOrder) -> np.ndarray:
    """bool[p, p]: whether one whole vector is less than the other, within an execution."""
    texts = order.identity.table.attribute("spans", "vector_clock")
    clocks = [json.loads(text) for text in texts]
    hosts = sorted({host for clock in clocks for host in clock})
    vectors = np.array([[clock.get(host, 0) for host in hosts] for clock in clocks])
    no_greater = np.ones((len(clocks),) * 2, np.bool_)
    for column in vectors.T:
        no_greater &= column[:, None] <= column
    trace = order.identity.trace
    return no_greater & ~no_greater.T & (trace[:, None] == trace)

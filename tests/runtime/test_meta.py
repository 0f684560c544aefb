"""A tracer traced by a tracer: nothing is lost, nothing is traced for ever, and what it costs."""

from __future__ import annotations

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry import trace
from opentelemetry.sdk.trace import SpanProcessor, TracerProvider
from opentelemetry.trace import Link, SpanContext, SpanKind, StatusCode, TraceFlags, TraceState
from tests.support.properties import examples

from spanproof import TraceError, UsageError
from spanproof.order import build
from spanproof.runtime.meta import meta_trace, replay
from spanproof.runtime.meta.costs import costs
from spanproof.runtime.recorder import Recorder
from spanproof.vocabulary import meta as names

SHOP, OBSERVER = {"service.name": "shop"}, {"service.name": "observer"}
ELSEWHERE = SpanContext(
    7, 9, is_remote=True, trace_flags=TraceFlags(1), trace_state=TraceState([("a", "b")])
)

VALUES = st.one_of(
    st.none(),
    st.booleans(),
    st.integers(-(2**70), 2**70),
    st.floats(),
    st.text(max_size=5),
    st.binary(max_size=5),
    st.lists(st.integers(0, 9), max_size=3),
    st.dictionaries(st.text(max_size=3), st.integers(0, 9), max_size=2),
)
ATTRIBUTES = st.dictionaries(st.text(max_size=5), VALUES, max_size=4)
TEXTS = st.text(max_size=6)
TIMES = st.one_of(st.none(), st.integers(0, 2**63 - 1))
OPERATIONS = st.one_of(
    st.tuples(st.just("start"), TEXTS, ATTRIBUTES, st.sampled_from(SpanKind), TIMES),
    st.tuples(st.just("linked"), TEXTS, ATTRIBUTES),
    st.tuples(st.just("remote"), TEXTS),
    st.tuples(st.just("set_attribute"), TEXTS, VALUES),
    st.tuples(st.just("set_attributes"), ATTRIBUTES),
    st.tuples(st.just("add_event"), TEXTS, ATTRIBUTES, TIMES),
    st.tuples(st.just("set_status"), st.sampled_from(StatusCode), TEXTS),
    st.tuples(st.just("update_name"), TEXTS),
    st.tuples(st.just("record_exception"), TEXTS, ATTRIBUTES),
    st.tuples(st.just("end"), TIMES),
)


def act(tracer, operations):
    """Do them with a tracer: each on one of the spans so far, new ones below one of them."""
    spans = []
    for which, (what, *arguments) in operations:
        at = spans[which % len(spans)] if spans else None
        here = trace.set_span_in_context(at, trace.Context()) if at else trace.Context()
        if what == "start":
            name, attributes, kind, time = arguments
            spans.append(tracer.start_span(name, here, kind, attributes, start_time=time))
        elif what == "linked":
            links = [Link(ELSEWHERE, arguments[1])]
            spans.append(tracer.start_span(arguments[0], here, links=links))
        elif what == "remote":
            above = trace.set_span_in_context(trace.NonRecordingSpan(ELSEWHERE), trace.Context())
            spans.append(tracer.start_span(arguments[0], above))
        elif at and what == "record_exception":
            at.record_exception(ValueError(arguments[0]), arguments[1])
        elif at:
            getattr(at, what)(*arguments)


def level(table, k):
    """The spans of one level alone."""
    levels = table.attribute("spans", names.LEVEL)
    return table.keep(np.array([own == k for own in levels], np.bool_))


@pytest.mark.integration
@given(st.lists(st.tuples(st.integers(0, 5), OPERATIONS), max_size=12), st.integers(1, 3))
@examples(60)
def test_every_level_can_be_rebuilt_from_the_next(operations, depth):
    shop, observer = Recorder(SHOP), Recorder(OBSERVER)
    act(meta_trace(shop.get_tracer("s"), observer.get_tracer("o"), depth=depth), operations)
    told = observer.table()
    assert replay(told, resource=SHOP, scope="s").equals(shop.table())
    for k in range(1, depth):
        again = replay(told, level=k + 1, resource=OBSERVER, scope="o")
        assert again.equals(level(told, k))
        assert len(level(told, k + 1)) == 2 * len(level(told, k))


def order(tracer):
    """A program that fails within two spans of three."""
    with tracer.start_as_current_span("order", attributes={"n": 1}):
        with tracer.start_as_current_span("pay", record_exception=False) as span:
            assert trace.get_current_span() is span
            assert span.is_recording()
        with tracer.start_span("ship"):
            raise KeyError("gone")


def test_what_is_traced_is_what_would_have_been():
    plain, wrapped = Recorder(SHOP), Recorder(SHOP)
    observed = meta_trace(wrapped.get_tracer("s"), Recorder().get_tracer(""))
    for tracer in (plain.get_tracer("s"), observed):
        with pytest.raises(KeyError):
            order(tracer)
        tracer.start_as_current_span("called")(lambda: None)()
    one, other = plain.table(), wrapped.table()
    for column in ("name", "kind", "status_code", "status_message", "flags"):
        assert one.spans.column(column).equals(other.spans.column(column)), column
    assert one.events.column("name").equals(other.events.column("name"))
    assert build(one).identity.parent.tolist() == build(other).identity.parent.tolist()


class Busy(SpanProcessor):
    """Something of the outer side that traces with the wrapped tracer whenever a span starts."""

    tracer = None

    def on_start(self, _span, parent_context=None):  # noqa: ARG002 - the SDK names it
        if self.tracer:
            self.tracer.start_span("on the side").end()


@pytest.mark.parametrize("depth", [1, 2])
def test_what_writes_a_trace_down_is_not_written_down(depth):
    busy, provider, shop = Busy(), TracerProvider(), Recorder()
    provider.add_span_processor(busy)
    busy.tracer = meta_trace(shop.get_tracer(""), provider.get_tracer("o"), depth=depth)
    busy.tracer.start_span("order").end()
    told = shop.table().spans.column("name").to_pylist()
    assert told.count("order") == 1
    assert told.count("on the side") == {1: 2, 2: 2 + 4}[depth]


def test_a_tracer_may_trace_itself():
    recorder = Recorder()
    tracer = recorder.get_tracer("")
    meta_trace(tracer, tracer).start_span("order").end()
    assert recorder.table().spans.column("name").to_pylist() == ["order", "start_span", "end_span"]


def test_the_budget_is_kept_and_told():
    shop, observer = Recorder(), Recorder()
    tracer = meta_trace(shop.get_tracer(""), observer.get_tracer(""), depth=2, spans_max=10)
    for _ in range(20):
        tracer.start_span("order").end()
    told = observer.table()
    assert len(shop.table()) == 20
    assert len(told) == 10
    assert told.attribute("spans", names.SPENT).count(True) == 1
    with pytest.raises(TraceError, match=r"level \d, operation \d+: the limit on spans"):
        replay(told, level=told.attribute("spans", names.LEVEL)[-1])


def test_what_is_not_whole_is_not_rebuilt():
    shop, observer = Recorder(), Recorder()
    tracer = meta_trace(shop.get_tracer(""), observer.get_tracer(""))
    tracer.start_span("order").end()
    with pytest.raises(TraceError, match="operation 1 is missing"):
        replay(observer.table().keep(np.array([False, True])))
    tracer.start_span("many", attributes={str(i): i for i in range(120)})
    with pytest.raises(TraceError, match="operation 3: some of its attributes were left out"):
        replay(observer.table())


def test_a_depth_is_bounded():
    for depth in (0, 11):
        with pytest.raises(UsageError, match=f"a depth of {depth}"):
            meta_trace(trace.NoOpTracer(), depth=depth)


@pytest.mark.integration
def test_each_level_writes_what_it_is_said_to():
    assert [(cost.level, cost.spans) for cost in costs(3, 2)] == [(0, 1), (1, 3), (2, 6), (3, 12)]


def test_a_depth_that_is_too_much_is_refused_before_anything_is_measured():
    with pytest.raises(UsageError, match="a depth of 11"):
        costs(11)

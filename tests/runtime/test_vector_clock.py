"""Vector clocks: the laws of the value, its texts, its way through headers, live tracking."""

from __future__ import annotations

import asyncio
import contextlib
import copy
import json
import os
import pickle
import subprocess
import sys
import threading
from email.message import Message
from urllib.parse import quote, quote_plus, unquote

import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from opentelemetry import baggage, context, propagate, trace
from opentelemetry.baggage.propagation import W3CBaggagePropagator
from opentelemetry.propagators.composite import CompositePropagator
from opentelemetry.propagators.textmap import TextMapPropagator
from opentelemetry.sdk.trace import ReadableSpan, TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator
from tests.oracles import causal_delivery as oracle
from tests.support.properties import examples

from spanproof.errors import LimitError, SpanproofError, TraceError, UsageError
from spanproof.findings import Verdict
from spanproof.runtime import (
    CausalConsistencyTracker,
    Missing,
    Stamp,
    VectorClock,
    VectorClockPropagator,
)
from spanproof.runtime.delivery import GAPS_MAX, CausalProcess, _Numbers
from spanproof.runtime.propagation import DROPPED, clock_of, stamp_of, with_clock, with_stamp
from spanproof.runtime.vector_clock import LamportClock
from spanproof.vocabulary.clock_text import COUNT_MAX, NODES_MAX

MAX = 2**63 - 1
COUNTS = st.integers(0, 3) | st.sampled_from([MAX - 1, MAX])
NAMES = st.sampled_from("abcd")
ODD_NAMES = st.text(st.characters(exclude_categories=["Cs"]), min_size=1, max_size=8) | (
    st.sampled_from(["a=b;c", "%3B", "a b", " a ", "a+b", 'é,\\"', "a%2", ">", "\n", "=1;x"])
)
CLOCKS = st.dictionaries(NAMES, COUNTS).map(VectorClock)
ODD_CLOCKS = st.dictionaries(ODD_NAMES, COUNTS, max_size=6).map(VectorClock)


# -- the value


@given(CLOCKS, CLOCKS, CLOCKS)
def test_merge_is_the_join(a, b, c):
    assert a.merge(b) == b.merge(a)
    assert a.merge(b).merge(c) == a.merge(b.merge(c))
    assert a.merge(a) == a
    assert a <= a.merge(b) >= b
    assert a.merge(b) == VectorClock({n: max(a[n], b[n]) for n in "abcd"})
    assert (a <= c and b <= c) == (a.merge(b) <= c)  # the least of all upper bounds


@given(CLOCKS, CLOCKS, CLOCKS)
def test_happens_before_is_a_strict_partial_order(a, b, c):
    assert not a.happens_before(a)
    assert not (a.happens_before(b) and b.happens_before(a))
    assert not (a.happens_before(b) and b.happens_before(c)) or a.happens_before(c)
    assert a.happens_before(b) == (all(a[n] <= b[n] for n in "abcd") and a != b)


@given(CLOCKS, CLOCKS)
def test_exactly_one_of_less_greater_equal_concurrent(a, b):
    assert [a < b, a > b, a == b, a.concurrent(b)].count(True) == 1
    assert a.happens_before(b) == (a < b)
    assert a.concurrent(b) == b.concurrent(a)
    assert (a <= b) == (a < b or a == b)
    assert (a >= b) == (b <= a)
    if a == b:
        assert hash(a) == hash(b)


@given(CLOCKS, NAMES)
def test_a_tick_raises_one_count_by_one(a, node):
    if a[node] == MAX:
        with pytest.raises(LimitError, match="at its end"):
            a.tick(node)
        return
    ticked = a.tick(node)
    assert a.happens_before(ticked)
    assert {n: ticked[n] - a[n] for n in "abcd"} == {n: int(n == node) for n in "abcd"}


def test_zeros_are_absent_and_the_clock_never_changes():
    counts = {"b": 2, "a": 0}
    clock = VectorClock(counts)
    assert clock == VectorClock({"b": 2}) != VectorClock({"b": 3})
    assert hash(clock) == hash(VectorClock({"b": 2}))
    counts["b"] = 7
    clock.counts()["b"] = 7
    assert (clock["b"], clock["a"], len(clock), "a" in clock, list(clock)) == (
        2,
        0,
        1,
        False,
        ["b"],
    )
    before = clock
    assert clock.tick("a").merge(VectorClock({"c": 1})).counts() == {"a": 1, "b": 2, "c": 1}
    assert before.counts() == {"b": 2}
    assert VectorClock() == VectorClock({}) <= clock
    assert (clock == {"b": 2}) is False
    with pytest.raises(TypeError):
        assert clock < {"b": 3}


@given(ODD_CLOCKS)
def test_a_clock_survives_its_texts(clock):
    told = clock.to_json()
    assert VectorClock.from_json(told) == clock
    assert VectorClock.from_json(told.encode()) == clock
    members = json.loads(told)
    assert list(members) == sorted(members)
    assert members == clock.counts()
    value = clock.to_baggage()
    assert value is not None
    assert all(c.isalnum() or c in "-._~%" for c in value)
    assert value.isascii()
    assert VectorClock.from_baggage(value) == clock
    assert pickle.loads(pickle.dumps(clock)) == copy.deepcopy(clock) == clock
    assert eval(repr(clock)) == clock


@given(ODD_CLOCKS)
def test_carriers_that_take_spaces_for_plus_signs_do_no_harm(clock):
    text = unquote(clock.to_baggage())
    assert not set(text) & set('+, \t\n"\\')
    for again in (quote_plus(text), quote(text, safe="+=/:@!$&'()*")):
        assert VectorClock.from_baggage(again) == clock


def test_the_texts_are_those_of_the_documentation():
    clock = VectorClock({"web": 3, "db": 1, "cache": 0})
    assert clock.to_json() == '{"db":1,"web":3}'
    assert clock.to_baggage() == "db%3D1%3Bweb%3D3"
    assert VectorClock().to_json() == "{}"
    assert VectorClock.from_baggage("") == VectorClock()
    # What a carrier may leave as it is, and what it may decode once more than we encode.
    assert VectorClock.from_baggage("db=1%3Bweb=3") == clock
    assert VectorClock.from_baggage("db=1;web=3") == clock


@pytest.mark.integration
@pytest.mark.parametrize(
    "text",
    [
        "", "nothing", "[]", "3", "null", '"a"', '{"a":-1}', '{"a":1.0}', '{"a":true}', '{"a":"1"}',
        '{"a":null}', '{"a":{}}', '{"":1}', '{"a":1,"a":2}', '{"a":9223372036854775808}',
        '{"a":NaN}', '{"a":Infinity}', '{"a":1', '{"\\ud800":1}', "[" * 100_000, '{"a":' * 100_000,
        '{"a":' + "9" * 5000 + "}", '{"' + "n" * 1025 + '":1}', b"\xff", b'{"\xff":1}',
        '{"a":[{"a":1}]}', '{"a":1e3}',
    ],
)  # fmt: skip
def test_what_is_no_clock_is_an_error_of_the_input(text):
    with pytest.raises(TraceError) as caught:
        VectorClock.from_json(text)
    assert len(str(caught.value)) < 500


@pytest.mark.parametrize(
    "value",
    ["a", "a=", "=1", "a=1;", ";", "a=-1", "a=+1", "a=1;a=2", "a=%31x", "%ff=1", "a=1,b=2",
     "a=9223372036854775808", "a=" + "9" * 400, "a=1=2", "%61%3D%C3", "a=\u0661"],
)  # fmt: skip
def test_what_is_no_clock_in_baggage_is_an_error(value):
    with pytest.raises(TraceError):
        VectorClock.from_baggage(value)


@given(st.text(max_size=60) | st.binary(max_size=60))
def test_garbage_gives_a_clock_or_an_error_of_ours(text):
    with contextlib.suppress(TraceError):
        assert isinstance(VectorClock.from_json(text), VectorClock)
    with contextlib.suppress(TraceError):
        if isinstance(text, str):
            assert isinstance(VectorClock.from_baggage(text), VectorClock)


@pytest.mark.parametrize(
    "counts", [{"a": -1}, {"a": 1.0}, {"a": True}, {"": 1}, {1: 1}, {"a": 2**63}, {"\ud800": 1}]
)
def test_a_callers_mistake_is_a_usage_error(counts):
    with pytest.raises(UsageError):
        VectorClock(counts)


def test_clocks_are_bounded():
    full = VectorClock({f"n{i}": 1 for i in range(NODES_MAX)})
    assert len(full.tick("n0")) == NODES_MAX
    with pytest.raises(LimitError):
        full.tick("one more")
    with pytest.raises(LimitError):
        full.merge(VectorClock({"one more": 1}))
    with pytest.raises(LimitError):
        VectorClock({f"n{i}": 1 for i in range(NODES_MAX + 1)})
    with pytest.raises(LimitError):
        VectorClock.from_json(" " * 2**20 + "{}")
    assert full.to_baggage() is None
    assert COUNT_MAX == MAX


def test_a_member_travels_up_to_4096_bytes():
    names = ["a" * 1014, "b" * 1014, "c" * 1015, "d" * 1015]
    clock = VectorClock(dict.fromkeys(names, 9))
    value = clock.to_baggage()
    assert value is not None
    assert len("spanproof-vc=" + value) == 4096
    assert VectorClock.from_baggage(value) == clock
    assert clock.tick(names[0]).to_baggage() is None  # 10 has a digit more


def test_lamport_clocks_rise():
    clock = LamportClock()
    assert clock.tick() == LamportClock(1)
    assert LamportClock(3).receive(LamportClock(7)) == LamportClock(8)
    assert LamportClock(7).receive(LamportClock(3)) == LamportClock(8)
    assert LamportClock(1) < LamportClock(2)
    assert LamportClock(3).merge(LamportClock(7)) == LamportClock(7)
    with pytest.raises(LimitError):
        LamportClock(MAX).tick()
    for wrong in (-1, 1.5, True, "1", 2**63):
        with pytest.raises(UsageError):
            LamportClock(wrong)


# -- runs, against the definitions


@st.composite
def runs(draw) -> list[oracle.Event]:
    """Up to 25 events of three processes; a message may come late, or twice, or never."""
    run: list[oracle.Event] = []
    for _ in range(draw(st.integers(1, 25))):
        me = draw(st.sampled_from("abc"))
        sends = [i for i, e in enumerate(run) if e.to in (me, oracle.EVERYONE) and e.process != me]
        kinds = ["own", "one", "all", *(["get"] * 3 if sends else [])]
        match draw(st.sampled_from(kinds)):
            case "own":
                run.append(oracle.Event(me))
            case "one":
                run.append(oracle.Event(me, to=draw(st.sampled_from(sorted({*"abc"} - {me})))))
            case "all":
                run.append(oracle.Event(me, to=oracle.EVERYONE))
            case _:
                run.append(oracle.Event(me, sent_at=draw(st.sampled_from(sends))))
    return run


def played(run):
    """The records of the run's events, as processes make them."""
    processes = {name: CausalProcess(name) for name in "abc"}
    records = []
    for event in run:
        process = processes[event.process]
        if event.to is not None:
            records.append(process.send(to=event.to))
        elif event.sent_at is not None:
            records.append(process.receive("get", records[event.sent_at].stamp))
        else:
            records.append(process.operate("own"))
    return records


@given(runs())
@examples(200)
def test_clocks_order_exactly_what_happened_before(run):
    records = played(run)
    for j in range(len(run)):
        before = oracle.past(run, j)
        for i in range(len(run)):
            assert records[i].clock.happens_before(records[j].clock) == (i in before)


@given(runs())
@examples(300)
def test_deliveries_are_judged_as_defined(run):
    records = played(run)
    for at, event in enumerate(run):
        if event.sent_at is None:
            continue
        delivery = records[at].delivery
        wanted = {
            (run[i].process, run[i].to, oracle.number(run, i)) for i in oracle.missing(run, at)
        }
        told = {(m.sender, m.to, n) for m in delivery.missing for n in range(m.first, m.last + 1)}
        assert told == wanted
        assert delivery.n_missing == len(wanted)
        assert delivery.verdict is (Verdict.VIOLATED if wanted else Verdict.HOLDS)
        mine = [e for e in run[:at] if e.process == event.process and e.sent_at is not None]
        assert delivery.duplicate == any(e.sent_at == event.sent_at for e in mine)
        overtaken = any(event.sent_at in oracle.past(run, e.sent_at) for e in mine)
        assert delivery.late == (overtaken and not delivery.duplicate)


@given(runs())
def test_a_receipt_has_the_join_and_one_tick_more(run):
    for event, record in zip(run, played(run), strict=True):
        if record.kind == "receive":
            assert record.merged is not None
            assert record.merged.tick(event.process) == record.clock
            assert record.remote <= record.merged


def test_the_textbooks_broadcast():
    # Birman, Schiper, Stephenson 1991, figure 5: the answer overtakes the question at p3.
    p1, p2, p3 = (CausalProcess(name) for name in ("p1", "p2", "p3"))
    question = p1.send("ask").stamp
    p2.receive("hear", question)
    answer = p2.send("answer").stamp
    early = p3.receive("hear", answer).delivery
    assert early.verdict is Verdict.VIOLATED
    assert early.missing == (Missing("p1", "*", 1, 1),)
    late = p3.receive("hear", question).delivery
    assert (late.verdict, late.late, late.duplicate) == (Verdict.HOLDS, True, False)
    again = p3.receive("hear", question).delivery
    assert (again.verdict, again.late, again.duplicate) == (Verdict.HOLDS, False, True)
    assert p3.receive("hear", p2.send("more").stamp).delivery.verdict is Verdict.HOLDS


def test_operations_and_messages_to_others_are_never_missed():
    a, b = CausalProcess("a"), CausalProcess("b")
    for _ in range(5):
        a.operate("own")
        a.send(to="c")
    assert b.receive("get", a.send(to="b").stamp).delivery.verdict is Verdict.HOLDS


def test_groups_and_those_who_join_late():
    a = CausalProcess("a")
    before = [a.send(to="prices").stamp for _ in range(3)]
    outside, inside, late = (
        CausalProcess("b"),
        CausalProcess("c", groups=["prices"]),
        CausalProcess("d", groups=["prices"]),
    )
    assert outside.receive("get", before[2]).delivery.verdict is Verdict.UNKNOWN
    assert inside.receive("get", before[2]).delivery.missing == (Missing("a", "prices", 1, 2),)
    late.join(before[1])
    assert late.receive("get", before[2]).delivery.verdict is Verdict.HOLDS


def test_a_bare_clock_decides_nothing_about_delivery():
    a, b = CausalProcess("a"), CausalProcess("b")
    delivery = b.receive("get", a.operate("own").clock).delivery
    assert delivery.verdict is Verdict.UNKNOWN
    assert "stamp" in delivery.lacking
    own = b.receive("get", b.send().stamp).delivery
    assert own.verdict is Verdict.UNKNOWN


@given(st.lists(st.integers(1, 30) | st.tuples(st.integers(1, 30)), max_size=30))
def test_sets_of_numbers(steps):
    numbers, plain = _Numbers(), set()
    for step in steps:
        if isinstance(step, tuple):
            numbers.add_up_to(step[0])
            plain |= set(range(1, step[0] + 1))
        else:
            numbers.add(step)
            plain.add(step)
        assert [n for n in range(1, 40) if n in numbers] == sorted(plain)
        for upto in (0, 7, 33):
            gaps = {n for first, last in numbers.gaps(upto) for n in range(first, last + 1)}
            assert gaps == set(range(1, upto + 1)) - plain
        assert all(b > a + 1 for a, b in zip(numbers.lasts, numbers.firsts[1:], strict=False))


def test_a_liars_numbers_take_no_room():
    me, numbers = CausalProcess("me"), _Numbers()
    for i in range(3 * GAPS_MAX):
        numbers.add(2 * i + 2)
    assert len(numbers.firsts) == len(numbers.lasts) == GAPS_MAX
    assert 6 * GAPS_MAX in numbers
    sent = VectorClock({"liar>*": MAX, "x>me": MAX, "odd": 3, ">": 2})
    delivery = me.receive(
        "get", Stamp(sender="liar", to="*", clock=VectorClock({"liar": 1}), sent=sent)
    ).delivery
    assert delivery.n_missing == MAX - 1 + MAX
    for wrong in ("a>b", "", 3, "n" * 1025):
        with pytest.raises(UsageError):
            CausalProcess(wrong)


# -- the way through headers


@pytest.fixture
def spans():
    exporter = InMemorySpanExporter()
    provider = TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    return provider.get_tracer("test"), exporter


def named(spans, name) -> list[ReadableSpan]:
    return [span for span in spans.get_finished_spans() if span.name == name]


ORDERS = [
    [W3CBaggagePropagator, VectorClockPropagator],
    [VectorClockPropagator, W3CBaggagePropagator],
]


@pytest.mark.parametrize("kinds", ORDERS)
@given(
    clock=ODD_CLOCKS, other=st.text(st.characters(categories=["L", "Nd"]), min_size=1, max_size=5)
)
def test_clock_and_baggage_of_others_travel_together(kinds, clock, other):
    both = CompositePropagator([TraceContextTextMapPropagator(), *(kind() for kind in kinds)])
    headers: dict[str, str] = {}
    sent = with_clock(clock, baggage.set_baggage("user", other, context.Context()))
    both.inject(headers, sent)
    got = both.extract(headers, context.Context())
    assert clock_of(got) == (clock if len(clock) else None)
    assert baggage.get_baggage("user", got) == other
    assert headers["baggage"].count("spanproof-vc=") == (len(clock) > 0)
    # Another hop, through a service that only knows the standard propagator.
    further: dict[str, str] = {}
    W3CBaggagePropagator().inject(
        further, W3CBaggagePropagator().extract(headers, context.Context())
    )
    assert clock_of(both.extract(further, context.Context())) == clock_of(got)
    alone = W3CBaggagePropagator().extract(headers, context.Context())
    assert clock_of(alone) == clock_of(got)


def test_it_is_a_propagator():
    propagator = VectorClockPropagator()
    assert isinstance(propagator, TextMapPropagator)
    assert propagator.fields == {"baggage"}
    empty: dict[str, str] = {}
    propagator.inject(empty, context.Context())
    assert empty == {}
    propagator.inject(empty, with_clock(VectorClock(), context.Context()))
    assert empty == {}


def test_members_set_before_stay_and_an_old_clock_goes():
    headers = {"baggage": "a=1;secret, spanproof-vc=x%3D9 ,b=%20, spanproof-sent=zzz"}
    VectorClockPropagator().inject(headers, with_clock(VectorClock({"x": 10}), context.Context()))
    assert headers["baggage"] == "a=1;secret,b=%20,spanproof-vc=x%3D10"


def test_baggage_that_nobody_sends_stays_at_home():
    headers: dict[str, str] = {}
    within = with_clock(VectorClock({"x": 1}), baggage.set_baggage("user", "ann"))
    VectorClockPropagator().inject(headers, within)
    assert headers == {"baggage": "spanproof-vc=x%3D1"}


def test_requests_to_several_services_claim_nothing_about_delivery():
    web, *others = (CausalConsistencyTracker(node) for node in ("web", "db", "cache"))
    propagator = VectorClockPropagator(web.tick)
    for sent, service in enumerate(others * 2, 1):
        headers: dict[str, str] = {}
        propagator.inject(headers)
        with service.receive_operation(headers) as record:
            assert record.remote == VectorClock({"web": sent})
            assert record.delivery.verdict is Verdict.UNKNOWN


def test_a_header_is_found_under_its_name_in_any_case():
    message = Message()
    message["Baggage"] = "user=ann"
    message["BAGGAGE"] = "spanproof-vc=web%3D3"
    for headers in (message, {"Baggage": "spanproof-vc=web%3D3"}):
        with CausalConsistencyTracker("db").receive_operation(headers) as record:
            assert record.clock == VectorClock({"db": 1, "web": 3})


def test_a_stamp_travels_whole():
    a = CausalProcess("web server; 1")
    a.send(to="db")
    stamp = a.send(to="db").stamp
    headers: dict[str, str] = {}
    VectorClockPropagator().inject(headers, with_stamp(stamp, context.Context()))
    got = VectorClockPropagator().extract(headers, context.Context())
    assert stamp_of(got) == stamp
    assert clock_of(got) == stamp.clock
    plain = W3CBaggagePropagator().extract(headers, context.Context())
    assert stamp_of(plain) == stamp
    assert stamp_of(with_clock(stamp.clock, got)) is None  # the stamp was another message's


@pytest.mark.integration
@pytest.mark.parametrize(
    "carrier",
    [
        {}, {"baggage": ""}, {"baggage": ";;,,=,"}, {"baggage": "spanproof-vc"}, {"baggage": None},
        {"baggage": "spanproof-vc=%ff"}, {"baggage": "spanproof-vc=a%3D1%3Ba%3D2"}, {"baggage": 7},
        {"baggage": ["x", None, 3]}, None, 5, "text", {"baggage": "spanproof-vc=" + "a" * 100_000},
        {"baggage": "spanproof-vc=\ud800"}, {"baggage": b"spanproof-vc=a%3D1"}, {"baggage": {}},
        {"baggage": "spanproof-sent=a"}, {"baggage": "spanproof-vc=a%3D99999999999999999999"},
    ],
)  # fmt: skip
def test_garbage_in_headers_is_no_clock(carrier):
    before = context.set_value("kept", 1, context.Context())
    got = VectorClockPropagator().extract(carrier, before)
    assert clock_of(got) is None
    assert stamp_of(got) is None
    assert context.get_value("kept", got) == 1


@given(st.text(max_size=80))
@example("spanproof-vc=a%3D1,spanproof-sent=b")
def test_no_header_raises(told):
    for header in (told, f"spanproof-vc={told}", f"spanproof-vc=a%3D1,spanproof-sent={told}"):
        got = VectorClockPropagator().extract({"baggage": header}, context.Context())
        assert clock_of(got) is None or isinstance(clock_of(got), VectorClock)
        assert stamp_of(got) is None or isinstance(stamp_of(got), Stamp)


def test_the_first_of_several_headers_is_read_and_properties_are_not():
    headers = {"baggage": ["a=1", "spanproof-vc = web%3D2 ;ttl=3", "spanproof-vc=web%3D1"]}
    got = VectorClockPropagator().extract(headers, context.Context())
    assert clock_of(got) == VectorClock({"web": 2})


def test_a_clock_too_long_stays_at_home_and_says_so(spans):
    tracer, exporter = spans
    long = VectorClock({f"node-{i:04}": 1 for i in range(400)})
    short = VectorClock({"a": 1})
    full = {"baggage": ",".join(f"k{i}={'v' * 4000}" for i in range(2)) + ",x=" + "y" * 170}
    whole = dict(full)
    with tracer.start_as_current_span("sends"):
        headers: dict[str, str] = {"baggage": "a=1,spanproof-vc=old%3D1"}
        VectorClockPropagator().inject(headers, with_clock(long))
        VectorClockPropagator().inject(full, with_clock(short))
        W3CBaggagePropagator().inject(headers_of_w3c := {}, with_clock(long))
    assert headers == {"baggage": "a=1"}
    assert headers_of_w3c == {}
    assert full == whole
    events = named(exporter, "sends")[0].events
    assert [event.name for event in events] == [DROPPED, DROPPED]
    assert events[0].attributes["spanproof.baggage.member_bytes"] > 4096
    assert events[1].attributes["spanproof.baggage.header_bytes"] > 8192
    assert {event.attributes["spanproof.baggage.key"] for event in events} == {"spanproof-vc"}


@pytest.mark.integration
def test_clocks_are_tracked_without_loading_opentelemetry():
    code = """
import sys
from spanproof.runtime import CausalConsistencyTracker, VectorClock
tracker = CausalConsistencyTracker("a")
with tracker.trace_operation("work"):
    stamp = tracker.carry("b")
other = CausalConsistencyTracker("b")
with other.receive_operation(stamp) as record:
    print(record.delivery.verdict, record.clock, "opentelemetry" in sys.modules)
"""
    told = subprocess.run(
        [sys.executable, "-c", code], capture_output=True, text=True, check=True, env=os.environ
    ).stdout
    assert told == "Verdict.HOLDS VectorClock({'a': 2, 'b': 1}) False\n"


# -- live


def test_the_spans_of_operations_and_receipts(spans):
    tracer, exporter = spans
    web, db = (CausalConsistencyTracker(node, tracer) for node in ("web", "db"))
    headers: dict[str, str] = {}
    with web.trace_operation("order", {"customer": 7}) as record:
        assert record.clock == VectorClock({"web": 1})
        propagate.inject(headers)
        VectorClockPropagator(lambda: web.carry("db")).inject(headers)
    with db.receive_operation(headers, "store") as got:
        assert got.delivery.verdict is Verdict.HOLDS
        assert db.clock == VectorClock({"web": 2, "db": 1})
    operation, receipt = (
        named(exporter, name)[0] for name in ("causal_operation", "receive_causal_operation")
    )
    assert dict(operation.attributes) == {
        "customer": 7,
        "spanproof.node": "web",
        "spanproof.operation": "order",
        "vector_clock": '{"web":1}',
    }
    assert [(e.name, dict(e.attributes)) for e in operation.events] == [
        (
            "spanproof.message.sent",
            {"vector_clock": '{"web":2}', "spanproof.message.destination": "db"},
        )
    ]
    assert dict(receipt.attributes) == {
        "spanproof.node": "db",
        "spanproof.operation": "store",
        "vector_clock": '{"db":1,"web":2}',
        "remote_clock": '{"web":2}',
        "merged_clock": '{"web":2}',
    }
    assert receipt.parent.span_id == operation.context.span_id
    assert receipt.events == ()
    assert receipt.kind == operation.kind == trace.SpanKind.INTERNAL
    assert clock_of() is None  # nothing is left in the context


def test_a_message_out_of_order_is_an_event_on_its_span(spans):
    tracer, exporter = spans
    a, b = CausalConsistencyTracker("a", tracer), CausalConsistencyTracker("b", tracer)
    stamps = [a.carry() for _ in range(14)]
    stamps = [a.carry(to) for to in ("b", "c", "b")]
    with b.receive_operation(stamps[2]) as record:
        assert record.delivery.verdict is Verdict.VIOLATED
    (receipt,) = named(exporter, "receive_causal_operation")
    (event,) = receipt.events
    assert event.name == "spanproof.causal_delivery.violated"
    assert event.attributes["spanproof.causal_delivery.missing"] == ("a>* 1 to 14", "a>b 1")
    assert event.attributes["spanproof.causal_delivery.missing_count"] == 15
    assert b.records == (record,)


def test_what_a_receipt_takes(spans):
    tracer, _exporter = spans
    b = CausalConsistencyTracker("b", tracer)
    clock = VectorClock({"a": 4})
    for message in (clock, with_clock(clock), {"baggage": "spanproof-vc=a%3D4"}):
        with b.receive_operation(message) as record:
            assert record.remote == clock
            assert record.delivery.verdict is Verdict.UNKNOWN
    with b.receive_operation({"other": "header"}) as record:
        assert record.remote == VectorClock()
    for wrong in (None, 7, "text"):
        with pytest.raises(UsageError), b.receive_operation(wrong):
            pass
    assert b.clock == VectorClock({"a": 4, "b": 4})


def test_an_error_in_the_block_is_the_callers(spans):
    tracer, exporter = spans
    a = CausalConsistencyTracker("a", tracer)
    with pytest.raises(ZeroDivisionError), a.trace_operation("divide"):
        _ = 1 / 0
    (span,) = named(exporter, "causal_operation")
    assert span.status.status_code is trace.StatusCode.ERROR
    assert clock_of() is None


def test_threads_share_a_tracker():
    before = sys.getswitchinterval()
    sys.setswitchinterval(1e-6)  # as many chances to come between as there can be
    try:
        share_a_tracker()
    finally:
        sys.setswitchinterval(before)


def test_the_clock_moves_under_the_lock_alone(monkeypatch):
    held = []
    tracker = CausalConsistencyTracker("a")
    for name in ("operate", "send", "receive", "join"):
        method = getattr(CausalProcess, name)

        def watched(process, *args, method=method, **options):
            held.append(tracker._lock.locked())
            return method(process, *args, **options)

        monkeypatch.setattr(CausalProcess, name, watched)
    with tracker.trace_operation("work"):
        assert not tracker._lock.locked()
    stamp = tracker.carry()
    tracker.join(stamp)
    with tracker.receive_operation(stamp):
        assert not tracker._lock.locked()
    assert held == [True] * 4


def share_a_tracker():
    tracker = CausalConsistencyTracker("a")
    begin = threading.Barrier(4)

    def work():
        begin.wait()
        for _ in range(200):
            with tracker.trace_operation("work"):
                tracker.carry()

    threads = [threading.Thread(target=work) for _ in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert tracker.clock == VectorClock({"a": 1600})
    assert [record.clock["a"] for record in tracker.records] == list(range(1, 1601))
    sent = [record.stamp.number for record in tracker.records if record.stamp]
    assert sent == list(range(1, 801))


def test_tasks_share_a_tracker_and_keep_their_contexts(spans):
    tracer, exporter = spans
    tracker = CausalConsistencyTracker("a", tracer)

    async def work(name: str) -> None:
        with tracker.trace_operation(name) as record:
            for _ in range(3):
                await asyncio.sleep(0)
                assert clock_of() == record.clock
            tracker.carry(name)

    async def all_of_it() -> None:
        await asyncio.gather(*(work(f"t{i}") for i in range(10)))

    asyncio.run(all_of_it())
    assert tracker.clock == VectorClock({"a": 20})
    for span in named(exporter, "causal_operation"):
        (event,) = span.events
        assert (
            event.attributes["spanproof.message.destination"]
            == span.attributes["spanproof.operation"]
        )


def test_every_error_is_ours_and_pickles():
    for build in (lambda: VectorClock({"a": -1}), lambda: VectorClock.from_json("x")):
        with pytest.raises(SpanproofError) as caught:
            build()
        assert str(pickle.loads(pickle.dumps(caught.value))) == str(caught.value)

"""The Recorder means by every call what the official SDK means, and keeps what it was given."""

from __future__ import annotations

import asyncio
import io
import json
import random
import threading
from collections.abc import Callable
from enum import Enum
from typing import Any

import pytest
from opentelemetry import trace
from opentelemetry.exporter.otlp.proto.common.trace_encoder import encode_spans
from opentelemetry.proto.trace.v1.trace_pb2 import Span, TracesData
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from opentelemetry.sdk.version import __version__ as sdk_version
from opentelemetry.trace import (
    Link,
    NonRecordingSpan,
    SpanContext,
    SpanKind,
    Status,
    StatusCode,
    TraceFlags,
    TraceState,
)
from packaging.version import Version

from spanproof.formats.otlp.json_writer import write_json_lines
from spanproof.formats.otlp.start_records_writer import starts_as_json
from spanproof.runtime import locks
from spanproof.runtime.recorder import Recorder, json_lines
from spanproof.runtime.recorder.operations import span_of

Program = Callable[[trace.Tracer], object]
REMOTE = SpanContext(
    7, 8, is_remote=True, trace_flags=TraceFlags(1), trace_state=TraceState([("k", "v")])
)
UNSAMPLED = SpanContext(7, 8, is_remote=True, trace_flags=TraceFlags(0))


def below(parent: SpanContext) -> Any:
    return trace.set_span_in_context(NonRecordingSpan(parent))


# -- the same program, recorded twice


def official(program: Program) -> TracesData:
    exporter = InMemorySpanExporter()
    provider = TracerProvider(resource=Resource({"service.name": "a"}), shutdown_on_exit=False)
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    program(provider.get_tracer("shop", "1.2", "https://example.org/1", {"scope": True}))
    request = encode_spans(exporter.get_finished_spans())
    return TracesData.FromString(request.SerializeToString())


def ours(program: Program) -> TracesData:
    recorder = Recorder({"service.name": "a"})
    program(recorder.get_tracer("shop", "1.2", "https://example.org/1", {"scope": True}))
    return TracesData.FromString(recorder.otlp())


def comparable(message: TracesData) -> TracesData:
    """In the order of names, ids numbered, times that nobody gave left out, no resource."""
    for group in message.resource_spans:
        group.ClearField("resource")
        for scope in group.scope_spans:
            spans = sorted(scope.spans, key=lambda span: span.name)
            numbers: dict[bytes, bytes] = {b"": b""}
            for span in spans:
                _settle(span, numbers)
            del scope.spans[:]
            scope.spans.extend(spans)
    return message


def _settle(span: Span, numbers: dict[bytes, bytes]) -> None:
    for part in (span, *span.links):
        for name in ("trace_id", "span_id", "parent_span_id"):
            if name in part.DESCRIPTOR.fields_by_name:
                raw = getattr(part, name)
                setattr(part, name, numbers.setdefault(raw, str(len(numbers)).encode()))
    for link in span.links:
        link.ClearField("trace_state")  # the SDK's encoder forgets it
    for event in span.events:
        event.time_unix_nano *= event.time_unix_nano < 10**9
    for name in ("start_time_unix_nano", "end_time_unix_nano"):
        setattr(span, name, getattr(span, name) * (getattr(span, name) < 10**9))


class Colour(str, Enum):  # noqa: UP042 - its text is not its value
    RED = "red"


class Odd:
    def __str__(self) -> str:
        return "odd"


def kinds(tracer: trace.Tracer) -> None:
    for i, kind in enumerate(SpanKind):
        tracer.start_span(f"{i}", kind=kind, start_time=i + 1).end(i + 5)


def values(tracer: trace.Tracer) -> None:
    changing = [1, 2]
    attributes = {
        "text": "ü", "empty": "", "yes": True, "no": False, "zero": 0, "int": -(2**63),
        "double": 2.5, "nan": float("nan"), "bytes": b"\x00\xff", "none": None, "list": changing,
        "mixed": (1, "a", None, 2.5, b"x", [True]), "map": {"a": {"b": [1]}, "": 1},
        "array": bytearray(b"ab"), "enum": Colour.RED, "odd": Odd(), "set": {1}, "": "no key",
    }  # fmt: skip
    span = tracer.start_span("a", attributes=attributes)
    changing.append(3)
    attributes["text"] = "changed"
    span.end()


def changes(tracer: trace.Tracer) -> None:
    span = tracer.start_span("a", attributes={"x": 1, "y": 2})
    span.set_attribute("x", 3)
    span.set_attributes({"z": [4], "y": "5"})
    span.set_attribute("", 1)
    span.set_attribute(7, 1)
    span.update_name("b")
    assert span.is_recording()
    span.end(9)
    assert not span.is_recording()
    span.end(10)
    span.set_attribute("late", 1)
    span.set_attributes({"late": 1})
    span.add_event("late")
    span.add_link(REMOTE)
    span.update_name("late")
    span.set_status(StatusCode.ERROR)


def events_and_links(tracer: trace.Tracer) -> None:
    links = [Link(SpanContext(3, 4, is_remote=False), {"l": [1]}), Link(REMOTE)]
    span = tracer.start_span("a", links=links)
    span.add_event("e", {"k": "v"}, 5)
    span.add_event("no attributes")
    span.add_link(span.get_span_context(), {"self": True})
    span.add_link(trace.INVALID_SPAN_CONTEXT)
    span.add_link(trace.INVALID_SPAN_CONTEXT, {"told": 1})
    span.end()


def statuses(tracer: trace.Tracer) -> None:
    unset, ok, error = StatusCode.UNSET, StatusCode.OK, StatusCode.ERROR
    given: list[list[tuple[Any, ...]]] = [
        [(unset,)], [(ok,)], [(error, "bad")], [(Status(error, "whole"),)],
        [(error,), (error, "why")], [(error, "a"), (error, "b")], [(error, "bad"), (unset,)],
        [(ok,), (error, "late")], [(error, "bad"), (ok,)],
    ]  # fmt: skip
    for i, calls in enumerate(given):
        span = tracer.start_span(f"{i}")
        for call in calls:
            span.set_status(*call)
        span.end()


def parents(tracer: trace.Tracer) -> None:
    with tracer.start_as_current_span("a") as a:
        assert trace.get_current_span() is a
        with tracer.start_as_current_span("b", attributes={"x": 1}, end_on_exit=False) as b:
            tracer.start_span("c").end()
            tracer.start_span("d", context=trace.set_span_in_context(a)).end()
        tracer.start_span("e", context=trace.set_span_in_context(trace.INVALID_SPAN)).end()
        assert b.is_recording()
        b.end()
    assert trace.get_current_span() is trace.INVALID_SPAN
    remote = tracer.start_span("f", context=below(REMOTE))
    tracer.start_span("g", context=trace.set_span_in_context(remote)).end()
    remote.end()
    hidden = tracer.start_span("unsampled", context=below(UNSAMPLED))
    assert not hidden.is_recording()
    assert hidden.get_span_context().trace_id == 7
    tracer.start_span("under it", context=trace.set_span_in_context(hidden)).end()


def exceptions(tracer: trace.Tracer) -> None:
    for i, flags in enumerate(((True, True), (False, True), (True, False))):
        told = dict(zip(("record_exception", "set_status_on_exception"), flags, strict=True))
        with pytest.raises(ValueError, match="x"), tracer.start_span(f"span {i}", **told):
            raise ValueError("x")
        with pytest.raises(ValueError, match="x"), tracer.start_as_current_span(f"{i}", **told):
            raise ValueError("x")
    span = tracer.start_span("told")
    span.record_exception(KeyError("k"), {"exception.message": "mine", "more": 1}, 5)
    span.end()


def too_much(tracer: trace.Tracer) -> None:
    many = {f"{i}": i for i in range(130)}
    links = [Link(SpanContext(1, i + 1, is_remote=False), many) for i in range(130)]
    span = tracer.start_span("a", attributes=many, links=links)
    span.set_attribute("one more", 1)
    span.set_attribute("5", "known")
    span.add_event("e", many)
    span.end()


def decorated(tracer: trace.Tracer) -> None:
    @tracer.start_as_current_span("f")
    def f() -> None:
        tracer.start_span("in f").end()

    @tracer.start_as_current_span("g")
    async def g() -> None:
        await asyncio.sleep(0)
        tracer.start_span("in g").end()

    f()
    asyncio.run(g())


PROGRAMS = [
    kinds,
    values,
    changes,
    events_and_links,
    statuses,
    parents,
    exceptions,
    too_much,
    decorated,
]


def oddities(tracer: trace.Tracer) -> None:
    odd = {
        'a"\n\ud800': "\\\0\x7f\u2028\udc80", "large": 2**63, "long": "x" * 5000, 7: 1,
        "floats": (1e300, -0.0, 1e-7, float("-inf")), "empty": ((), {}, b"", 2**64), "one": 1.0,
    }  # fmt: skip
    for name in ("", "\ud800%s{}", Colour.RED):
        span = tracer.start_span(name, attributes=odd, links=[Link(REMOTE, {"a": None})])
        span.add_event(name, odd, 0)
        span.set_attribute("one", True)
        span.end(0)


def locking(tracer: trace.Tracer) -> None:
    condition = locks.Condition(name='a "b"\n', tracer=tracer)

    def use() -> None:
        with condition, condition, locks.Semaphore(2, tracer=tracer):
            condition.notify_all()
            condition.wait(0)
        condition.acquire(timeout=2)
        condition.release()

    use()
    for i, context in enumerate((None, below(REMOTE))):
        with tracer.start_as_current_span(f"{i}", context):
            use()


def test_operations_kept_as_tuples_mean_what_other_tracers_get() -> None:
    def outline(message: TracesData) -> list[Any]:
        spans = comparable(message).resource_spans[0].scope_spans[0].spans
        for part in (*spans, *(event for span in spans for event in span.events)):
            for pair in part.attributes:  # these count on from one run to the next
                if pair.key in ("spanproof.seq", "code.stacktrace") or "#" in str(pair.value):
                    pair.ClearField("value")
        names = {span.span_id: span.name for span in spans}
        return [
            (
                s.name,
                names.get(s.parent_span_id),
                list(s.attributes),
                list(s.events),
                [names[link.span_id] for link in s.links],
            )
            for s in spans
            if "pending_span" not in str(s)
        ]

    assert outline(ours(locking)) == outline(official(locking))


def test_operations_count_towards_the_bound() -> None:
    recorder = Recorder(spans_max=5)
    lock = locks.Lock(tracer=recorder.get_tracer("a"))
    for _ in range(10):
        with lock:
            pass
    assert (recorder.dropped, len(recorder.table())) == (15, 6)


@pytest.mark.integration
@pytest.mark.parametrize("program", [*PROGRAMS, oddities, locking])
def test_json_lines_equal_those_of_the_table(program: Program) -> None:
    recorder = Recorder()
    tracers = recorder.get_tracer(""), recorder.get_tracer("a", "1", "https://a.test", {"b": 1})
    for tracer in reversed(tracers):
        program(tracer)
    write_json_lines(recorder.table(), expected := io.BytesIO())
    recorder.dump(found := io.BytesIO())
    assert found.getvalue() == expected.getvalue()
    announced = json_lines.encode_open(recorder._resource, [*map(span_of, tracers[0].store.spans)])
    assert json.loads(announced) == json.loads(starts_as_json(recorder.table()))


@pytest.mark.parametrize("program", PROGRAMS)
def test_the_official_sdk_gives_the_same_message(program: Program) -> None:
    if program in {values, statuses, too_much} and Version(sdk_version) < Version("1.46"):
        pytest.skip("the SDK changed this in 1.46; CI compares with the newest one too")
    expected, found = comparable(official(program)), comparable(ours(program))
    for message in (expected, found):  # line numbers and frames of another file
        for span in message.resource_spans[0].scope_spans[0].spans:
            for event in span.events:
                for attribute in event.attributes:
                    if attribute.key == "exception.stacktrace":
                        lines = attribute.value.string_value.splitlines()
                        attribute.value.string_value = "\n".join([lines[0], lines[-1]])
    assert found == expected


# -- what the SDK has no counterpart for


def spans_of(recorder: Recorder, *, still_open: bool = False) -> list[dict[str, Any]]:
    table = recorder.table(open=still_open)
    table.validate()
    return list(table.spans.to_pylist())


def test_what_protobuf_cannot_hold_is_kept_as_text() -> None:
    recorder = Recorder()
    attributes: dict[Any, Any] = {
        "large": 2**70,
        "nested": [2**70, "\udc80"],
        "half": "a\ud800",
        5: 6,
    }
    recorder.get_tracer("a").start_span("\udcff", attributes=attributes).end()
    span = TracesData.FromString(recorder.otlp()).resource_spans[0].scope_spans[0].spans[0]
    told = {a.key: a.value for a in span.attributes}
    assert span.name == "?"
    assert told["large"].string_value == str(2**70)
    assert [v.string_value for v in told["nested"].array_value.values] == [str(2**70), "?"]
    assert told["half"].string_value == "a?"
    assert told["5"].int_value == 6


def test_times_that_are_none_are_kept_within_what_can_be_sent() -> None:
    recorder = Recorder()
    span = recorder.get_tracer("a").start_span("a", start_time=1.5)
    span.add_event("early", timestamp=-5)
    span.end(2**70)
    table = recorder.table()
    assert table.spans["start_time_unix_nano"].to_pylist() == [1]
    assert table.spans["end_time_unix_nano"].to_pylist() == [2**63 - 1]
    assert table.events["time_unix_nano"].to_pylist() == [0]


def test_open_spans_can_be_read_while_they_are_written_to() -> None:
    recorder = Recorder()
    span = recorder.get_tracer("a").start_span("a")
    done = threading.Event()

    def write() -> None:
        for i in range(20_000):
            span.set_attribute(f"{i % 50}", i % 50)
        done.set()

    thread = threading.Thread(target=write)
    thread.start()
    while not done.is_set():
        table = recorder.table(open=True)
        held = table.attribute("spans", "7")
        assert held in ([7], [None])
    thread.join()


def test_a_value_that_contains_itself_ends() -> None:
    endless: list[Any] = [1]
    endless.append(endless)
    recorder = Recorder()
    recorder.get_tracer("a").start_span("a", attributes={"x": endless}).end()
    recorder.table().validate()


def test_spans_of_several_scopes_stand_under_their_own() -> None:
    recorder = Recorder()
    a, b = recorder.get_tracer("a"), recorder.get_tracer("b", "2", "url", {"x": 1})
    assert recorder.get_tracer("a") is a
    assert recorder.get_tracer("b", "2", "url", {"x": 2}) is not b
    for tracer, name in ((b, "1"), (a, "2"), (b, "3")):
        tracer.start_span(name).end()
    groups = TracesData.FromString(recorder.otlp()).resource_spans[0].scope_spans
    assert [(g.scope.name, [s.name for s in g.spans]) for g in groups] == [
        ("a", ["2"]), ("b", ["1", "3"])
    ]  # fmt: skip


def test_the_trace_state_of_links_is_kept() -> None:
    recorder = Recorder()
    recorder.get_tracer("a").start_span("a", links=[Link(REMOTE)]).end()
    assert recorder.table().links["trace_state"].to_pylist() == ["k=v"]


def test_a_span_of_the_official_sdk_can_be_the_parent() -> None:
    recorder = Recorder()
    parent = TracerProvider(shutdown_on_exit=False).get_tracer("a").start_span("theirs")
    context = trace.set_span_in_context(parent)
    recorder.get_tracer("a").start_span("ours", context=context).end()
    [span] = spans_of(recorder)
    assert int.from_bytes(span["trace_id"]) == parent.get_span_context().trace_id
    assert int.from_bytes(span["parent_span_id"]) == parent.get_span_context().span_id


def test_open_spans_stand_behind_the_others_and_have_no_end() -> None:
    recorder = Recorder()
    tracer = recorder.get_tracer("a")
    waits = tracer.start_span("waits", attributes={"x": 1})
    tracer.start_span("done").end()
    assert [s["name"] for s in spans_of(recorder)] == ["done"]
    found = spans_of(recorder, still_open=True)
    assert [(s["name"], s["end_time_unix_nano"] > 0) for s in found] == [
        ("done", True),
        ("waits", False),
    ]
    recorder.clear()
    waits.end()
    assert [s["name"] for s in spans_of(recorder)] == ["waits"]


@pytest.mark.integration
def test_eight_threads_lose_nothing_and_share_no_id() -> None:
    recorder = Recorder(spans_max=80_000)
    tracer = recorder.get_tracer("a")

    def work() -> None:
        random.seed(1)  # must not matter
        for i in range(10_000):
            tracer.start_span("a", attributes={"i": i}).end()

    threads = [threading.Thread(target=work) for _ in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    spans = recorder.table().spans
    assert len(spans) == 80_000
    assert len(spans["span_id"].unique()) == len(spans["trace_id"].unique()) == 80_000
    assert recorder.dropped == 0


def test_what_there_is_no_room_for_is_dropped_and_counted() -> None:
    recorder = Recorder(spans_max=3, events_max=2)
    tracer = recorder.get_tracer("a")
    spans = [tracer.start_span(f"{i}") for i in range(5)]
    assert [span.is_recording() for span in spans] == [True] * 3 + [False] * 2
    assert all(span.get_span_context().is_valid for span in spans)
    for _ in range(3):
        spans[0].add_event("e")
    for span in spans:
        span.end()
    assert recorder.dropped == 2
    told = {s["name"]: s["dropped_events_count"] for s in spans_of(recorder)}
    assert told == {"0": 1, "1": 0, "2": 0, "spanproof.spans.dropped": 0}
    assert 2 in recorder.table().attribute("spans", "spanproof.spans.dropped_count")
    recorder.clear()
    assert not spans_of(recorder)
    tracer.start_span("again").end()
    assert recorder.dropped == 2


def test_a_dropped_span_is_not_sampled_and_its_children_are_kept_or_counted() -> None:
    recorder = Recorder(spans_max=1)
    tracer = recorder.get_tracer("a")
    tracer.start_span("first").end()
    with tracer.start_as_current_span("dropped") as dropped:
        contexts = [span.get_span_context() for span in (dropped, tracer.start_span("its child"))]
        assert [context.trace_flags.sampled for context in contexts] == [False, False]
        assert recorder.dropped == 2
        recorder.clear()
        with tracer.start_span("kept") as kept:
            assert kept.get_span_context().trace_flags.sampled
    assert [span["name"] for span in spans_of(recorder)] == ["kept"]

"""A question takes bytes, parsed JSON and the SDK's spans in place of paths."""

from __future__ import annotations

import gzip
import io
import json

import pytest
from opentelemetry.exporter.otlp.proto.common.trace_encoder import encode_spans
from opentelemetry.sdk.trace import SpanLimits, TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from opentelemetry.trace import Link, SpanKind, StatusCode
from tests.support.printed_spans import GIST, REQUESTS, TEXTS, gist, python, read

import spanproof
from spanproof import Recording, TraceError, UsageError
from spanproof.errors import LimitError


@pytest.fixture(scope="module")
def exporter() -> InMemorySpanExporter:
    memory = InMemorySpanExporter()
    provider = TracerProvider(span_limits=SpanLimits(max_events=1), shutdown_on_exit=False)
    provider.add_span_processor(SimpleSpanProcessor(memory))
    tracer = provider.get_tracer("app", "1.2")
    with tracer.start_as_current_span("outer", kind=SpanKind.SERVER) as outer:
        links = [Link(outer.get_span_context(), {"n": 1})]
        told = {"text": "é", "list": (1, 2), "share": 0.5, "yes": True}
        with tracer.start_as_current_span("inner", links=links, attributes=told) as inner:
            inner.add_event("dropped")
            inner.add_event("row", {"n": 2})
            inner.set_status(StatusCode.ERROR, "no")
    return memory


def columns(table, but=()):
    batches = ("spans", "events", "links", "span_attributes", "event_attributes", "link_attributes")
    return [
        {key: value for key, value in row.items() if not key.endswith(("flags", *but))}
        for batch in (*batches, "resource_attributes")
        for row in getattr(table, batch).to_pylist()
    ]


@pytest.mark.integration
def test_finished_spans_are_what_the_sdks_own_exporter_sends(exporter):
    spans = exporter.get_finished_spans()
    sent = Recording(encode_spans(spans).SerializeToString()).spans
    for given in (exporter, spans, list(spans), iter(spans)):
        assert columns(Recording(given).spans) == columns(sent)
    assert "structure.missing_parent" in spanproof.check(spans[0]).counts


def test_the_sdks_console_output_is_that_too(exporter):
    spans = exporter.get_finished_spans()
    unprinted = ("unix_nano", "dialect", "dropped_events_count")
    printed = read("\n".join(span.to_json() for span in spans)).table
    assert columns(printed, unprinted) == columns(Recording(spans).spans, unprinted)


@pytest.mark.parametrize(
    "given",
    [
        TEXTS["javascript"].encode(),
        bytearray(gzip.compress(TEXTS["otlp"].encode())),
        {"resourceSpans": [request["resourceSpans"][0] for request in REQUESTS]},
        REQUESTS,
        list(map(python, GIST)),
    ],
    ids=["bytes", "gzip", "dict", "requests", "printed"],
)
def test_bytes_and_parsed_documents(given):
    assert gist(Recording(given).spans) == GIST


def test_documents_are_read_as_files_are():
    with pytest.raises(TraceError, match=r"^bytes:.*cut off"):
        spanproof.check(b'{"resourceSpans": [')
    with pytest.raises(LimitError):
        spanproof.check(REQUESTS, max_bytes=10)


@pytest.mark.parametrize(
    ("given", "said"),
    [
        (None, "a trace, not NoneType"),
        ([1], "a trace, not int"),
        ((), "no files or spans were given"),
        (InMemorySpanExporter(), "has no spans"),
        (json.dumps(REQUESTS), r"text\.encode"),
        (io.BytesIO(), "its bytes"),
        ({"resourceSpans": {1}}, "holds a set"),
    ],
    ids=lambda value: type(value).__name__,
)
def test_wrong_things_are_usage_errors(given, said):
    with pytest.raises(UsageError, match=said):
        spanproof.check(given)

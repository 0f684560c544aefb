"""The keys that each SDK's console exporter prints, in any version; `reader.py` has the sources."""

from __future__ import annotations

from typing import Final

from spanproof.formats.unknown_keys import shape

_PYTHON_CONTEXT: Final = shape("trace_id span_id trace_state trace_flags is_remote")
PYTHON: Final = shape(
    "name kind parent_id parent_span_id start_time end_time attributes resource service_name "
    "instrumentation_scope status_code status_message status_description",
    context=_PYTHON_CONTEXT,
    parent=_PYTHON_CONTEXT,
    status=shape("status_code description code message"),
    events=shape("name timestamp attributes"),
    links=shape(["attributes", *_PYTHON_CONTEXT], context=_PYTHON_CONTEXT),
)
PLAIN_PYTHON: Final = {**PYTHON, **_PYTHON_CONTEXT}

_JAVASCRIPT_CONTEXT: Final = shape("traceId spanId traceFlags traceState isRemote")
JAVASCRIPT: Final = shape(
    "traceId id parentId parentSpanId traceState name kind timestamp duration attributes "
    "instrumentationScope instrumentationLibrary",
    resource=shape(
        "attributes schemaUrl _attributes _syncAttributes asyncAttributesPending "
        "_asyncAttributesPromise _rawAttributes _memoizedAttributes _asyncAttributesPending "
        "_schemaUrl"
    ),
    parentSpanContext=_JAVASCRIPT_CONTEXT,
    status=shape("code message"),
    events=shape("name time attributes droppedAttributesCount"),
    links=shape("attributes droppedAttributesCount", context=_JAVASCRIPT_CONTEXT),
)

_GO_CONTEXT: Final = shape("TraceID SpanID TraceFlags TraceState Remote")
GO: Final = shape(
    "Name SpanKind StartTime EndTime DroppedAttributes DroppedEvents DroppedLinks ChildSpanCount "
    "InstrumentationScope InstrumentationLibrary Attributes Resource",
    SpanContext=_GO_CONTEXT,
    Parent=_GO_CONTEXT,
    Status=shape("Code Description"),
    Events=shape("Name Time DroppedAttributeCount Attributes"),
    Links=shape("DroppedAttributeCount Attributes", SpanContext=_GO_CONTEXT),
)

"""Copies the spans and log records of the program's own SDK into our traces.

No provider is set, and none of our spans enters theirs. Where both see one operation there is one
span, with the attributes of both. Source: opentelemetry-python 1.27 to 1.46.
"""

from __future__ import annotations

import os
import re
import sys
from contextvars import ContextVar
from functools import wraps
from typing import Any, Final

from ..files import TOOL
from ..guard import Call, Steps, around, guarded
from ..jobs import find_job
from ..logs import write_record, written_times
from ..objects import Notes, read_text
from ..otlp import Service
from ..places import find_caller
from ..spans import CLIENT, CONSUMER, INTERNAL, PRODUCER, SERVER, Links, Span, Work
from ..spans import find_parent as find_open_span

_STARTUP: Final = os.path.join(os.path.dirname(os.path.dirname(__file__)), "startup")
_PORTS: Final = os.environ.get("SPANPROOF_PORTS", "").split(",")
_COPIES_MAX: Final = 10_000  # instrumentations abandon some spans
_copies: Final[dict[int, Span]] = {}  # by the id of the program's span, until that ends
_is_for_dev: Final[Notes[bool]] = Notes()  # by exporter
_latest: Final[ContextVar[Span | None]] = ContextVar("spanproof.copy", default=None)


def copy_spans(module: Any) -> None:
    class Copier(module.SpanProcessor):  # type: ignore[misc] # the SDK is not imported
        on_start = staticmethod(guarded(lambda span, **_: copy_started(span, span.parent)))
        on_end = staticmethod(guarded(_finish_copy))

    @around(module.TracerProvider, "__init__")
    def add_copier(call: Call) -> Steps:
        yield
        if call.error is None:
            call.get(0).add_span_processor(Copier())
            attributes = dict(call.get(0).resource.attributes)
            if str(attributes.get("service.name")).startswith("unknown_service"):
                del attributes["service.name"]
            Service.attributes = {**Service.attributes, **attributes}


def copy_started(foreign: Any, parent_ids: Any) -> None:
    """Copy a span that has just started, unless a hook has a span for the same operation."""
    Links.find_foreign = _find_foreign
    kind, outer = foreign.kind.value + 1, find_open_span()
    parent = _copies.get(parent_ids.span_id) if parent_ids else None
    if outer and outer.is_hooked and not (parent and parent.start > outer.start):
        parent = outer
    is_same = parent and parent.kind == kind != INTERNAL and foreign.name != "connect"
    if parent and is_same and parent.is_hooked and not (parent.foreign or parent.is_finished):
        parent.foreign = foreign
        _remember(foreign, parent)
        return
    attributes: dict[str, Any] = {}
    if kind in (CLIENT, PRODUCER):
        place = find_caller({})
        attributes = place.describe()
        parent = None if place.rank == TOOL else parent or find_job(place)
    copy = Span(foreign.name, kind, attributes, parent, foreign=foreign)
    ids = foreign.get_span_context()
    copy.span_id = f"{ids.span_id:016x}"
    if parent is None or kind in (SERVER, CONSUMER):
        if parent is None:
            copy.trace_id = f"{ids.trace_id:032x}"
        if parent_ids and parent_ids.is_remote:
            copy.trace_id, copy.parent_id = f"{ids.trace_id:032x}", f"{parent_ids.span_id:016x}"
        if kind not in (CLIENT, PRODUCER):
            Work(copy)
    _remember(foreign, copy.begin())
    _latest.set(copy)


def forget_copies() -> None:
    """For a caller of `copy_started` that does not report the ends of spans."""
    _copies.clear()
    _latest.set(None)


def _remember(foreign: Any, span: Span) -> None:
    if len(_copies) >= _COPIES_MAX:
        _copies.pop(next(iter(_copies)), None)
    _copies[foreign.get_span_context().span_id] = span


def _finish_copy(foreign: Any) -> None:
    span = _copies.pop(foreign.get_span_context().span_id, None)
    if span and not span.is_hooked:
        span.finish(sys.exc_info()[1] if span.kind in (SERVER, CONSUMER) else None)
    elif span and span.work:
        span.work.release(span)


def _find_foreign() -> Span | None:
    """SQLAlchemy's instrumentation does not make the span of a query current."""
    latest = _latest.get()
    is_waiting = latest and latest.kind == CLIENT and not latest.is_hooked
    if latest and is_waiting and latest.foreign.is_recording():
        return latest
    ids = sys.modules["opentelemetry.trace"].get_current_span().get_span_context()
    return _copies.get(ids.span_id)


def silence_exporter(module: Any) -> None:
    """What an exporter would send to `dev` has been copied already. Others send as before."""
    _note_exporters(module.OTLPSpanExporter, "TRACES")
    success = sys.modules["opentelemetry.sdk.trace.export"].SpanExportResult.SUCCESS
    send = module.OTLPSpanExporter.export

    @wraps(send)
    def export(exporter: object, *args: Any, **kwargs: Any) -> Any:
        return success if _is_for_dev.get(exporter) else send(exporter, *args, **kwargs)

    module.OTLPSpanExporter.export = export


def copy_records(module: Any) -> None:
    """The SDK's handler of `logging` formats a record by itself."""

    def translate(call: Call) -> Steps:
        yield
        if call.error is None:
            write_record(call.get(1, "record"), call.result.body)

    if hasattr(getattr(module, "LoggingHandler", None), "_translate"):
        around(module.LoggingHandler, "_translate")(translate)


def skip_copied_records(module: Any) -> None:
    """An exporter sends `dev` only the other records. Ours have the ids of our traces."""
    _note_exporters(module.OTLPLogExporter, "LOGS")

    @around(module.OTLPLogExporter, "export")
    def export(call: Call) -> Steps:
        if _is_for_dev.get(call.get(0)):
            batch = call.get(1, "batch")
            call.put(1, "batch", [r for r in batch if r.log_record.timestamp not in written_times])
        yield


def _note_exporters(kind: type, signal: str) -> None:
    @around(kind, "__init__")
    def note(call: Call) -> Steps:
        _is_for_dev.put(call.get(0), _points_at_dev(call, signal))
        yield


def _points_at_dev(call: Call, signal: str) -> bool:
    """Of the call that makes an exporter."""
    names = (f"OTEL_EXPORTER_OTLP_{signal}_ENDPOINT", "OTEL_EXPORTER_OTLP_ENDPOINT")
    given = (call.get(1, "endpoint"), *map(os.environ.get, names))
    endpoint = next(filter(None, map(read_text, given)), "")
    port = re.match(r"(?:\w+://)?(?:127\.0\.0\.1|localhost|\[::1]):(\d+)", endpoint)
    return bool(port and port[1] in _PORTS)


def stay_first(module: Any) -> None:
    """`opentelemetry-instrument` puts its `sitecustomize` before ours, and does not run ours."""

    @around(module, "execl")
    def start_program(_call: Call) -> Steps:
        path = os.environ.get("PYTHONPATH", "").split(os.pathsep)
        os.environ["PYTHONPATH"] = os.pathsep.join(sorted(path, key=_STARTUP.__ne__))
        yield

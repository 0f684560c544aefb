"""Passes each span that starts to a listener, whichever provider of the process it belongs to.

A span processor would need the global provider, which can be set only once. So the tracers' classes
are patched, at the cost of depending on them. No provider has to be found or changed, tracers that
were cached on import are covered, and exporters receive what they would have received anyway.

Sources: opentelemetry-python 1.45, `sdk.trace.Tracer.start_span` and `trace.ProxyTracer`.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import suppress
from importlib import import_module
from typing import Any, Final
from weakref import WeakKeyDictionary

from opentelemetry import trace

from spanproof.runtime.patching import Function, Patches
from spanproof.runtime.recorder import Recorder
from spanproof.runtime.recorder.operations import span_of, tracers
from spanproof.runtime.recorder.settings import named_by
from spanproof.runtime.recorder.store import Store
from spanproof.runtime.recorder.tracer import Tracer as RecordingTracer
from spanproof.runtime.recording import INSTRUMENTATION, SpanWriter
from spanproof.testing.spans import Resource
from spanproof.vocabulary.attributes import SERVICE_NAME

Listener = Callable[[Any, trace.Span, Any], None]
"""Takes a new span, its parent, and its resource."""

_SPANS_MAX: Final = 10**7
_ENDPOINTS: Final = ("OTEL_EXPORTER_OTLP_ENDPOINT", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT")


def tap_tracers(listen: Listener, patches: Patches) -> None:
    """Call `listen` for every new span, recording or not, until `patches` are undone."""
    resources: WeakKeyDictionary[Store, Resource] = WeakKeyDictionary()

    def report(tracer: Any, span: Any, parent: trace.Span) -> None:
        if not isinstance(tracer, RecordingTracer):
            listen(span, parent, tracer.resource)
        elif not _watches_for_hangs(tracer):
            store = tracer.store
            listen(span, parent, resources.setdefault(store, Resource(store.resource)))

    def tap_start(plain: Function) -> Function:
        def start_span(tracer: Any, name: str, context: Any = None, *args: Any, **more: Any) -> Any:
            span = plain(tracer, name, context, *args, **more)
            report(tracer, span, trace.get_current_span(context))
            return span

        return start_span

    def tap_operation(plain: Function) -> Function:
        def operation(writer: Any, *args: Any, **options: Any) -> Any:
            written = plain(writer, *args, **options)
            if type(written) is tuple and not _watches_for_hangs(tracer := tracers[written[0]]):
                report(tracer, span_of(written), trace.INVALID_SPAN)  # `start_span` was not called
            return written

        return operation

    patches.wrap(RecordingTracer, "start_span", tap_start)
    patches.wrap(SpanWriter, "operation", tap_operation)
    with suppress(ImportError):  # the SDK is optional
        patches.wrap(import_module("opentelemetry.sdk.trace").Tracer, "start_span", tap_start)


def _watches_for_hangs(tracer: RecordingTracer) -> bool:
    """Such spans are about every lock of the process, including pytest's."""
    name = tracer.scope.name
    return name == "spanproof.recorder" or (name == INSTRUMENTATION and tracer.store.traces_process)


class ProxyTracerProvider(trace.ProxyTracerProvider):
    """Means "no provider yet" to code that asks `isinstance`, or compares the name of the class.

    FastAPI's own telemetry also compares the module (`_unconfigured`), and so makes its spans.
    """


def stand_in_for_provider(patches: Patches) -> None:
    """Record what goes to the global provider while there is none, until `patches` are undone.

    The global provider stays unset, and no tracer keeps ours. The program can still set its own.
    """
    recorder = Recorder(
        {SERVICE_NAME: "tests"} | named_by(os.environ), spans_max=_SPANS_MAX, environment={}
    )
    plain = vars(trace.ProxyTracer)["_tracer"].fget

    def find_tracer(proxy: Any) -> Any:
        tracer, state = plain(proxy), vars(proxy)
        if tracer is not state["_noop_tracer"]:
            return tracer
        return recorder.get_tracer(
            state["_instrumenting_module_name"], state["_instrumenting_library_version"]
        )

    patches.replace(trace.ProxyTracer, "_tracer", property(find_tracer))
    if not any(map(os.environ.get, _ENDPOINTS)):  # with one, FastAPI sets a provider itself
        patches.replace(trace, "_PROXY_TRACER_PROVIDER", ProxyTracerProvider())

"""Sets up the OpenTelemetry SDK. Endpoints and names come from `OTEL_…` variables."""

import logging
import os
import random
import threading

from examples.shop.faults import ON, struck
from opentelemetry import metrics, trace
from opentelemetry.exporter.otlp.proto.http._log_exporter import OTLPLogExporter
from opentelemetry.exporter.otlp.proto.http.metric_exporter import OTLPMetricExporter
from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
from opentelemetry.instrumentation.logging.handler import LoggingHandler
from opentelemetry.instrumentation.urllib import URLLibInstrumentor
from opentelemetry.sdk._logs import LoggerProvider
from opentelemetry.sdk._logs.export import BatchLogRecordProcessor
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import PeriodicExportingMetricReader
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider, sampling
from opentelemetry.sdk.trace.export import BatchSpanProcessor, ConsoleSpanExporter, SpanExporter
from opentelemetry.sdk.trace.id_generator import IdGenerator

SERVICE = os.environ["OTEL_SERVICE_NAME"]
tracer = trace.get_tracer("shop")
meter = metrics.get_meter("shop")
log = logging.getLogger("shop")


class Ids(threading.local, IdGenerator):
    """Ids from the run's seed, so that a trace keeps its id when it is recorded again."""

    def __init__(self) -> None:
        seed = os.environ["SHOP_SEED"] + os.environ["SHOP_HOST"] + threading.current_thread().name
        self.random = random.Random(seed)  # noqa: S311 - ids are no secrets

    def generate_trace_id(self) -> int:
        return self.random.randrange(1, 2**128)

    def generate_span_id(self) -> int:
        return self.random.randrange(1, 2**64)


def install() -> None:
    resource = Resource.create()
    sampler: sampling.Sampler = sampling.ALWAYS_ON
    exporters: list[SpanExporter] = [OTLPSpanExporter()]
    if "zipkin" in os.environ["OTEL_TRACES_EXPORTER"]:
        from opentelemetry.exporter.zipkin.json import ZipkinExporter

        exporters += [ZipkinExporter(), ConsoleSpanExporter()]

    if SERVICE == "catalogue" and "replicas" in ON:
        resource = Resource({"service.name": SERVICE})
    if SERVICE == "checkout" and "sampling" in ON:
        sampler = sampling.TraceIdRatioBased(0.5)
    if SERVICE == "cart" and "twice" in ON:
        exporters.append(OTLPSpanExporter())
        struck("twice", "a second exporter was added")

    traces = TracerProvider(sampler, resource, id_generator=Ids())
    for exporter in exporters:
        traces.add_span_processor(BatchSpanProcessor(exporter))
    trace.set_tracer_provider(traces)
    reader = PeriodicExportingMetricReader(OTLPMetricExporter())
    metrics.set_meter_provider(MeterProvider([reader], resource))
    logs = LoggerProvider(resource)
    logs.add_log_record_processor(BatchLogRecordProcessor(OTLPLogExporter()))
    log.addHandler(LoggingHandler(logger_provider=logs))
    log.setLevel(logging.INFO)
    URLLibInstrumentor().instrument()


def operation(**fields: str | int) -> None:
    """Say on the current span what was asked of a store, so that its answers can be checked."""
    fields |= {"level": "linearizable", "session": f"{SERVICE}-{threading.get_native_id()}"}
    trace.get_current_span().set_attributes(
        {f"spanproof.history.{name}": value for name, value in fields.items()}
    )

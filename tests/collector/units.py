"""Units of data as OTLP: a unit is one span, whose id is the unit's number."""

import time

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

SERVICE = "opentelemetry.proto.collector.trace.v1.TraceService"
WANTED, NOISE = "checkout", "health"  # names of spans; filters and samplers drop the second


def encode(number, name=WANTED, n_bytes=0, trace=None):
    """A request with this unit. It is a trace of its own, unless `trace` says otherwise."""
    request = ExportTraceServiceRequest()
    group = request.resource_spans.add()
    group.resource.attributes.add(key="service.name").value.string_value = "till"
    span = group.scope_spans.add().spans.add(name=name, span_id=number.to_bytes(8))
    span.trace_id = (trace or number).to_bytes(16)
    span.end_time_unix_nano = time.time_ns()
    span.start_time_unix_nano = span.end_time_unix_nano - 1000
    span.attributes.add(key="padding").value.string_value = "x" * n_bytes
    return request.SerializeToString()


def read_numbers(body):
    groups = ExportTraceServiceRequest.FromString(body).resource_spans
    scopes = (scope for group in groups for scope in group.scope_spans)
    return [int.from_bytes(span.span_id) for scope in scopes for span in scope.spans]

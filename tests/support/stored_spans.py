"""Whether a running server finds every span that it was sent, by id and by search."""

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest


def list_spans(requests):
    """(trace id, span id, service, start in µs) of each."""
    return [
        (span.trace_id.hex(), span.span_id.hex(), service, span.start_time_unix_nano // 1000)
        for data in requests
        for group in ExportTraceServiceRequest.FromString(data).resource_spans
        for service in [group.resource.attributes[0].value.string_value]
        for span in group.scope_spans[0].spans
    ]


def fetch_span_ids(server, query):
    traces = server.get_json(f"/api/traces?{query}")["data"]
    return sorted((span["traceID"], span["spanID"]) for trace in traces for span in trace["spans"])


def search_trace_ids(server, query):
    steps = [server.get_json(f"/api/view/search?{query}")]
    while (cursor := steps[-1]["cursor"]) is not None:
        steps.append(server.get_json(f"/api/view/search?{query}&cursor={cursor}"))
    return {hit["trace_id"] for step in steps for hit in step["hits"]}


def assert_found(server, spans):
    """By id and by both searches, in portions that no answer cuts or samples."""
    traces = {}
    for trace_id, span_id, _service, _start in spans:
        traces.setdefault(trace_id, []).append((trace_id, span_id))
    trace_ids, spans = list(traces), sorted(spans, key=lambda span: span[3])
    for at in range(0, len(trace_ids), 50):
        some = trace_ids[at : at + 50]
        query = "&".join(f"traceID={trace_id}" for trace_id in some)
        assert fetch_span_ids(server, query) == sorted(s for one in some for s in traces[one])
    for at in range(0, len(spans), 900):
        some = spans[at : at + 900]
        period = f"start={some[0][3]}&end={some[-1][3] + 1}"
        assert {span[:2] for span in some} <= {*fetch_span_ids(server, f"{period}&limit=9999")}
        for service in {span[2] for span in some}:
            expected = {span[0] for span in some if span[2] == service}
            assert expected <= search_trace_ids(server, f"{period}&service={service}")

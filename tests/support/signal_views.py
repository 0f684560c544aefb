"""The views of logs, metrics and suggestions over a store, and requests to fill it with."""

import json
from urllib.parse import parse_qs, urlencode

from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from tests.support.queries import NOW
from tests.support.sites import Site

from spanproof.serve.query.signals import SignalReader
from spanproof.serve.views.logs import LogsRoute
from spanproof.serve.views.metrics.route import MetricRoutes
from spanproof.serve.views.search.traces import list_summary_routes
from spanproof.serve.views.suggestions import SuggestionsRoute

SECOND = 10**9


def open_views(reader, clock=lambda: 0):
    """A function from a view's name and parameters to its document, or to its refusal."""
    signals = SignalReader(reader)
    views = LogsRoute(signals, clock), MetricRoutes(signals, clock), SuggestionsRoute(signals)
    site = Site(sum((view.list_routes() for view in views), list_summary_routes(reader)))

    def get(view, /, **parameters):
        query = parse_qs(urlencode(parameters, doseq=True), keep_blank_values=True)
        return json.loads(site.ask("GET", f"/api/view/{view}", query).body)

    return get


def to_us(seconds):
    return (NOW + seconds * SECOND) // 1000


def add_attributes(owner, attributes):
    for key, value in dict(attributes).items():
        _put(owner.attributes.add(key=key).value, value)


def _put(target, value):
    if isinstance(value, list):
        for each in value:
            _put(target.array_value.values.add(), each)
    else:
        kind = {str: "string", bool: "bool", int: "int", float: "double", bytes: "bytes"}
        setattr(target, f"{kind[type(value)]}_value", value)


def make_logs(service, *records):
    """Each record is (seconds after NOW, text), and optionally a dict of its other fields."""
    request = ExportLogsServiceRequest()
    resource = request.resource_logs.add()
    add_attributes(resource.resource, {"service.name": service})
    scope = resource.scope_logs.add(scope={"name": "app"})
    for seconds, text, *others in records:
        fields = {"time_unix_nano": NOW + seconds * SECOND} | dict(*others)
        attributes = fields.pop("attributes", ())
        add_attributes(scope.log_records.add(body={"string_value": text}, **fields), attributes)
    return request


def make_metric(kind, points, *, name="m", service="web", attributes=(), **fields):
    """Each point is (start, time, a number or a dict of fields), in seconds after NOW."""
    request = ExportMetricsServiceRequest()
    resource = request.resource_metrics.add()
    add_attributes(resource.resource, {"service.name": service})
    metric = resource.scope_metrics.add().metrics.add(
        name=name, unit="s", description="About it", **{kind: fields}
    )
    for start, time, value in points:
        point = getattr(metric, kind).data_points.add(
            start_time_unix_nano=NOW + start * SECOND,
            time_unix_nano=NOW + time * SECOND,
            **(value if isinstance(value, dict) else {"as_double": value}),
        )
        add_attributes(point, attributes)
    return request

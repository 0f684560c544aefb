"""A store with its query API in this process, and requests to fill it with."""

import gzip
import json
from base64 import b64encode
from collections import Counter
from contextlib import contextmanager
from functools import cache

from google.protobuf import json_format
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from tests.support.paths import ROOT
from tests.support.sites import Site

from spanproof.formats.otlp.outline import read_outline
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.retention import Retention
from spanproof.formats.store.writer import StoreWriter
from spanproof.serve.api.routes import QueryApi
from spanproof.serve.query.index import SpanIndex

Traces = ExportTraceServiceRequest
NOW = 1_800_000_000 * 10**9  # 2027-01-15T08:00:00Z
_IDS = ("traceId", "spanId", "parentSpanId")


class Store:
    def __init__(self, directory, writer):
        self.directory, self._writer = directory, writer
        self.reader = StoreReader(directory)
        self.index = SpanIndex(directory, self.reader)
        self.reopen(budget=600)

    def reopen(self, **options):
        self.api = QueryApi(self.reader, self.index, **options)
        self.site = Site(self.api.list_routes())

    def send(self, *requests, signal="traces"):
        encoded = [r if isinstance(r, bytes) else r.SerializeToString() for r in requests]
        for future in [self._writer.append(signal, d, read_outline(signal, d)) for d in encoded]:
            future.result(120)

    def ask(self, path, parameters=(), method="GET"):
        return self.site.ask(method, path, parameters)

    def get(self, path, parameters=()):
        """The status and the parsed body."""
        answer = self.ask(path, parameters)
        assert answer.headers["content-type"] == "application/json"
        return answer.status, json.loads(answer.body)

    def trace(self, trace_id):
        status, body = self.get(f"/api/v3/traces/{trace_id.hex()}")
        assert (status, list(body)) == (200, ["result"])
        return parse_json(body["result"])


@contextmanager
def open_store(directory, **options):
    writer = StoreWriter(directory, Retention(), notify=print, **options)
    try:
        yield Store(directory, writer)
    finally:
        writer.close()


def id_of(number, size=16):
    """It ends in a zero byte, which NumPy would strip."""
    return (number << 8).to_bytes(size, "big")


def make_span(service, trace, span, parent=0, *, at=NOW, lasts=1000, name="work", **fields):
    """A request of one span."""
    request = Traces()
    resource = request.resource_spans.add()
    if service is not None:
        resource.resource.attributes.add(key="service.name").value.string_value = service
    resource.scope_spans.add().spans.add(
        trace_id=id_of(trace),
        span_id=id_of(span, 8),
        parent_span_id=id_of(parent, 8) if parent else b"",
        name=name,
        start_time_unix_nano=at,
        end_time_unix_nano=at + lasts,
        **fields,
    )
    return request


def join(*requests):
    return Traces(resource_spans=[each for r in requests for each in r.resource_spans])


def list_spans(*requests):
    """(resource, scope, span) of each span."""
    return [
        (resource.resource, scope.scope, span)
        for request in requests
        for resource in request.resource_spans
        for scope in resource.scope_spans
        for span in scope.spans
    ]


def count_contents(*requests):
    return Counter(tuple(m.SerializeToString() for m in each) for each in list_spans(*requests))


def parse_json(document):
    """OTLP's JSON, read by the official parser."""

    def respell(value):
        if isinstance(value, dict):
            return {
                key: b64encode(bytes.fromhex(each)).decode() if key in _IDS else respell(each)
                for key, each in value.items()
            }
        return [respell(each) for each in value] if isinstance(value, list) else value

    return json_format.ParseDict(respell(document), Traces())


@cache
def read_shop(name):
    """The requests of traces in a recording."""
    lines = gzip.decompress((ROOT / f"examples/shop/recorded/{name}.jsonl.gz").read_bytes())
    documents = map(json.loads, lines.splitlines())
    return [parse_json(each) for each in documents if "resourceSpans" in each]

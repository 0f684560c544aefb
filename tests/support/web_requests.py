"""Requests to a web service, each with some queries, for a store that is judged."""

from itertools import count

from spanproof.formats.otlp import wire

MS = 10**6
_ids = count(1)


def make_requests(start, route, *queries, status=200, table="authors", query_ms=1, test=""):
    """One request after another, with so many queries each."""
    spans = []
    for n_queries in queries:
        trace, root = next(_ids).to_bytes(16), next(_ids).to_bytes(8)
        end = start + (n_queries * query_ms + 1) * MS
        http = {"http.request.method": "GET", "http.route": route, "http.status_code": status}
        http |= {"test.case.name": test} if test else {}
        spans.append(_make_span(trace, root, b"", f"GET {route}", 2, start, end, http))
        for k in range(n_queries):
            query = {"db.system": "sqlite", "db.statement": f"SELECT a FROM {table} WHERE id = {k}"}
            times = start + k * query_ms * MS + 10_001, start + (k + 1) * query_ms * MS
            spans.append(
                _make_span(trace, next(_ids).to_bytes(8), root, "SELECT", 3, *times, query)
            )
        start = end + MS
    resource = wire.block(1, wire.attributes(1, [("service.name", "web")]))
    return wire.block(1, resource + wire.block(2, b"".join(spans)))


def _make_span(trace, own, parent, name, kind, start, end, attributes):
    ids = wire.block(1, trace) + wire.block(2, own) + wire.block(4, parent)
    times = wire.fixed64(7, start) + wire.fixed64(8, end)
    rest = wire.text(5, name) + wire.number(6, kind) + wire.attributes(9, attributes.items())
    return wire.block(2, ids + times + rest)


def visit(store, route, *queries, pause=8, **more):
    """Send them, and let the judge check them."""
    store.send(make_requests(store.now, route, *queries, **more))
    store.settle(pause)

"""Requests in the spellings of the libraries of Java, Go and Rust."""

from __future__ import annotations

import json

import spanproof

T0, MS = 1_800_000_000 * 10**9, 10**6
INTERNAL, SERVER, CLIENT = 1, 2, 3
JDBC, HIBERNATE = "io.opentelemetry.jdbc", "io.opentelemetry.hibernate-6.0"
SPRING_DATA, BOOT = "io.opentelemetry.spring-data-1.8", "org.springframework.boot"
OTELSQL, PGX = "github.com/XSAM/otelsql", "github.com/exaring/otelpgx"
_TYPES = {bool: "boolValue", str: "stringValue", int: "intValue", float: "doubleValue"}


def _encode(attributes):
    return [{"key": k, "value": {_TYPES[type(v)]: v}} for k, v in (attributes or {}).items()]


class Spelled:
    """Spans of one service, with times in milliseconds."""

    def __init__(self, language):
        self.language, self.spans = language, []

    def add(self, scope, name, kind, start, end, parent=None, attributes=None):
        number = len(self.spans) + 1
        span = {
            "traceId": parent["traceId"] if parent else f"{number * 7919:016x}" * 2,
            "spanId": f"{number:016x}",
            "parentSpanId": parent["spanId"] if parent else "",
            "name": name,
            "kind": kind,
            "startTimeUnixNano": str(T0 + round(start * MS)),
            "endTimeUnixNano": str(T0 + round(end * MS)),
            "attributes": _encode(attributes),
            "events": [],
        }
        self.spans.append((scope, span))
        return span

    def serve(self, route="/list", start=0, end=1000):
        attributes = {"http.request.method": "GET", "http.route": route}
        attributes["http.response.status_code"] = 200
        return self.add("server", f"GET {route}", SERVER, start, end, None, attributes)

    def query(self, scope, statement, start, end, parent, name="", **more):
        attributes = {"db.system": "postgresql", "db.statement": statement, **more}
        return self.add(scope, name or statement[:6], CLIENT, start, end, parent, attributes)

    def note(self, span, name, at, attributes=None):
        time = str(T0 + round(at * MS))
        span["events"].append(
            {"name": name, "timeUnixNano": time, "attributes": _encode(attributes)}
        )

    @property
    def data(self):
        resource = {"service.name": "shop", "telemetry.sdk.language": self.language}
        scopes = [{"scope": {"name": scope}, "spans": [span]} for scope, span in self.spans]
        own = {"resource": {"attributes": _encode(resource)}, "scopeSpans": scopes}
        return json.dumps({"resourceSpans": [own]}).encode()

    def findings(self, code="pattern.n_plus_one"):
        return [one for one in spanproof.check(self.data).findings if one.code == code]

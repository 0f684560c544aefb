"""A loop that the first revision of the N+1 rule finds, and one that only the second finds."""

from opentelemetry.trace import SpanKind
from shelf import request, tracer


def test_in_turn():
    request(5)


def test_at_once():
    fields = {"db.system.name": "sqlite", "db.query.text": "SELECT a FROM books WHERE id = ?"}
    with tracer.start_as_current_span("GET /books", None, SpanKind.SERVER):
        for span in [tracer.start_span("SELECT", None, SpanKind.CLIENT, fields) for _ in range(30)]:
            span.end()

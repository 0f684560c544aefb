"""A loop that revision 5 of the N+1 rule finds, and one in Brave's spans, which it does not."""

from opentelemetry.trace import SpanKind
from shelf import request, tracer


def test_in_turn():
    request(5)


def test_of_brave():
    fields = {"sql.query": "SELECT a FROM books WHERE id = ?"}
    with tracer.start_as_current_span("GET /shelves", None, SpanKind.SERVER):
        for _ in range(30):
            tracer.start_span("select", None, SpanKind.CLIENT, fields).end()

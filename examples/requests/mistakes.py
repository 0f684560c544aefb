"""Small mistakes in requests and their instrumentation, as the Python SDK prints them.

    python examples/requests/mistakes.py gap | spanproof check -

The times are given rather than measured, so every run prints the same. The shop has the larger
faults: N+1, a lost context, a retry storm, abandoned work and a small pool.
"""

import random
import sys
from functools import cache

from opentelemetry import trace
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import ConsoleSpanExporter, SimpleSpanProcessor
from opentelemetry.trace import Span, SpanKind, Tracer
from opentelemetry.util.types import Attributes

START_NS = 1_780_000_000_000_123_000
Times = tuple[int, int]  # start and end, in milliseconds


@cache
def tracer_of(service: str) -> Tracer:
    provider = TracerProvider(
        resource=Resource({"service.name": service, "telemetry.sdk.language": "python"})
    )
    provider.add_span_processor(SimpleSpanProcessor(ConsoleSpanExporter()))
    return provider.get_tracer("mistakes")


def span(
    service: str,
    name: str,
    kind: SpanKind,
    times: Times,
    parent: Span | None,
    attributes: Attributes = None,
) -> Span:
    start, end = (START_NS + ms * 10**6 for ms in times)
    context = trace.set_span_in_context(parent) if parent else None
    made = tracer_of(service).start_span(name, context, kind, attributes, start_time=start)
    made.end(end)
    return made


def serve(
    service: str,
    path: str,
    times: Times,
    parent: Span | None = None,
    kind: SpanKind = SpanKind.SERVER,
) -> Span:
    http: Attributes = {
        "http.request.method": "GET",
        "url.path": path,
        "http.response.status_code": 200,
    }
    return span(service, f"GET {path}", kind, times, parent, http)


def get(service: str, url: str, times: Times, parent: Span, status: int = 200) -> Span:
    http: Attributes = {
        "http.request.method": "GET",
        "url.full": url,
        "http.response.status_code": status,
    }
    return span(service, "GET", SpanKind.CLIENT, times, parent, http)


def leak() -> None:
    """The first request's context is never detached, so later ones become its children."""
    first = serve("web", "/upload", (0, 40))
    for start in (300, 900, 1400):
        serve("web", "/", (start, start + 20), first)


def silent() -> None:
    """The exporter of stock loses its connection, while stock goes on answering."""
    for start in range(0, 40_000, 1000):
        request = serve("web", "/product", (start, start + 30))
        call = get("web", "http://stock/level", (start + 2, start + 20), request)
        if start < 20_000:
            serve("stock", "/level", (start + 4, start + 18), call)


def timer() -> None:
    """A request starts a timer, which keeps that request's context for ever."""
    request = serve("web", "/start", (0, 25))
    for start in range(60_000, 3_660_000, 60_000):
        span("web", "sweep sessions", SpanKind.INTERNAL, (start, start + 20), request)


def loop() -> None:
    """The author and the cover of each book are loaded one by one."""
    request = serve("library", "/books", (0, 30))
    for nth in range(24):
        table, line = (("authors", 42), ("covers", 43))[nth % 2]
        query: Attributes = {
            "db.query.text": f"SELECT id, name, created FROM {table} WHERE book_id = %s",  # noqa: S608 - never run
            "code.file.path": "library/views.py",
            "code.line.number": line,
        }
        span("library", "SELECT", SpanKind.CLIENT, (2 + nth, 3 + nth), request, query)


def gap() -> None:
    """The code that ranks the results has no span."""
    request = serve("search", "/results", (0, 1900))
    span("search", "load pages", SpanKind.INTERNAL, (2, 60), request)
    span("search", "render", SpanKind.INTERNAL, (1800, 1890), request)


def serial() -> None:
    """Four independent reads are awaited one after another."""
    request = serve("web", "/dashboard", (0, 3300))
    for nth, host in enumerate(("news", "weather", "mail", "calendar")):
        get("web", f"http://{host}/today", (10 + 810 * nth, 810 + 810 * nth), request)


def mismatch() -> None:
    """A proxy turns the server's 200 into 502."""
    call = get("web", "http://invoices/pdf", (2, 90), serve("web", "/invoice", (0, 95)), 502)
    serve("invoices", "/pdf", (5, 85), call)


def unnamed() -> None:
    """OTEL_SERVICE_NAME is not set."""
    serve("unknown_service", "/", (0, 20))


def ids() -> None:
    """Spans are named after the path, not the route."""
    for nth in range(6):
        serve("web", f"/orders/{10231 + nth}", (100 * nth, 100 * nth + 20))


def kinds() -> None:
    """A hand-written middleware leaves the kind of its span at the default."""
    call = get("web", "http://stock/level", (2, 30), serve("web", "/product", (0, 35)))
    serve("stock", "/level", (5, 25), call, SpanKind.INTERNAL)


def query(statement: str, times: Times, parent: Span) -> None:
    attributes = {"db.system.name": "postgresql", "db.query.text": statement}
    span("web", statement.split(maxsplit=1)[0], SpanKind.CLIENT, times, parent, attributes)


def send(number: int, at: int, *deliveries: Times, error: str = "") -> None:
    """One task of Celery, and each time that a worker runs it."""
    message = {"messaging.system": "celery", "messaging.message.id": f"task-{number}"}
    sent = span("web", "send invoice", SpanKind.PRODUCER, (at, at + 1), None, message)
    for times in deliveries:
        retry = {"celery.retry.reason": error} if error else {}
        span("worker", "run invoice", SpanKind.CONSUMER, times, sent, message | retry)


def backlog() -> None:
    """Ten tasks arrive each second, and the worker does two."""
    for nth in range(16):
        send(nth, 100 * nth, (5 + 500 * nth, 500 + 500 * nth))


def poison() -> None:
    """A task that cannot succeed is retried again and again."""
    send(1, 0, *((10 + 1000 * nth, 50 + 1000 * nth) for nth in range(8)), error="KeyError")


def rerun() -> None:
    """The task takes longer than the broker waits for it."""
    send(1, 0, (10, 5000), (2010, 7000))


def scan() -> None:
    """The column has no index."""
    query("SELECT * FROM cards WHERE number = %s", (5, 1600), serve("web", "/card", (0, 1620)))


def duplicate() -> None:
    """Each part of the page loads the settings again."""
    request = serve("web", "/", (0, 60))
    for start in range(5, 55, 10):
        query("SELECT name, value FROM settings", (start, start + 4), request)


def transaction() -> None:
    """The row stays locked while the bank answers."""
    request = serve("web", "/pay", (0, 930))
    query("BEGIN", (1, 2), request)
    query("UPDATE orders SET state = %s WHERE id = %s", (3, 8), request)
    get("web", "http://bank/balance", (10, 910), request)
    query("COMMIT", (912, 920), request)


def blocked() -> None:
    """The password is hashed on the event loop, so the answers to queries lie unread."""
    for start in (0, 1000, 2000):
        books = serve("web", "/books", (start, start + 364))
        query("SELECT title FROM books", (start + 2, start + 362), books)
        serve("web", "/login", (start + 10, start + 360))


def attempts() -> None:
    """Three layers each try three times."""
    request = serve("web", "/price", (0, 14_000))
    for nth in range(27):
        get("web", "http://rates/today", (10 + 500 * nth, 40 + 500 * nth), request, 429)


def timeout() -> None:
    """The caller allows 100 ms for work of 150 ms, and tries three times."""
    failed: Attributes = {"http.request.method": "GET", "http.response.status_code": 500}
    request = span("web", "GET /quote", SpanKind.SERVER, (0, 310), None, failed)
    for start in (2, 104, 206):
        call = tracer_of("web").start_span(
            "GET",
            trace.set_span_in_context(request),
            SpanKind.CLIENT,
            {"http.request.method": "GET", "url.full": "http://stock/shipping"},
            start_time=START_NS + start * 10**6,
        )
        call.set_status(trace.StatusCode.ERROR, "ReadTimeout")
        call.end(START_NS + (start + 100) * 10**6)
        serve("stock", "/shipping", (start + 1, start + 151), call)


def redirect() -> None:
    """The URL lacks its trailing slash."""
    for start in range(0, 600, 100):
        request = serve("web", "/menu", (start, start + 50))
        get("web", "http://recipes/list", (start + 2, start + 20), request, 301)
        get("web", "http://recipes/list/", (start + 21, start + 45), request)


def connections() -> None:
    """Each call has a client of its own."""
    for start in range(0, 1200, 100):
        call = get(
            "web",
            "http://stock/level",
            (start + 2, start + 40),
            serve("web", "/", (start, start + 45)),
        )
        span("web", "tcp.connect", SpanKind.INTERNAL, (start + 3, start + 20), call)


def agent() -> None:
    """The model asks the same question in every turn."""
    run = span("assistant", "invoke_agent", SpanKind.INTERNAL, (0, 12_000), None)
    search = {"gen_ai.tool.name": "search", "gen_ai.tool.call.arguments": '{"for": "refunds"}'}
    for start in range(1500, 12_000, 2000):
        span(
            "assistant", "execute_tool search", SpanKind.INTERNAL, (start, start + 300), run, search
        )


def sibling() -> None:
    """The headers are filled before the CLIENT span starts."""
    request = serve("web", "/product", (0, 35))
    get("web", "http://stock/level", (2, 30), request)
    serve("stock", "/level", (5, 25), request)


def token() -> None:
    """The token is a part of the URL."""
    get("web", "http://maps/route?access_token=made-up-token", (2, 30), serve("web", "/", (0, 35)))


def twins() -> None:
    """The middleware is added twice."""
    for start in (0, 100, 200):
        serve("web", "/", (start, start + 20), serve("web", "/", (start, start + 21)))


def early() -> None:
    """The worker can look for the order before it is committed."""
    request = serve("web", "/order", (0, 20))
    query("BEGIN", (1, 2), request)
    query("INSERT INTO orders (total) VALUES (%s)", (3, 8), request)
    span("web", "send confirm", SpanKind.PRODUCER, (9, 12), request, {"messaging.system": "celery"})
    query("COMMIT", (13, 18), request)


def deadlock() -> None:
    """Two requests lock the same rows in opposite orders, and the database aborts one."""
    stock, orders = (
        "UPDATE stock SET n = %s WHERE id = %s",
        "UPDATE orders SET n = %s WHERE id = %s",
    )
    buy, cancel = serve("web", "/buy", (0, 1020)), serve("web", "/cancel", (1, 1025))
    for request, first, second in ((buy, stock, orders), (cancel, orders, stock)):
        query(first, (3, 6), request)
        wait = tracer_of("web").start_span(
            "UPDATE",
            trace.set_span_in_context(request),
            SpanKind.CLIENT,
            {"db.system.name": "postgresql", "db.query.text": second},
            start_time=START_NS + 10 * 10**6,
        )
        if request is buy:
            wait.set_status(trace.StatusCode.ERROR, "deadlock detected")
        wait.end(START_NS + 1012 * 10**6)


def rows() -> None:
    """The view loads all orders to add up their prices."""
    request = serve("web", "/total", (0, 2400))
    select: Attributes = {
        "db.query.text": "SELECT * FROM orders",
        "db.response.returned_rows": 80_000,
    }
    span("web", "SELECT", SpanKind.CLIENT, (5, 300), request, select)
    query("COMMIT", (2390, 2395), request)


def pool() -> None:
    """Two streams keep both connections of the pool."""
    for start in (0, 20):
        request = serve("web", "/events", (start, 9000))
        query("BEGIN", (start + 2, start + 3), request)
        query("ROLLBACK", (8990, 8995), request)
    victim = tracer_of("web").start_span(
        "GET /people", None, SpanKind.SERVER, start_time=START_NS + 10**9
    )
    victim.set_status(trace.StatusCode.ERROR, "couldn't get a connection after 5.00 sec")
    victim.end(START_NS + 6 * 10**9)


EXAMPLES = (
    *(loop, leak, gap, serial, mismatch, unnamed, ids, kinds, backlog, poison, rerun, scan),
    *(
        duplicate,
        transaction,
        blocked,
        attempts,
        timeout,
        redirect,
        connections,
        agent,
        sibling,
        token,
        twins,
        early,
        deadlock,
        rows,
        pool,
        silent,
        timer,
    ),
)
MISTAKES = {one.__name__: one for one in EXAMPLES}

if __name__ == "__main__":
    if len(sys.argv) != 2 or sys.argv[1] not in MISTAKES:
        sys.exit(f"usage: mistakes.py {' | '.join(MISTAKES)}")
    random.seed(1)  # the SDK draws its ids from it
    MISTAKES[sys.argv[1]]()

"""A shop whose requests compete for workers, a pool, a lock and a consumer.

    edge (a proxy with one span) ──▶ app ──▶ redis, postgresql, pricing
                                      └────▶ a queue ──▶ worker ──▶ postgresql

Its spans have the habits of the standard instrumentations. Requests are simulated in the order of
their arrival, and each takes the place of a resource that is free first.
"""

from __future__ import annotations

import heapq
from dataclasses import dataclass, field

from tests.support.field_worlds import (
    CLIENT,
    CONSUMER,
    INTERNAL,
    MS,
    PRODUCER,
    SERVER,
    T0,
    US,
    Machine,
    S,
    World,
)

import spanproof

RATES = {"/books": 4, "/orders": 2, "/search": 1.5, "/checkout": 2, "/export": 0.3}
ORDERS = "SELECT id, total FROM orders WHERE customer = 7"
STOCK = "UPDATE stock SET n = n - 1 WHERE book = 7"


@dataclass(frozen=True, kw_only=True)
class Setting:
    seconds: int = 30
    rates: dict = field(default_factory=dict)  # by route, besides RATES
    traffic: float = 1
    n_workers: int = 50
    n_connections: int = 50
    upload_ns: int = 40 * MS  # of an export, which keeps its connection
    export_ns: int = 0  # in its own code
    link_ns: int = 0  # added to each statement of app
    database_ns: int = 0  # added to each statement
    orders_ns: int = 0
    orders_growth: float = 0  # of the time since the start
    orders: tuple = (ORDERS,)  # the statements of that route
    locker: str = ""  # "task" or "untraced": it locks stock for 3 s in every 6
    hit_rate: float = 0.95
    refusal: tuple = (401, 0)  # a status, and its share of the requests
    heavy_share: float = 0  # of the searches, all of one tenant
    pause_ns: int = 0  # for which app stands still in each second
    pricing: str = "up"  # or "down", or "unsampled"
    n_newsletters: int = 0  # in every 5 s
    has_consumer: bool = True


class Shop(World):
    def __init__(self, seed, start=T0, **setting):
        super().__init__(seed)
        self.setting, self.start = (own := Setting(**setting)), start
        self.edge, self.app, self.pricing, self.worker = (
            Machine(name, {"service.instance.id": f"{name}-1"})
            for name in ("edge", "app", "pricing", "worker")
        )
        self.workers, self.connections = [0] * own.n_workers, [0] * own.n_connections
        self.messages, rates, at = [], RATES | own.rates, start
        while (at := at + int(self.chance.expovariate(sum(rates.values()) * own.traffic) * S)) < (
            start + own.seconds * S
        ):
            self._serve(at, self.chance.choices([*rates], [*rates.values()])[0])
        self._send_tasks()
        self._consume()

    def _vary(self, usual_ns):
        return int(usual_ns * self.chance.lognormvariate(0, 0.15))

    def _serve(self, at, route):
        own, chance = self.setting, self.chance
        is_heavy = route == "/search" and chance.random() < own.heavy_share
        http = {"http.request.method": "GET", "url.path": route}
        front = self.span(self.edge, "handler", SERVER, at, 0, attributes=dict(http))
        now = max(at + self._vary(400 * US), heapq.heappop(self.workers))
        now += max(own.pause_ns - (now - self.start) % S, 0)
        http |= {"http.route": route, "url.query": f"limit={4000 if is_heavy else 20}"}
        http["tenant.id"] = "globex" if is_heavy else chance.choice(["globex", *"abcdefg"])
        entry = self.span(self.app, f"GET {route}", SERVER, now, 0, front, attributes=http)
        now, status = now + self._vary(3 * MS) + 300 * MS * is_heavy, own.refusal[0]
        if chance.random() >= own.refusal[1]:
            now, status = self._handle(route, entry, now)
        event = {"asgi.event.type": "http.response.start", "http.status_code": status}
        self.span(
            self.app, f"GET {route} http send", INTERNAL, now, now + US, entry, attributes=event
        )
        entry.end, front.end = now + 100 * US, now + self._vary(500 * US)
        for span in (entry, front):
            span.attributes["http.response.status_code"] = status
        heapq.heappush(self.workers, entry.end)

    def _handle(self, route, entry, now):
        own = self.setting
        if route == "/books":
            now = self._query(entry, now, "GET ?", "redis")
            if self.chance.random() > own.hit_rate:
                now = self._query(entry, now, "SELECT title FROM books WHERE id = 7", ns=30 * MS)
                now = self._query(entry, now, "SET ? ?", "redis")
            return self._ask_price(entry, now)
        free = max(now + self._vary(100 * US), heapq.heappop(self.connections))
        system = {"db.system": "postgresql"}
        now = self.span(self.app, "connect", CLIENT, now, free, entry, attributes=system).end
        if route == "/orders":
            added = own.orders_ns + int(own.orders_growth * (now - self.start))
            for statement in own.orders:
                now = self._query(entry, now, statement, ns=added)
        elif route == "/checkout":
            locked = 3 * S - (now - self.start) % (6 * S) if own.locker else 0
            now = self._query(entry, now, STOCK, ns=max(locked, 0))
            now = self._send(entry, now, "confirm")
        else:
            now = self._query(entry, now, f"SELECT id FROM {route[1:]}es LIMIT 20")
        if route == "/export":
            upload = {"http.request.method": "POST", "url.full": "http://files/upload"}
            end = now + self._vary(own.upload_ns)
            self.span(self.app, "POST", CLIENT, now, end, entry, attributes=upload)
            now = end + own.export_ns
        heapq.heappush(self.connections, now)
        return now, 200

    def _query(self, parent, now, statement, system="postgresql", ns=0):
        if system == "postgresql":
            ns += self.setting.database_ns + self.setting.link_ns * (parent.on is self.app)
        attributes = {"db.system": system, "db.statement": statement}
        end, name = now + self._vary(2 * MS) + ns, statement.split()[0]
        return self.span(parent.on, name, CLIENT, now, end, parent, attributes=attributes).end

    def _ask_price(self, entry, now):
        url = f"http://127.0.0.1:81/price/{self.chance.randrange(10**6)}"
        http = {"http.request.method": "GET", "url.full": url}
        call = self.span(self.app, "GET", CLIENT, now, now + MS, entry, attributes=http)
        if self.setting.pricing == "down":
            call.error = "connection refused"
            return call.end, 502
        begin = now + self._vary(300 * US)
        end = begin + self._vary(20 * MS)
        if self.setting.pricing == "up" or self.chance.random() < 0.2:
            route = {"http.request.method": "GET", "http.route": "/price/:id"}
            self.span(self.pricing, "GET /price/:id", SERVER, begin, end, call, attributes=route)
        call.end, http["http.response.status_code"] = end + 300 * US, 200
        return call.end, 200

    def _send(self, parent, now, task):
        sent = self.span(self.app, f"send {task}", PRODUCER, now, 0, parent)
        inner = self.span(self.app, sent.name, PRODUCER, now, 0, sent)  # as pika has two
        sent.end = inner.end = self._query(inner, now, "LPUSH ? ?", "redis")
        self.messages.append((sent.end, task, inner))
        return sent.end

    def _send_tasks(self):
        own = self.setting
        for at in range(self.start, self.start + own.seconds * S, 5 * S):
            for nth in range(own.n_newsletters):
                self._send(None, at + nth * 3 * MS, "newsletter")
        for at in (
            range(self.start, self.start + own.seconds * S, 6 * S) if own.locker == "task" else ()
        ):
            task = self.span(Machine("cron"), "recount", INTERNAL, at - 3 * MS, at + 3 * S)
            self._query(task, task.start, "UPDATE stock SET counted = now()")

    def _consume(self):
        free = 0
        for at, task, sent in (
            sorted(self.messages, key=lambda each: each[0]) * self.setting.has_consumer
        ):
            begin = max(at + self._vary(MS), free)
            run = self.span(self.worker, f"run {task}", CONSUMER, begin, 0, sent)
            run.attributes["messaging.operation"] = "receive"
            run.library = "opentelemetry.instrumentation.pika"  # whose span includes the handler
            now = self._query(run, begin, "SELECT total FROM invoices WHERE id = 7")
            now = self._query(run, now, "UPDATE invoices SET sent = true WHERE id = 7")
            free = run.end = now + self._vary(250 * MS if task == "newsletter" else 10 * MS)

    def keep(self, is_kept):
        """As a sampler does. `is_kept` gets the root of each trace."""
        kept = {span.trace for span in self.spans if not span.parent and is_kept(span)}
        self.spans = [span for span in self.spans if span.trace in kept]
        return self


def compare(both=None, *, counts=False, **fault):
    """A period with the setting `both`, against one that has the fault too."""
    before, during = Shop(1, **(both or {})), Shop(2, T0 + 40 * S, **(both or {}) | fault)
    return spanproof.why(before=before.table, during=during.table, counts=counts, config=False)

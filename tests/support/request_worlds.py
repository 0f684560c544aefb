"""Random requests in which every pattern occurs, and so do its near misses.

Times are whole milliseconds from a few values, so that ties and exact thresholds are common; the
thresholds are low, so that small worlds reach them.
"""

from __future__ import annotations

from dataclasses import replace

from tests.support.field_worlds import (
    CLIENT,
    CONSUMER,
    INTERNAL,
    MS,
    PRODUCER,
    SERVER,
    T0,
    World,
    host,
)

import spanproof
from spanproof.vocabulary.thresholds import DEFAULT_THRESHOLDS, Thresholds


def thresholds(base=DEFAULT_THRESHOLDS, **values):
    """Those of `base`, and these, with `_` for `-` in their names."""
    return Thresholds({**base.given, **{k.replace("_", "-"): v for k, v in values.items()}})


LOW = thresholds(
    lost_requests=2, lost_chance=0.05, leaked_chain=3,
    n_plus_one_calls=3, n_plus_one_ms=12, n_plus_one_many=5, n_plus_one_pause_ms=3,
    retry_nested=4, retry_tight=3, retry_pause_ms=2, abandoned_ms=4, gap_ms=10, gap_share=0.2,
    serial_call_ms=3, serial_pause_ms=2, serial_saving_ms=10,
    queue_spans=6, queue_waiting=3, queue_wait_share=0.3, pool_tasks=5, pool_rounds=2, id_names=2,
    slow_query_ms=15, duplicate_queries=2, transaction_call_ms=5, many_attempts=3, redirect_calls=2,
    redirect_ms=2, redirect_share=0.5, connection_calls=2, connection_idle_ms=9, tool_loop_calls=3,
    twice_spans=2, twice_share=0.3, poison_failures=3, backlog_messages=3, backlog_ms=20,
    blocked_ms=40, blocked_requests=2,
)  # fmt: skip
STATEMENTS = (
    *("SELECT a FROM t WHERE id = {}", "UPDATE u SET b = 'x{}'", "SELECT a FROM t OFFSET {}"),
    *("COMMIT", "SELECT a FROM t WHERE id IN ({})"),
)
SPELLINGS = {
    "http.request.method": "http.method",
    "url.full": "http.url",
    "url.path": "http.target",
    "http.response.status_code": "http.status_code",
    "db.query.text": "db.statement",
    "server.address": "net.peer.name",
}


def recording_of(world, limits=LOW):
    return spanproof.Recording(world.table, config=False).with_thresholds(limits)


def moved(world, offsets):
    """The same spans, timed by clocks that are off: by service, in nanoseconds."""
    other, hosts = World(), {id(span.on): span.on for span in world.spans}
    hosts = {key: replace(on, offset_ns=offsets.get(on.service, 0)) for key, on in hosts.items()}
    other.spans = [replace(span, on=hosts[id(span.on)]) for span in world.spans]
    return other


def asks(place, status=200):
    """The attributes of a GET request."""
    answer = {"http.response.status_code": status} if status else {}
    return {"http.request.method": "GET", "url.full": f"http://{place}"} | answer


class Script(World):
    """Spans with times in milliseconds."""

    def add(self, on, name, kind, start, length, parent=None, attributes=None, **more):
        start, more["attributes"] = T0 + start * MS, dict(attributes or {})
        return self.span(on, name, kind, start, start + length * MS, parent, **more)

    def findings(self, only):
        return spanproof.check(self.table, only=only).findings


class RequestWorld(Script):
    def __init__(self, seed, services=("web", "cart", "unknown_service:node")):
        super().__init__(seed)
        self.pick = self.chance.choice
        self.hosts = [host(name) for name in services] + [host(services[1], "second")]
        for nth in range(10):
            self.pick(self.list_scenes())(nth * self.pick((40, 900)))

    def list_scenes(self):
        return *[self.request] * 4, self.line, self.orphans, self.split, self.message, self.leak

    def add(self, on, name, kind, start, length, parent=None, attributes=None, **more):
        """Attributes get their old names now and then."""
        old = self.chance.random() < 0.3
        spelt = {SPELLINGS.get(k, k) if old else k: v for k, v in (attributes or {}).items()}
        return super().add(on, name, kind, start, length, parent, spelt, **more)

    def sometimes(self, chance=0.2):
        return self.chance.random() < chance

    def http(self, path, *, server=False, chance=0.45):
        status = (
            self.pick((302, 304, 401, 409, 503, 503, "500", None, None))
            if self.sometimes(chance)
            else 200
        )
        place = {"url.path": path} if server else {"url.full": f"http://api{path}"}
        answer = {"http.response.status_code": status} if status else {}
        return {"http.request.method": "POST" if self.sometimes(0.05) else "GET"} | place | answer

    def request(self, at, parent=None, depth=0):
        on, name = self.pick(self.hosts), self.pick(("GET /a", "GET /b", f"GET /c/{1000 + at}"))
        kind = INTERNAL if self.sometimes(0.3 if parent else 0.1) else SERVER
        entry = self.add(on, name, kind, at, 0, parent, self.http("/a", server=True))
        end = self.work(entry, at + self.pick((0, 1, 1, 15, 40)), depth)
        entry.end = T0 + max(end + self.pick((-3, 0, 1, 8)), at) * MS
        return end

    def work(self, parent, at, depth):
        for _ in range(self.pick((1, 1, 2))):
            at = self.pick((self.loop, self.loop, self.retry, self.pool, self.reads))(
                parent, at, depth
            )
            at += self.pick((0, 1, 1, 25))
        return at

    def loop(self, parent, at, depth):
        statement, path = self.pick(STATEMENTS), self.pick(("/u/{}", "/u?page={}", "/one", None))
        name, make = self.pick((
            ("SELECT", lambda n: {"db.query.text": statement.format(n), "server.address": "db"}),
            ("GET", lambda n: self.http((path or f"/{'pqrs'[n % 4]}").format(n))),
            ("GET", lambda n: self.http(f"/{'pqrs'[n % 4]}")),
            ("GET", lambda n: self.http(f"/u/{self.pick((n, n, 0)) % 2}", chance=0.05)),
            ("Get", lambda _n: {"rpc.service": "Stock", "rpc.method": "Get"}),
            ("chat", lambda _n: {"gen_ai.request.model": "m"}),
            ("load", lambda _n: {}),
        ))  # fmt: skip
        wrapped = self.pick((None, None, None, name, "load", "Get"))
        for n in range(self.pick((1, 2, 3, 4, 6))):
            length, above = self.pick((0, 3, 4, 6, 20)), parent
            if wrapped:
                wrapper = {name: make(n), "Get": {"rpc.method": "Outer"}}.get(wrapped)
                above = self.add(parent.on, wrapped, CLIENT, at, length, parent, wrapper)
            kind = INTERNAL if self.sometimes(0.05) else CLIENT
            call = self.add(parent.on, name, kind, at, length, above, make(n))
            call.error = "timeout" if self.sometimes(0.1) else None
            if name != "SELECT" and self.sometimes(0.4):
                self.answer(call, at, depth)
            at += max(length + self.pick((-2, 0, 0, 1, 2, 3)), 0)
        return at

    def reads(self, parent, at, _depth):
        for _ in range(self.pick((2, 3, 4, 5))):
            length, path = self.pick((2, 3, 5, 5, 8, 8, 8)), self.pick((*"pqrstuvw", "u?page=1"))
            self.add(
                parent.on, "GET", CLIENT, at, length, parent, self.http(f"/{path}", chance=0.05)
            )
            at += length + self.pick((-1, 0, 0, 0, 1, 1, 1, 2, 2, 2, 3))
        return at

    def answer(self, call, at, depth):
        if depth < 2 and self.sometimes(0.3):
            self.request(at, call, depth + 1)
        else:
            served = self.http("/x", server=True)
            self.add(
                self.pick(self.hosts), "GET /x", SERVER, at, self.pick((1, 3, 10)), call, served
            )

    def retry(self, parent, at, depth):
        layered, pause = depth < 2 and self.sometimes(0.5), self.pick((0, 1, 2, 5))
        for _ in range(self.pick((2, 3, 4))):
            asked = {} if layered else self.http("/r" if self.sometimes(0.9) else "/s")
            name, kind = ("try", INTERNAL) if layered else ("GET", CLIENT)
            attempt = self.add(parent.on, name, kind, at, 3, parent, asked)
            attempt.error = None if self.sometimes(0.15) else "refused"
            if layered:
                attempt.end = T0 + self.retry(attempt, at, depth + 1) * MS
            elif self.sometimes(0.3):
                self.answer(attempt, at, 2)
            at = (attempt.end - T0) // MS + pause + self.pick((0, 0, 0, 1, -1))
        return at

    def pool(self, parent, at, _depth):
        free = [at] * self.pick((1, 2, 2, 3))
        for _ in range(self.pick((4, 5, 6, 9))):
            start, length = min(free) + self.pick((0, 0, 0, 0, 1, 6)), self.pick((9, 10, 12))
            free[free.index(min(free))] = start + length
            self.add(parent.on, "resize", INTERNAL, start, length, parent)
        return max(free)

    def line(self, at):
        """Calls that queue for k servers, or that only overlap; sometimes with callers."""
        on, free = self.pick(self.hosts), [0] * self.pick((1, 2, 3, 4, 30))
        name, called = f"job {self.pick('abcdef')}", self.sometimes(0.5)
        for _ in range(self.pick((5, 8, 12, 20))):
            at += self.pick((0, 1, 2, 3))
            end = max(min(free), at) + self.pick((10, 10, 10, 11, 12, 14, 30))
            free[free.index(min(free))] = end
            caller = self.add(on, f"for {name}", INTERNAL, at, end - at) if called else None
            self.add(on, name, INTERNAL, at, end - at, caller)

    def orphans(self, at):
        on, step, length = self.pick(self.hosts), self.pick((8, 21, 100)), self.pick((1, 15))
        kind = self.pick((CLIENT, PRODUCER, INTERNAL))
        routes = self.pick((["POST /up"], ["POST /up", "PUT /up"]))
        for _ in range(self.pick((0, 0, 3))):
            self.add(on, "put", kind, at + 700, 1, None, self.http("/timer"))
        for nth in range(self.pick((1, 2, 3, 6))):
            request = self.add(
                on, self.pick(routes), self.pick((SERVER, CONSUMER)), at + nth * step, 20
            )
            for _ in range(self.pick((1, 1, 2))):
                start = at + nth * step + self.pick((0, 1, 1, 1, 2, 5, 20))
                link = request if self.sometimes(0.1) else None
                root = self.add(on, "put", kind, start, length, None, self.http("/up"), link=link)
                if self.sometimes(0.8):
                    self.add(on, "send", CLIENT, start, 1, root)

    def split(self, at):
        caller, callee = self.pick(self.hosts), self.pick(self.hosts)
        proxy, path = self.sometimes(0.4), self.pick(("/p", "/q", "/health"))
        for nth in range(self.pick((1, 3, 12))):
            start = at + nth * self.pick((1, 30, 30))
            asked = self.http(path, server=proxy)
            self.add(caller, "out", SERVER if proxy else CLIENT, start, 10, None, asked)
            served = self.http(path + self.pick(("", "", "", "?x=1", "/other")), server=True)
            start, length = start + self.pick((0, 1, 1, 1, 1, -1)), self.pick((4, 5, 8, 8, 8, 10))
            self.add(callee, "in", SERVER, start, length, None, served)

    def message(self, at):
        def naming():
            by_id = {"messaging.message.id": self.pick(("m1", "m2", 7, "7"))}
            by_offset = {
                "messaging.destination.partition.id": self.pick(("0", 0, "1")),
                "messaging.kafka.offset": self.pick((5, "5", 6)),
            }
            queue = {"messaging.destination.name": self.pick("qqr")}
            return queue | self.pick((by_id, by_offset, by_id | by_offset))

        for _ in range(2):
            named, on = naming(), self.pick(self.hosts)
            sent = self.add(self.hosts[0], "send", PRODUCER, at, 1, None, named)
            for _ in range(self.pick((1, 2))):
                batch = self.add(on, "batch", INTERNAL, at + 2, 5, link=self.pick((None, sent)))
                parent = self.pick((None, None, sent, batch))
                self.add(on, "process", CONSUMER, at + 3, 2, parent, self.pick((named, naming())))

    def leak(self, at):
        on, first = self.pick(self.hosts), self.http("/first", server=True)
        parent = self.add(on, "GET /first", SERVER, at, self.pick((0, 5, 90)), None, first)
        if self.sometimes(0.4):
            parent = self.add(on, "middleware", INTERNAL, at, 1, parent)
        chained = self.sometimes(0.5)
        for nth in range(self.pick((1, 2, 4))):
            served = self.http(self.pick(("/first", "/next")), server=True)
            served |= {"client.address": self.pick("ab")} if self.sometimes(0.7) else {}
            start, kind = at + 6 * (nth + 1) + self.pick((0, 1, -3)), self.pick((SERVER, INTERNAL))
            span = self.add(on, "GET /next", kind, start, 5, parent, served)
            parent = span if chained else parent

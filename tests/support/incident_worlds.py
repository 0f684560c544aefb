"""A small shop whose periods differ in one known way, with traces, logs and metrics.

web ──▶ cart (two replicas) ──▶ stock ──▶ a database
 ├────▶ stock
 └────▶ a queue ──▶ mail
"""

from __future__ import annotations

from dataclasses import dataclass, field

from tests.support import signal_tables
from tests.support.field_worlds import (
    CLIENT,
    CONSUMER,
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
from spanproof.formats.otlp.wire import block, double, fixed64, key_value, number, text
from spanproof.table.logs import Logs
from spanproof.table.metrics import Metrics

INSTANCES = ("web-1", "cart-1", "cart-2", "stock-1", "mail-1")
STEP_NS = 250 * MS


@dataclass(frozen=True, kw_only=True)
class Faults:
    """Dictionaries are by instance."""

    slow: dict = field(default_factory=dict)  # added own time
    slow_share: float = 1.0
    slow_customer: str = ""  # only this one is slow
    delay: dict = field(default_factory=dict)  # added to each direction of its links
    failing: dict = field(default_factory=dict)  # share of its calls
    down: tuple = ()
    offsets: dict = field(default_factory=dict)
    versions: dict = field(default_factory=dict)
    gauges: dict = field(default_factory=dict)  # (instance, metric) → value
    messages: dict = field(default_factory=dict)  # an error that it logs in each span
    n_queries: int = 1
    backlog_ns: int = 0  # by which each message waits longer than the one before
    timeout_ns: int = 60 * S
    export_share: float = 0.05  # of the requests; an export takes 300 ms


class Period(World):
    def __init__(self, seed, n=120, start=T0, **faults):
        super().__init__(seed)
        self.faults, self.logs, self.start, self.n = Faults(**faults), [], start, n
        self.on = {name: self._machine(name) for name in INSTANCES}
        for nth in range(n):
            self._request(start + nth * STEP_NS, nth)

    def _machine(self, name):
        version = self.faults.versions.get(name, "1.0")
        attributes = {"service.instance.id": name, "service.version": version}
        return Machine(name[:-2], attributes, self.faults.offsets.get(name, 0))

    def _work(self, name, usual_ns):
        faults = self.faults
        strikes = self.chance.random() < faults.slow_share
        strikes &= faults.slow_customer in ("", self.customer)
        return int(usual_ns * self.chance.lognormvariate(0, 0.1)) + strikes * faults.slow.get(
            name, 0
        )

    def _request(self, at, nth):
        self.customer, web = self.chance.choice(("ada", "ben", "cy", "di")), self.on["web-1"]
        if self.chance.random() < self.faults.export_share:
            self.span(web, "GET /export", SERVER, at, at + self._work("", 300 * MS))
            return
        root = self.span(web, "GET /cart", SERVER, at, 0, attributes={"customer": self.customer})
        now = at + self._work("web-1", 2 * MS)
        for callee in (f"cart-{self.chance.randint(1, 2)}", "stock-1"):
            call = self._call("web-1", callee, now, root)
            now, root.error = call.end, call.error
            if call.error is not None:
                break
        else:
            sent = self.span(web, "send", PRODUCER, now, now + 100 * US, root)
            begin = sent.end + self._work("", MS) + nth * self.faults.backlog_ns
            self.span(self.on["mail-1"], "process", CONSUMER, begin, begin + 3 * MS, sent)
        root.end = now + 200 * US

    def _call(self, caller, callee, at, parent):
        faults, service = self.faults, callee[:-2]
        attributes = {"server.address": service}
        client = self.span(
            self.on[caller], "GET", CLIENT, at, at + MS, parent, attributes=attributes
        )
        if callee in faults.down:
            client.error = "connection refused"
            return client
        leg = self._work("", 400 * US) + faults.delay.get(caller, 0) + faults.delay.get(callee, 0)
        server = self.span(self.on[callee], f"GET /{service}/items", SERVER, at + leg, 0, client)
        now = server.start + self._work(callee, 10 * MS)
        if service == "cart":
            call = self._call(callee, "stock-1", now, server)
            now, server.error = call.end, call.error
        for _ in range(faults.n_queries if service == "stock" else 0):
            now = self.span(server.on, "SELECT", CLIENT, now, now + self._work("", MS), server).end
        if self.chance.random() < faults.failing.get(callee, 0):
            server.error = "out of order"
        self.logs.append((server, 9, f"served {self.chance.randrange(10**6)} to {self.customer!r}"))
        if callee in faults.messages:
            self.logs.append(
                (server, 17, faults.messages[callee].format(self.chance.randrange(999)))
            )
        server.end = now + 100 * US
        client.end, client.error = server.end + leg, server.error
        if client.end - at > faults.timeout_ns:
            client.end, client.error = at + faults.timeout_ns, "timed out"
        return client

    def mixed(self, *, with_context=True):
        logs = b"".join(_encode_log(*each, with_context) for each in self.logs)
        gauges = b"".join(
            _encode_gauge(self.on[instance], name, self.start + k * self.n * STEP_NS // 4, value)
            for (instance, name), value in self.faults.gauges.items()
            for k in range(4)
        )
        return spanproof.Mixed(
            traces=self.table,
            logs=signal_tables.read("logs", logs) if logs else Logs.empty(),
            metrics=signal_tables.read("metrics", gauges) if gauges else Metrics.empty(),
        )


def _wrap(machine, record):
    resource = {"service.name": machine.service, **machine.attributes}
    described = b"".join(key_value(1, *pair) for pair in resource.items())
    return block(1, block(1, described) + block(2, block(2, record)))


def _encode_log(span, severity, body, with_context):
    record = fixed64(1, span.start) + number(2, severity) + block(5, text(1, body))
    return _wrap(span.on, record + (block(9, span.trace) + block(10, span.id)) * with_context)


def _encode_gauge(machine, name, at, value):
    point = fixed64(3, at) + double(4, value)
    return _wrap(machine, text(1, name) + block(5, block(1, point)))


def compare(before=None, *, n=120, **faults):
    """A healthy period, or one with the faults `before`, against one with these faults."""
    good, bad = Period(1, n, **(before or {})), Period(2, n, T0 + 600 * S, **faults)
    return spanproof.why(before=good.mixed(), during=bad.mixed(), config=False)


def join(*periods):
    """One recording of periods that follow each other; each is (requests, faults)."""
    parts, start = [], T0
    for seed, (n, faults) in enumerate(periods):
        parts.append(Period(seed, n, start, **faults).mixed())
        start += n * STEP_NS
    return spanproof.Mixed.concat(parts)


def place(report):
    first = report.suspects[0]
    return first.service, first.instance, first.operation, first.kind

"""Systems as people run them: unnamed replicas, browsers, long polls, rounded and late spans.

Everything happens in true time, and each machine's clock is applied after. `planted` adds one fault
and says which finding, naming whom, is right.
"""

from __future__ import annotations

import random
from dataclasses import dataclass, field

import spanproof
from spanproof.formats.otlp.protobuf_reader import decode
from spanproof.formats.otlp.wire import Wire, block, fixed32, fixed64, key_value, number, text

T0, US, MS, S = 1_780_000_000_000_000_123, 10**3, 10**6, 10**9
INTERNAL, SERVER, CLIENT, PRODUCER, CONSUMER = range(1, 6)
FAULTS = {  # fault: the code that names it
    "clock": "skew.explained",
    "time zone": "skew.explained",
    "early child": "skew.impossible",
    "own parent": "structure.self_parent",
    "twice": "structure.exported_twice",
    "microseconds": "structure.time_unit",
    "cut id": "structure.cut_trace_id",
}


def encode_attribute(key, value):
    """Of a span. The value may be a list of texts."""
    if not isinstance(value, list):
        return key_value(9, key, value)
    items = b"".join(block(1, text(1, str(item))) for item in value)
    return block(9, text(1, key) + block(2, block(5, items)))


@dataclass
class Machine:
    service: str
    attributes: dict = field(default_factory=dict)
    offset_ns: int = 0
    rounds: bool = False
    late_ns: int = 0  # its servers close their spans up to so long after they have answered
    flags: bool = False


@dataclass
class Span:
    on: Machine
    name: str
    kind: int
    start: int  # true times
    end: int
    trace: bytes
    id: bytes
    parent: Span | None = None
    link: Span | None = None
    attributes: dict = field(default_factory=dict)
    error: str | None = None
    unit_ns: int = 1
    exceptions: tuple = ()  # the attributes of each event
    library: str = ""
    moments: tuple = ()  # the name and the time of each other event
    raised_after_ns: int = 0  # from its start to its exceptions
    is_ok: bool = False

    def encoded(self):
        on = self.on
        start = self.start + on.offset_ns
        start -= start % MS if on.rounds else 0
        fields = [block(1, self.trace), block(2, self.id), text(5, self.name), number(6, self.kind)]
        fields += [
            fixed64(7, start // self.unit_ns),
            fixed64(8, (start + self.end - self.start) // self.unit_ns),
        ]
        fields += [encode_attribute(*pair) for pair in self.attributes.items()]
        fields += [block(11, fixed64(1, at) + text(2, name)) for name, at in self.moments]
        for event in self.exceptions:
            described = b"".join(key_value(3, *pair) for pair in event.items())
            raised = fixed64(1, start + self.raised_after_ns)
            fields.append(block(11, raised + text(2, "exception") + described))
        if self.parent:
            fields.append(block(4, self.parent.id))
            if on.flags:
                fields.append(fixed32(16, 0x100 if self.parent.on is on else 0x300))
        if self.link:
            fields.append(block(13, block(1, self.link.trace) + block(2, self.link.id)))
        if self.error is not None:
            fields.append(block(15, text(2, self.error) + number(3, 2)))
        elif self.is_ok:
            fields.append(block(15, number(3, 1)))
        resource = {"service.name": on.service, **on.attributes}
        described = b"".join(key_value(1, *pair) for pair in resource.items())
        scope = block(1, text(1, self.library)) if self.library else b""
        return block(1, block(1, described) + block(2, scope + block(2, b"".join(fields))))


class World:
    def __init__(self, seed=0):
        self.chance, self.spans, self.services = random.Random(seed), [], {}

    def span(self, on, name, kind, start, end, parent=None, **more):
        trace = parent.trace if parent else self.chance.randbytes(16)
        self.spans.append(
            Span(on, name, kind, start, end, trace, self.chance.randbytes(8), parent, **more)
        )
        return self.spans[-1]

    def call(self, caller, callee, at, parent=None, name="GET /"):
        """(client, server) of a call that takes some 10 ms."""
        there, back = (self.chance.randint(100 * US, 900 * US) for _ in range(2))
        end = at + there + self.chance.randint(5 * MS, 15 * MS)
        client = self.span(caller, name, CLIENT, at, end + back, parent)
        late = self.chance.randint(0, callee.late_ns) * (self.chance.random() < 0.3)
        return client, self.span(callee, name, SERVER, at + there, end + late, client)

    @property
    def table(self):
        return decode(Wire.of([b"".join(span.encoded() for span in self.spans)]))


def host(service, name="", **more):
    return Machine(service, {"host.name": name or f"{service}-1"}, **more)


def field_world(seed):
    """Nothing in it is impossible. `gate` and `core` are named machines with true clocks."""
    world = World(seed)
    chance, services = world.chance, world.services
    for name in ("gate", "core", "jobs", "auth", "mail", "shop")[: chance.randint(4, 6)]:
        rounds, says = chance.random() < 0.3, chance.random() < 0.5
        traits = {"rounds": rounds, "flags": chance.random() < 0.5}
        traits["late_ns"] = chance.choice([0, 0, 3 * MS, 200 * MS])
        if name in {"gate", "core", "jobs"} or chance.random() < 0.3:
            services[name] = [host(name, **traits)]
        else:
            apart = chance.choice([0, 2 * MS, 50 * MS, 3 * S])
            offsets = [chance.randint(-apart, apart) for _ in range(chance.randint(1, 4))]
            services[name] = [Machine(name, offset_ns=ns, **traits) for ns in offsets]
        for machine in services[name] if rounds and says else ():
            machine.attributes["telemetry.sdk.language"] = "nodejs"
    browsers = chance.random() < 0.6
    for nth in range(chance.randint(6, 14)):
        at = T0 + nth * 700 * MS + chance.randint(0, 300 * MS)
        _request(world, at, _visitor(chance, nth) if browsers else None)
    return world


def _visitor(chance, nth):
    kinds = [{"telemetry.sdk.language": "webjs"}, {"device.id": f"d{nth}"}]
    kinds.append({**kinds[0], "session.id": f"s{nth}"})
    attributes = chance.choice(kinds)
    off = chance.choice([0, 40 * MS, 90 * S])
    script = "telemetry.sdk.language" in attributes
    return Machine(
        "site" if script else "app", attributes, chance.randint(-off, off), rounds=script
    )


def _request(world, at, visitor):
    chance, services = world.chance, world.services
    (gate,), (core,), (jobs,) = (services[name] for name in ("gate", "core", "jobs"))
    if visitor is None:
        served = world.span(gate, "GET /", SERVER, at, at + 200 * MS)
    elif visitor.rounds and chance.random() < 0.4:
        served = world.span(gate, "GET /", SERVER, at, at + 200 * MS)
        page = world.span(visitor, "documentLoad", INTERNAL, at - 30 * MS, at + 300 * MS, served)
        world.call(visitor, gate, at + 250 * MS, page)
    else:
        asked = world.span(visitor, "GET /", CLIENT, at - 9 * MS, at + 209 * MS)
        served = world.span(gate, "GET /", SERVER, at, at + 200 * MS, asked)
    _client, inside = world.call(
        gate, core, at + 2 * MS + chance.randint(0, MS), served, "GET /core"
    )
    world.span(core, "work", INTERNAL, inside.start + 2 * MS, inside.start + 3 * MS, inside)
    for step in range(1, chance.randint(2, 5)):  # any service calls any, itself too
        caller, callee = (chance.choice(services[chance.choice([*services])]) for _ in range(2))
        begun = at + step * 40 * MS + chance.randint(0, MS)
        _client, first = world.call(gate, caller, begun, served)
        world.call(caller, callee, first.start + 2 * MS, first)
    if chance.random() < 0.5:
        sent = world.span(
            core, "send", PRODUCER, inside.start + 4 * MS, inside.start + 5 * MS, inside
        )
        asks = {"messaging.operation.type": "receive"}
        since = sent.start - chance.randint(0, 20 * S)
        world.span(jobs, "receive", CLIENT, since, sent.end + MS, link=sent, attributes=asks)
        world.span(jobs, "process", CONSUMER, sent.end + 2 * MS, sent.end + 9 * MS, link=sent)


def planted(seed):
    """(a world with one fault of `core`, the fault)."""
    world, fault = field_world(seed), [*FAULTS][seed % len(FAULTS)]
    chance, (core,) = world.chance, world.services["core"]
    mine = [span for span in world.spans if span.on is core]
    work = chance.choice([span for span in mine if span.name == "work"])
    match fault:
        case "clock":
            core.offset_ns = chance.choice([-1, 1]) * chance.randint(20 * MS, 5 * S)
        case "time zone":
            core.offset_ns = chance.choice([-8, -1, 2, 9]) * 3600 * S
        case "early child":
            work.start = work.parent.start - chance.randint(2 * MS, 50 * MS)
        case "own parent":
            work.parent = work
        case "twice":
            world.spans += mine
        case "microseconds":
            for span in mine:
                span.unit_ns = US
        case "cut id":
            for span in world.spans:
                if span.parent and (span.on is core or span.parent.trace[:8] == bytes(8)):
                    span.trace = bytes(8) + span.trace[8:]
    return world, fault


def calls(*pairs, times=4):
    """A world in which each caller calls its callee a few times, seconds apart."""
    world = World()
    for nth, (caller, callee) in enumerate(pairs * times):
        world.call(caller, callee, T0 + nth * S + world.chance.randint(0, MS))
    return world


def causes(world, **options):
    report = spanproof.check(world.table, **options)
    return [finding for finding in report.findings if not finding.explained_by]


def codes(world, **options):
    return [finding.code for finding in causes(world, **options)]

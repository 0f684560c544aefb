"""The first screen: the outcome, and a card for each fault."""

from __future__ import annotations

from typing import Final, Literal, cast

from msgspec import Struct
from msgspec.structs import replace

from spanproof.findings import Harm, Severity
from spanproof.findings.frames import ShownFrame
from spanproof.findings.rates import Rate
from spanproof.page.documents.pictures import Diagram, Tone

MESSAGE_MAX: Final = 1000
Level = Literal["error", "warning", "note"]
State = Literal["open", "not_seen", "regressed", "resolved", "muted"]
Change = Literal[
    "", "fixed", "better", "same", "worse", "back", "unconfirmed", "ignored", "replaced"
]
"""What the last edit did to a finding under `dev`. If it is replaced, a newer one has its loop."""
HarmName = Literal["error", "damage", "failure", "broken_trace", "time_lost", "hygiene", "minor"]


def name_level(severity: Severity) -> Level:
    return cast("Level", severity.label)


def name_harm(harm: Harm) -> HarmName:
    return cast("HarmName", harm.label)


class SpanReference(Struct, frozen=True):
    trace_id: str
    span_id: str
    service: str
    name: str
    duration_ns: int | None


class SketchBar(Struct, frozen=True):
    """An "open" span has no end, one that is "nowhere" no start, and an "absent" one is missing."""

    shape: Literal["bar", "open", "nowhere", "absent"]
    left: float
    width: float
    failed: bool = False
    starts_earlier: bool = False  # than the axis
    ends_later: bool = False


class SketchLine(Struct, frozen=True):
    """Spans of one name, of which `span` is the first; or without `span`, a remark."""

    span: SpanReference | None
    remark: str
    role: str
    amount: str  # "31 ms", "12 spans"
    indent: int
    bars: list[SketchBar]


class SketchGap(Struct, frozen=True):
    left: float
    width: float
    text: str


class Sketch(Struct, frozen=True):
    """A finding's own small waterfall. `axis` says how much time it shows."""

    lines: list[SketchLine]
    axis: str
    gap: SketchGap | None


class Timeline(Struct, frozen=True):
    """Cases in equal steps of the spans' own time. `note` says if they are not all cases."""

    start_us: int
    step_us: int
    counts: list[int]
    note: str = ""


class Instance(Struct, frozen=True):
    """One finding of `check`, with its evidence as names and values."""

    message: str
    details: list[str]
    spans: list[SpanReference]
    n_spans: int
    evidence: list[tuple[str, str]]


class Consequence(Struct, frozen=True):
    """Findings of another code that a fault explains."""

    code: str
    title: str
    count: int
    instances: list[Instance]


class Card(Struct, frozen=True):
    """One fault. `culprit` is the span to open, and `ignore` the lines for `spanproof.toml`.

    A list shows its `title`, `gist` and `statement`. `flag` names its kind, as at its spans.
    Its `rate` says in words that it has `n_affected` of `n_requests` (findings/rates.py).
    """

    id: str
    code: str
    severity: Level
    message: str
    details: list[str]
    advice: str
    why: str
    services: list[str]
    n_cases: int
    first_seen_us: int | None
    last_seen_us: int | None
    timeline: Timeline | None
    sketches: list[Sketch]
    diagram: Diagram | None
    culprit: SpanReference | None
    instances: list[Instance]
    explains: list[Consequence]
    ignore: str
    n_instances: int = 0  # of which `instances` has the first
    location: str = ""  # in the source code, as `file:line`
    harm: HarmName = "hygiene"
    rate: str = ""  # "3 % of 2,400 requests"
    state: State = "open"
    state_reason: str = ""  # only a server has one, and the two counts below
    clean_requests: int = 0
    clean_requests_needed: int = 0
    title: str = ""
    gist: str = ""
    statement: str = ""  # a query, a call, or the text of an error
    flag: str = ""
    service: str = ""  # the one to fix
    operation: str = ""
    cost_ns: int = 0
    n_affected: int = 0
    n_requests: int = 0
    is_slowdown: bool = False  # an incident in which no more requests fail
    fix: str = ""  # where it belongs, and what to expect of it
    diff: str = ""  # unified; only under `dev`
    whole_statement: str = ""  # of its span at fault
    frames: list[ShownFrame] = []  # only under `dev`
    change: Change = ""  # likewise; `state_reason` explains it
    test: str = ""  # of a race: Python that fails until it is fixed
    is_brief: bool = False  # the reader has to judge its harm, so it is listed apart


def add_rate(card: Card, rate: Rate) -> Card:
    return replace(
        card,
        rate=str(rate) if rate.n_requests > 1 else "",
        n_affected=rate.n_affected,
        n_requests=rate.n_requests,
    )


class Caveat(Struct, frozen=True):
    """Something that the outcome does not cover."""

    tone: Tone
    word: str
    text: str


class Findings(Struct, frozen=True):
    """`cards` are worst first. `is_empty`: the server has no telemetry and no findings.

    If it `hides_minor`, the minor cards are counted in one line until the user asks for them.
    """

    tone: Tone
    title: str
    summary: str
    caveats: list[Caveat]
    cards: list[Card]
    left_out: str = ""
    most_time: str = ""
    diagrams: list[Diagram] = []  # of threads, if they are on no card
    is_empty: bool = False
    hides_minor: bool = False
    verdict: str = ""  # only a report has one, such as "passed with warnings"
    basis: str = ""  # on a server, how much was received and checked
    is_pending: bool = False  # spans wait to be checked
    shown_since: str | None = None  # as in the status: when the data was last cleared
    project: str = ""  # as in the status: the folder of `dev`


class Mark(Struct, frozen=True):
    """A fault's cases in one trace. `finding` is its card's id, and `flag` a word or two."""

    finding: str
    code: str
    severity: Level
    flag: str
    message: str
    span_ids: list[str]  # those at fault first


class Location(Struct, frozen=True):
    """Where a fault belongs on the service graph: at services, and at (caller, callee) pairs."""

    finding: str
    severity: Level
    services: list[str]
    calls: list[tuple[str, str]]

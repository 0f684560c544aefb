"""The kinds of edges: what each kind orders, and whether it is definite or assumed.

Edges join spans (what the literature on traces draws) or points: starts, ends and events of
spans, where an edge says exactly which of them it orders.
"""

from __future__ import annotations

from enum import IntEnum
from typing import Final, NamedTuple


class Relation(IntEnum):
    """The kind of an edge, stored as one byte. `EDGE_KINDS` describes each kind."""

    # Between spans.
    PARENT = 0
    LINK = 1
    TEMPORAL = 255
    # Between points.
    WITHIN = 16
    PARENT_START = 17
    SYNC_END = 18
    INTERNAL_END = 19
    LINK_START = 20
    LINK_END = 21
    SEQUENCE = 22
    THREAD = 23
    CLOCK = 24
    MESSAGE = 25
    LOCK = 26

    @property
    def label(self) -> str:
        """The name used in options and reports, such as "sync-end"."""
        return self.name.lower().replace("_", "-")


class EdgeKind(NamedTuple):
    joins: str  # "spans" or "points"
    cause: str
    effect: str
    grade: str  # "definite": true whatever the instrumentation did; "assumed"
    says: str  # one sentence, with {cause} and {effect}
    source: str


DEFINITE: Final = "definite"
ASSUMED: Final = "assumed"

EDGE_KINDS: Final = {
    # No row child end -> parent end: an asynchronous child may outlive its parent.
    Relation.PARENT: EdgeKind(
        "spans",
        "start of the parent",
        "start of the child",
        DEFINITE,
        "{cause} is the parent of {effect}: its context had to exist before the child began",
        "OpenTelemetry, Trace API, Span creation",
    ),
    # Doubt: a link added while the span runs (AddLink) bounds only its end; OTLP does not
    # record when a link was added. The API advises to give links at the start.
    Relation.LINK: EdgeKind(
        "spans",
        "start of the link's target",
        "start of the linking span",
        ASSUMED,
        "{effect} links to {cause}, which therefore had begun when the link was made",
        "OpenTelemetry, Trace API, Link",
    ),
    # Real time on one resource, not causality: nothing need have travelled from one to the
    # other. It orders, but no violation may rest on it.
    Relation.TEMPORAL: EdgeKind(
        "spans",
        "end of a span",
        "start of a later span of the same resource",
        ASSUMED,
        "{cause} ended before {effect} began on the same resource",
        "Lamport 1986, On interprocess communication, part I (precedence of operations)",
    ),
    # Doubt: event times may be set by hand; the order in which events were recorded is kept.
    Relation.WITHIN: EdgeKind(
        "points",
        "a point of a span",
        "the next one of the same span",
        DEFINITE,
        "{cause} comes before {effect} within one span",
        "OpenTelemetry, Trace API, Add events",
    ),
    Relation.PARENT_START: EdgeKind(
        "points",
        "start of the parent",
        "start of the child",
        DEFINITE,
        "{cause} is the parent of {effect}: its context had to exist before the child began",
        "OpenTelemetry, Trace API, Span creation",
    ),
    # Doubt: a server may close its span after the answer has left; in the OpenTelemetry demo
    # 19 of 187 do. Streaming, time-outs, retries and hedged calls break it too.
    Relation.SYNC_END: EdgeKind(
        "points",
        "end of a SERVER span",
        "end of its CLIENT parent, which reports no error",
        ASSUMED,
        "{effect} waited for the answer of {cause}, if the server's span ended before it answered",
        "OpenTelemetry, Trace API, SpanKind",
    ),
    # Doubt: a task may be started and not waited for.
    Relation.INTERNAL_END: EdgeKind(
        "points",
        "end of an INTERNAL span",
        "end of its parent",
        ASSUMED,
        "{effect} waited for {cause}, unless it ran in the background",
        "OpenTelemetry, Trace API, SpanKind",
    ),
    Relation.LINK_START: EdgeKind(
        "points",
        "start of the link's target",
        "start of the linking span",
        ASSUMED,
        "{effect} links to {cause}, which had begun before, if the link was given at the start",
        "OpenTelemetry, Trace API, Link",
    ),
    Relation.LINK_END: EdgeKind(
        "points",
        "start of the link's target",
        "end of the linking span",
        DEFINITE,
        "{effect} links to {cause}, which had begun when the link was made",
        "OpenTelemetry, Trace API, Link",
    ),
    Relation.SEQUENCE: EdgeKind(
        "points",
        "end of an operation",
        "start of the next one of the same task, by `spanproof.seq`",
        DEFINITE,
        "{cause} and {effect} are consecutive operations of one task, as that task counted them",
        "docs/reference/attributes.md, spanproof.proc and spanproof.seq",
    ),
    # Doubt: event loops interleave tasks on one thread, and thread ids are used again.
    Relation.THREAD: EdgeKind(
        "points",
        "end of a span",
        "start of the next one on the same thread",
        ASSUMED,
        "{cause} ended before {effect} began on the same thread",
        "Lamport 1978, Time, clocks, and the ordering of events (program order)",
    ),
    Relation.CLOCK: EdgeKind(
        "points",
        "the event that a vector clock has counted",
        "the event that carries the clock",
        DEFINITE,
        "the vector clock of {effect} has counted {cause}",
        "Mattern 1989, Virtual time and global states of distributed systems",
    ),
    # Traces do not tell of these by themselves: whoever knows of some supplies them.
    Relation.MESSAGE: EdgeKind(
        "points",
        "the sending of a message",
        "its receipt",
        DEFINITE,
        "{effect} received what {cause} sent",
        "Lamport 1978, Time, clocks, and the ordering of events",
    ),
    Relation.LOCK: EdgeKind(
        "points",
        "the release of a lock",
        "the next time that it is taken",
        DEFINITE,
        "{effect} took the lock that {cause} had released",
        "Adve & Hill 1993, A unified formalization of four shared-memory models (sync order)",
    ),
}
"""For each `Relation`: what it connects, whether it is definite or assumed, and its source."""

"""One journal → a verdict on each property that applies to it.

Decides what counts. A breach that rests on an absence counts only if the recording is declared
complete, shows no gap, and has every kind of event that the property needs; else it is unknown.
"""

from __future__ import annotations

from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.findings import Finding, Judgement
from spanproof.findings.durations import plural
from spanproof.journal import Journal
from spanproof.kernels.raft import past
from spanproof.topics.consensus import (
    agreement,
    broadcast,
    commit,
    liveness,
    paxos,
    raft,
    summaries,
)
from spanproof.topics.consensus.breaches import Breach, Breaches, Grade
from spanproof.topics.consensus.codes import CODES
from spanproof.vocabulary.consensus import EVENTS, Kind
from spanproof.vocabulary.windows import OUTSIDE

_JUDGES: Final = {
    "raft": raft,
    "paxos": paxos,
    "broadcast": broadcast,
    "commit": commit,
    "consensus": agreement,
}
CONE_MAX: Final = 100_000  # events listed for a property's first finding
_CONE_SHORT: Final = 20  # and for the others
_UNREAD_SHOWN: Final = 3
_IF_COMPLETE: Final = "help: if no event is missing, add --recording complete"
_FIELD_OF: Final = {  # what people call a kind of event that is not there
    Kind.APPENDED_LOCALLY: "entries",
    Kind.ENTRY_APPLIED: "applied entries",
    Kind.STATE_PERSISTED: "fsyncs",
    Kind.CONFIGURATION_CHANGED: "voters",
}


class Property(NamedTuple):
    """`n` breaches that count, the first of them; else why it is unknown, if it is."""

    code: str
    n: int
    breaches: list[Breach]
    lacking: str
    missing: tuple[str, ...]


def properties(journal: Journal, *, complete: bool, limit: int | None) -> list[Property]:
    """O(events), as each protocol's judge says."""
    found = Breaches(journal, limit)
    for family in journal.families:
        _JUDGES[family].judge(journal, found)
    summaries.judge(journal, found)
    liveness.judge(journal, found)
    if "raft" not in journal.families and Kind.PANICKED in journal.occurring:
        found.expect({"node.panic": ()})
        for row, _kind, node, *_, error in journal.rows(Kind.PANICKED):
            name, text = journal.name(node), journal.text(error)
            found.say("node.panic", row, -1, f"node {name} panicked: {text}", node=name, error=text)
    return [_property(found, code, complete=complete) for code in found.missing]


def _property(found: Breaches, code: str, *, complete: bool) -> Property:
    journal, absent = found.journal, found.missing[code]
    flaws = [f.counted(n) for f, n in journal.flaws.items() if code in (f.properties or [code])]
    has_gaps = Kind.EVENTS_MISSING in journal.occurring or bool(flaws)
    is_whole = complete and not (has_gaps or absent or found.doubts[code])
    grades = [Grade.CERTAIN, *[Grade.IF_COMPLETE] * is_whole]
    n = sum(found.counts[code, grade] for grade in grades)
    breaches = sorted((b for grade in grades for b in found.kept[code, grade]), key=lambda b: b.row)
    lacking, missing = "", tuple[str, ...]()
    if absent:
        kinds = list(dict.fromkeys(absent))
        missing = tuple(_FIELD_OF.get(kind, kind.name.lower()) for kind in kinds)
        lacking = next((journal.doubts[kind] for kind in kinds if kind in journal.doubts), "") or (
            f"not recorded: {', '.join(missing)}; help: log {' and '.join(map(_signature, kinds))}"
        )
    elif unread := _describe_unread(journal):
        lacking = unread
    elif found.doubts[code]:
        lacking = found.doubts[code][0]
    elif Grade.IF_COMPLETE not in grades and (doubts := found.kept[code, Grade.IF_COMPLETE]):
        lacking = f"fails unless events are missing: {_located(journal, doubts[0])}; "
        gaps = "the recording has gaps" if has_gaps else _IF_COMPLETE
        lacking += OUTSIDE if any(journal.edges) else gaps
    elif unseen := found.kept[code, Grade.UNSEEN]:
        lacking, missing = _located(journal, unseen[0]), (unseen[0].missing,)
    elif has_gaps and not flaws:
        lacking = "events are missing"
    lacking = "; ".join(filter(None, [*flaws, lacking]))
    return Property(code, n, breaches[: found.limit], "" if n else lacking, () if n else missing)


def _describe_unread(journal: Journal) -> str:
    """The lines of a log that could not be read; "" if there are none."""
    rows = np.flatnonzero((journal.kind == Kind.EVENTS_MISSING) & (journal.value >= 0))
    if not rows.size:
        return ""
    places = [
        f"{journal.get_path(row)} {journal.text(journal.value[row])}".strip()
        for row in rows[:_UNREAD_SHOWN]
    ]
    more = ", …" if rows.size > _UNREAD_SHOWN else ""
    return f"{plural(rows.size, 'line')} could not be read: {', '.join(places)}{more}"


def _signature(kind: Kind) -> str:
    event = EVENTS[kind]
    fields = list(event.fields)[: event.n_required] or list(event.fields)
    fields += [name for name in ("entry_term", "value") if name in event.fields.keys() - fields]
    return f"{kind.name.lower()}({', '.join(fields)})"


def _located(journal: Journal, breach: Breach) -> str:
    if journal.of_spans or breach.row < 0:
        return breach.message
    if journal.cluster:
        breach = breach._replace(message=f"{journal.cluster}: {breach.message}")
    rows = [row for row in (breach.earlier, breach.row) if row >= 0]
    if journal.paths:
        places = [f"{journal.get_path(row)}:{journal.place[row]}" for row in rows]
        return f"{breach.message} ({' and '.join(places)})"
    lines = list(dict.fromkeys(str(journal.place[row]) for row in rows))
    return f"{breach.message} ({'lines' if len(lines) > 1 else 'line'} {' and '.join(lines)})"


def judgement(journal: Journal, one: Property, path: str = "") -> Judgement:
    """With the evidence of each finding. O(events) a finding."""
    findings = []
    for nth, breach in enumerate(one.breaches):
        rows = [row for row in (breach.row, breach.earlier) if row >= 0]
        places = journal.place[rows].tolist()
        evidence: dict[str, Any] = {"event": places[0], "earlier_event": [*places, None][1]}
        evidence |= breach.evidence | _cone(journal, rows, _CONE_SHORT if nth else CONE_MAX)
        if journal.cluster:
            evidence["cluster"] = journal.cluster
        if source := journal.get_path(breach.row) or path:
            evidence["input"] = source
        spans = tuple(dict.fromkeys(places)) if journal.of_spans else ()
        findings.append(Finding.of(CODES, one.code, _located(journal, breach), spans, evidence))
    return Judgement(
        check=one.code,
        findings=tuple(findings),
        counts={one.code: one.n} if one.n else {},
        covered={"events": journal.n_records},
        lacking=one.lacking,
        missing=one.missing,
    )


def _cone(journal: Journal, rows: list[int], most: int) -> dict[str, Any]:
    """All that happened before these events: each node's events up to its entry of the frontier."""
    frontier = np.full(len(journal.nodes) + 1, -1, np.int64)  # the last is for events of no node
    np.maximum.at(frontier, journal.node[rows], rows)
    frontier[-1] = -1
    n = max(rows) + 1
    past(journal.node[:n], journal.cause[:n], frontier[:-1])
    inside = np.arange(n) <= frontier[journal.node[:n]]
    inside[rows] = True
    places = list(dict.fromkeys(journal.place[:n][inside].tolist()))
    ends = {
        journal.name(node): int(journal.place[row]) for node, row in enumerate(frontier) if row >= 0
    }
    listed = sorted({*places[-most:], *journal.place[rows].tolist()})
    return {"cone_events": len(places), "cone_frontier": ends, "cone": listed}

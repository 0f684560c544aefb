"""Findings about times that clocks explain: offsets, rounding, and another tool's moving."""

from __future__ import annotations

from typing import Any, Final

import numpy as np

from spanproof.arrays import Integers, distinct
from spanproof.findings import Finding
from spanproof.findings.durations import compared, duration, plural
from spanproof.findings.lists import join_all, keep_first
from spanproof.findings.templates import CASES, Sums, Template
from spanproof.order.resolution import SECOND_NS, from_script
from spanproof.order.skew import Interval
from spanproof.order.skew.reconciling import Reconciled
from spanproof.topics.clocks import sentences
from spanproof.topics.clocks.adjusted import JAEGER, Moved
from spanproof.topics.clocks.codes import CODES
from spanproof.topics.clocks.evidence import interval_data
from spanproof.topics.clocks.scene import Scene

EXPLAINED: Final = "skew.explained"
_HOUR_NS: Final = 3600 * 10**9
_ZONE_NS: Final = _HOUR_NS // 4  # zones are whole quarters of an hour apart,
_ZONES_NS: Final = range(2 * _ZONE_NS, 26 * _HOUR_NS + 1)  # and so far
_ALSO_OFF_NS: Final = 10 * 10**9  # a clock in the wrong zone may be off by so much as well
_UNITS: Final = {10**3: "microsecond", 10**6: "millisecond"}
_NAMED_MAX: Final = 4


def off(scene: Scene, reconciled: Reconciled, clock: int, rows: Integers) -> Finding:
    """One clock's offset, against the clock at the other end of its worst violation.

    Against the machines of a shared name there is no interval, only the usual violation.
    """
    found = scene.found
    bounded = rows[reconciled.left[rows] & (found.slack_ns[rows] < 0)]
    row = scene.worst(bounded if bounded.size else rows)
    edge, behind = scene.edge(row), found.target[row] == clock
    own, other = (edge.effect, edge.cause) if behind else (edge.cause, edge.effect)
    interval = reconciled.fitting.offsets.between(int(found.source[row]), int(found.target[row]))
    evidence: dict[str, Any] = {
        "clock": scene.clocks.names[clock],
        "services": [scene.service(own)],
        "violations": scene.by_kind(rows),
        "offset_ns": interval_data(interval if bounded.size else None),
    }
    message, zone = f"the clocks of {scene.clock(own)} and {scene.clock(other)} drift apart", 0
    if not bounded.size:
        summary = found.summary_of(rows)
        by_ns = -int(summary.require_median_ns(rows) if summary else np.median(found.face_ns[rows]))
        how = f"about {duration(by_ns)} {'behind' if behind else 'ahead of'}"
        message = f"the clock of {scene.clock(own)} is {how} the machines of {scene.clock(other)}"
        zone = _zone_ns((None, -by_ns if behind else by_ns))
    elif interval is not None:
        low, high = interval
        mine = interval if behind else (high and -high, low and -low)
        message = (
            f"the clock of {scene.clock(own)} is {compared(mine)} that of {scene.clock(other)}"
        )
        zone = _zone_ns(mine)
    if zone:
        message += ": that looks like a time zone"
        evidence["time_zone_ns"] = zone
    sure = rows[found.slack_ns[rows] < 0]
    if not found.definite[sure].any():
        evidence["assumes"] = [kind.replace("_", "-") for kind in scene.by_kind(sure)]
        message += f", unless {sentences.unless(evidence['assumes'])}"
    return scene.single(
        EXPLAINED,
        row,
        message,
        evidence,
        details=(_explains(scene, rows, row),),
        advice=f"check whether {scene.service(own)} takes local time for UTC" if zone else "",
        subject=scene.service(own) + " in another time zone" * bool(zone),
    )


def _explains(scene: Scene, rows: Integers, row: int) -> str:
    if scene.found.count(rows) == 1:
        return f"That explains why {scene.early(row)}."
    return f"That explains {scene.effects(rows)}, such as: {scene.early(row)}."


def _zone_ns(interval: Interval) -> int:
    """The difference of time zones that its bound nearest to 0 is close to, or 0."""
    bound = min((end for end in interval if end is not None), key=abs, default=0)
    zone = (bound + _ZONE_NS // 2) // _ZONE_NS * _ZONE_NS
    return zone if abs(zone) in _ZONES_NS and abs(bound - zone) <= _ALSO_OFF_NS else 0


def visitors(scene: Scene, rows: Integers) -> Finding:
    """The devices of one service whose clocks are off."""
    found, device = scene.found, scene.clocks.device
    spans = np.where(device[found.source[rows]], found.cause[rows], found.effect[rows])
    n, row = distinct(found.domain[spans]).size, scene.worst(rows)
    if found.summary is not None:
        n = found.summary.n_visitors[found.identity.service[spans[0]]]
    service, most_ns = scene.service(int(spans[0])), -int(found.face_ns[rows].min())
    if n == 1:
        message = f"the clock of 1 visitor of {service} is off, by {duration(most_ns)} or more"
    else:
        message = (
            f"the clocks of {n:,} visitors of {service} are off, one by {duration(most_ns)} or more"
        )
    return scene.single(
        EXPLAINED,
        row,
        message,
        {"devices": n, "services": [service], "violations": scene.by_kind(rows)},
        details=(_explains(scene, rows, row),),
        advice="expect this of browsers and phones; spanproof convert --correct-skew corrects "
        "each by its own clock",
        subject=f"visitors of {service}",
    )


def read_apart(scene: Scene, rows: Integers) -> Finding:
    """Servers that start just before their callers, on one host."""
    row = scene.worst(rows)
    edge, n = scene.edge(row), scene.found.count(rows)
    call = f"{scene.service(edge.cause)} → {scene.service(edge.effect)}"
    what = (
        f"calls {call} the server starts up to {duration(scene.early_ns(row))} "
        "early: caller and server read the clock in different ways"
    )
    return scene.single(
        EXPLAINED,
        row,
        f"in {n:,} {what}",
        {"violations": scene.by_kind(rows)},
        details=(
            (
                f"Both run on {scene.clocks.names[scene.found.source[row]]}, and at least three in "
                "four of these calls are early. An eBPF agent, or an SDK that reads the wall clock "
                "only once, can do that."
            ),
        ),
        advice="ignore differences of this size between the two, or instrument both alike",
        subject=call,
        template=Template(f"in {CASES:,} {what}", Sums(n), (scene.early_ns(row),)),
    )


def slightly_early(scene: Scene, rows: Integers) -> Finding:
    """Spans of one service that start just before their parents, on one clock."""
    row = scene.worst(rows)
    service, n = scene.service(scene.edge(row).effect), scene.found.count(rows)
    lead = duration(scene.early_ns(row))
    return scene.single(
        EXPLAINED,
        row,
        f"the tracer of {service} starts spans less than 1 ms before their parent",
        {"violations": scene.by_kind(rows)},
        details=(
            (
                f"That affects {plural(n, 'span')}, by {'up to ' * (n > 1)}{lead}. A tracer that "
                "reads the clock anew for a child can do that."
            ),
        ),
        advice="ignore differences below 1 ms between these spans",
        subject=f"early starts of {service}",
    )


def rounded(scene: Scene, rows: Integers) -> Finding:
    """Spans of one service that start early by no more than their resolution."""
    found = scene.found
    row = int(rows[found.face_ns[rows].argmin()])
    span, n = int(found.effect[row]), found.count(rows)
    service, unit_ns = scene.service(span), int(found.resolution[span])
    who = f"{service}'s SDK" if from_script(found.identity)[span] else service
    what = "seems to start before its parent" if n == 1 else "seem to start before their parent"
    if unit_ns == SECOND_NS:  # no SDK does this, and its source may round either way
        message, harmless = f"{service} records whole seconds", "of up to"
    else:
        message, harmless = f"{who} rounds start times down to the {_UNITS[unit_ns]}", "below"
    return scene.single(
        "skew.rounded",
        row,
        message,
        {"services": [service], "resolution_ns": unit_ns, "violations": scene.by_kind(rows)},
        details=(
            (
                f"That alone can explain {plural(n, 'span')} that {what}, by "
                f"{'up to ' * (n > 1)}{duration(scene.early_ns(row))}."
            ),
        ),
        advice=f"ignore differences {harmless} {duration(unit_ns)}",
        subject=service,
    )


def adjusted(scene: Scene, moved: Moved) -> Finding:
    """The spans that one tool moved."""
    rows, by = moved.rows, np.abs(moved.by_ns)
    _services, first = np.unique(scene.found.identity.service[rows], return_index=True)
    services = sorted(scene.service(int(row)) for row in rows[first])
    shown = keep_first(services, _NAMED_MAX, "others")
    n, n_unknown = moved.n_spans, moved.n_unknown
    message = f"{moved.tool} moved {plural(n, 'span')} of {join_all(shown)}"
    if by.any():
        message += f", by {'up to ' * (n > 1)}{duration(int(by.max()))}"
    detail = "The clock check uses the times from before that correction."
    if n_unknown:
        detail = (
            f"For {plural(n_unknown, 'span')} the amount is not recorded, so those are skipped."
        )
    return Finding.of(
        CODES,
        "skew.adjusted",
        message,
        (int(rows[by.argmax()]),),
        {"tool": moved.tool, "spans": n, "services": services, "most_ns": int(by.max())},
        details=(detail,),
        advice="fetch the trace from Jaeger with ?raw=true to get the times as recorded"
        if moved.tool == JAEGER
        else "check the original spans instead",
        subject=moved.tool,
        services=tuple(services),
    )

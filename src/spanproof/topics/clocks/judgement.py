"""From a system of constraints, whole or condensed, to the judgement of the `skew` check."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from typing import Final

from spanproof.arrays import Int64
from spanproof.errors import LimitError
from spanproof.findings import Judgement
from spanproof.order.clocks import Clocks
from spanproof.order.relations import Relation
from spanproof.order.skew.reconciling import Reconciled
from spanproof.order.skew.system import System, system_of
from spanproof.order.vouched import Vouched
from spanproof.recording import Recording
from spanproof.table.identity import Identity
from spanproof.topics.clocks.adjusted import Moved, moved, restored
from spanproof.topics.clocks.codes import HOW
from spanproof.topics.clocks.evidence import missing

_CONFLICTS: Final = ("skew.impossible", "skew.contradiction", "skew.shared_name")


def judge_whole(limit: int | None, recording: Recording) -> Judgement:
    """Of all spans together. Where no offsets fit, each of several runs gets clocks of its own."""
    order = recording.order
    identity = order.identity
    if (part := order.table.part) is not None:  # its surveys are of times that may have been moved
        identity = replace(identity, table=replace(order.table, part=part._replace(surveys={})))
    judge = partial(
        _judge_if_reversed, identity, order.vouched, limit, is_window=recording.is_window
    )
    try:
        judgement = judge(order.clocks)
        if not has_conflicts(judgement) or not recording.has_several_runs:
            return judgement
        return judge(recording.runs.split(order.clocks))
    except LimitError as error:  # of clocks, whose number no other check minds
        return give_up(len(order.table), error)


def _judge_if_reversed(
    identity: Identity, vouched: Vouched, limit: int | None, clocks: Clocks, *, is_window: bool
) -> Judgement:
    """As `judged`. Where no time was moved or is in the wrong order, offsets of 0 fit."""
    by = moved(identity.table)
    system = system_of(restored(identity, by), vouched, clocks=clocks)
    if not by and not (system.constraints.face_ns < 0).any():
        return _describe_system(system)
    return _explain(identity, Reconciled(system, is_window=is_window), by, limit)


def has_conflicts(judgement: Judgement) -> bool:
    """Whether no offsets fit all constraints."""
    return not judgement.counts.keys().isdisjoint(_CONFLICTS)


def give_up(n_spans: int, error: LimitError) -> Judgement:
    """The judgement of an input that is beyond a limit."""
    lacking = f"{error.found} ({error.hint})"
    return Judgement(check="skew", covered={"spans": n_spans}, lacking=lacking)


def judged(
    identity: Identity,
    vouched: Vouched,
    limit: int | None,
    *,
    resolution: bool = True,
    reference: str | None = None,
) -> tuple[Judgement, Reconciled]:
    """The judgement of the times as they were recorded, and the clocks behind it."""
    by = moved(identity.table)
    system = system_of(restored(identity, by), vouched, resolution=resolution, reference=reference)
    reconciled = Reconciled(system)
    return _explain(identity, reconciled, by, limit), reconciled


def _explain(
    identity: Identity, reconciled: Reconciled, by: list[Moved], limit: int | None
) -> Judgement:
    start = identity.table.numbers("spans", "start_time_unix_nano")
    return add_findings(_describe_system(reconciled.system), reconciled, by, start, limit)


def _describe_system(system: System) -> Judgement:
    found, n_clocks = system.constraints, len(system.clocks.names)
    return describe_coverage(len(found.identity.table), n_clocks, found.n, found.left_out)


def describe_coverage(
    n_spans: int, n_clocks: int, n: Mapping[Relation, int], left_out: dict[str, int]
) -> Judgement:
    """The judgement of an input in which no time is in the wrong order."""
    lacking = "" if n_spans else "there are no spans"
    if left_out["untimed"] and not any(n.values()):
        lacking = "no parent or link could be checked: each has a span without times"
    return Judgement(
        check="skew",
        covered={
            "spans": n_spans,
            "clocks": n_clocks,
            "constraints": {kind.name.lower(): many for kind, many in n.items() if many},
            "took_no_part": missing(left_out),
        },
        figures={"skew.violations": dict.fromkeys(HOW.values(), 0)},
        lacking=lacking,
    )


def add_findings(
    covered: Judgement,
    reconciled: Reconciled,
    by: list[Moved],
    start: Int64,
    limit: int | None,
    *,
    one_run: bool = True,
) -> Judgement:
    """`covered` is from `describe_coverage`; the other arguments are those of `Causes`."""
    from spanproof.topics.clocks.causes import Causes  # most inputs need none of its sentences

    causes = Causes(reconciled, by, start, limit, one_run=one_run)
    unknown = any(one.n_unknown for one in by)
    return replace(
        covered,
        findings=tuple(causes.findings.values()),
        counts=causes.counts,
        figures={"skew.violations": causes.how},
        lacking="times were moved by an unknown amount" * unknown
        or covered.lacking
        or reconciled.lacking,
        explains=causes.explains,
        causes=causes.by_edge,
    )

"""Database deadlocks: two transactions wait for each other's locks, until one is aborted.

    A  POST /pay      ━━━━━━━━━━━━━━━━━━━━ ✗
         UPDATE a      ━
         UPDATE b          ━━━━━━━━━━━━━ ✗      deadlock detected
    B  POST /refund    ━━━━━━━━━━━━━━━━━━━━━
         UPDATE b       ━
         UPDATE a           ━━━━━━━━━━━━━

The error proves the deadlock, and names its victim A. B is inferred from times and tables, so only
A's service and route make the identity. Routes that wait in the same statements are one finding.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from spanproof.findings import Finding, Harm
from spanproof.findings.durations import plural, roughly
from spanproof.findings.frames import CodeFrame
from spanproof.findings.harm import Impact
from spanproof.findings.spans import SourceLine
from spanproof.rules.searches import Across, Rule
from spanproof.rules.tallies import Tally, Total, join_routes
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.database_deadlock.search import (
    RELEASE,
    Lock,
    Party,
    search_deadlocks,
)
from spanproof.topics.requests.wording import name_deadlocks, name_place
from spanproof.vocabulary.thresholds import Thresholds

_HELD_MAX: Final = 3  # statements of each request that are shown before its wait
_LOCK_FIRST: Final = {
    "django": 'list(….select_for_update().order_by("pk"))',
    "sqlalchemy": "select(…).order_by(….id).with_for_update()",
}

_Step = tuple[str, Lock]
"""What a request does, as in "A locks", and by which statement."""


def list_deadlocks(found: Mapping[str, Tally], _limits: Thresholds) -> Iterator[Finding]:
    def key_by_waits(total: Total) -> Total:
        waits = {f"{one.service} {one.waits.statement}" for one in total.worst.facts["parties"]}
        return total._replace(worst=total.worst._replace(key=tuple(sorted(waits))))

    return join_routes({k: key_by_waits(one) for k, one in found["victims"].items()}, _describe)


def _list_steps(parties: Sequence[Party]) -> list[_Step]:
    """By time. Of many locks, those are kept that the other request waits for."""
    steps = []
    for letter, party, other in zip("AB", parties, reversed(parties), strict=False):
        wanted = other.waits
        ranks = {one: (one.repeats(wanted), one.table == wanted.table) for one in party.held}
        held = sorted(ranks, key=ranks.__getitem__)[-_HELD_MAX:]
        steps += [*((f"{letter} locks", one) for one in held), (f"{letter} waits", party.waits)]
    return sorted(steps, key=lambda step: step[1].start_ns)


def _write_steps(steps: Sequence[_Step]) -> Iterator[str]:
    for nth, (act, lock) in enumerate(steps):
        equal = [
            k for k, (by, one) in enumerate(steps[:nth]) if by[0] != act[0] and one.repeats(lock)
        ]
        where = f" at {lock.source}" if lock.source else ""
        values = f", with the values of step {equal[0] + 1}" if equal else ""
        is_same = nth > 0 and steps[nth - 1][1].statement == lock.statement
        statement = "the same statement" if is_same else lock.statement
        yield f"{nth + 1}. {act}{where}: {statement}{values}"


def _write_doubts(parties: Sequence[Party], n_candidates: int) -> Iterator[str]:
    if len(parties) == 1:
        yield "The other transaction was not found in these traces; the database's log can name it."
    else:
        more = f"; {n_candidates:,} requests fit equally well" * (n_candidates > 1)
        yield f"B is inferred from the times and tables of its queries{more}."
    if any(len(one.held) > _HELD_MAX for one in parties):
        yield f"Only {_HELD_MAX} of a request's earlier locks are shown."
    if any(one.held and not one.is_delimited for one in parties):
        yield "No BEGIN is recorded, so earlier statements may belong to earlier transactions."


def _advise(parties: Sequence[Party], orm: str) -> str:
    tables = sorted({one.waits.table for one in parties} - {""})
    if len(tables) > 1:
        return f"lock {' and '.join(tables)} in the same order in both transactions"
    if not tables or len(parties) == 1:
        return ""
    return (
        f"lock the rows of {tables[0]} in one order: sort them by their key, or begin the "
        f"transaction with {_LOCK_FIRST.get(orm, 'SELECT … ORDER BY id FOR UPDATE')}"
    )


def _label_lines(steps: Sequence[_Step], first: SourceLine | None) -> tuple[CodeFrame, ...]:
    acts: dict[SourceLine, list[str]] = {}
    for act, lock in steps:
        if lock.source:
            acts.setdefault(lock.source, []).append(act)
    lines = sorted(acts, key=lambda line: line != first)
    return tuple(CodeFrame(*one, label=", ".join(dict.fromkeys(acts[one]))) for one in lines)


def _list_evidence(parties: Sequence[Party], steps: Sequence[_Step]) -> dict[str, Any]:
    return {
        "parties": [
            {"service": one.service, "operation": one.request, "trace_id": one.trace_id}
            for one in parties
        ],
        "steps": [
            {"step": act, "statement": lock.statement, "at": str(lock.source or "")}
            for act, lock in steps
        ],
    }


def _describe(total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    victim, *others = parties = facts["parties"]
    steps, wait_ns = _list_steps(parties), victim.waits.end_ns - victim.waits.start_ns
    message, who = f"{name_place(total)} deadlocks in the database", f"A is {victim.request}"
    for other in others:
        service = f"{other.service} · " * (other.service not in ("", victim.service))
        name = service + other.request
        if other.entry == victim.entry:
            name = "another transaction of the same request"
        elif name == victim.request:
            name = f"another {name}"
        message, who = f"{message} with {name}", f"{who}, and B is {name}"
    if facts["has_failed"]:
        message += ", and fails" + f" with status {facts['status']}" * bool(facts["status"])
    roles = {victim.waits.position: "A is aborted"}
    roles |= {lock.position: act for act, lock in steps if lock is not victim.waits}
    worst = total.worst._replace(
        key=(victim.service,),
        rows=tuple(roles),
        roles=tuple(roles.values()),
        operations=frozenset({name_deadlocks(victim.service), *(one.in_route for one in parties)}),
    )
    return total._replace(worst=worst).finding(
        CODES,
        "pattern.database_deadlock",
        message + f" ({plural(n, 'deadlock')} in all)" * (n > 1),
        {"deadlocks": n, "wait_ns": wait_ns, **_list_evidence(parties, steps)},
        details=(
            f"{who}. The database aborts A after a wait of {roughly(wait_ns)}.",
            *_write_steps(steps),
            *_write_doubts(parties, facts["candidates"]),
        ),
        advice=_advise(parties, facts["orm"]),
        frames=_label_lines(steps, total.source),
        impact=Impact(None if facts["has_failed"] else Harm.TIME_LOST),
    )


RULE: Final = Rule(
    {"victims": Across("database deadlocks", search_deadlocks)}, list_deadlocks, (RELEASE,)
)

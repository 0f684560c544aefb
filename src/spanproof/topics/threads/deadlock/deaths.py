"""Finds the threads that died of an exception. Python only prints it, and `join` hides it."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import replace
from typing import Final, NamedTuple

from spanproof.findings import Finding, Judgement
from spanproof.findings.frames import parse_place
from spanproof.findings.lists import few
from spanproof.order.names import base
from spanproof.table import Table
from spanproof.topics.threads.deadlock.codes import CODES, DEAD_THREAD
from spanproof.vocabulary.concurrency import PROC, TASK_ERROR, TASK_ERROR_AT, TASK_UNCAUGHT

_THREADS_MAX: Final = 100  # in the evidence


class Raised(NamedTuple):
    """The class of an exception, and its line with the file's folders left out; "" if unknown."""

    error: str
    place: str

    @classmethod
    def at(cls, error: str, place: str) -> Raised:
        """Return the exception for a place that may have folders."""
        return cls(error, base(place))


def add_deaths(
    judgement: Judgement, table: Table, limit: int | None, named: Collection[Raised]
) -> Judgement:
    """Add a finding for each exception and line, but for those `named` in the finding of a hang."""
    keys = TASK_UNCAUGHT, PROC, TASK_ERROR, TASK_ERROR_AT
    uncaught, threads, errors, places = (table.attribute("spans", key) for key in keys)
    until_ns = _find_interrupt(judgement.findings)
    end_ns = table.numbers("spans", "end_time_unix_nano")
    groups: dict[tuple[str, str], list[int]] = {}
    for row, flag in enumerate(uncaught):
        if flag is True and end_ns[row] <= until_ns:
            groups.setdefault((str(errors[row]), str(places[row] or "")), []).append(row)
    found = []
    for (error, place), rows in groups.items():
        if not _is_named(Raised.at(error, place), named):
            what = f"{error} at {base(place)}" if place else error
            who = [str(threads[row]) for row in rows]
            evidence = {"threads": who[:_THREADS_MAX], "exception": error, "place": place}
            message = f"{few(who)} died of {what}"
            subject = f"{error} {base(place).rpartition(':')[0]}"
            found.append(
                Finding.of(
                    CODES,
                    DEAD_THREAD,
                    message,
                    (rows[0],),
                    evidence,
                    subject=subject,
                    source=parse_place(place),
                )
            )
    if not found:
        return judgement
    counts = {**judgement.counts, DEAD_THREAD: len(found)}
    return replace(judgement, findings=(*judgement.findings, *found[:limit]), counts=counts)


def _is_named(death: Raised, named: Collection[Raised]) -> bool:
    """Return whether it is among these. If its line is unknown, its class decides."""
    if death.place:
        return death in named
    return any(raised.error == death.error for raised in named)


def _find_interrupt(findings: Iterable[Finding]) -> float:
    """Return when a hang was interrupted. Errors after that come from the interrupt."""
    hangs = (one.evidence["standstill"] for one in findings if "standstill" in one.evidence)
    ends_ns = (h["since_time_ns"] + h["still_ms"] * 10**6 for h in hangs if h["interrupted"])
    return float(max(ends_ns, default="inf"))

"""An execution and what was found in it → the pictures that a page or a terminal shows.

Decides which findings are drawn, and that a timeline goes with a deadlock or with contention.
How each is made stands in waits.py, timeline.py and race.py.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from spanproof.execution import Execution
from spanproof.findings import Finding, Severity
from spanproof.topics.threads.pictures.model import Picture
from spanproof.topics.threads.pictures.race import race
from spanproof.topics.threads.pictures.sections import Sections, sections
from spanproof.topics.threads.pictures.standstill import stood
from spanproof.topics.threads.pictures.timeline import By, timeline
from spanproof.topics.threads.pictures.waits import foretold, rows_of, wait_graph

DEADLOCKS_MAX: Final = 4
RACES_MAX: Final = 4
_RACES: Final = ("race.schedulable", "race.sync_preserving", "race.predictable")
_HAPPENED: Final = ("deadlock.actual", "deadlock.standstill", "deadlock.transient")
_FORETOLD: Final = ("deadlock.predicted", "deadlock.lock_order")


def drawings_of(
    executions: Sequence[tuple[str, Execution]],
    findings: Sequence[Finding],
    *,
    by: By | None = None,
) -> tuple[Picture, ...]:
    """Of each execution (path, events) the pictures that its own findings deserve."""
    return tuple(
        picture
        for path, execution in executions
        for picture in thread_drawings(
            execution,
            [f for f in findings if len(executions) == 1 or f.evidence.get("input", "") == path],
            by=by,
        )
    )


def thread_drawings(
    execution: Execution, findings: Sequence[Finding], *, by: By | None = None
) -> tuple[Picture, ...]:
    """The pictures that findings deserve: deadlocks, then races, then the locks over time.

    With `by` there is a timeline unless the program stood still: a lane a lock, or a lane a thread.
    O(events · log events), and a fifth of a second at most for each race.
    """
    deadlocks = list(_deadlocks(findings))[:DEADLOCKS_MAX]
    raced = any(finding.code in _RACES for finding in findings)
    contended = any(finding.check == "lock" for finding in findings)
    if not (deadlocks or raced or contended or by):
        return ()
    found = sections(execution)
    held = found.where(~found.waits)
    pictures: list[Picture] = [_waits(execution, finding, held) for finding in deadlocks]
    pictures += _races(execution, findings, held)
    # A standstill is about what came after the last event, where a timeline ends.
    only_stood = bool(deadlocks) and all("standstill" in each.evidence for each in deadlocks)
    if (contended or ((deadlocks or by) and not only_stood)) and found.lock.size:
        pictures.append(_timeline(execution, found, deadlocks, by or "lock"))
    return tuple(pictures)


def _waits(execution: Execution, finding: Finding, held: Sections) -> Picture:
    if "standstill" in finding.evidence:
        return stood(finding, len(execution))
    if finding.code in _HAPPENED:
        return wait_graph(execution, finding, held)
    return foretold(execution, finding)


def _timeline(
    execution: Execution, found: Sections, deadlocks: Sequence[Finding], by: By
) -> Picture:
    closed = [finding for finding in deadlocks if finding.code == "deadlock.actual"]
    names = [name for finding in closed for name in finding.evidence["members"]]
    return timeline(execution, found, members=rows_of(names, execution), by=by)


def _deadlocks(findings: Sequence[Finding]) -> Iterator[Finding]:
    """Those that happened, then those that may; opposite orders only where nothing says more."""
    for code in (*_HAPPENED, *_FORETOLD):
        for finding in findings:
            surer = finding.evidence.get("also") or finding.severity < Severity.WARNING
            if finding.code == code and not surer:
                yield finding


def _races(execution: Execution, findings: Sequence[Finding], held: Sections) -> list[Picture]:
    """The surest first; each of another location and of other threads, for others look alike."""
    met: set[object] = set()
    chosen: list[Finding] = []
    found = [finding for code in _RACES for finding in findings if finding.code == code]
    for finding in found:
        events = [finding.evidence["event"], finding.evidence["earlier_event"]]
        keys = {finding.evidence["location"], frozenset(execution.thread[events].tolist())}
        if not keys & met and len(chosen) < RACES_MAX:
            met |= keys
            chosen.append(finding)
    drawn = [race(execution, finding, held) for finding in chosen]
    if len(chosen) < len(found):
        drawn[-1] = replace(
            drawn[-1], left_out=("more races were found: spanproof check lists them",)
        )
    return [*drawn]

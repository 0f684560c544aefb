"""Deadlocks that happened, in words and with the evidence to check them by hand."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from spanproof.execution import Op
from spanproof.findings import Finding
from spanproof.findings.durations import plural
from spanproof.findings.lists import few
from spanproof.topics.threads.deadlock.advice import ADVICE
from spanproof.topics.threads.deadlock.dissolved import Dissolved
from spanproof.topics.threads.deadlock.knots import Deadlock
from spanproof.topics.threads.deadlock.names import Evidence, Names, listed, verb
from spanproof.topics.threads.deadlock.waits import CONDITION, LOCK, THREAD, Wait

_WAITS_MOST: Final = 100  # of one deadlock told one by one; `members` has all of them
_HOLDERS_MOST: Final = 20  # of one lock
_LINES_MOST: Final = 8  # of waits below the first line
_CYCLES: Final = ("lock_cycle", "lock_join_cycle", "join_cycle", "nested_monitor", "signal_cycle")


def actual(names: Names, deadlock: Deadlock) -> Finding:
    """Who waits for what since when, who has it, and who is stuck behind."""
    waits = _in_ring(deadlock.waits)
    victims = [names.thread(t) for t in deadlock.victims]
    message, *details = _lines(names, deadlock.kind, waits, victims)
    evidence: Evidence = {
        "kind": deadlock.kind,
        "members": [names.thread(wait.thread) for wait in waits],
        "victims": victims,
        "waits": [_told(names, wait) for wait in waits[:_WAITS_MOST]],
        **names.at(deadlock.since, "since_"),
    }
    found = names.finding("deadlock.actual", message, [wait.since for wait in waits], evidence)
    return replace(found, details=tuple(details), advice=ADVICE[deadlock.kind])


def transient(names: Names, circle: Dissolved) -> Finding:
    """Who waited for whom until the first of them gave up."""
    execution = names.execution
    threads = [names.thread(t) for t in circle.members]
    said, waits = [], []
    for thread, after, request in zip(
        threads, [*threads[1:], threads[0]], circle.waits, strict=True
    ):
        on = int(execution.object[request])
        if join := bool(execution.op[request] == Op.REQUEST_JOIN):
            said.append(f"{thread} waited for the end of {after}{names.where(request)}")
        else:
            lock = f"{names.lock(on)}{names.where(request)}"
            said.append(f"{thread} waited for {lock}, which {after} had")
        waits.append(
            {
                "thread": thread,
                "waits_for": after if join else names.lock(on),
                "how": THREAD if join else LOCK,
                "held_by": [after],
                **names.at(request, "since_"),
            }
        )
    return names.finding(
        "deadlock.transient",
        f"{listed(said)}; until {threads[0]} gave up",
        [*circle.waits, circle.event],
        {
            "members": threads,
            "gave_up": threads[0],
            "waits": waits,
            **names.at(max(circle.waits), "since_"),
            **names.at(circle.event, "until_"),
        },
    )


def _lines(names: Names, kind: str, waits: Sequence[Wait], victims: Sequence[str]) -> list[str]:
    """The message, then a line for each member and one for the victims."""
    if not names.execution.row.size:  # baselines identify a finding without spans by this text
        behind = f"; {few(victims)} {verb(victims, 'wait')} behind" if victims else ""
        return [listed([_describe(names, wait, kind, "") for wait in waits]) + behind]
    lines = [_describe(names, wait, kind, "lock ") for wait in waits[:_LINES_MOST]]
    if len(waits) == 1:
        return [lines[0] + (f"; this blocks {few(victims)}" if victims else "")]
    if len(waits) > _LINES_MOST:
        lines.append(f"… and {plural(len(waits) - _LINES_MOST, 'more thread')}")
    if victims:
        lines.append(f"this also blocks {few(victims)}")
    members = few([names.thread(wait.thread) for wait in waits])
    places = {names.where(wait.since) for wait in waits}
    where = places.pop() if len(places) == 1 else ""
    return [f"{members} wait {'for each other' if kind in _CYCLES else 'forever'}{where}", *lines]


def _describe(names: Names, wait: Wait, kind: str, before_lock: str) -> str:
    who, what = names.thread(wait.thread), _wanted(names, wait) + names.where(wait.since)
    if wait.kind == THREAD:
        return f"{who} waits for the end of {what}"
    if wait.kind != LOCK:
        left = "" if kind in ("nested_monitor", "signal_cycle") else ", which no thread can give"
        signal = "a notification of" if wait.kind == CONDITION else "signal"
        return f"{who} waits for {signal} {what}{left}"
    what = before_lock + what
    if kind == "self_deadlock":
        taken = "".join(names.where(int(names.holds.acquired[row])) for row in wait.need.held[:1])
        since = taken and f" (taken{taken})"
        return f"{who} waits for {what}, which it already holds{since} and cannot take again"
    holders = few([names.thread(t) for t in _holders(wait)])
    if any(names.holds.shared[row] for row in wait.need.held):
        return f"{who} waits to write {what}, which {holders} still {verb(_holders(wait), 'read')}"
    if kind == "orphaned_lock":
        how = "had when it ended" if names.ended.issuperset(_holders(wait)) else "never released"
        return f"{who} waits for {what}, which {holders} {how}"
    taken = names.where(int(names.holds.acquired[wait.need.held[0]]))
    return f"{who} waits for {what}, which {holders} {'took' + taken if taken else 'has'}"


def _told(names: Names, wait: Wait) -> Evidence:
    """Who waits for what since when and where, and when and where the holders took it."""
    holders = _holders(wait)
    taken = [row for row in wait.need.held[:_HOLDERS_MOST] if names.holds.thread[row] in holders]
    return {
        "thread": names.thread(wait.thread),
        "waits_for": _wanted(names, wait),
        "how": wait.kind,
        "held_by": [names.thread(t) for t in holders],
        "held_since": [names.at(int(names.holds.acquired[row])) for row in taken],
        **names.at(wait.since, "since_"),
    }


def _holders(wait: Wait) -> list[int]:
    """Who must let go, or end; at most 20. A thread itself only where it is alone."""
    on = wait.need.on[: _HOLDERS_MOST + 1] if wait.need.every else ()
    return [t for t in on if t != wait.thread or len(on) == 1][:_HOLDERS_MOST]


def _wanted(names: Names, wait: Wait) -> str:
    """What a thread waits for; of alternatives all."""
    called = {LOCK: names.lock, THREAD: names.thread}.get(wait.kind, names.signal)
    return listed([called(row) for row in wait.objects], " or ")


def _in_ring(waits: Sequence[Wait]) -> list[Wait]:
    """Each before one that it waits for, as far as that goes, from the first on."""
    left = {wait.thread: wait for wait in waits}
    untold = {wait.need: iter(wait.need.on) for wait in waits}  # what was passed over is gone
    ring: list[Wait] = []
    while left:
        after = next((t for t in untold[ring[-1].need] if t in left), None) if ring else None
        ring.append(left.pop(next(iter(left)) if after is None else after))
    return ring

"""Deadlocks that may come, in words and with the evidence to check them by hand."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.findings import Finding, Harm
from spanproof.findings.lists import few
from spanproof.order.names import base
from spanproof.topics.threads.deadlock.classes import ClassPair
from spanproof.topics.threads.deadlock.lock_graph import Circle, Requests
from spanproof.topics.threads.deadlock.names import Evidence, Names, listed, verb
from spanproof.topics.threads.deadlock.prediction import Meeting

_SCHEDULE_MOST: Final = 100  # events listed of a schedule; `until_event` tells all of it


def predicted(names: Names, requests: Requests, meeting: Meeting) -> Finding:
    """A circle of requests, and the schedule in which they meet."""
    asks = _asks(names, requests, meeting.requests, meeting.events)
    until = meeting.until
    thread = names.execution.thread[: until.max() + 1]
    scheduled = np.flatnonzero(np.arange(thread.size) <= until[thread])
    found = names.finding(
        "deadlock.predicted",
        f"{few([ask['thread'] for ask in asks])} can deadlock under another schedule",
        meeting.events,
        {
            "members": [ask["thread"] for ask in asks],
            "locks": [ask["asks_for"] for ask in asks],
            "asks": asks,
            "witness": {
                "until_event": {
                    names.thread(t): int(until[t]) for t in np.flatnonzero(until >= 0).tolist()
                },
                "n_events": int(scheduled.size),
                "events": scheduled[:_SCHEDULE_MOST].tolist(),
            },
        },
    )
    return replace(found, details=tuple(map(_describe, asks)))


def order(names: Names, requests: Requests, circle: Circle, *, ordered: bool, also: str) -> Finding:
    """Opposite lock orders; a note where something keeps the threads apart, or missing spans may.

    `also`: the code that says more of the same circle.
    """
    members = circle.requests[0]
    events = [int(requests.event[requests.times[r]]) for r in members]
    asks = _asks(names, requests, members, events)
    guards = _guards(names, requests, members) if circle.guarded else []
    said = listed([_describe(ask) for ask in asks])
    if also:
        locks = few(sorted({ask["asks_for"] for ask in asks}))
        said = f"{few([ask['thread'] for ask in asks])} ask for {locks} in a cycle: see {also}"
    elif guards:
        said += f"; {few(guards)} {verb(guards, 'keep')} them apart"
    elif ordered:
        said += "; thread starts and joins keep them apart"
    evidence: Evidence = {
        "threads": [ask["thread"] for ask in asks],
        "locks": [ask["asks_for"] for ask in asks],
        "guarded": circle.guarded,
        "guards": guards,
        "ordered": ordered,
        "asks": asks,
        **({"also": also} if also else {}),
    }
    may_lack_guard = names.execution.lossy or names.execution.partial.any()
    harm = Harm.MINOR if guards or ordered or may_lack_guard else None
    return names.finding("deadlock.lock_order", said, events, evidence, harm)


def by_class(names: Names, requests: Requests, pair: ClassPair) -> Finding:
    """Locks of two classes in opposite orders, though never the same two: a note."""
    events = [int(requests.event[requests.times[r]]) for r in pair.requests]
    asks = [
        {
            "thread": names.thread(int(requests.thread[request])),
            "asks_for": names.lock(int(requests.code[request]) >> 1),
            "in_hand": _in_hand(names, requests, request),
            **names.at(event),
        }
        for request, event in zip(pair.requests, events, strict=True)
    ]
    first, second = map(base, pair.classes)
    one, other = (f"{ask['thread']}{names.where(ask['event'])}" for ask in asks)
    return names.finding(
        "deadlock.lock_order",
        f"{one} takes a lock made at {first} and then one made at {second}, {other} the other way "
        "round; this run never used the same two locks in both orders",
        events,
        {
            "threads": [ask["thread"] for ask in asks],
            "locks": [ask["asks_for"] for ask in asks],
            "classes": list(pair.classes),
            "guarded": False,
            "ordered": False,
            "asks": asks,
        },
        Harm.MINOR,
    )


def _asks(
    names: Names, requests: Requests, members: Sequence[int], events: Sequence[int]
) -> list[Evidence]:
    """Who asks for which lock, with which others in hand, and where it took the wanted one."""
    asks = []
    holds = names.holds
    for i, (request, event) in enumerate(zip(members, events, strict=True)):
        thread = int(requests.thread[request])
        wanted = int(requests.code[members[i - 1]]) >> 1  # by the one before it in the circle
        had = (holds.thread == thread) & (holds.lock == wanted)
        had &= (holds.acquired >= 0) & (holds.acquired < event)
        asks.append(
            {
                "thread": names.thread(thread),
                "asks_for": names.lock(int(requests.code[request]) >> 1),
                "to_read": bool(requests.code[request] & 1),
                "has": names.lock(wanted),
                "has_since": names.at(int(holds.acquired[np.flatnonzero(had)[-1]])),
                "in_hand": _in_hand(names, requests, request),
                **names.at(event),
            }
        )
    return asks


def _in_hand(names: Names, requests: Requests, request: int) -> list[str]:
    return [names.lock(row) for row in dict.fromkeys(c >> 1 for c in requests.in_hand(request))]


def _guards(names: Names, requests: Requests, members: Sequence[int]) -> list[str]:
    """Locks that two members have in hand in conflicting modes."""
    first, second = (requests.in_hand(request) for request in members[:2])
    shared = {a >> 1 for a in first for b in second if a >> 1 == b >> 1 and not a & b & 1}
    return [names.lock(lock) for lock in sorted(shared)]


def _describe(ask: Evidence) -> str:
    at = f" at {base(ask['place'])}" if "place" in ask else ""
    if ask["asks_for"] == ask["has"]:
        return f"{ask['thread']} reads {ask['has']} and asks to write it{at}"
    return f"{ask['thread']} asks for lock {ask['asks_for']}{at} while it holds {ask['has']}"

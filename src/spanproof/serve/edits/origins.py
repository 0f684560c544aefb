"""Tells the calls of a loop from others that have the same statement, and even the same function.

    origin     of a lazy load, the query that selected its object; of any other call, its line and
               those of its callers. It is a number, which stays if an edit only moves those lines
    bystander  an origin that makes the same `Call` as a loop, but does not belong to its finding

A helper that loads a user may serve a loop of 20 calls, and also the login and a header. When the
loop is fixed, 2 of 22 calls are left. Without its bystanders, the loop had 20 and now has none.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping
from typing import Final

from msgspec.structs import replace

from spanproof.serve.edits.records import Call, Case, Request

LOOP_MIN: Final = 5  # calls that are a loop by themselves
REPEATS_MIN: Final = 3  # that can be one in a shorter list, or together with other lines
_Part = tuple[Call, int]  # the calls from one origin


def choose_origins(request: Request, shown: Collection[_Part], own: int | None) -> set[_Part]:
    """Return the calls of a finding's loops in this request, each with an origin.

    A finding has `shown` the calls of its statements, also a few from elsewhere. It has its `own`
    origin if it names the query to fix.
    """
    counts = {
        (call, origin): n
        for call in {call for call, _origin in shown}
        for origin, n in request.origins.get(call, {}).items()
    }
    if of_query := {(call, origin) for call, origin in counts if origin == own}:
        return of_query
    chosen = set[_Part]()
    for statement in {call.statement for call, _origin in counts}:
        alike = {part: n for part, n in counts.items() if part[0].statement == statement}
        # Its example may be another request, with other callers.
        chosen |= _choose_parts({part: alike[part] for part in alike if part in shown} or alike)
    return chosen


def _choose_parts(counts: Mapping[_Part, int]) -> set[_Part]:
    """Return those of one statement that are loops, or else all that make one together."""
    loops = {part for part, n in counts.items() if n >= LOOP_MIN}
    if 2 * sum(counts[part] for part in loops) >= (n_all := sum(counts.values())):
        return loops
    by_call = Counter[Call]()
    for (call, _origin), n in counts.items():
        by_call[call] += n
    n_min = REPEATS_MIN if n_all < LOOP_MIN else min(REPEATS_MIN, max(by_call.values()))
    return {part for part in counts if by_call[part[0]] >= n_min}


def keep_origins(request: Request, chosen: Collection[_Part]) -> Request:
    """Return the request without the bystanders of these loops."""
    counts = Counter[Call]()
    for call, origin in chosen:
        counts[call] += request.origins[call][origin]
    return replace(request, calls=request.calls | counts)


def drop_bystanders(old: Case, now: Request) -> Request:
    """Return a newer request without the calls of the bystanders of that case."""
    calls = now.calls.copy()
    for loop, bystanders in old.bystanders.items():
        if origins := now.origins.get(loop):
            before = old.request.origins[loop]
            calls[loop] = _count_left(before, bystanders, origins, old.request.calls[loop])
    return replace(now, calls={call: n for call, n in calls.items() if n})


def _count_left(
    before: Mapping[int, int], bystanders: Collection[int], now: Mapping[int, int], n_loop: int
) -> int:
    """Return how many of the calls `now` may be the loop's. The mappings are by origin."""
    # An edit of a line gives a new origin to all calls below it, but leaves their number.
    renamed = Counter(before[one] for one in bystanders if one not in now)
    n_left = 0
    for origin, n in now.items():
        if origin in bystanders:
            n_left += n if is_loop_of(n - before[origin], n_loop) else 0
        elif origin not in before and n < LOOP_MIN and renamed[n]:
            renamed[n] -= 1
        else:
            n_left += n
    return n_left


def is_loop_of(n_calls: int, n_loop: int) -> bool:
    """Return whether so many calls may be a loop that had `n_loop`, and not its replacement."""
    return n_calls >= REPEATS_MIN and 2 * n_calls > n_loop

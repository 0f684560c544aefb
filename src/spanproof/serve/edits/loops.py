"""Decides what an edit did to an N+1. The names are those that `comparing.py` explains."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable
from enum import Enum, auto
from pathlib import Path
from typing import Final, NamedTuple

from spanproof.serve.edits.origins import LOOP_MIN, drop_bystanders, is_loop_of
from spanproof.serve.edits.records import Call, Case, Request
from spanproof.serve.edits.signs import (
    NOISE,
    Doubt,
    Trend,
    is_any_rewritten,
    list_statements,
    list_tables,
    may_be_other_endpoint,
    may_have_ended_early,
    was_edited,
)

_FEWER: Final = 0.9  # of the calls of a loop


# The request has the N+1 again.


def compare_loops(old: Case, new: Case, project: Path) -> Trend:
    """Return whether it has shrunk or grown. `new` is its case in the newer code."""
    before, now = old.request, drop_bystanders(old, new.request)
    has_more_loops = len(new.loops) > len(old.loops)
    # A statement that was sent before may only have reached the length of a loop with more rows.
    repeats_new_statement = not new.signature <= list_statements(before.calls)
    if has_more_loops and repeats_new_statement:
        return "worse"

    # The numbers of calls say something about the code only if the data is the same.
    is_same_data = _has_same_data(old, now)
    n_before, n_now = _count_loop_calls(old), _count_loop_calls(new)
    # A few of its calls are no longer reported once other code has stopped making them too.
    n_now += sum(now.calls.get(loop, 0) for loop in old.loops if loop not in new.loops)
    has_grown = n_before > 0 and n_now >= NOISE * n_before
    if is_same_data and has_grown:
        return "worse"

    missing_loops = [loop for loop in old.loops if loop not in new.loops or loop not in now.calls]
    if any(_doubt_loop(loop, old, now, project) is None for loop in missing_loops):
        return "better"  # one of its loops is fixed
    has_shrunk = n_now < _FEWER * n_before
    if is_same_data and has_shrunk and was_edited(old, project):
        return "better"
    return "same"


def _has_same_data(old: Case, now: Request) -> bool:
    """Return whether the same URL has gone through as many rows as before."""
    before = old.request
    if now.name != before.name:
        return False
    # If one of its loops is as long as before, so is the list.
    has_equal_loop = any(now.calls.get(loop) == before.calls[loop] for loop in old.loops)
    has_equal_lists = bool(before.rows) and before.rows.items() <= now.rows.items()
    return has_equal_loop or has_equal_lists


def _count_loop_calls(case: Case) -> int:
    return sum(case.request.calls[loop] for loop in case.loops)


# The request lacks an N+1.


class _ListNow(Enum):
    """What has become of the list that drove a loop."""

    KEPT = auto()  # it is at least as long as before
    SHORTER = auto()
    EMPTY = auto()
    ABSENT = auto()  # the request has not selected it this time
    UNKNOWN = auto()  # no list of the old request fits the loop, as with an untraced library


class _LoopFacts(NamedTuple):
    """What the newer request and the source show of one loop of the old case."""

    list_now: _ListNow
    n_left: int  # of its calls, also if they have moved
    is_long: bool  # so many are left that no other sign counts
    is_replaced: bool  # a new query, which is not the moved loop, uses the loop's table
    is_rewritten: bool  # the text of its line, or of one of `case.lines`, is no longer in the file
    is_edited: bool  # a file that the finding names has changed, in whichever line


def doubt_loops(old: Case, now: Request, project: Path, taken: Collection[Call]) -> Doubt | None:
    """Return why the absence of this N+1 is no fix, or None if each of its loops is fixed.

    The calls that are `taken` belong to other findings, which the request had before too.
    """
    if may_have_ended_early(old.request, now, accepts_redirect=False):
        return Doubt.ENDED_EARLY
    if not old.loops:
        return Doubt.NO_SIGN  # its calls are not known, so nothing can show that they are gone
    now = drop_bystanders(old, now)
    for loop in old.loops:
        if doubt := _doubt_loop(loop, old, now, project, taken):
            return doubt
    return None


def _doubt_loop(
    loop: Call, old: Case, now: Request, project: Path, taken: Collection[Call] = ()
) -> Doubt | None:
    """Return None if the loop is gone for good: replaced by one query, cached, or removed."""
    if may_be_other_endpoint(old.request, now):
        return Doubt.OTHER_URL
    facts = _collect_facts(loop, old, now, project, taken)
    is_same_url = now.name == old.request.name
    if facts.n_left > 0:
        if is_same_url and _is_fixed_despite_calls(loop, old, facts):
            return None
        has_shrunk = is_same_url and facts.list_now is _ListNow.KEPT and not facts.is_long
        return Doubt.FEWER_CALLS if has_shrunk else Doubt.STILL_LOOPS
    # From here on, the loop has made no call. A lack of rows may be the only reason for that.
    if facts.list_now is _ListNow.EMPTY:
        return Doubt.FEWER_ROWS
    if facts.list_now is _ListNow.SHORTER and not facts.is_replaced:
        return Doubt.FEWER_ROWS
    if is_same_url:
        return None if _is_fixed_at_same_url(facts) else Doubt.NO_SIGN
    return None if _is_fixed_at_other_url(loop, old.request, now, facts) else Doubt.OTHER_URL


def _is_fixed_despite_calls(loop: Call, old: Case, facts: _LoopFacts) -> bool:
    """Return whether the calls that are left are no loop, as when a login makes the same query."""
    is_cached = _is_cached(loop, old, facts.n_left)
    if facts.list_now is _ListNow.KEPT:
        return _is_fixed_with_same_list(facts, is_cached=is_cached)
    if facts.list_now is _ListNow.UNKNOWN:
        return _is_fixed_with_unknown_list(loop, facts, is_cached=is_cached)
    return False  # a shorter, empty or absent list explains why there are fewer calls


def _is_fixed_with_same_list(facts: _LoopFacts, *, is_cached: bool) -> bool:
    """Return whether the code explains why there are fewer calls. The data do not."""
    if facts.is_replaced and not facts.is_long:
        return True  # a new query loads the loop's rows
    if is_cached:
        return True  # each value is loaded only once
    # A single call for a whole list is no loop, if the line of the loop has changed too.
    return facts.n_left == 1 and facts.is_rewritten


def _is_fixed_with_unknown_list(loop: Call, facts: _LoopFacts, *, is_cached: bool) -> bool:
    """Return whether the code explains why there are fewer calls, if the list may be shorter."""
    if is_cached and facts.is_edited:
        return True  # without an edit, a shorter list would look like a cache
    if facts.n_left > 1:
        return False  # several calls may be the same loop, over a shorter list
    if facts.is_replaced:
        return True  # a list of one item would not bring a new query
    # A call without a table, such as one by HTTP, has no replacement that could be recognised.
    # For it, a change to its line has to do.
    return not loop.tables and facts.is_rewritten


def _is_cached(loop: Call, old: Case, n_left: int) -> bool:
    """Return whether the loop repeated its values, and now makes at most one call for each."""
    if loop.relation:
        return False  # the ORM loads it for each object, so fewer loads mean fewer objects
    repeated_values = old.n_distinct < old.request.calls[loop]
    return repeated_values and n_left <= old.n_distinct


def _is_fixed_at_same_url(facts: _LoopFacts) -> bool:
    """Return whether there is a sign that the edit has removed the calls of the loop."""
    if facts.is_rewritten:
        return True
    # If the list was not selected, the new query may belong to another branch of the view.
    if facts.is_replaced and facts.list_now is not _ListNow.ABSENT:
        return True
    # The rows are there, and the calls are not.
    return facts.list_now is _ListNow.KEPT and facts.is_edited


def _is_fixed_at_other_url(loop: Call, before: Request, now: Request, facts: _LoopFacts) -> bool:
    """Return whether all signs agree, since another URL may not reach the loop at all."""
    if _list_parameters(now) != _list_parameters(before):
        return False  # another parameter may take another branch
    if not (facts.is_edited and facts.is_replaced):
        return False
    functions = {call.function for call in before.calls}
    if not any(
        loop.first_table in call.tables and call.function in functions
        for call in _list_new_calls(before, now)
    ):
        return False  # a parameter of the path may choose another handler
    has_list = facts.list_now in (_ListNow.KEPT, _ListNow.SHORTER)
    return has_list or facts.is_rewritten


def _list_parameters(request: Request) -> set[str]:
    """Return the names of the parameters in its URL, without their values."""
    return set(re.findall(r"[?&]([^&=]++)", request.name))


def _collect_facts(
    loop: Call, old: Case, now: Request, project: Path, taken: Collection[Call]
) -> _LoopFacts:
    before = old.request
    n_before = before.calls[loop]
    list_now = _judge_list(old, now, n_before)
    new_calls = _list_new_calls(before, now)
    moved = [one for one in new_calls if _is_moved(loop, one, now.calls[one], n_before, list_now)]
    # The loop may also have moved into a function that made the same call before.
    grown = [
        call
        for call, n_calls in before.calls.items()
        if call not in old.loops
        and call.statement == loop.statement
        and is_loop_of(now.calls.get(call, 0) - n_calls, n_before)
    ]
    n_left = sum(now.calls.get(call, 0) for call in (loop, *moved, *grown) if call not in taken)
    return _LoopFacts(
        list_now=list_now,
        n_left=n_left,
        is_long=n_left >= n_before or is_loop_of(n_left, n_before),
        is_replaced=loop.first_table in list_tables(one for one in new_calls if one not in moved),
        is_rewritten=is_any_rewritten([old.loops[loop], *old.lines], project),
        is_edited=was_edited(old, project),
    )


def _list_new_calls(before: Request, now: Request) -> list[Call]:
    return [call for call in now.calls if call not in before.calls]


def _is_moved(loop: Call, new_call: Call, n_calls: int, n_before: int, list_now: _ListNow) -> bool:
    """Return whether a new call is the loop itself, in another function or with other columns."""
    # A batch, such as that of `executemany`, has the statement of the loop that it replaces.
    if new_call.statement == loop.statement and new_call.is_batch == loop.is_batch:
        return True
    if not may_have_become(loop, new_call):
        return False
    if n_calls >= LOOP_MIN and is_loop_of(n_calls, n_before):
        return True
    if loop.first_table != new_call.first_table or (new_call.is_batch and loop.relation):
        return False  # a few joins or eager loads are its replacement
    if list_now is _ListNow.KEPT:
        return False  # these are too few calls for the whole list
    if new_call.relation:
        return True  # it is a lazy load, which runs for each row
    return n_calls > 1  # a single call is the loop's replacement, and several are a short loop


def may_have_become(call: Call, other: Call) -> bool:
    """Return whether an edit may have turned the first call into the other, which may be a join."""
    return call.first_table in other.tables or call.statement == other.statement


def _judge_list(old: Case, now: Request, n_calls: int) -> _ListNow:
    """Return what has become of the list that drove a loop of so many calls.

    The spans name only the list of a lazy load's origin. Any other is guessed from its length.
    """
    before = old.request
    guessed = _ListNow.UNKNOWN
    if (length := _guess_list_length(before, n_calls)) is not None:
        guessed = _compare_lists(before, now, before.rows, length)
    if old.selected is None or guessed is _ListNow.EMPTY:  # as a list within that of the origin
        return guessed
    model, length = old.selected
    known = _compare_lists(before, now, [model], length)
    # A single object drives no loop, but one of its collections does.
    return guessed if length == 1 or known is _ListNow.ABSENT else known


def _compare_lists(before: Request, now: Request, names: Iterable[str], length: int) -> _ListNow:
    """Return what has become of the lists of these models that had this length.

    One empty list makes it EMPTY, and else one shorter list makes it SHORTER.
    """
    models = [one for one in names if one in now.rows and length in before.rows.get(one, ())]
    if not models:
        return _ListNow.ABSENT
    if any(_has_emptied(before.rows[model], now.rows[model]) for model in models):
        return _ListNow.EMPTY
    if any(max(now.rows[model]) < length for model in models):
        return _ListNow.SHORTER
    return _ListNow.KEPT


def _guess_list_length(request: Request, n_calls: int) -> int | None:
    """Return the length of the list that most likely drove a loop, or None if no list fits."""

    def choose_nearest(lengths: list[int]) -> int | None:
        return min(lengths, key=lambda n_rows: abs(n_rows - n_calls), default=None)

    by_model = request.rows.values()
    if fitting := [n for lengths in by_model for n in lengths if _can_drive(n, n_calls)]:
        return choose_nearest(fitting)
    # A nested loop goes through several lists of one model, as 12 calls do through 7 and 5 books.
    # Later requests are compared by their longest list, so that one stands for them all.
    together_long_enough = [lengths for lengths in by_model if sum(lengths) >= n_calls]
    return choose_nearest([max(lengths) for lengths in together_long_enough])


def _can_drive(n_rows: int, n_calls: int) -> bool:
    if n_rows >= n_calls:
        return True  # some rows may need no call
    return n_rows > 1 and n_calls % n_rows == 0  # each row makes the same number of calls


def _has_emptied(lengths_before: list[int], lengths_now: list[int]) -> bool:
    """Return whether all lists of a model are empty, or one is although none was before."""
    is_any_newly_empty = 0 in lengths_now and 0 not in lengths_before
    return max(lengths_now) == 0 or is_any_newly_empty

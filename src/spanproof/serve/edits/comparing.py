"""Decides what an edit did to a fault, by comparing a request with the fault's last case.

    the request has the fault again   `compare_cases` says "better", "same" or "worse"
    it lacks an N+1                   `doubt_loops` gives a `Doubt`, or None for "fixed"
    it lacks another fault            `judge_absence` gives a `Doubt`, or the `Sign` for "fixed"

That the fault is absent proves little: a list may be shorter, or the request may have ended at a
login. So a fix needs a sign of its own, and without one it stays unconfirmed.

A case is a request that had the fault. Throughout, `old` is that case, `before` is its request,
and `now` is the request that ran the newer code. `records.py` defines them; in short:

    request.name        its method and its URL, with the parameters
    request.has_failed  whether it ended with an error, such as the status 500
    request.calls       how often it made each `Call`: a statement, without its values, from one
                        function. A call has `tables`, and a `relation` if it is an ORM's lazy load
    request.own_ns      its duration, without the time for which it waited for a processor
    request.rows        by model or table, the length of each list that it selected
    case.loops          the repeated calls of an N+1, each with the line that made it
    case.signature      the statements of those calls
    case.n_distinct     how many different values those calls had, or 0 if that is not known
    case.queries        the query whose index, shape or size is at fault, with its line
    case.lines          other lines that the finding names, such as that of the `for`
    case.cost_ns        the time that the fault cost its request
    measure             the kind of a fault: "loops" is an N+1, "repeats" a duplicate query, "time"
                        any slowness, and "error" a crash. `OF_GROWTH` has "index", "shape" and
                        "size" for queries, and "stream", "pool" and "connection" for pools

`remarks.py` puts the answers into words.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Iterable
from enum import Enum, auto
from pathlib import Path
from typing import Final, Literal, NamedTuple

from spanproof.findings.verdicts import Measure
from spanproof.page.documents.findings import Change
from spanproof.report.project.files import read_source
from spanproof.serve.edits.measuring import OF_GROWTH, hash_line
from spanproof.serve.edits.records import Call, Case, CodeLine, Request

_REFUSED: Final = (401, 403, 405, 429)  # usually before the view runs
_NOISE: Final = 1.5  # the factor by which two durations, or two counts, must differ
_FEWER: Final = 0.9  # of the calls of a loop

Trend = Literal["better", "same", "worse"]


class Sign(Enum):
    """What shows that a fault is fixed."""

    INDEX_SERVES = auto()
    NO_ERROR = auto()
    FEWER_QUERIES = auto()
    FASTER = auto()
    ABSENT = auto()  # the request reached the code of the fault, and did not have it


class Doubt(Enum):
    """Why a request without the fault confirms no fix."""

    RULE_UNSURE = auto()  # the fault's rule may only have been silent
    OTHER_URL = auto()
    ENDED_EARLY = auto()
    FEWER_ROWS = auto()
    STILL_LOOPS = auto()  # with too few calls to be reported as an N+1
    NO_SIGN = auto()  # the loop made no call, but nothing shows that the edit is the reason
    NO_QUERY_LESS = auto()
    HARDLY_FASTER = auto()
    MAY_HAVE_SKIPPED = auto()

    @property
    def change(self) -> Change:
        """A loop that still runs is known to be unchanged. Any other doubt leaves that open."""
        return "same" if self is Doubt.STILL_LOOPS else "unconfirmed"

    @property
    def shows_short_list(self) -> bool:
        return self in (Doubt.FEWER_ROWS, Doubt.STILL_LOOPS)

    @property
    def may_lack_rows(self) -> bool:
        """If so, no number of such requests shows that the fault is gone."""
        return self.shows_short_list or self is Doubt.NO_SIGN


# The request has the fault again.


def compare_cases(measure: Measure, old: Case, new: Case, project: Path) -> Trend:
    """Return whether the fault has shrunk or grown. `new` is its case in the newer code."""
    if measure == "loops":
        return _compare_loops(old, new, project)
    if old.request.name != new.request.name:
        return "same"  # the figures of two URLs cannot be compared
    if has_fewer_rows(old.request, new.request):
        return "same"  # nor can those of a long list and a short one
    if measure == "repeats":
        return _compare_repeats(old.n_repeats, new.n_repeats)
    if measure == "time":
        return _compare_times(old, new)
    return "same"  # any other fault has no size


def _compare_repeats(before: int, now: int) -> Trend:
    if now < before:
        return "better"
    return "worse" if now > before else "same"


def _compare_times(old: Case, new: Case) -> Trend:
    """On a busy machine, a cost may be off either way by the time that is unclear."""
    if _NOISE * (new.cost_ns + new.request.unclear_ns) < old.cost_ns - old.request.unclear_ns:
        return "better"
    if new.cost_ns - new.request.unclear_ns > _NOISE * (old.cost_ns + old.request.unclear_ns):
        return "worse"
    return "same"


def _compare_loops(old: Case, new: Case, project: Path) -> Trend:
    before, now = old.request, new.request
    has_more_loops = len(new.loops) > len(old.loops)
    # A statement that was sent before may only have reached the length of a loop with more rows.
    repeats_new_statement = not new.signature <= _list_statements(before.calls)
    if has_more_loops and repeats_new_statement:
        return "worse"

    # The numbers of calls say something about the code only if the data is the same.
    is_same_data = _has_same_data(old, now)
    n_before, n_now = _count_loop_calls(old), _count_loop_calls(new)
    has_grown = n_before > 0 and n_now >= _NOISE * n_before
    if is_same_data and has_grown:
        return "worse"

    missing_loops = [loop for loop in old.loops if loop not in new.loops]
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
    is_replaced: bool  # a new query, which is not the moved loop, uses the loop's table
    is_rewritten: bool  # the text of its line, or of one of `case.lines`, is no longer in the file
    is_edited: bool  # a file that the finding names has changed, in whichever line


def doubt_loops(old: Case, now: Request, project: Path, taken: Collection[Call]) -> Doubt | None:
    """Return why the absence of this N+1 is no fix, or None if each of its loops is fixed.

    The calls that are `taken` belong to other findings, which the request had before too.
    """
    if _may_have_ended_early(old.request, now, accepts_redirect=False):
        return Doubt.ENDED_EARLY
    if not old.loops:
        return Doubt.NO_SIGN  # its calls are not known, so nothing can show that they are gone
    for loop in old.loops:
        if doubt := _doubt_loop(loop, old, now, project, taken):
            return doubt
    return None


def _doubt_loop(
    loop: Call, old: Case, now: Request, project: Path, taken: Collection[Call] = ()
) -> Doubt | None:
    """Return None if the loop is gone for good: replaced by one query, cached, or removed."""
    facts = _collect_facts(loop, old, now, project, taken)
    is_same_url = now.name == old.request.name
    if facts.n_left > 0:
        is_fixed = is_same_url and _is_fixed_despite_calls(loop, old, facts)
        return None if is_fixed else Doubt.STILL_LOOPS
    # From here on, the loop has made no call. A lack of rows may be the only reason for that.
    if facts.list_now is _ListNow.EMPTY:
        return Doubt.FEWER_ROWS
    if facts.list_now is _ListNow.SHORTER and not facts.is_replaced:
        return Doubt.FEWER_ROWS
    if is_same_url:
        return None if _is_fixed_at_same_url(facts) else Doubt.NO_SIGN
    return None if _is_fixed_at_other_url(old.request, now, facts) else Doubt.OTHER_URL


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
    if facts.is_replaced:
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


def _is_fixed_at_other_url(before: Request, now: Request, facts: _LoopFacts) -> bool:
    """Return whether all signs agree, since another URL may not reach the loop at all."""
    if _list_parameters(now) != _list_parameters(before):
        return False  # another parameter may take another branch
    if not (facts.is_edited and facts.is_replaced):
        return False
    has_list = facts.list_now in (_ListNow.KEPT, _ListNow.SHORTER)
    return has_list or facts.is_rewritten


def _list_parameters(request: Request) -> set[str]:
    """Return the names of the parameters in its URL, without their values."""
    return set(re.findall(r"[?&]([^&=]++)", request.name))


def _collect_facts(
    loop: Call, old: Case, now: Request, project: Path, taken: Collection[Call]
) -> _LoopFacts:
    before = old.request
    list_now = _compare_list(before, now, before.calls[loop])
    new_calls = [call for call in now.calls if call not in before.calls]
    moved = [call for call in new_calls if _is_moved(loop, call, now.calls[call], list_now)]
    others = [call for call in new_calls if call not in moved]
    return _LoopFacts(
        list_now=list_now,
        n_left=sum(now.calls.get(call, 0) for call in (loop, *moved) if call not in taken),
        is_replaced=loop.first_table in _list_tables(others),
        is_rewritten=_is_any_rewritten([old.loops[loop], *old.lines], project),
        is_edited=was_edited(old, project),
    )


def _is_moved(loop: Call, new_call: Call, n_calls: int, list_now: _ListNow) -> bool:
    """Return whether a new call is the loop itself, in another function or with other columns."""
    # A batch, such as that of `executemany`, has the statement of the loop that it replaces.
    if new_call.statement == loop.statement and new_call.is_batch == loop.is_batch:
        return True
    if not is_alike(loop, new_call):
        return False
    if new_call.relation:
        return True  # it is a lazy load, which runs for each row
    if list_now is _ListNow.KEPT:
        return False  # a loop over the whole list would have been reported as an N+1
    return n_calls > 1  # a single call is the loop's replacement, and several are a short loop


def is_alike(call: Call, other: Call) -> bool:
    """Return whether an edit may have turned the first call into the other."""
    has_same_table = call.first_table is not None and call.first_table == other.first_table
    return has_same_table or call.statement == other.statement


def _compare_list(before: Request, now: Request, n_calls: int) -> _ListNow:
    """Return what has become of the list that drove a loop of so many calls.

    The spans do not say which list that was, so it is guessed from its length. If several models
    had that length, one empty list makes it EMPTY, and else one shorter list makes it SHORTER.
    """
    length = _guess_list_length(before, n_calls)
    if length is None:
        return _ListNow.UNKNOWN
    models = [model for model in now.rows if length in before.rows.get(model, ())]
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


# The request lacks another fault.


def judge_absence(measure: Measure, old: Case, now: Request, project: Path) -> Sign | Doubt:
    """Return the sign that this fault, which is no N+1, is fixed; or why that is in doubt."""
    before = old.request
    # `doubts.py` says when a rule cannot tell, for a kind of fault or for the column of an index.
    if measure in now.doubts or old.index in now.doubts:
        return Doubt.RULE_UNSURE
    # The query was sent and checked, so its URL and its kind of status do not matter.
    if measure == "index" and _sends_again(old.queries, now) and not now.has_failed:
        return Sign.INDEX_SERVES
    if now.name != before.name and not _can_stand_in(measure, before, now):
        return Doubt.OTHER_URL
    # A redirect is no early end if the edited code has got at least as far as the crash did.
    got_as_far = _list_statements(before.calls) <= _list_statements(now.calls)
    if _may_have_ended_early(before, now, accepts_redirect=got_as_far and was_edited(old, project)):
        return Doubt.ENDED_EARLY
    if measure == "error":
        return _judge_error(before, now)
    if measure in OF_GROWTH:
        return _judge_growth(measure, old, now, project)
    return _judge_cost(measure, old, now)


def _can_stand_in(measure: Measure, before: Request, now: Request) -> bool:
    """Return whether a request with another URL can confirm the fix."""
    if measure in ("error", "time"):
        return False  # these depend on the values in the URL
    return _sends_again(before.calls, now)  # so it has taken the same branch


def _judge_error(before: Request, now: Request) -> Sign | Doubt:
    for model in before.rows.keys() & now.rows.keys():
        had_rows, has_rows = any(before.rows[model]), any(now.rows[model])
        if had_rows and not has_rows:
            return Doubt.FEWER_ROWS  # one of those rows may have caused the error
    return Sign.NO_ERROR


def _judge_growth(measure: Measure, old: Case, now: Request, project: Path) -> Sign | Doubt:
    """Judge a fault of a table or of a pool, which a cache may merely hide.

    So its line must have changed, or its tables must still be read.
    """
    is_rewritten = _is_any_rewritten([*old.queries.values(), *old.lines], project)
    if _sends_again(old.queries, now):
        if measure == "size" and is_rewritten:
            return Sign.ABSENT  # with a smaller LIMIT, it is still the same statement
        return Doubt.FEWER_ROWS  # the query is the same, so only a smaller table hides the fault
    if is_rewritten or _still_reads_tables(old, now):
        return Sign.ABSENT
    return Doubt.MAY_HAVE_SKIPPED


def _still_reads_tables(old: Case, now: Request) -> bool:
    """Return whether each old query that has tables has a successor that uses one of them."""
    if old.queries:  # a query at fault needs a new one in its place
        known = _list_statements(old.request.calls)
        needed = list(old.queries)
        tables = _list_tables(call for call in now.calls if call.statement not in known)
    else:  # for a pool, all queries of the request count, and they may stay as they are
        needed = list(old.request.calls)
        tables = _list_tables(now.calls)
    return all(tables.intersection(call.tables) for call in needed if call.tables)


def _judge_cost(measure: Measure, old: Case, now: Request) -> Sign | Doubt:
    """Judge a duplicate query, slowness, or a fault that is simply there or not."""
    before = old.request
    # Reading fewer rows is a way to fix a slow query, but then its statement is another.
    has_new_statement = not _list_statements(now.calls) <= _list_statements(before.calls)
    if has_fewer_rows(before, now) and not has_new_statement:
        return Doubt.FEWER_ROWS
    if measure == "repeats":
        # On other data, the same queries may just have different values.
        saved_calls = _count_statements(before) - _count_statements(now)
        return Doubt.NO_QUERY_LESS if before.calls and not saved_calls else Sign.FEWER_QUERIES
    if measure == "time":
        # The request must have gained at least half of the time that the fault cost.
        saved_ns = before.own_ns - now.own_ns
        return Sign.FASTER if 2 * saved_ns >= old.cost_ns else Doubt.HARDLY_FASTER
    return Sign.ABSENT


# What the requests and the source show, for any kind of fault.


def _may_have_ended_early(before: Request, now: Request, *, accepts_redirect: bool) -> bool:
    """Return whether the status suggests that the request did not reach the code of the fault."""
    if now.has_failed:
        return True
    if not before.has_failed:
        # Another kind of status confirms nothing, such as 302 instead of 200.
        return now.status // 100 != before.status // 100
    # A crash may rightly become another kind, such as a 404, or the redirect after a form.
    if now.status in _REFUSED:
        return True
    may_lead_to_login = now.status // 100 == 3 and now.name.startswith("GET ")
    return may_lead_to_login and not accepts_redirect


def has_fewer_rows(before: Request, now: Request) -> bool:
    """Return whether the longest list of a model that both select has shrunk by over a third."""
    models = before.rows.keys() & now.rows.keys()
    return any(_NOISE * max(now.rows[model]) < max(before.rows[model]) for model in models)


def _sends_again(calls: Collection[Call], now: Request) -> bool:
    """Return whether there are such calls, and the request has the statement of each."""
    return bool(calls) and _list_statements(calls) <= _list_statements(now.calls)


def _list_statements(calls: Iterable[Call]) -> set[int]:
    return {call.statement for call in calls}


def _list_tables(calls: Iterable[Call]) -> set[str]:
    return {table for call in calls for table in call.tables}


def _count_statements(request: Request) -> Counter[int]:
    """Return how often it sent each statement, from whichever function."""
    counts: Counter[int] = Counter()
    for call, n_calls in request.calls.items():
        counts[call.statement] += n_calls
    return counts


def _is_any_rewritten(lines: Iterable[CodeLine], project: Path) -> bool:
    """Return whether the text of one of these lines is nowhere in its file any more."""
    for line in lines:
        # A line that could not be read then, or a file that cannot be read now, shows nothing.
        file = read_source(project, line.path) if line.text else None
        if file is not None and line.text not in map(hash_line, file.lines):
            return True
    return False


def was_edited(old: Case, project: Path) -> bool:
    """Return whether a file that the finding names has changed since the code of this case."""
    files = (read_source(project, path) for path in old.files)
    return any(file.changed_ns > old.request.version for file in files if file)

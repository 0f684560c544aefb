"""Decides what an edit did to a fault, by comparing a request with the fault's last case.

    the request has the fault again   `compare_cases` says "better", "same" or "worse"
    it lacks an N+1                   `loops.doubt_loops` gives a `Doubt`, or None for "fixed"
    it lacks another fault            `judge_absence` gives a `Doubt`, or the `Sign` for "fixed"
    it looks fixed                    `doubt_edit` gives a `Doubt` if the edit cannot be the reason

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
    case.bystanders     other code that makes those calls too, and is not counted (origins.py)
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

from pathlib import Path

from spanproof.findings.verdicts import Measure
from spanproof.probe.bodies import NO_BODY, UNREAD
from spanproof.serve.edits.history import Edit
from spanproof.serve.edits.loops import compare_loops
from spanproof.serve.edits.measuring import OF_GROWTH
from spanproof.serve.edits.records import Case, Request
from spanproof.serve.edits.signs import (
    NOISE,
    Doubt,
    Sign,
    Trend,
    count_statements,
    has_fewer_rows,
    is_any_rewritten,
    list_statements,
    list_tables,
    may_be_other_endpoint,
    may_have_ended_early,
    sends_again,
    was_edited,
)

# The request has the fault again.


def compare_cases(measure: Measure, old: Case, new: Case, project: Path) -> Trend:
    """Return whether the fault has shrunk or grown. `new` is its case in the newer code."""
    if measure == "loops":
        return compare_loops(old, new, project)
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
    if NOISE * (new.cost_ns + new.request.unclear_ns) < old.cost_ns - old.request.unclear_ns:
        return "better"
    if new.cost_ns - new.request.unclear_ns > NOISE * (old.cost_ns + old.request.unclear_ns):
        return "worse"
    return "same"


# The request lacks another fault.


def judge_absence(measure: Measure, old: Case, now: Request, project: Path) -> Sign | Doubt:
    """Return the sign that this fault, which is no N+1, is fixed; or why that is in doubt."""
    before = old.request
    # `doubts.py` says when a rule cannot tell, for a kind of fault or for the column of an index.
    if measure in now.doubts or old.index in now.doubts:
        return Doubt.RULE_UNSURE
    # The query was sent and checked, so its URL and its kind of status do not matter.
    if measure == "index" and sends_again(old.queries, now) and not now.has_failed:
        return Sign.INDEX_SERVES
    if now.name != before.name and not _can_stand_in(measure, before, now):
        return Doubt.OTHER_URL
    # A redirect is no early end if the edited code has got at least as far as the crash did.
    got_as_far = list_statements(before.calls) <= list_statements(now.calls)
    if may_have_ended_early(before, now, accepts_redirect=got_as_far and was_edited(old, project)):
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
    if may_be_other_endpoint(before, now):
        return False
    return sends_again(before.calls, now)  # so it has taken the same branch


def _judge_error(before: Request, now: Request) -> Sign | Doubt:
    if before.url_hash not in (0, now.url_hash):
        return Doubt.OTHER_VALUES
    if doubt := _doubt_body(_name_body(before), _name_body(now)):
        return doubt
    for model in before.rows.keys() & now.rows.keys():
        had_rows, has_rows = any(before.rows[model]), any(now.rows[model])
        if had_rows and not has_rows:
            return Doubt.FEWER_ROWS  # one of those rows may have caused the error
    return Sign.NO_ERROR


def _name_body(request: Request) -> str:
    """Return its hash, `NO_BODY` or `UNREAD`; or "" if its data is not known, as that of a job."""
    return request.body_hash or (NO_BODY if request.name.startswith(("GET ", "HEAD ")) else "")


def _doubt_body(before: str, now: str) -> Doubt | None:
    if before in (now, UNREAD):
        return None  # a body that was not read has not caused the error
    if not (before and now):
        return None  # `doubt_edit` then asks for more of the edit
    return Doubt.ENDED_EARLY if now == UNREAD and before != NO_BODY else Doubt.OTHER_BODY


def _judge_growth(measure: Measure, old: Case, now: Request, project: Path) -> Sign | Doubt:
    """Judge a fault of a table or of a pool, which a cache may merely hide.

    So its line must have changed, or its tables must still be read.
    """
    is_rewritten = is_any_rewritten([*old.queries.values(), *old.lines], project)
    if sends_again(old.queries, now):
        if measure == "size" and is_rewritten:
            return Sign.ABSENT  # with a smaller LIMIT, it is still the same statement
        return Doubt.FEWER_ROWS  # the query is the same, so only a smaller table hides the fault
    if is_rewritten or _still_reads_tables(old, now):
        return Sign.ABSENT
    return Doubt.MAY_HAVE_SKIPPED


def _still_reads_tables(old: Case, now: Request) -> bool:
    """Return whether each old query that has tables has a successor that uses one of them."""
    if old.queries:  # a query at fault needs a new one in its place
        known = list_statements(old.request.calls)
        needed = list(old.queries)
        tables = list_tables(call for call in now.calls if call.statement not in known)
    else:  # for a pool, all queries of the request count, and they may stay as they are
        needed = list(old.request.calls)
        tables = list_tables(now.calls)
    return all(tables.intersection(call.tables) for call in needed if call.tables)


def _judge_cost(measure: Measure, old: Case, now: Request) -> Sign | Doubt:
    """Judge a duplicate query, slowness, or a fault that is simply there or not."""
    before = old.request
    # Reading fewer rows is a way to fix a slow query, but then its statement is another.
    has_new_statement = not list_statements(now.calls) <= list_statements(before.calls)
    if has_fewer_rows(before, now) and not has_new_statement:
        return Doubt.FEWER_ROWS
    if measure == "repeats":
        # On other data, the same queries may just have different values.
        saved_calls = count_statements(before) - count_statements(now)
        return Doubt.NO_QUERY_LESS if before.calls and not saved_calls else Sign.FEWER_QUERIES
    if measure == "time":
        # The request must have gained at least half of the time that the fault cost.
        saved_ns = before.own_ns - now.own_ns
        return Sign.FASTER if 2 * saved_ns >= old.cost_ns else Doubt.HARDLY_FASTER
    return Sign.ABSENT


# The fault looks fixed.


def doubt_edit(measure: Measure, edit: Edit, before: Request, now: Request) -> Doubt | None:
    """Return why this edit cannot be what has removed the fault, or None if it can."""
    if measure == "index":
        return None  # the database shows that fix, whatever was edited
    if edit is Edit.COSMETIC:
        return Doubt.SAME_CODE
    if measure != "error":
        return None  # a migration can make a query faster
    if edit is Edit.UNSEEN:
        return Doubt.SAME_CODE
    is_same_data = _name_body(before) == UNREAD or all(map(_name_body, (before, now)))
    return None if is_same_data or edit is Edit.AT_FAULT else Doubt.OTHER_CODE

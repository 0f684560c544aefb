"""Puts into words what an edit did: to each fault, and to a request as a whole.

`comparing.py` decides about one fault, and the first part of this file words its answer as an
`Outcome`: a change, such as "fixed", with a text. A request can have an outcome for each of its
faults, but gets only one line in the terminal. The second part makes that line:

    GET /tickets 200  26 queries  62 ms   better: 76 → 26 queries; one loop is left, at views.py:9
                                          change  its explanation  what is left

The terminal prints "same" as "unchanged", and "unconfirmed" as "fix not confirmed".
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

from spanproof.findings.durations import plural, roughly
from spanproof.findings.faults import NamedFinding, name_flag
from spanproof.findings.printable import printable
from spanproof.findings.spans import SourceLine
from spanproof.findings.verdicts import Code, Measure
from spanproof.page.documents.findings import Change
from spanproof.report.source_lines import name_source
from spanproof.serve.edits.records import Case, Outcome, Request, Visit
from spanproof.serve.edits.signs import Doubt, Sign, Trend, has_fewer_rows
from spanproof.serve.judge.messages import Served

# The line of a request has the first of these changes that one of its faults has.
_BY_URGENCY: Final[tuple[Change, ...]] = (
    "back", "worse", "fixed", "better", "ignored", "unconfirmed", "same",
)  # fmt: skip
_REMARK_MAX: Final = 400  # characters


# The outcome of one fault.

UNCHANGED: Final = Outcome("same", "the edit did not remove it")
REPLACED: Final = Outcome("replaced", "a newer finding describes this loop")
BACK_IN_OTHER_ROUTE: Final = Outcome("back", "another route reaches the same write")
INTERMITTENT: Final = Outcome(
    "unconfirmed", "it came and went before; repeat this request ten times"
)


def describe_trend(trend: Trend, measure: Measure, before: Request, now: Request) -> Outcome:
    """Return the outcome of a fault that the request has again."""
    if trend == "same":
        return UNCHANGED
    if measure == "time":
        return Outcome(trend, _write_times(before, now))
    return Outcome(trend, _write_counts(before.n_queries, now.n_queries))


def describe_doubt(doubt: Doubt, measure: Measure, old: Case, now: Request) -> Outcome:
    """Return the outcome of a fault that the request lacks, although no fix is confirmed."""
    before = old.request
    if doubt is Doubt.RULE_UNSURE:  # the request carries the rule's reason
        text = now.doubts[measure if measure in now.doubts else old.index]
    else:
        why = "this list is shorter" if has_fewer_rows(before, now) else "too small to be reported"
        text = {
            Doubt.OTHER_URL: f"repeat {before.name}, which had it",
            Doubt.OTHER_VALUES: f"repeat {before.name} with the same values in its URL",
            Doubt.OTHER_BODY: f"the body differs; repeat {before.name} with the one that failed",
            Doubt.SAME_CODE: f"the edit changed no code; fix it, and then repeat {before.name}",
            Doubt.OTHER_CODE: (
                "its data cannot be compared, so edit a file that the finding names, and repeat it"
            ),
            Doubt.ENDED_EARLY: "this request may have ended before that code",
            Doubt.FEWER_ROWS: "this request has too few rows to show it",
            Doubt.STILL_LOOPS: f"the N+1 is still there, but {why}",
            Doubt.FEWER_CALLS: "the loop makes fewer calls for the same list, but has not gone",
            Doubt.NO_SIGN: "the loop did not run, but its list may just be empty",
            Doubt.NO_QUERY_LESS: "every query runs at least as often as before",
            Doubt.HARDLY_FASTER: f"it is hardly faster, {_write_times(before, now)}",
            Doubt.MAY_HAVE_SKIPPED: (
                "this request made fewer queries, and may have skipped that code"
            ),
        }[doubt]
    has_other_data = doubt is Doubt.OTHER_URL and measure == "error"
    return Outcome(doubt.change, text, lacks_rows=doubt.may_lack_rows or has_other_data)


def describe_fix(sign: Sign, about: Code, old: Case, now: Request) -> Outcome:
    """Return the outcome of a fixed fault that is no N+1."""
    before = old.request
    match sign:
        case Sign.INDEX_SERVES:
            text = f"an index serves {old.index}"
        case Sign.NO_ERROR if now.status == before.status:  # as in a task, which has no status
            text = "no error"
        case Sign.NO_ERROR:
            text = f"status {before.status} → {now.status}"
        case Sign.FEWER_QUERIES:
            text = _write_counts(before.n_queries, now.n_queries)
        case Sign.FASTER:
            text = _write_times(before, now)
        case Sign.ABSENT:
            text = f"no {about.noun} any more"
    return Outcome("fixed", text)


def describe_fixed_loop(n_before: int, n_now: int, *, is_shorter: bool) -> Outcome:
    """Return the outcome of a fixed N+1, with the numbers of its request's queries."""
    if is_shorter:  # the figures would claim too much
        return Outcome("fixed", "the loop is gone")
    return Outcome("fixed", _write_counts(n_before, n_now))


def describe_comment(accepted: NamedFinding) -> Outcome:
    """Return the outcome of a finding that a comment in the source accepts."""
    return Outcome("ignored", f"by the comment at {printable(str(accepted.source))}")


def _write_counts(n_before: int, n_now: int) -> str:
    if n_before == n_now == 0:  # its calls are no queries, but go by HTTP, for example
        return "fewer calls"
    return f"{n_before:,} → {plural(n_now, 'query')}"


def _write_times(before: Request, now: Request) -> str:
    return f"{roughly(before.own_ns)} → {roughly(now.own_ns)}"


# The line of a request. Its `Visit` has, by fault, the `findings` that it has (worst first), their
# `cases`, and the `outcomes` that are news. `earlier` is the last request with the same URL.


class _Decision(NamedTuple):
    """What an edit did to a whole request."""

    change: Change
    compared_with: Request | None = None  # if the two numbers of queries explain the change


def describe_visit(visit: Visit, matters: Callable[[str], bool]) -> Served:
    """Return the line of a request.

    `matters` says whether a fault is neither minor, muted nor ignored by the settings.
    """
    # Such a finding is minor, so it must be looked for before those are left out.
    is_after_start = any(finding.is_after_start for finding in visit.findings.values())
    visit = _keep_what_matters(visit, matters)
    request, decision = visit.request, _decide_change(visit)
    explanation = _explain_change(visit, decision)
    rest = _describe_rest(visit, decision.change, is_after_start=is_after_start)
    gap = f"not fully checked: {', '.join(visit.stopped)} gave up" if visit.stopped else ""
    return Served(
        name=request.name,
        route=request.route,
        status=request.status,
        has_failed=request.has_failed,
        n_queries=request.n_queries,
        duration_ns=request.duration_ns,
        version=request.version,
        change="" if _would_mislead(visit, decision.change) else decision.change,
        remark=printable("; ".join(filter(None, (explanation, rest, gap))), _REMARK_MAX),
        faults=list(visit.findings),
        changes={fault: outcome.change for fault, outcome in visit.outcomes.items()},
        is_fully_checked=not visit.stopped,
    )


def _keep_what_matters(visit: Visit, matters: Callable[[str], bool]) -> Visit:
    """Leave out the faults that do not matter, and the outcome of one that is only "replaced"."""
    findings = {fault: finding for fault, finding in visit.findings.items() if matters(fault)}
    outcomes = {
        fault: outcome
        for fault, outcome in visit.outcomes.items()
        if outcome.change in _BY_URGENCY and matters(fault)
    }
    return visit._replace(findings=findings, outcomes=outcomes)


def _decide_change(visit: Visit) -> _Decision:
    """Return the most urgent change of its faults, unless its loops say more."""
    changes = (outcome.change for outcome in visit.outcomes.values())
    change: Change = min(changes, key=_BY_URGENCY.index, default="")
    earlier = _find_request_before_edit(visit)
    if earlier is not None and _list_loop_faults(visit):
        has_more_queries = visit.request.n_queries > earlier.n_queries
        has_fewer_queries = visit.request.n_queries < earlier.n_queries
        if has_more_queries and _has_new_loop(visit, earlier):
            return _Decision("worse", earlier)
        if has_more_queries and change == "back":
            return _Decision("back", earlier)  # the same change, but now the line shows the counts
        # A few calls that had counted with a fixed loop can be "back" as a finding of their own.
        is_any_fixed = any(outcome.change == "fixed" for outcome in visit.outcomes.values())
        if has_fewer_queries and is_any_fixed and change != "worse":
            return _Decision("better", earlier)  # it is only better while another loop is left
    if change == "unconfirmed" and visit.request.has_failed:
        return _Decision("")  # the crash says enough
    return _Decision(change)


def _find_request_before_edit(visit: Visit) -> Request | None:
    """Return the last request with this URL, if it ran older code and had the same status."""
    earlier, request = visit.earlier, visit.request
    if earlier is None:
        return None
    ran_older_code = earlier.version < request.version
    return earlier if ran_older_code and earlier.status == request.status else None


def _list_loop_faults(visit: Visit) -> list[str]:
    """Return the faults of the request that are an N+1."""
    return [fault for fault, finding in visit.findings.items() if finding.about.measure == "loops"]


def _list_loop_cases(visit: Visit) -> dict[str, Case]:
    """Return their cases. An N+1 that spreads over several traces has none."""
    return {fault: visit.cases[fault] for fault in _list_loop_faults(visit) if fault in visit.cases}


def _has_new_loop(visit: Visit, earlier: Request) -> bool:
    """Return whether the edit has added an N+1, all of whose statements are new to this URL."""
    known = {call.statement for call in earlier.calls}
    # A fault with an outcome is an old one, and that outcome says what became of it.
    cases = (case for fault, case in _list_loop_cases(visit).items() if fault not in visit.outcomes)
    return any(known.isdisjoint(case.signature) for case in cases)


def _would_mislead(visit: Visit, change: Change) -> bool:
    """Return whether the line would say "unchanged" beside a number of queries that has changed."""
    if change != "same" or not visit.findings:
        return False
    return visit.earlier is not None and visit.earlier.n_queries != visit.request.n_queries


def _explain_change(visit: Visit, decision: _Decision) -> str:
    change = decision.change
    if decision.compared_with is not None:
        return _write_counts(decision.compared_with.n_queries, visit.request.n_queries)
    if change in ("same", "back") and visit.findings:
        return ""  # the finding follows, which says it all
    texts = [outcome.text for outcome in visit.outcomes.values() if outcome.change == change]
    if change == "fixed":  # one edit can fix several faults
        return " and ".join(sorted(set(texts)))
    return texts[0] if texts else ""


def _describe_rest(visit: Visit, change: Change, *, is_after_start: bool) -> str:
    """Return what the line says about the findings that are left."""
    if not visit.findings:
        # A request without an N+1 gets "same" for a loop that is too short to be reported.
        has_short_loop = any(outcome.change == "same" for outcome in visit.outcomes.values())
        if change == "fixed" and has_short_loop:
            return "still open: an earlier N+1, which is too small to be reported this time"
        if not change and is_after_start:
            return "slow, probably because the application has just started"
        return ""
    loop_lines = [line for case in _list_loop_cases(visit).values() for line in case.loops.values()]
    if change == "better" and len(loop_lines) == 1:
        [line] = loop_lines
        return f"one loop is left, at {line.path}:{line.line}" if line.path else "one loop is left"
    if change in ("fixed", "better", "ignored"):
        return f"still open: {_name_findings(visit, ': ', names_fix=False)}"
    if change == "same":
        still = f"still {_name_findings(visit, ', ', names_fix=True)}"
        # No edit adds an index to the database.
        awaits_index = all(finding.about.measure == "index" for finding in visit.findings.values())
        return f"{still}; it ends with the migration" if awaits_index else still
    return _name_findings(visit, ": ", names_fix=True)


def _name_findings(visit: Visit, separator: str, *, names_fix: bool) -> str:
    """Name the worst finding with its place, and count the others.

    N+1: fix at views.py:10            with the separator ": "
    N+1, fix at views.py:10            with the separator ", "
    N+1 at views.py:10                 if it has no fix, or without `names_fix`
    crash: KeyError at views.py:7, and 2 more findings
    """
    worst, *others = visit.findings.values()
    text = name_kind_briefly(worst)
    # The first frame of an error is the line that raised it, unless only its callers are known.
    if worst.about.measure == "error" and worst.frames and not worst.frames[0].is_caller:
        text += f"{separator}{worst.frames[0].error or 'the error'}"
    if worst.fix:
        text += f"{separator}fix at {worst.fix.place}" if names_fix else f" at {worst.fix.place}"
    elif worst.source:
        text += f" at {_name_line(worst, visit.request.route)}"
    if others:
        text += f", and {plural(len(others), 'more finding')}"
    return text


def _name_line(finding: NamedFinding, route: str) -> str:
    """Return `file:line` of the finding in this route, relative to the project if possible."""
    line = _choose_line(finding, route)
    if line == finding.source:
        return name_source(finding)
    # `name_source` shortens only the finding's own line: "/shop/views.py:7" becomes "views.py:7".
    # What it has cut off, here "/shop/", is the project's folder.
    project_folder = str(finding.source).removesuffix(name_source(finding))
    return str(line).removeprefix(project_folder)


def _choose_line(finding: NamedFinding, route: str) -> SourceLine | None:
    """Return the line at which this route has the finding.

    A finding that joins several routes keeps the finding of each in `series`. Routes that lack the
    same index, for example, each send the query from a line of their own.
    """
    lines = [
        of_route.source
        for of_route in finding.series
        if route.endswith(of_route.clues.get("operation", ""))  # `route` begins with its service
    ]
    if not lines or finding.source in lines:
        return finding.source
    return lines[0] or finding.source  # this route's line may not be known


def name_kind_briefly(finding: NamedFinding) -> str:
    """Return a word or two for the finding, for people who have never seen a span."""
    if finding.is_crash:
        return "crash"
    return finding.about.noun or name_flag(finding.code, finding.about)

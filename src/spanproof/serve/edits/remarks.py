"""What the line of a request says after its figures."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from spanproof.findings.durations import plural
from spanproof.findings.faults import NamedFinding, name_flag
from spanproof.findings.printable import printable
from spanproof.page.documents.findings import Change
from spanproof.report.source_lines import name_source
from spanproof.serve.edits.comparing import count_queries
from spanproof.serve.edits.following import Visit
from spanproof.serve.edits.records import Outcome
from spanproof.serve.judge.messages import Served

_ORDER: Final[tuple[Change, ...]] = (
    "back", "worse", "fixed", "better", "ignored", "unconfirmed", "same",
)  # fmt: skip


def describe_visit(visit: Visit, matters: Callable[[str], bool]) -> Served:
    """`matters` says whether a fault is neither minor, muted nor ignored by the settings."""
    request = visit.request
    findings = {name: one for name, one in visit.findings.items() if matters(name)}
    outcomes = {
        name: one for name, one in visit.outcomes.items() if one.change in _ORDER and matters(name)
    }
    change, text = _choose_outcome(visit, findings, outcomes)
    rest = _name_findings([*findings.values()], request.route)
    loops = [
        visit.cases[n]
        for n, f in findings.items()
        if f.about.measure == "loops" and n in visit.cases
    ]
    lines = [line for case in loops for line in case.loops.values()]
    if change == "better" and len(lines) == 1:
        rest = "one loop is left" + "".join(f", at {at.path}:{at.line}" for at in lines if at.path)
    elif change in ("fixed", "better", "ignored") and rest:
        rest = f"still open: {rest.replace(': fix at', ' at', 1)}"
    elif change == "fixed" and any(one.change == "same" for one in outcomes.values()):
        rest = "still open: another N+1, which a longer list would show"
    elif not (rest or change) and any(one.is_after_start for one in visit.findings.values()):
        rest = "slow, probably because the application has just started"
    elif change == "same" and rest:
        rest = f"still {rest.replace(': ', ', ', 1)}"
        if all(one.about.measure == "index" for one in findings.values()):
            rest += "; it ends with the migration"
        if visit.earlier and visit.earlier.n_queries != request.n_queries:
            change = ""  # the finding is unchanged, but the request is not
    return Served(
        name=request.name,
        route=request.route,
        status=request.status,
        has_failed=request.has_failed,
        n_queries=request.n_queries,
        duration_ns=request.duration_ns,
        version=request.version,
        change=change,
        remark=printable("; ".join(filter(None, (text, rest))), 400),
        faults=[*findings],
        changes={name: one.change for name, one in outcomes.items()},
    )


def _choose_outcome(
    visit: Visit, findings: dict[str, NamedFinding], outcomes: dict[str, Outcome]
) -> tuple[Change, str]:
    """That of the whole request, which is only better for as long as another loop is left."""
    request, earlier = visit.request, visit.earlier
    change, text, _ = min(
        outcomes.values(), key=lambda o: _ORDER.index(o.change), default=Outcome()
    )
    if change == "fixed":
        text = " and ".join(sorted({one.text for one in outcomes.values() if one.change == change}))
    loops = {name for name, one in findings.items() if one.about.measure == "loops"}
    if earlier and earlier.version < request.version and earlier.status == request.status:
        queries = count_queries(earlier.n_queries, request.n_queries)
        new = (visit.cases[name] for name in (loops - outcomes.keys()) & visit.cases.keys())
        known = {call.statement for call in earlier.calls}
        is_worse = request.n_queries > earlier.n_queries
        if is_worse and any(known.isdisjoint(case.signature) for case in new):
            return "worse", queries
        if change == "back" and loops and is_worse:
            return change, queries
        if change == "fixed" and loops and request.n_queries < earlier.n_queries:
            return "better", queries
    if change == "unconfirmed" and request.has_failed:
        return "", ""  # the crash says enough
    return change, "" if change in ("same", "back") and findings else text


def _name_findings(findings: list[NamedFinding], route: str) -> str:
    """The worst with its place, and the number of the others."""
    if not findings:
        return ""
    worst, *others = findings
    text = name_kind_briefly(worst)
    if worst.about.measure == "error" and worst.frames and worst.frames[0].label:
        text += f": {worst.frames[0].label.removeprefix('raises ')}"
    if worst.fix:
        text += f": fix at {worst.fix.place}"
    elif worst.source:
        text += f" at {_name_line(worst, route)}"
    return text + f", and {plural(len(others), 'more finding')}" * bool(others)


def _name_line(finding: NamedFinding, route: str) -> str:
    """Routes that lack the same index, for one, each have a line of their own."""
    shown = name_source(finding)
    own = [one.source for one in finding.series if route.endswith(one.clues.get("operation", ""))]
    if not own or finding.source in own or own[0] is None:
        return shown
    project = str(finding.source).removesuffix(shown)
    return str(own[0]).removeprefix(project)


def name_kind_briefly(finding: NamedFinding) -> str:
    """For people who have never seen a span."""
    about = finding.about
    return "crash" if finding.is_crash else about.noun or name_flag(finding.code, about)

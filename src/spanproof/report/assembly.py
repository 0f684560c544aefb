"""Judgements → a report. It needs no recording."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Container, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from spanproof.diagnosis.causes import fold_causes
from spanproof.findings import Finding, Harm, Judgement, Verdict
from spanproof.findings.credentials import hide_credentials, hide_in_data
from spanproof.findings.faults import CasesByFinding, NamedFinding, describe_tests
from spanproof.findings.frames import CodeFrame, parse_callers
from spanproof.findings.harm import RARE_REQUESTS
from spanproof.findings.rates import measure_rate
from spanproof.findings.spans import NamedSpan
from spanproof.report.fixed import leave_out_fixed
from spanproof.report.judging import Judged
from spanproof.report.keys_in_tests import may_have_missed
from spanproof.report.model import Report
from spanproof.report.places import choose_source, describe_callers, describe_place
from spanproof.report.plan import Plan
from spanproof.report.results import find_failing, result_of
from spanproof.report.revisions import mark_later, spare_later
from spanproof.report.subjects import subject
from spanproof.report.symptoms import outline_unlisted
from spanproof.report.unmatched import find_unmatched
from spanproof.topics.registry import Registry


def assemble(plan: Plan, judged: Judged) -> tuple[Report, list[Finding]]:
    """(the report, its findings with their spans' positions)."""
    judgements: Sequence[Judgement] = judged.judgements
    spans = {position: span for each in judgements for position, span in each.spans.items()}
    name = partial(_name, spans, judged, plan.registry)
    has_many = judged.requests.total() >= plan.thresholds[RARE_REQUESTS]
    judgements = [_mark_minor(each, can_be_rare=has_many) for each in judgements]
    left_out: dict[str, Counter[str]] = {"ignored": Counter(), "known": Counter()}
    accepted: dict[tuple[object, ...], NamedFinding] = {}
    if plan.project:
        judgements = [_read_comments(each, plan, name, accepted) for each in judgements]
    unmatched = find_unmatched(plan, (name(one) for each in judgements for one in each.findings))
    judgements, fixed = leave_out_fixed(judgements, plan, name, _key)
    if any(plan.known) or accepted or plan.is_fixed:
        judgements = _leave_out_known(judgements, plan, name, left_out, accepted)
        was_unseen = partial(_was_unseen, plan.known.released_jobs, name)
        judgements = [mark_later(each, plan.known.outdated, was_unseen) for each in judgements]
        plan = replace(plan, gate=spare_later(plan.gate, judgements))
        judgements = [_limit_findings(each, plan.limit) for each in judgements]
    is_local = plan.project is not None
    findings, explained = fold_causes(
        judgements, plan.registry, spared=plan.gate.later_codes, is_local=is_local
    )
    counts = {code: n for each in judgements for code, n in each.counts.items()}
    failing = find_failing(judgements, explained, plan.gate, plan.registry)
    results = tuple(
        result_of(one, failing, plan.registry)
        for each in judgements
        for one in _list_rows(each, failing)
    )
    named = tuple(map(_name_callers, _add_code([*map(name, findings)], plan), findings))
    report = Report(
        verdict=Verdict.of([result.verdict for result in results]),
        inputs=judged.inputs,
        normalisation=judged.repairs,
        checks=results,
        counts=counts,
        figures={k: v for judgement in judgements for k, v in judgement.figures.items()},
        findings=named,
        leadership=tuple(one for each in judgements for one in each.leadership),
        cases=CasesByFinding(zip(named, (finding.cases for finding in findings), strict=True)),
        explained=explained,
        ignored=dict(left_out["ignored"]),
        known=dict(left_out["known"]),
        n_traces=judged.n_traces,
        n_services=judged.n_services,
        fail_on=plan.gate.severity,
        later_codes=plan.gate.later_codes,
        requests=tuple(sorted(judged.requests.items())),
        hides_minor=has_many and not plan.gate.counts_minor,
        is_local=is_local,
        accepted=tuple(accepted.values()),
        unlisted=tuple(outline_unlisted(judgements, plan.registry)),
        fixed=tuple(fixed),
        unmatched=unmatched,
        registry=Registry(tuple(replace(c, find=None, concerns=None) for c in plan.registry.own)),
    )
    return report, drop_own_evidence(findings, plan.registry)


def _was_unseen(
    released_jobs: set[str] | None, name: Callable[[Finding], NamedFinding], series: Finding
) -> bool:
    return released_jobs is not None and may_have_missed(name(series), released_jobs)


def _add_code(named: list[NamedFinding], plan: Plan) -> list[NamedFinding]:
    if not (plan.project and named):
        return named
    from spanproof.report.project.excerpts import add_code

    return add_code(named, plan.project, plan.code_version)


def _name_callers(named: NamedFinding, finding: Finding) -> NamedFinding:
    """Their places stand in for the lines of its code."""
    if named.excerpts or not named.source:
        return named
    callers = hide_in_data(describe_callers(finding, named.frames))
    return replace(named, details=(*named.details, *callers))


def _read_comments(
    judgement: Judgement,
    plan: Plan,
    name: Callable[[Finding], NamedFinding],
    accepted: dict[tuple[object, ...], NamedFinding],
) -> Judgement:
    """Add the findings that a comment accepts to `accepted`, by their key.

    If only the line that a finding names is accepted, its next series takes the lead.
    """
    from spanproof.report.project.comments import find_comment

    def read(finding: Finding) -> Finding:
        if place := find_comment(named := name(finding), plan):
            accepted[_key(finding)] = replace(named, source=place)
        elif (
            not finding.fix
            and named.series
            and find_comment(replace(named, series=(), frames=()), plan)
        ):
            rest = tuple(one for one in finding.series if not find_comment(name(one), plan))
            return replace(rest[0], series=rest)
        return finding

    return replace(judgement, findings=tuple(map(read, judgement.findings)))


def _list_rows(judgement: Judgement, failing: set[str]) -> list[Judgement]:
    """A check, or its properties. A note on leadership has a row only if it fails the check."""
    if not (judgement.properties and judgement.leadership):
        return list(judgement.properties) or [judgement]
    others = (failing & judgement.counts.keys()) - {one.check for one in judgement.properties}
    return [
        *judgement.properties,
        *(
            Judgement(check=code, counts={code: judgement.counts[code]}, covered=judgement.covered)
            for code in sorted(others)
        ),
    ]


def _mark_minor(judgement: Judgement, *, can_be_rare: bool) -> Judgement:
    """Minor findings come last. Only all parts together show what is rare."""

    def mark(finding: Finding) -> Finding:
        n_cases = finding.cases.n if finding.cases else 1
        if can_be_rare and n_cases < finding.impact.rare_below:
            return replace(finding, impact=finding.impact._replace(is_rare=True))
        return finding

    def is_minor(finding: Finding) -> bool:
        return finding.impact.is_rare or finding.impact.harm is Harm.MINOR

    findings = tuple(sorted(map(mark, judgement.findings), key=is_minor))
    return replace(judgement, findings=findings, unlisted=tuple(map(mark, judgement.unlisted)))


def drop_own_evidence(findings: list[Finding], registry: Registry) -> list[Finding]:
    """For pictures, which interpret the keys of evidence. A user's keys can mean anything."""
    if not registry.own:
        return findings
    return [replace(f, evidence={}) if registry.is_own(f.code) else f for f in findings]


def _name(
    spans: Mapping[int, NamedSpan],
    judged: Judged,
    registry: Registry,
    finding: Finding,
) -> NamedFinding:
    own = [spans[position] for position in finding.rows]
    path = own[0].input if len(judged.inputs) > 1 and own else ""
    tests = hide_in_data(_list_tests(finding, own))
    impact, template = finding.impact, finding.template
    culprit = _find_culprit(finding, own)
    series = (_share_harm(finding, one) for one in finding.series)
    details = (*finding.details, *describe_place(finding, own, culprit))
    details = (describe_tests(tests), *details) if tests else details
    named = NamedFinding(
        code=finding.code,
        severity=finding.severity,
        message=hide_credentials(finding.message),
        trace_id=own[0].trace_id if own else "",
        spans=tuple(span.line for span in own),
        evidence=hide_in_data(_extend_evidence(finding, own, registry, path, tests)),
        details=hide_in_data(details),
        advice=hide_credentials(finding.advice),
        explains=finding.explains,
        explained_by=finding.explained_by,
        subject=finding.subject,
        identity=finding.identity,
        fix=finding.fix,
        headline=finding.headline,
        frames=_add_callers(finding.frames, own[culprit:]),
        series=tuple(_name(spans, judged, registry, one) for one in series),
        key=finding.identity or finding.subject,
        about=registry.about(finding.code),
        is_own=registry.is_own(finding.code),
        impact=impact,
        rate=measure_rate(impact.entered, judged.requests),
        blamed=finding.services,
        calls=finding.calls,
        place=finding.place,
        callee=finding.callee,
        brief=hide_credentials(finding.brief),
        tests=tuple(tests),
        culprit=min(culprit, max(len(own) - 1, 0)),
        roles=finding.roles,
        is_of_worst_case=finding.is_of_worst_case,
        is_crash=finding.is_crash,
        is_after_start=finding.is_after_start,
        positions=finding.rows,
        trace_ids=tuple(span.trace_id for span in own),
        n_cases=finding.cases.n if finding.cases else 1,
        cause=finding.cause,
        source=choose_source(finding, own, culprit),
        input=path,
        common_identity=finding.common_identity,
        template=template and template._replace(text=hide_credentials(template.text)),
    )
    return named if named.key else replace(named, key=subject(named))


def _share_harm(finding: Finding, series: Finding) -> Finding:
    impact = series.impact._replace(harm=finding.impact.harm, is_rare=finding.impact.is_rare)
    return replace(series, severity=finding.severity, impact=impact)


def _find_culprit(finding: Finding, spans: list[NamedSpan]) -> int:
    """Return the index of the span at fault, by default the first of a service that it blames."""
    if finding.culprit is not None:
        return finding.culprit
    return next((k for k, span in enumerate(spans) if span.line.service in finding.services), 0)


def _extend_evidence(
    finding: Finding, spans: list[NamedSpan], registry: Registry, path: str, tests: list[str]
) -> dict[str, Any]:
    """Return its evidence with the path of its input, its spans' stacks and its tests."""
    evidence = dict(finding.evidence)
    if path:
        evidence.setdefault("input", path)
    stacks = {span.line.span_id: list(span.stack) for span in spans if span.stack}
    if stacks and (check := registry.check_of(finding.code)) and check.stacks:
        evidence["stacks"] = stacks
    if tests and not registry.is_own(finding.code):
        evidence["tests"] = tests
    return evidence


def _list_tests(finding: Finding, spans: list[NamedSpan]) -> list[str]:
    """That of the example comes first, since it shows the finding best."""
    tests = {test for one in (finding, *finding.series) if one.cases for test in one.cases.tests}
    return [*dict.fromkeys([*(span.test for span in spans if span.test), *sorted(tests)])]


def _add_callers(frames: tuple[CodeFrame, ...], spans: list[NamedSpan]) -> tuple[CodeFrame, ...]:
    """They follow the line of their span. Other code may have sent the same statement."""
    places = [frame.place for frame in frames]
    for span in spans:
        if span.callers and (not places or span.source in places):
            at = places.index(span.source) + 1 if places and span.source else 0
            return *frames[:at], *parse_callers(span.callers), *frames[at:]
    return frames


def _leave_out_known(
    judgements: Sequence[Judgement],
    plan: Plan,
    name: Callable[[Finding], NamedFinding],
    left_out: dict[str, Counter[str]],
    accepted: Container[tuple[object, ...]],
) -> list[Judgement]:
    """Without the findings that are ignored or known, which are counted in `left_out`.

    An effect goes with its cause; if it may be unlisted, with the last finding of that code.
    """
    findings, explained = fold_causes(judgements, plan.registry, only_proved=True)
    left = Counter({code: n for each in judgements for code, n in each.counts.items()})
    gone, why_gone, looked_at = set(), {}, plan.known.one_by_one
    partly_known: dict[tuple[object, ...], Finding] = {}
    for code in plan.known.codes & left.keys():
        left_out["ignored"][code], left[code], why_gone[code] = left[code], 0, "ignored"
    why_at = {
        at: "ignored"
        for at, f in enumerate(findings)
        if f.code in plan.known.codes or _key(f) in accepted
    }
    for at, finding in enumerate(findings):
        if finding.code not in looked_at or finding.explained_by:
            continue
        named = name(finding)
        if plan.known.ignores(named) or plan.known.knows(named):
            why_at[at] = "ignored" if plan.known.ignores(named) else "known"
        elif (known := [*map(plan.known.knows, named.series)]) and any(known):
            new = (one for one, is_known in zip(finding.series, known, strict=True) if not is_known)
            partly_known[_key(finding)] = _keep_series(finding, tuple(new))
    counted = {code for each in judgements for code in each.explains}  # also where not listed
    for at, finding in enumerate(findings):
        cause = at
        while cause not in why_at and (above := findings[cause].cause) is not None:
            cause = above
        if cause in why_at and left[finding.code] and (cause == at or finding.code not in counted):
            gone.add(_key(finding))
            left_out[why_at[cause]][finding.code] += 1
            left[finding.code] -= 1
            why_gone[finding.code] = why_at[cause]
    for code in counted & explained.keys():
        for by, n in explained[code].items():
            if not left[by] and left[code] >= n:
                left_out[why_gone.setdefault(code, why_gone.get(by, "ignored"))][code] += n
                left[code] -= n
    gone |= {
        _key(f)
        for f in findings
        if f.code in counted and f.explained_by and not left[f.explained_by]
    }

    def keep_rest(judgement: Judgement) -> Judgement:
        kept = (
            partly_known.get(_key(f), f)
            for f in judgement.findings
            if left[f.code] and _key(f) not in gone
        )
        settled = {
            plan.registry.about(code).undecided for code in judgement.counts if not left[code]
        }
        return replace(
            judgement,
            lacking="; ".join(why for why in judgement.lacking.split("; ") if why not in settled),
            findings=tuple(kept),
            counts={code: min(n, left[code]) for code, n in judgement.counts.items() if left[code]},
            properties=tuple(map(keep_rest, judgement.properties)),
        )

    return list(map(keep_rest, judgements))


def _limit_findings(judgement: Judgement, limit: int | None) -> Judgement:
    """List at most `limit` findings of each code. All were listed for the baseline's sake."""
    properties = tuple(_limit_findings(one, limit) for one in judgement.properties)
    return replace(judgement.cut(limit), properties=properties)


def _keep_series(finding: Finding, new: tuple[Finding, ...]) -> Finding:
    more = f" (and {len(new) - 1:,} more)" if len(new) > 1 else ""
    detail = f"Only a part is not in the baseline: {new[0].message}{more}"
    return replace(finding, details=(detail, *finding.details), series=new)


def _key(finding: Finding) -> tuple[object, ...]:
    """What distinguishes a finding from others, before and after its cause is marked.

    Marking copies a finding; the copy has the same evidence object.
    """
    rows = finding.rows if finding.subject else id(finding.evidence)
    return finding.code, finding.subject, finding.identity, rows

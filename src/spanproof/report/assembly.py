"""Judgements → a report. It needs no recording."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial

from spanproof.diagnosis.causes import fold_causes
from spanproof.findings import Finding, Judgement, Verdict
from spanproof.findings.spans import NamedSpan
from spanproof.report.judging import Judged
from spanproof.report.model import NamedFinding, Report
from spanproof.report.plan import Plan
from spanproof.report.results import result_of, severity_of
from spanproof.topics.registry import Registry


def assemble(plan: Plan, judged: Judged) -> tuple[Report, list[Finding]]:
    """(the report, its findings with their spans' positions)."""
    judgements: Sequence[Judgement] = judged.judgements
    spans = {position: span for each in judgements for position, span in each.spans.items()}
    name = partial(_name, spans, plan.registry, with_input=len(judged.inputs) > 1)
    left_out: dict[str, Counter[str]] = {"ignored": Counter(), "known": Counter()}
    if any(plan.known):
        judgements = _leave_out_known(judgements, plan, name, left_out)
    findings, explained = fold_causes(judgements, plan.registry)
    counts = {code: n for each in judgements for code, n in each.counts.items()}
    severity = {
        code: severity_of(each, code, plan.registry) for each in judgements for code in each.counts
    }
    at_most = {
        code: max(severity[cause] for cause in by)
        for code, by in explained.items()
        if sum(by.values()) >= counts[code]
    }
    results = tuple(
        result_of(one, plan.fail_on, at_most, plan.registry)
        for each in judgements
        for one in each.properties or [each]
    )
    report = Report(
        verdict=Verdict.of([result.verdict for result in results]),
        inputs=judged.inputs,
        normalisation=judged.repairs,
        checks=results,
        counts=counts,
        figures={k: v for judgement in judgements for k, v in judgement.figures.items()},
        findings=tuple(map(name, findings)),
        explained=explained,
        ignored=dict(left_out["ignored"]),
        known=dict(left_out["known"]),
        n_traces=judged.n_traces,
        n_services=judged.n_services,
        fail_on=plan.fail_on,
        registry=Registry(tuple(replace(c, find=None, concerns=None) for c in plan.registry.own)),
    )
    return report, drop_own_evidence(findings, plan.registry)


def drop_own_evidence(findings: list[Finding], registry: Registry) -> list[Finding]:
    """For pictures, which interpret the keys of evidence. A user's keys can mean anything."""
    if not registry.own:
        return findings
    return [replace(f, evidence={}) if registry.is_own(f.code) else f for f in findings]


def _name(
    spans: Mapping[int, NamedSpan], registry: Registry, finding: Finding, *, with_input: bool
) -> NamedFinding:
    own, evidence = [spans[position] for position in finding.rows], dict(finding.evidence)
    if path := own[0].input if with_input and own else "":
        evidence.setdefault("input", path)
    stacks = {span.line.span_id: list(span.stack) for span in own if span.stack}
    if stacks and (check := registry.check_of(finding.code)) and check.stacks:
        evidence["stacks"] = stacks
    return NamedFinding(
        code=finding.code,
        severity=finding.severity,
        message=finding.message,
        trace_id=own[0].trace_id if own else "",
        spans=tuple(span.line for span in own),
        evidence=evidence,
        details=finding.details,
        advice=finding.advice,
        explains=finding.explains,
        explained_by=finding.explained_by,
        subject=finding.subject,
        identity=finding.identity,
        series=tuple(_name(spans, registry, one, with_input=with_input) for one in finding.series),
        trace_ids=tuple(span.trace_id for span in own),
        n_cases=finding.cases.n if finding.cases else 1,
        cause=finding.cause,
        source=finding.source or next((span.source for span in own if span.source), None),
        input=path,
        own_code=registry.about(finding.code) if registry.is_own(finding.code) else None,
    )


def _leave_out_known(
    judgements: Sequence[Judgement],
    plan: Plan,
    name: Callable[[Finding], NamedFinding],
    left_out: dict[str, Counter[str]],
) -> list[Judgement]:
    """Without the findings that are ignored or known, which are counted in `left_out`.

    What a code explains goes with its last finding.
    """
    findings, explained = fold_causes(judgements, plan.registry)
    left = Counter({code: n for each in judgements for code, n in each.counts.items()})
    gone, why_gone, looked_at = set(), {}, plan.known.one_by_one
    partly_known: dict[tuple[object, ...], Finding] = {}
    for code in plan.known.codes & left.keys():
        left_out["ignored"][code], left[code], why_gone[code] = left[code], 0, "ignored"
    for finding in (f for f in findings if f.code in looked_at and not f.explained_by):
        named = name(finding)
        why = "ignored" if plan.known.ignores(named) else "known" if plan.known.knows(named) else ""
        if why:
            gone.add(_key(finding))
            left_out[why][finding.code] += 1
            left[finding.code] -= 1
            why_gone[finding.code] = why
        elif (known := [*map(plan.known.knows, named.series)]) and any(known):
            new = (one for one, is_known in zip(finding.series, known, strict=True) if not is_known)
            partly_known[_key(finding)] = _keep_series(finding, tuple(new))
    for code, by in explained.items():
        for cause, n in by.items():
            if not left[cause] and left[code] >= n:
                left_out[why_gone.setdefault(code, why_gone.get(cause, "ignored"))][code] += n
                left[code] -= n
    gone |= {_key(f) for f in findings if f.explained_by and not left[f.explained_by]}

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
            findings=Judgement.of(judgement.check, kept, plan.limit).findings,
            counts={code: min(n, left[code]) for code, n in judgement.counts.items() if left[code]},
            properties=tuple(map(keep_rest, judgement.properties)),
        )

    return list(map(keep_rest, judgements))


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

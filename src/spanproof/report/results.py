"""A judgement → its check's verdict, with the reason."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import replace
from typing import Any

from spanproof.findings import Code, Judgement, Severity, Verdict
from spanproof.findings.durations import plural, unread
from spanproof.report.gate import Gate
from spanproof.report.model import COMMAND, CheckResult, Report
from spanproof.report.places import OF_REQUESTS
from spanproof.topics.registry import Registry


def find_failing(
    judgements: Sequence[Judgement],
    explained: Mapping[str, Mapping[str, int]],
    gate: Gate,
    registry: Registry,
) -> set[str]:
    """The codes that fail their checks. One that is explained whole fails only with a cause.

    A cause that the baseline cannot know fails nothing, and so excuses nothing.
    """
    counts = {code: n for each in judgements for code, n in each.counts.items()}
    stopped = {
        code
        for each in judgements
        for code in each.counts
        if gate.stops(code, _find_worst(each, code, registry))
    }

    def fails(code: str) -> bool:
        by = explained.get(code, {})
        n_explained = sum(n for cause, n in by.items() if cause not in gate.later_codes)
        return code in stopped and (n_explained < counts[code] or any(map(fails, by)))

    return set(filter(fails, counts))


def _find_worst(judgement: Judgement, code: str, registry: Registry) -> Severity:
    """Of the code's findings; where the worst may be unlisted, what the code says.

    The checks of users, of requests and of Raft's logs list their worst first, and every check
    lists its minor findings last.
    """
    usual = registry.about(code).severity
    listed = [finding.severity for finding in judgement.findings if finding.code == code]
    worst = max(listed, default=usual)
    is_worst_first = registry.is_own(code) or judgement.check in OF_REQUESTS or judgement.leadership
    has_worst = len(listed) == judgement.counts[code] or is_worst_first or worst is Severity.NOTE
    return worst if has_worst else max(worst, usual)


def verdict_of(judgement: Judgement, failing: AbstractSet[str]) -> Verdict:
    """Violated by a finding of these codes; else unknown if anything was lacking."""
    if not failing.isdisjoint(judgement.counts):
        return Verdict.VIOLATED
    partial = judgement.lacking or judgement.covered.get("left_out")
    return Verdict.UNKNOWN if partial else Verdict.HOLDS


def result_of(judgement: Judgement, failing: AbstractSet[str], registry: Registry) -> CheckResult:
    verdict = verdict_of(judgement, failing)
    titles = [counted(registry.about(code), n) for code, n in sorted(judgement.counts.items())]
    match verdict:
        case Verdict.VIOLATED:
            reason = "; ".join(filter(None, [*titles, judgement.lacking]))
        case Verdict.UNKNOWN:
            reason = judgement.lacking or unread(judgement.covered["left_out"])
        case Verdict.HOLDS if titles:
            reason = f"nothing that fails in {_amount(judgement.covered)}; {'; '.join(titles)}"
        case Verdict.HOLDS:
            reason = f"no findings in {_amount(judgement.covered)}"
    row = registry.check_of(judgement.check)
    assert row is not None, judgement.check
    one = row.codes.get(judgement.check)  # a property
    return CheckResult(
        check=judgement.check,
        question=f"Fails if {one.title}." if one else row.question,
        verdict=verdict,
        sound=row.sound,
        complete=row.complete,
        covered=judgement.covered,
        reason=reason,
        missing=judgement.missing if verdict is Verdict.UNKNOWN else (),
        assumed=judgement.assumed,
        lacking=judgement.lacking,
    )


def add_losses(report: Report, losses: Sequence[str]) -> Report:
    """Name what never reached the first input. No check that held without it is a pass."""
    if not losses:
        return report
    first, *others = report.inputs
    checks = tuple(
        replace(result, verdict=Verdict.UNKNOWN, reason="; ".join(losses))
        if result.verdict is Verdict.HOLDS
        else result
        for result in report.checks
    )
    return replace(
        report,
        verdict=Verdict.of([report.verdict, Verdict.UNKNOWN]),
        inputs=(replace(first, left_out=(*first.left_out, *losses)), *others),
        checks=checks,
    )


def add_failure(report: Report, failure: str) -> Report:
    """Fail the run, whatever was found, if there is such a sentence about the user's command."""
    if not failure:
        return report
    result = CheckResult(
        check=COMMAND,
        question="Does the command succeed?",
        verdict=Verdict.VIOLATED,
        sound="yes",
        complete="yes",
        covered={},
        reason=failure,
    )
    return replace(report, verdict=Verdict.VIOLATED, checks=(result, *report.checks))


def counted(row: Code, n: int) -> str:
    """A code's title for so many findings."""
    if n == 1:
        return row.title
    return row.many.format(f"{n:,}") if row.many else f"{n:,} findings: {row.title}"


def _amount(covered: dict[str, Any]) -> str:
    """How much a check saw: spans, log records, metric points, or the events of threads."""
    nouns = ("log_record", "span", "event", "point", "line")
    noun = next((noun for noun in nouns if covered.get(noun + "s")), "span")
    return plural(int(covered.get(noun + "s", 0)), noun.replace("_", " "))

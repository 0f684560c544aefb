"""One run over all checks: a recording → its report."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any, Literal, Unpack

from spanproof.drawing.spans import SpanLines
from spanproof.findings import FINDINGS_MAX, Finding, Judgement, Severity, Verdict
from spanproof.findings.durations import plural, unread
from spanproof.recording import Options, Recording, Source
from spanproof.recording.assumptions import NOTHING_KNOWN, Groups, Threads, vouched_for
from spanproof.recording.inputs import Input
from spanproof.report.model import CheckResult, NamedFinding, Report
from spanproof.topics.registry import CHECKS, Check, about, check_of, chosen


def check(
    source: Source,
    *,
    names: str | None = None,
    only: str | Iterable[str] = (),
    trust: str | Iterable[str] = (),
    same_clock: Groups = (),
    model: Literal["constant", "drift"] = "constant",
    threads: Threads = NOTHING_KNOWN,
    fail_on: Severity = Severity.ERROR,
    limit: int | None = FINDINGS_MAX,
    draw: bool = False,
    **options: Unpack[Options],
) -> Report:
    """Judge the traces of files, directories and globs, or of a table: `spanproof check`.

    `only` names checks or finding codes (several by commas, or as a list); `trust` names kinds of
    assumed edges that hold here ("sync-end", "link-start"), `same_clock` clocks that are one
    ("web,db", or a list of such groups); with `model="drift"` clocks may gain or lose up to 500
    ppm, and that is no contradiction; `threads` is what is known of recorded threads;
    `fail_on` is the least severity that makes a check violated; `limit` bounds the findings
    listed of one code (None: all), never the counts; `names` is a file
    that says which names mean ours (else `spanproof.toml`, if it is there); `draw` adds the
    drawings that a page wants.
    Raises UsageError for unknown names, TraceError for input that cannot be read whole.
    """
    checks, codes = chosen(only)
    vouched = vouched_for(trust, same_clock, model)
    recording = Recording.of(source, names, **options).assuming(vouched, threads)
    _ = recording.mappings  # a mistake in them is reported before a long read
    inputs, order = recording.inputs, recording.order
    checks = checks or [name for name, row in CHECKS.items() if row.concerns(recording)]
    judgements = [_restricted(each, codes) for each in judged(recording, checks, limit)]
    lines = SpanLines(order)
    findings = worst_first(judgements)
    results = tuple(
        _result(one, fail_on) for each in judgements for one in each.properties or [each]
    )
    if any(each.check == "consensus" for each in judgements):
        inputs = _with_journals(inputs, recording)
    counts: dict[str, int] = {}
    for judgement in judgements:
        counts |= judgement.counts
    report = Report(
        verdict=Verdict.of([result.verdict for result in results]),
        inputs=inputs,
        normalisation=recording.repairs,
        checks=results,
        counts=counts,
        figures={k: v for judgement in judgements for k, v in judgement.figures.items()},
        findings=tuple(_named(f, recording, lines) for f in findings),
        n_traces=order.identity.n_traces,
        fail_on=fail_on,
    )
    return _drawn(report, recording, findings) if draw else report


def _with_journals(inputs: tuple[Input, ...], recording: Recording) -> tuple[Input, ...]:
    """With the facts of the cluster that an input's spans record, if that is one."""
    from spanproof.journal.facts import facts_of

    paths = [path for path, _journal in recording.journals]
    more = {
        path: facts_of(one)
        for path, one in recording.journals
        if one.of_spans and paths.count(path) == 1
    }
    return tuple(replace(read, facts=more.get(read.path, {}) | read.facts) for read in inputs)


def _row(name: str) -> Check:
    check = check_of(name)
    assert check is not None, name
    return check


def _drawn(report: Report, recording: Recording, findings: list[Finding]) -> Report:
    from spanproof.drawing.waterfall.bars import Drawer
    from spanproof.report.page import drawings
    from spanproof.topics.registry import CODES
    from spanproof.topics.threads.pictures.selection import drawings_of

    recording.how.progress("drawing")
    of_threads = any(_row(finding.code).home.startswith("threads.") for finding in findings)
    return replace(
        report,
        drawings=drawings(Drawer(recording.order, CODES), findings),
        threads=drawings_of(recording.executions, findings) if of_threads else (),
    )


def judged(recording: Recording, checks: Iterable[str], limit: int | None) -> Iterator[Judgement]:
    """The answer of each of these checks."""
    for name in checks:
        recording.how.progress(f"checking {name}")
        yield CHECKS[name].judge(recording, limit=limit)


def worst_first(judgements: Iterable[Judgement]) -> list[Finding]:
    return sorted((f for each in judgements for f in each.findings), key=lambda f: -f.severity)


def _restricted(judgement: Judgement, codes: frozenset[str]) -> Judgement:
    if not codes:
        return judgement
    asked = (
        one
        for one in judgement.properties
        if one.check in codes or one.check not in _row(one.check).codes
    )
    return replace(
        judgement,
        properties=tuple(asked),
        findings=tuple(f for f in judgement.findings if f.code in codes),
        counts={code: n for code, n in judgement.counts.items() if code in codes},
    )


def verdict_of(judgement: Judgement, fail_on: Severity = Severity.ERROR) -> Verdict:
    """Violated by a finding of at least that severity; else unknown if anything was lacking."""
    if any(_severity(judgement, code) >= fail_on for code in judgement.counts):
        return Verdict.VIOLATED
    partial = judgement.lacking or judgement.covered.get("left_out")
    return Verdict.UNKNOWN if partial else Verdict.HOLDS


def _severity(judgement: Judgement, code: str) -> Severity:
    """The worst of the code's findings; where not all are listed, what the code says."""
    listed = [finding.severity for finding in judgement.findings if finding.code == code]
    return max(listed) if len(listed) == judgement.counts[code] else about(code).severity


def _result(judgement: Judgement, fail_on: Severity) -> CheckResult:
    verdict = verdict_of(judgement, fail_on)
    told = [
        f"{plural(n, 'time')} {about(code).title}" for code, n in sorted(judgement.counts.items())
    ]
    match verdict:
        case Verdict.VIOLATED:
            reason = "; ".join(filter(None, [*told, judgement.lacking]))
        case Verdict.UNKNOWN if judgement.lacking:
            reason = judgement.lacking
        case Verdict.UNKNOWN:
            reason = unread(judgement.covered["left_out"])
        case Verdict.HOLDS:
            reason = f"nothing against it in {_amount(judgement.covered)}"
            reason += f" (warnings: {'; '.join(told)})" if told else ""
    row = _row(judgement.check)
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
    )


def _amount(covered: dict[str, Any]) -> str:
    """How much a check saw: spans, log records, metric points, or the events of threads."""
    nouns = ("log_record", "span", "event", "point", "line")
    noun = next((noun for noun in nouns if covered.get(noun + "s")), "span")
    return plural(int(covered.get(noun + "s", 0)), noun.replace("_", " "))


def _named(finding: Finding, recording: Recording, lines: SpanLines) -> NamedFinding:
    evidence = dict(finding.evidence)
    if len(recording.inputs) > 1 and finding.rows:
        evidence["input"] = recording.input_of(finding.rows[0])
    if _row(finding.code).stacks and (stacks := lines.stacks(finding.rows)):
        evidence["stacks"] = stacks
    return NamedFinding(
        code=finding.code,
        severity=finding.severity,
        message=finding.message,
        trace_id=lines.trace_id(finding.rows[0]) if finding.rows else "",
        spans=tuple(lines(row) for row in finding.rows),
        evidence=evidence,
    )

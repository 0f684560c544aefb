"""One run over all checks: a recording → its report."""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from functools import partial
from typing import Final, Literal, Unpack

import numpy as np

from spanproof.drawing.spans import SpanLines
from spanproof.findings import FINDINGS_MAX, Finding, Judgement, Severity, Verdict
from spanproof.order.clocks import clocks_of
from spanproof.order.vouched import Vouched
from spanproof.recording import Options, Recording, Source
from spanproof.recording.assumptions import (
    NOTHING_KNOWN,
    Groups,
    Threads,
    assumptions,
    listed,
    vouched_for,
)
from spanproof.recording.inputs import Input
from spanproof.report.causes import folded
from spanproof.report.failures import concerns, judge_or_give_up
from spanproof.report.known import Known, known
from spanproof.report.model import LazyText, NamedFinding, Pictures, Report
from spanproof.report.options import Settled, settled
from spanproof.report.results import result_of, severity_of
from spanproof.topics.registry import CHECKS, Check, about, check_of, chosen

_NEED_WHOLE_RUN: Final = ("threads", "messages", "stores", "consensus", "monitors")
_ONE_TRACE: Final = "only one trace was checked, so conflicts with other traces were not looked for"


def check(
    source: Source,
    *,
    names: str | None = None,
    only: str | Iterable[str] = (),
    ignore: str | Iterable[str] = (),
    baseline: str | os.PathLike[str] | Literal[False] | None = None,
    trust: str | Iterable[str] = (),
    distrust: str | Iterable[str] = (),
    same_clock: Groups = (),
    model: Literal["constant", "drift"] = "constant",
    threads: Threads = NOTHING_KNOWN,
    fail_on: Severity | None = None,
    limit: int | None = FINDINGS_MAX,
    draw: bool = False,
    **options: Unpack[Options],
) -> Report:
    """Check traces, as `spanproof check` does.

    The source is one or more paths, or anything else that a `Recording` accepts.

    - `only`: the checks or finding codes to run, as a list or separated by commas.
    - `ignore`: the findings to leave out, each as "CODE" or "CODE:service".
    - `baseline`: a file of known findings, or False to use none.
    - `trust`, `distrust`: the assumptions that do and do not hold in your system ("sync-end",
      "link-start", "service-clock").
    - `same_clock`: names that belong to one clock ("web,db"), or a list of such groups.
    - `model`: with "drift", clocks may gain or lose up to 500 ppm.
    - `threads`: what you know about the recorded threads.
    - `fail_on`: the lowest severity that fails a check. The default is error.
    - `limit`: how many findings of each code are listed, or None for all. Counts are not limited.
    - `draw`: fill the report's `drawings`.
    - `names`: the settings file to use instead of the project's. Arguments override its `[check]`.

    Raises UsageError for an unknown name, and TraceError for unreadable input.
    """
    recording = Recording.of(source, names, **options)
    usual = settled(recording.names or None, wanted=recording.names is not False)
    checks, codes = chosen(only or usual.only)
    file = usual.baseline if baseline is None else baseline or None
    settled_once = known([*usual.ignore, *listed(ignore)], file)
    yes, no = assumptions(trust), assumptions(distrust)
    vouched = vouched_for(
        [*yes, *(name for name in usual.trust if name not in no)],
        same_clock,
        model,
        [*no, *(name for name in usual.distrust if name not in yes)],
    )
    _ = recording.mappings  # a mistake in them is reported before a long read
    inputs = recording.inputs
    recording = recording.assuming(_with_usual_clocks(vouched, usual, recording), threads)
    recording = recording.with_thresholds(usual.thresholds)
    identity = recording.identity  # what cannot be read or repaired is no fault of one check
    checks = checks or [name for name, row in CHECKS.items() if concerns(row, recording)]
    if recording.trace:
        inputs = _with_remarks(inputs, [_ONE_TRACE])
    judgements = [_restricted(each, codes) for each in judged(recording, checks, limit)]
    name = partial(_named, recording, SpanLines(recording.order))
    left_out: dict[str, Counter[str]] = {"ignored": Counter(), "known": Counter()}
    if any(settled_once):
        judgements = [_whole(each, settled_once, recording, codes) for each in judgements]
        judgements = _without(judgements, settled_once, name, left_out, limit)
    findings, explained = folded(judgements)
    counts = {code: n for each in judgements for code, n in each.counts.items()}
    severity = {code: severity_of(each, code) for each in judgements for code in each.counts}
    at_most = {
        code: max(severity[cause] for cause in by)
        for code, by in explained.items()
        if sum(by.values()) >= counts[code]
    }
    fail_on = fail_on or usual.fail_on
    results = tuple(
        result_of(one, fail_on, at_most) for each in judgements for one in each.properties or [each]
    )
    if any(each.check == "consensus" and each.properties for each in judgements):
        inputs = _with_journals(inputs, recording)
    if recording.mappings and inputs and ("consistency" in checks or not (only or usual.only)):
        inputs = _with_idle_mappings(inputs, recording)
    report = Report(
        verdict=Verdict.of([result.verdict for result in results]),
        inputs=inputs,
        normalisation=recording.repairs,
        checks=results,
        counts=counts,
        figures={k: v for judgement in judgements for k, v in judgement.figures.items()},
        findings=tuple(map(name, findings)),
        explained=explained,
        ignored=dict(left_out["ignored"]),
        known=dict(left_out["known"]),
        n_traces=identity.n_traces,
        n_services=int(np.count_nonzero(np.bincount(identity.service + 1)[1:])),
        fail_on=fail_on,
    )
    # Other findings either say where time goes, or cast doubt on the times and the parents.
    unexplained = all(
        code.startswith(("status.", "convention.")) for code, n in counts.items() if n
    )
    if (
        report.verdict is Verdict.HOLDS
        and unexplained
        and len(recording.spans)
        and not (only or usual.only)
    ):
        report = replace(report, most_time=LazyText(partial(_most_time, recording)))
    drawn = partial(_drawn, recording, findings)
    return drawn(report) if draw else replace(report, pictures=Pictures(drawn))


def _with_usual_clocks(vouched: Vouched, usual: Settled, recording: Recording) -> Vouched:
    """A project's groups of clocks count as far as they are in this recording."""
    if not usual.same_clock:
        return vouched
    there = set(clocks_of(recording.identity).names)
    groups = (tuple(name for name in group if name in there) for group in usual.same_clock)
    return replace(vouched, same_clock=(*vouched.same_clock, *(g for g in groups if len(g) > 1)))


def _whole(
    judgement: Judgement, settled_once: Known, recording: Recording, codes: frozenset[str]
) -> Judgement:
    """With every finding listed, where each has to be looked at."""
    n_listed = Counter(finding.code for finding in judgement.findings)
    if all(n_listed[code] >= judgement.counts.get(code, 0) for code in settled_once.one_by_one):
        return judgement
    return _restricted(judge_or_give_up(CHECKS[judgement.check], recording, None), codes)


def _without(
    judgements: list[Judgement],
    settled_once: Known,
    name: Callable[[Finding], NamedFinding],
    left_out: dict[str, Counter[str]],
    limit: int | None,
) -> list[Judgement]:
    """Without the findings that are ignored or known, which are counted in `left_out`.

    What a code explains goes with its last finding.
    """
    findings, explained = folded(judgements)
    left = Counter({code: n for each in judgements for code, n in each.counts.items()})
    gone, why_gone, looked_at = set(), {}, settled_once.one_by_one
    for code in settled_once.codes & left.keys():
        left_out["ignored"][code], left[code], why_gone[code] = left[code], 0, "ignored"
    for finding in (f for f in findings if f.code in looked_at and not f.explained_by):
        told = name(finding)
        why = "ignored" if settled_once.ignores(told) else "known" * settled_once.knows(told)
        if why:
            gone.add(_key(finding))
            left_out[why][finding.code] += 1
            left[finding.code] -= 1
            why_gone[finding.code] = why
    for code, by in explained.items():
        for cause, n in by.items():
            if not left[cause] and left[code] >= n:
                left_out[why_gone.setdefault(code, why_gone.get(cause, "ignored"))][code] += n
                left[code] -= n
    gone |= {_key(f) for f in findings if f.explained_by and not left[f.explained_by]}

    def rest(judgement: Judgement) -> Judgement:
        kept = (f for f in judgement.findings if left[f.code] and _key(f) not in gone)
        settled = {about(code).undecided for code in judgement.counts if not left[code]}
        return replace(
            judgement,
            lacking="; ".join(why for why in judgement.lacking.split("; ") if why not in settled),
            findings=Judgement.of(judgement.check, kept, limit).findings,
            counts={code: min(n, left[code]) for code, n in judgement.counts.items() if left[code]},
            properties=tuple(map(rest, judgement.properties)),
        )

    return list(map(rest, judgements))


def _key(finding: Finding) -> tuple[object, ...]:
    """What tells a finding from others, before and after folding.

    Folding copies a finding to mark its cause; the copy has the same evidence object.
    """
    return (finding.code, finding.rows) if finding.subject else (finding.code, id(finding.evidence))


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


def _with_idle_mappings(inputs: tuple[Input, ...], recording: Recording) -> tuple[Input, ...]:
    """With a remark for each described history that has no operation: a name may be misspelt."""
    from spanproof.history.recorded import concerns as has_operations

    idle = [m.name for m in recording.mappings if not has_operations(recording.identity, [m])]
    remarks = (f"[history.{name}] matches no span, so it was not checked" for name in idle)
    return _with_remarks(inputs, remarks)


def _with_remarks(inputs: tuple[Input, ...], remarks: Iterable[str]) -> tuple[Input, ...]:
    """Remarks about the whole recording go with its first input."""
    return (replace(inputs[0], remarks=(*inputs[0].remarks, *remarks)), *inputs[1:])


def _row(name: str) -> Check:
    check = check_of(name)
    assert check is not None, name
    return check


def _most_time(recording: Recording) -> str:
    from spanproof.topics.speed.critical.overview import find_most_time

    return find_most_time(recording.identity, recording.labels)


def _drawn(recording: Recording, findings: list[Finding], report: Report) -> Report:
    from spanproof.drawing.waterfall.bars import Drawer
    from spanproof.report.page import drawings
    from spanproof.topics.registry import CODES
    from spanproof.topics.speed.critical.overview import overview_of
    from spanproof.topics.threads.pictures.selection import drawings_of

    recording.how.progress("drawing")
    of_threads = any(_row(finding.code).home.startswith("threads.") for finding in findings)
    return replace(
        report,
        drawings=drawings(Drawer(recording.order, CODES), findings),
        threads=drawings_of(recording.executions, findings) if of_threads else (),
        overview=overview_of(recording.identity, recording.labels),
    )


def judged(recording: Recording, checks: Iterable[str], limit: int | None) -> Iterator[Judgement]:
    """The answer of each of these checks.

    With one trace, a check that would take the absence of the others for a fault has no answer.
    """
    for name in checks:
        recording.how.progress(f"checking {name}")
        if recording.trace and CHECKS[name].home.partition(".")[0] in _NEED_WHOLE_RUN:
            yield Judgement(check=name, lacking="one trace is not enough; help: remove --trace")
        else:
            yield judge_or_give_up(CHECKS[name], recording, limit)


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


def _named(recording: Recording, lines: SpanLines, finding: Finding) -> NamedFinding:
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
        details=finding.details,
        advice=finding.advice,
        explains=finding.explains,
        explained_by=finding.explained_by,
        subject=finding.subject,
    )

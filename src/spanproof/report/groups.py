"""A report's faults in paragraphs, and its first line: what every form of it shows."""

from __future__ import annotations

import sys
from collections import Counter
from typing import Any, Final, NamedTuple

from spanproof.findings import Code, Harm, Severity, Verdict
from spanproof.findings.durations import plural
from spanproof.findings.faults import Fault, NamedFinding, write_help
from spanproof.findings.harm import Impact
from spanproof.findings.printable import printable
from spanproof.findings.standings import rank_kind
from spanproof.findings.verdicts import find_harm
from spanproof.report.model import CheckResult, Report
from spanproof.report.results import counted
from spanproof.report.symptoms import describe_symptoms
from spanproof.report.unchecked import explain_unknown, name_unread
from spanproof.topics.requests.codes import CODES

_HEADLINE_MAX: Final = 200
_NAMED_MAX: Final = 2  # undecided properties in a headline
_LOSSES_MAX: Final = 5
_CLUSTERS_MAX: Final = 3
_OF_TRACES: Final = {"causality", "skew", "structure"}


class Group(NamedTuple):
    """Faults of one code and harm that follow each other in a report, or effects of one code.

    `n` findings are counted, and `findings` may be fewer. `explained_by` is the code of their
    cause, or "". A short report has room for `n_shown` of the faults.
    """

    code: str
    about: Code
    severity: Severity
    harm: Harm
    n: int
    findings: tuple[NamedFinding, ...]
    faults: tuple[Fault, ...] = ()
    explained_by: str = ""
    n_shown: int = 0

    @property
    def n_left_out(self) -> int:
        return self.n - len(self.findings)

    @property
    def is_symptom(self) -> bool:
        return bool(self.about.symptom) and self.harm is not Harm.MINOR

    @property
    def can_be_hidden(self) -> bool:
        return self.harm is Harm.MINOR and not self.about.keeps_line


def groups(report: Report, n_shown_max: int = sys.maxsize) -> list[Group]:
    """All that was found, worst first; what is explained comes last.

    Once a code has `n_shown_max` faults, its further faults join its last group. Unlisted findings
    do so too.
    """
    runs: list[list[Fault]] = []
    last: dict[tuple[str, bool], list[Fault]] = {}
    n_before, n_faults = [], Counter[tuple[str, bool]]()
    for fault in report.faults:
        harm = fault.example.harm
        run = last.get(key := (fault.example.code, harm is Harm.MINOR))
        follows = run and run is runs[-1] and run[0].example.harm is harm
        if not run or not (follows or n_faults[key] >= n_shown_max):
            runs.append(run := [])
            n_before.append(n_faults[key])
        last[key] = run
        run.append(fault)
        n_faults[key] += 1
    found = [
        _make_group(report, run[0].example.code, [f for fault in run for f in fault.own])._replace(
            faults=tuple(run), n_shown=n_shown_max - n
        )
        for run, n in zip(runs, n_before, strict=True)
    ]
    effects: dict[tuple[str, str], list[NamedFinding]] = {}
    for finding in (one for one in report.findings if one.explained_by):
        effects.setdefault((finding.code, finding.explained_by), []).append(finding)
    found += (_make_group(report, code, own, cause) for (code, cause), own in effects.items())
    found = _add_unlisted(report, found)

    def rank(group: Group) -> tuple[bool, int]:
        kind = rank_kind(group.harm, group.about, is_local=report.is_local)
        return bool(group.explained_by), kind

    return sorted(found, key=rank)


def _make_group(report: Report, code: str, findings: list[NamedFinding], cause: str = "") -> Group:
    about = report.registry.about(code)
    severity = max((finding.severity for finding in findings), default=about.severity)
    harm = findings[0].harm if findings else find_harm(severity, about, Impact())
    return Group(code, about, severity, harm, len(findings), tuple(findings), explained_by=cause)


def _add_unlisted(report: Report, found: list[Group]) -> list[Group]:
    n = Counter(
        {(code, cause): n for code, by in report.explained.items() for cause, n in by.items()}
    )
    for code, many in report.counts.items():
        n[code, ""] = many - sum(report.explained.get(code, {}).values())
    last = {}
    for at, group in enumerate(found):
        n[group.code, group.explained_by] -= group.n
        last[group.code, group.explained_by] = at
    for (code, cause), n_unlisted in (+n).items():
        if (code, cause) not in last:
            found.append(_make_group(report, code, [], cause)._replace(n=n_unlisted))
        else:
            at = last[code, cause]
            found[at] = found[at]._replace(n=found[at].n + n_unlisted)
    return found


def causes(report: Report, n_shown_max: int = sys.maxsize) -> list[Group]:
    """The groups that nothing explains, with the minor ones."""
    return [group for group in groups(report, n_shown_max) if not group.explained_by]


def choose_shown(report: Report, n_shown_max: int) -> list[Group]:
    """What a reader has to look at."""
    return [g for g in causes(report, n_shown_max) if not (report.hides_minor and g.can_be_hidden)]


def describe_races_tried(report: Report) -> str:
    """What "no race" covers, or "" if nothing was to be raced."""
    covered = next((one.covered for one in report.checks if "raced_pairs" in one.covered), None)
    if not covered:
        return ""
    nouns = {"raced_requests": "different request", "raced_pairs": "pair", "schedules": "schedule"}
    tried = "{}, in {} and {}".format(*(plural(covered[k], n) for k, n in nouns.items()))
    if n_routes := covered.get("limited_routes"):
        return f"{tried}; further pairs of {plural(n_routes, 'route')} were left out"
    return tried


def split_faults(group: Group) -> tuple[tuple[Fault, ...], tuple[Fault, ...]]:
    """Return those that a short report gives in full, and those that get one line each."""
    if group.findings and "cone" in group.findings[0].clues:  # later ones may follow from the first
        return group.faults[:1], ()
    if group.about.form:
        return (), group.faults
    is_counted = group.harm is Harm.MINOR or group.about.many
    return group.faults[: group.n_shown], () if is_counted else group.faults[group.n_shown :]


def count_minor(report: Report) -> str:
    """ "3 minor findings (pattern.gap, skew.rounded)", if the short forms hide any."""
    minor = [group for group in causes(report) if group.can_be_hidden]
    if not (minor and report.hides_minor):
        return ""
    codes = ", ".join(sorted({printable(group.code) for group in minor}))
    return f"{plural(sum(group.n for group in minor), 'minor finding')} ({codes})"


def name_later_codes(report: Report) -> str:
    """The codes that would fail a check if the baseline were not older than they are."""
    gate = report.gate._replace(later_codes=frozenset())
    later = (group for group in causes(report) if group.code in report.gate.later_codes)
    return ", ".join(sorted({g.code for g in later if gate.stops(g.code, g.severity)}))


def heading(group: Group) -> str:
    """What a group is about, in a sentence: its number first, or else its first finding."""
    if group.findings and (group.n == 1 or not group.about.many):
        return group.findings[0].message
    return counted(group.about, group.n)


def advice(group: Group) -> str:
    """What to do, to stand after "help:"."""
    return write_help(group.about, group.findings[0].advice if group.findings else "")


def _has_own_advice(group: Group) -> bool:
    """Whether "help:" stands under each finding, because their advice may differ."""
    is_specific = any(
        one.fix or one.evidence.keys() >= {"gap_ns", "function"} for one in group.findings
    )
    is_specific |= group.about.measure == "replay"
    is_specific |= group.code in CODES and len({one.advice for one in group.findings}) > 1
    return is_specific and len(group.findings) > 1 and not group.explained_by


def find_own_advice(group: Group, finding: NamedFinding) -> str:
    """What to do about this finding, or "" if the group's advice covers it."""
    return write_help(group.about, finding.advice) if _has_own_advice(group) else ""


def find_common_advice(group: Group) -> str:
    """What to do about all its findings, or "" if each has its own advice."""
    return "" if _has_own_advice(group) else advice(group)


def severities(report: Report) -> list[tuple[Severity, int]]:
    """How many unexplained findings each severity has, worst first; minor ones if they fail."""
    n = dict.fromkeys(reversed(Severity), 0)
    for group in causes(report):
        if group.harm is not Harm.MINOR or report.gate.counts_minor:
            n[group.severity] += group.n
    return [(severity, total) for severity, total in n.items() if total]


def outcome(report: Report) -> str:
    """The verdict in words: "failed", "unknown", "passed", "passed with warnings"."""
    found = severities(report)
    if report.verdict is Verdict.HOLDS and found:
        return f"passed with {found[0][0].label}s"
    return report.verdict.word


def headline(report: Report) -> str:
    """What was found in how much, after the outcome."""
    summary = _count_findings(report)
    unanswered = [printable(r.check) for r in report.checks if r.verdict is Verdict.UNKNOWN]
    if first := next(
        (f for f in report.findings if "cone" in f.clues or f.check in ("monitor", "raft")), None
    ):
        return f"{printable(first.message, _HEADLINE_MAX)}; {summary}"
    if why := explain_unknown(report):
        return f"{why} ({summary})"
    if len(unanswered) > _NAMED_MAX and all("." in name for name in unanswered):
        summary += (
            f"; {len(report.checks) - len(unanswered)} of {len(report.checks)} properties hold, "
            "the others are undecided"
        )
    elif len(unanswered) == len(report.checks) > _NAMED_MAX:
        summary += f"; all {len(unanswered)} checks are undecided"
    elif unanswered:
        summary += f"; {', '.join(unanswered)} {'is' if len(unanswered) == 1 else 'are'} undecided"
    return summary + name_unread(report)


def _count_findings(report: Report) -> str:
    every, amounts = severities(report), _amounts(report)
    if not every:
        amount = "only minor" if report.faults else "no new" if report.known else "no"
        return f"{amount} findings in {amounts}"
    if report.verdict is Verdict.HOLDS:
        return f"{uncounted} ({amounts})" if (uncounted := _name_uncounted(report)) else amounts
    grave = [(severity, n) for severity, n in every if severity > Severity.NOTE]
    found = (plural(n, severity.label) for severity, n in grave or every)
    return f"{' and '.join(found)} in {amounts}"


def describe_leadership(report: Report) -> list[str]:
    """The terms and leaders of the first Raft clusters, and why leaders were lost."""
    sentences: list[str] = []
    for one in report.leadership[:_CLUSTERS_MAX]:
        losses = one.get("losses", [])
        own = [one["summary"], *(loss["summary"] for loss in losses[-_LOSSES_MAX:])]
        if earlier := Counter(loss["cause"].replace("_", " ") for loss in losses[:-_LOSSES_MAX]):
            causes = ", ".join(f"{cause} ({n})" for cause, n in earlier.most_common())
            own.append(f"causes of earlier losses, which --format json lists: {causes}")
        names = [one[key] for key in ("input", "cluster") if key in one]
        sentences += (": ".join([*names, sentence]) for sentence in own)
    if n_more := len(report.leadership[_CLUSTERS_MAX:]):
        sentences.append(f"{plural(n_more, 'more cluster')}, which --format json lists")
    return sentences


def symptoms(report: Report) -> str:
    """What happened to the system, if that is to lead: "failed" and "unknown" lead themselves."""
    is_passed = report.verdict is Verdict.HOLDS
    return describe_symptoms(report.faults, report) if is_passed else ""


def list_failing(report: Report) -> list[Fault]:
    counting = (fault for fault in report.faults if not fault.example.impact.is_later)
    return [fault for fault in counting if report.gate.stops(fault.example.code, fault.severity)]


def first_line(report: Report) -> tuple[str, str]:
    """(what leads the report, the rest of that line)."""
    if lead := symptoms(report):
        return lead, f"; {beside_symptoms(report)}"
    failing = list_failing(report)
    errors = {fault.example.check for fault in failing if fault.example.harm is Harm.ERROR}
    if not errors:
        parts = [describe_symptoms(failing, report), headline(report)]
    elif errors <= _OF_TRACES:  # one in the traces must not hide what happens to the system
        parts = [headline(report), describe_symptoms(report.faults, report)]
    else:
        parts = [headline(report)]
    return outcome(report), f": {'; '.join(filter(None, [report.failure, *parts]))}"


def beside_symptoms(report: Report) -> str:
    """Why the symptoms fail nothing, and in how much they were found."""
    why = _name_uncounted(report) or "this does not fail the check"
    return f"{why} ({_amounts(report)}){name_unread(report)}"


def _name_uncounted(report: Report) -> str:
    """The findings that would fail the run if `--fail-on` had not moved the line."""
    found = [
        plural(n, severity.label)
        for severity, n in severities(report)
        if severity > Severity.NOTE and not report.gate.counts(severity)
    ]
    return f"--fail-on {report.gate.label} lets {' and '.join(found)} pass" if found else ""


def in_short(report: Report) -> str:
    """The first line, and the first cause: for a `repr`."""
    line = "".join(first_line(report))
    first = [f"; {g.code}: {printable(heading(g), _HEADLINE_MAX // 2)}" for g in causes(report)[:1]]
    return printable(line, _HEADLINE_MAX) + "".join(first)


def _amounts(report: Report) -> str:
    n_spans = sum(read.spans for read in report.inputs)
    n_traces = report.n_traces or sum(read.traces for read in report.inputs)
    n_events = sum(read.signals.get("events", 0) for read in report.inputs)
    amounts = [plural(n_spans, "span"), plural(n_traces, "trace")] if n_spans else []
    amounts += [plural(report.n_services, "service")] if n_spans and report.n_services else []
    amounts += [f"{plural(n_events, 'event')} of threads"] if n_events else []
    for signal, noun in (("consensus_events", "event"), ("lines", "line")):
        if n := sum(read.signals.get(signal, 0) for read in report.inputs):
            amounts.append(plural(n, noun))
    for key, noun in (("runs", "separate runs"), ("clusters", "clusters")):
        runs = (r.covered.get(key, 0) for r in report.checks if "." in r.check)
        if amounts and (n_runs := max(runs, default=0)):
            amounts[-1] += f" of {n_runs:,} {noun}"
    if not amounts and (n_points := sum(r.signals.get("data_points", 0) for r in report.inputs)):
        amounts = [plural(n_points, "metric point")]
    return ", ".join(amounts) or "0 spans"


def met(result: CheckResult) -> dict[str, Any]:
    """What a check covered, without what it did not meet with; the JSON has all of it."""
    kept = "events" if result.covered.get("events") else "spans"  # one amount always stands there
    return {what: n for what, n in result.covered.items() if n or what == kept}

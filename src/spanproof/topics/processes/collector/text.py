"""The answers as lines for an operator: what can be lost, where, and which setting fixes it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import Final

from spanproof.findings.durations import plural
from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.collector.analysis import Analysis, Finding
from spanproof.topics.processes.collector.comparison import Comparison, Surplus
from spanproof.topics.processes.collector.configuration import Mistake, Note
from spanproof.topics.processes.collector.coverage import not_checked
from spanproof.topics.processes.collector.hazards.hazard import CAUSES, Hazard
from spanproof.topics.processes.collector.model import Inlet, Model
from spanproof.topics.processes.collector.nodes import Place
from spanproof.topics.processes.collector.problems import Problem, label_advice, listed
from spanproof.topics.processes.collector.terms import PERMANENT
from spanproof.topics.processes.lts.runs import Run

_MISTAKES_MAX: Final = 20  # in the text; JSON has all
_HEADINGS: Final = {  # what is particular to a file comes before what most files have
    "unsafe": "lost without a crash",
    "stuck": "at a shutdown during an outage",
    "faults": "mistaken settings",
    "duplicates": "delivered more than once",
    "hazards": "notes on what depends on the data, its timing or the kind of error",
    "dropped": "dropped on purpose",
    "notes": "notes",
    "by_default": "lost without a crash, as in every file that keeps these defaults",
    "resent": "delivered more than once, as in most files with several exporters",
    "common": "notes that apply to most files",
    "lost": "lost by a crash or a permanent error",
    "refused": "refused, so the client still has the data, and loses it unless it retries",
    "retried": "kept by the receiver for a retry",
    "caller_waits": "callers wait, shown with buffers of capacity {capacity}",
}
_UNEXCUSED: Final = "to lose data without a crash or a permanent error"
_MISSING: Final = {"stall": ("a call with no answer",), "hang": ("no exit",)}  # by kind of run


def of_mistakes(
    mistakes: Sequence[Mistake], notes: Iterable[Note], problems: Sequence[Problem]
) -> Iterator[str]:
    if any(one.certain for one in mistakes):
        yield "failed: not well-formed; the Collector would not start with this configuration"
    else:
        yield "unknown: these Helm values are incomplete, but their chart may add what is missing"
    yield ""
    for one in mistakes[:_MISTAKES_MAX]:
        yield f"{one.place}: {one.message} [{one.kind}]"
        yield f"  help: {one.help}"
    yield from _more(len(mistakes), _MISTAKES_MAX)
    yield from _problems(problems, "")
    places = {one.place for one in mistakes if one.kind == "variable"}
    yield from _notes((note for note in notes if note.place not in places), "")


def of_analysis(analysis: Analysis, *, runs: bool) -> Iterator[str]:
    model, path = analysis.model, analysis.model.config.place.path
    yield f"{analysis.verdict.word}: {_headline(analysis)}"
    form = "may not start (see the notes)" if model.may_not_start else "well-formed"
    yield f"{path}: {form}, {plural(len(model.config.pipelines), 'pipeline')}"
    yield from _unknown_pipelines(model)
    if model.gateway:
        yield from (f"exporter {a} sends to receiver {b}" for a, b in model.gateway.links.items())
    yield from _problems(analysis.review.problems, path)
    for section, lines in _sections(analysis, path, runs=runs).items():
        yield from _section(_HEADINGS[section].format(capacity=analysis.capacity), lines)
    for inlet, (total, fates) in (analysis.fates or {}).items():
        lines = [*map(" + ".join, fates), *_more(total, len(fates))]
        yield from _section(f"{plural(total, 'fate')} of {_inlet(inlet)}", lines)
    assumed = (Note(*one) for one in analysis.review.assumptions)
    yield from _notes(assumed, path, "assumed, because the input does not say")
    yield from _section("not checked", not_checked(model.components))
    yield ""
    yield from _summary(analysis)


def _sections(analysis: Analysis, path: str, *, runs: bool) -> dict[str, list[str]]:
    lines: dict[str, list[str]] = {section: [] for section in _HEADINGS}
    for one in analysis.findings:
        if one.basis != "assumed":
            lines[_section_of(one)] += _finding(one, path, runs=runs, counts=one.unsafe)
    for hazard, run in analysis.hazards:
        note = Finding("note", hazard.component, hazard.cause, hazard.message, hazard.help, run)
        shown = _finding(note, path, runs=runs, counts=hazard.prevents_pass)
        lines[_section_of_hazard(hazard)] += shown
    lines["notes"] += _note_lines(analysis.model.notes, path)
    return lines


def _section_of_hazard(hazard: Hazard) -> str:
    if hazard.cause == "shutdown":
        return "stuck"
    if hazard.is_fault:
        return "faults"
    return "common" if hazard.common else "hazards"


def _section_of(finding: Finding) -> str:
    if finding.unsafe:
        return "by_default" if finding.by_default else "unsafe"
    return "resent" if finding.cause == "resent" else finding.kind


def _summary(analysis: Analysis) -> Iterator[str]:
    if analysis.losses_apart is not None:
        differing = ", ".join(sorted(set(analysis.losses_apart) ^ set(analysis.names("lost"))))
        but = f", except {differing}" if differing else ""
        yield (
            "two tiers: the ways to lose data are those of the agent plus those of the "
            f"gateway{but}"
        )
    hangs = any(one.hangs for one in analysis.stuck)
    if census := analysis.census:
        yield (
            f"{plural(census.states, 'state')} with buffers of capacity {analysis.capacity}: "
            f"{plural(census.deadlocks, 'deadlock')}, {plural(census.stalls, 'stall')}"
        )
        if hangs:
            yield "these states leave out the shutdown, which can hang (see above)"
    elif hangs:
        yield "a shutdown can hang (see above)"
    elif analysis.has_followed_shutdown:
        stalls = analysis.names("caller_waits") or analysis.model.unknown_pipelines
        no_deadlock = "no deadlock between components (they form no cycle)"
        yield no_deadlock if stalls else f"no stalls, {no_deadlock}"
    yield from (f"unknown: {reason}" for reason in analysis.lacking)


def _unknown_pipelines(model: Model) -> Iterator[str]:
    for name, reasons in model.unknown_pipelines.items():
        yield f"pipeline {name} is unknown because of {', '.join(map(str, dict.fromkeys(reasons)))}"


def _headline(analysis: Analysis) -> str:
    if analysis.review.problems:
        return _headline_of_problems(analysis)
    headline, passes = _losses(analysis), analysis.verdict is Verdict.HOLDS
    if (assumptions := analysis.review.assumptions) and passes:
        headline += f", under {plural(len(assumptions), 'assumption')} (see below)"
    if topics := _list_topics_of_notes(analysis):
        headline += f"; {'but' if passes else 'also'} see the notes on {topics}"
    scrapers = listed(one.name for one in analysis.model.components if one.behaviour == "scrape")
    if scrapers and passes:
        headline += f"; what is collected by {scrapers} was not checked"
    return headline


def _headline_of_problems(analysis: Analysis) -> str:
    review, topic = analysis.review, "with replicas, routing or request context"
    found = review.proven or review.problems
    problems = plural(len(found), "problem" if review.proven else "possible problem")
    loses = _list_failures(analysis)
    if loses and not review.proven:
        return f"{_losses(analysis)}; {problems} {topic}"
    more = loses or analysis.model.unknown_pipelines
    return f"{problems} {topic}" + (f"; {_losses(analysis)}" if more else "")


def _list_topics_of_notes(analysis: Analysis) -> str:
    """What is particular to the file comes first."""
    hazards = sorted((hazard for hazard, _ in analysis.hazards), key=lambda one: one.common)
    causes = [one.cause for one in hazards if one.is_in_headline and not one.is_fault]
    if analysis.proven_stuck:  # the headline has it already
        causes = [cause for cause in causes if cause != "shutdown"]
    return listed((CAUSES[cause] for cause in causes), len(CAUSES))


def _problems(problems: Sequence[Problem], path: str) -> list[str]:
    lines = []
    for one in problems:
        doubt = "" if one.proven else " (not proven)"
        lines.append(f"{_where(one.place, path)}: {one.message}{doubt} [{one.kind}]")
        lines.append(f"  help: {one.help}")
    return _section("replicas, routing and request context", lines)


def _list_failures(analysis: Analysis) -> list[str]:
    failures = [f"{plural(len(analysis.losses), 'way')} {_UNEXCUSED}"] if analysis.losses else []
    hangs = any(one.hangs for one in analysis.proven_stuck)
    if holders := listed(one.holder.name for one in analysis.proven_stuck if one.loses):
        ending = "hangs, and loses" if hangs else "loses"
        failures.append(f"a shutdown during an outage {ending} the data in {holders}")
    elif hangs:
        failures.append("a shutdown during an outage hangs")
    if faults := listed(CAUSES[one.cause] for one in analysis.faults):
        failures.append(faults)
    return failures


def _losses(analysis: Analysis) -> str:
    if failures := _list_failures(analysis):
        return "; ".join(failures)
    if unknown := analysis.model.unknown_pipelines:
        return f"{plural(len(unknown), 'pipeline')} could not be checked"
    if analysis.doubts_outages:
        return "an exporter may not outlast an outage"
    if analysis.may_have_something_to_fix:
        return "whether data is lost depends on the size of requests"
    if analysis.verdict is not Verdict.HOLDS:
        return f"found no way {_UNEXCUSED}, but the check is incomplete (see below)"
    if any(not one.common or one.cause not in PERMANENT for one, _ in analysis.hazards):
        return "neither an outage nor a full queue loses data"
    if analysis.names("lost"):
        return "only a crash or a permanent error can lose data"
    return "found no way to lose accepted data"


def of_comparison(comparison: Comparison, *, runs: bool) -> Iterator[str]:
    doubt = (
        ", but the check is incomplete (see below)" if comparison.verdict is Verdict.UNKNOWN else ""
    )
    yield f"{comparison.verdict.word}: {_difference(comparison)}{doubt}"
    paths = {side: model.config.place.path for side, model in comparison.models.items()}
    for side, found in comparison.only.items():
        for one in found:
            heading = f"only in {paths[side]} ({side}), for {_inlet(one.inlet)}"
            yield from _section(heading, list(_surplus(one, runs=runs)))
    for side, stuck in comparison.stuck.items():
        heading = f"only in {paths[side]} ({side}), at a shutdown during an outage"
        yield from _section(heading, [one.run.fault for one in stuck])
    for inlets, answer in comparison.branching:
        if answer.formula and answer.side:
            lines = [f"only {paths[answer.side]} satisfies", *answer.formula.splitlines()]
        else:
            lines = [answer.related.summary if answer.related else answer.reason]
        yield from _section(", ".join(map(_inlet, inlets)), lines)
    yield from _notes((note for one in comparison.models.values() for note in one.notes), "")
    yield from (f"unknown: {reason}" for reason in comparison.lacking)
    if comparison.verdict is Verdict.HOLDS:
        yield "not compared: conditions, sizes and times; check each file for its notes"


def _difference(comparison: Comparison) -> str:
    bisimilar = f"branching bisimilar with buffers of capacity {comparison.capacity}"
    if any(comparison.only.values()):
        return "data can have different fates"
    if any(comparison.stuck.values()):
        return "a shutdown during an outage ends differently"
    if comparison.verdict is Verdict.VIOLATED:
        return f"the same fates, but not {bisimilar}"
    if comparison.verdict is Verdict.UNKNOWN:
        return "found no difference"
    return f"the same fates, and {bisimilar}" if comparison.capacity else "the same fates"


def _surplus(surplus: Surplus, *, runs: bool) -> Iterator[str]:
    for run in surplus.runs:
        yield _counted(sorted(run.trace), " + ")
        if runs:
            yield from _steps(run)
    yield from _more(surplus.total, len(surplus.runs))


def _finding(finding: Finding, path: str, *, runs: bool, counts: bool) -> Iterator[str]:
    doubt = "" if finding.basis == "proven" else " (not proven)"
    yield f"{_where(finding.component.place, path)}: {finding.message}{doubt}"
    if run := finding.run:
        missing = _MISSING.get(run.title.partition(".")[0], ())
        yield f"  run: {_counted([*run.trace, *missing], ', ')}"
        if runs:
            yield from _steps(run)
        if run.fault != finding.message:
            yield f"  {run.fault}"
    if finding.help:
        yield f"  {label_advice(counts=counts)}: {finding.help}"


def _steps(run: Run) -> Iterator[str]:
    for number, step in enumerate(run.steps, 1):
        parties = " → ".join(party.process for party in step.parties)
        yield f"  {number:>4}  {parties}: {step.parties[0].event}"


def _notes(notes: Iterable[Note], path: str, heading: str = "notes") -> list[str]:
    return _section(heading, list(_note_lines(notes, path)))


def _note_lines(notes: Iterable[Note], path: str) -> Iterator[str]:
    for note in sorted(set(notes)):
        yield f"{_where(note.place, path)}: {note.message}"
        if note.help:
            yield f"  {label_advice(counts=note.guess)}: {note.help}"


def _section(heading: str, lines: Sequence[str]) -> list[str]:
    return ["", heading, *(f"  {line}" for line in lines)] if lines else []


def _counted(events: Iterable[str], between: str) -> str:
    counts = ((event, len(list(same))) for event, same in groupby(events))
    return between.join(event if n == 1 else f"{n} × {event}" for event, n in counts)


def _more(total: int | None, shown: int) -> list[str]:
    if total is None:
        return ["… and perhaps more: the fate sets are too large to count (raise --max-states)"]
    return [f"… and {total - shown:,} more"] if total > shown else []


def _inlet(inlet: Inlet) -> str:
    return f"{inlet.signal} from {inlet.receiver}"


def _where(place: Place, path: str) -> str:
    return f"line {place.line}" if place.path == path else str(place)

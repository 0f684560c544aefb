"""Conformance in words, and counterexamples as runs."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from spanproof.drawing.tables import table
from spanproof.errors import suggestion
from spanproof.findings.durations import plural, unread
from spanproof.findings.lists import join_all
from spanproof.findings.printable import printable
from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.conformance.components import among
from spanproof.topics.processes.conformance.coverage import coverage
from spanproof.topics.processes.conformance.outcomes import Edit, Question
from spanproof.topics.processes.conformance.results import THE_END, Event, Judged
from spanproof.topics.processes.conformance.specification import Specification
from spanproof.topics.processes.conformance.summary import Group, Summary
from spanproof.topics.processes.lts.labels import TICK
from spanproof.topics.processes.lts.runs import Party, Run, Step

_QUESTIONS: Final = {
    "exists": "some schedule is allowed",
    "forall": "every schedule is allowed",
    "projection": "each component allows its own events",
}
_LISTED: Final = 8
_SHOWN: Final = 5  # events before a refused one
_LINE_MAX: Final = 500


def report(summary: Summary, top: int) -> str:
    """The first `top` groups of findings, or the run of a single trace; then the totals."""
    groups = [g for g in summary.groups if summary.n_traces == 1 or remarkable(g.first)]
    blocks = [finding(group, summary.question) for group in groups[:top]]
    if 0 < top < len(groups):
        blocks.append(f"{plural(len(groups) - top, 'more finding')}; raise --top to show more\n\n")
    return "".join(blocks) + _joined(_totals(summary))


def remarkable(judged: Judged) -> bool:
    return judged.outcome.forall is not Verdict.HOLDS


def finding(group: Group, question: Question) -> str:
    return _joined(_finding(group, question)) + "\n"


def _finding(group: Group, question: Question) -> Iterator[str]:
    judged, outcome = group.first, group.first.outcome
    verdict = outcome.verdict(question)
    word = "warning" if verdict is Verdict.HOLDS and remarkable(judged) else verdict.word
    traces = plural(group.size, "trace") if group.size > 1 else f"trace {judged.case.id}"
    yield f"{word}: {traces}: {_sentence(judged)}"
    if group.size > 1:
        yield f"  shown for {judged.case.id}; also in {_listed(group.ids[1:], group.size - 1)}"
    if judged.refused or not remarkable(judged):
        yield from _schedule(judged)
    if judged.refused:
        yield from _explanation(judged)


def _sentence(judged: Judged) -> str:
    outcome, name = judged.outcome, judged.spec.name
    if not remarkable(judged):
        return f"{name} allows every schedule of its {plural(judged.n_events, 'event')}"
    if not judged.refused:
        return "forall is unknown: " * (outcome.exists is Verdict.HOLDS) + outcome.reason
    events = list(dict.fromkeys(event.event for event in judged.refused))
    what = "the trace to end" if events == [TICK] else _listed(events)
    n_allowed = judged.n_before + len(judged.prefix)
    when = f"after {plural(n_allowed, 'event')}" if n_allowed else "at the start"
    if judged.prefix:
        when = f"after {judged.event(judged.prefix[-1]).event}"
    race = outcome.forbidden or (outcome.exists is Verdict.HOLDS and not outcome.repair)
    if race:
        return f"race: the recorded order permits {what} {when}, but {name} does not"
    return f"{name} does not allow {what} {when}"


def _schedule(judged: Judged) -> Iterator[str]:
    """The last allowed events with their numbers, then the refused ones."""
    prefix = judged.prefix
    first = max(len(prefix) - (_SHOWN if judged.refused else 8 * _SHOWN), 0)
    rows = [(f"{k:,}", judged.event(e)) for k, e in enumerate(prefix[first:], first + 1)]
    rows += [("refused", event) for event in judged.refused[:_LISTED]]
    cells = [(f"{mark:>7}", printable(event.event), _where(event)) for mark, event in rows]
    yield from table(cells, "><")


def _where(event: Event) -> str:
    if event == THE_END:
        return "the end of the trace"
    return f"{' · '.join(filter(None, (event.process, printable(event.span))))} ({event.id})"


def _explanation(judged: Judged) -> Iterator[str]:
    outcome, spec = judged.outcome, judged.spec
    yield f"  offered instead: {_listed(outcome.offered) or 'nothing'}"
    if outcome.refusing:
        yield f"  refused by: {_listed(outcome.refusing)}"
    if repair := outcome.repair:
        edits = _listed([_edit(judged, edit) for edit in repair.edits])
        yield f"  {'minimal repair' if repair.minimal else 'possible repair'}: {edits}"
    elif outcome.exists is Verdict.VIOLATED and not judged.forgotten:
        yield "  note: no repair was found within the bounds"
    if not outcome.optimal:
        better = "a shorter one may fail" if outcome.forbidden else "another one may get further"
        yield f"  note: not every schedule was tried; {better}"
    if outcome.reason:
        yield f"  note: {outcome.reason}"
    for event in judged.refused[:_LISTED]:
        if spec.components and event.event not in spec.alphabet and event != THE_END:
            hint = suggestion(event.event, sorted(spec.alphabet), "check the name and its data")
            yield f"  help: {spec.name} never performs {event.event}; {hint}"


def _edit(judged: Judged, edit: Edit) -> str:
    if edit.at is None:
        return f"insert {edit.event} at the start"
    at = judged.event(edit.at)
    action = "skip" if edit.action == "skip" else f"insert {edit.event} after"
    return f"{action} {at.event} ({at.id})"


def _totals(summary: Summary) -> Iterator[str]:
    yield from (f"note: {note}" for note in notes(summary))
    if not summary.n_traces:
        yield "unknown: the input has no events to check"
        if summary.span_names:
            names = _listed(summary.span_names)
            yield f"  help: map spans to events with --map; the span names include {names}"
        return
    for question, counts in summary.counts.items():
        if question != "projection" or any(len(spec.components) > 1 for spec in summary.specs):
            tally = ", ".join(f"{counts[v]:,} {v.word}" for v in Verdict if counts[v])
            yield f"{question} ({_QUESTIONS[question]}): {tally}"
    for spec in summary.specs:
        yield from _coverage(spec)
    n_passed = summary.counts[summary.question][Verdict.HOLDS]
    traces, events = plural(summary.n_traces, "trace"), plural(summary.n_events, "event")
    word = summary.verdict.word
    yield f"{word}: {summary.question} holds for {n_passed:,} of {traces}, {events}"


def notes(summary: Summary) -> Iterator[str]:
    """What of the input, the map and the specification was not used."""
    if idle := [name for name, n_events in summary.rules.items() if not n_events]:
        yield f"{plural(len(idle), 'rule')} of the map matched nothing: {_listed(idle)}"
    if summary.unmapped and summary.n_traces:
        rarest = sorted(summary.unmapped.items(), key=lambda each: (each[1], each[0]))
        names = [f"{name} ({n:,})" for name, n in rarest]  # a damaged name is rare
        lacking = "rule of the map" if summary.rules else "channel of the specification"
        yield f"{plural(summary.n_unmapped, 'span')} matched no {lacking}: {_listed(names)}"
    for place, n in (+summary.lacking).items():
        if place in summary.absent:
            yield f"no event has {place}, so the check cannot pass; correct the map"
        else:
            yield f"{plural(n, 'event')} without {place}"
    for place, n in (+summary.defaulted).items():
        yield f"{plural(n, 'event')} without {place} used the default value"
    yield from summary.ignored
    for spec in summary.specs:
        yield from spec.notes
        for pattern in spec.observation.hidden + spec.observation.lossy:
            if spec.components and not any(among(event, [pattern]) for event in spec.alphabet):
                yield f"{spec.name} has no event that matches {pattern} (in `hidden` or `lossy`)"
    if summary.n_skipped:
        yield f"skipped {plural(summary.n_skipped, 'trace')} without events"
    if summary.n_unread:
        yield unread(summary.n_unread)


def _coverage(spec: Specification) -> Iterator[str]:
    if (found := coverage(spec)).taken:
        total = plural(found.transitions, "transition") + " explored" * (not found.whole)
        unseen = f"; never seen: {_listed(found.unseen)}" if found.unseen else ""
        yield f"coverage of {spec.title}: {found.taken:,} of {total}{unseen}"


def _listed(items: Sequence[object], n_all: int = 0) -> str:
    shown = [*map(str, items[:_LISTED])]
    n_more = (n_all or len(items)) - len(shown)
    return join_all([*shown, f"{n_more:,} more"]) if n_more else ", ".join(shown)


def _joined(lines: Iterator[str]) -> str:
    return "".join(f"{printable(line, _LINE_MAX)}\n" for line in lines)


def run_of(judged: Judged) -> Run:
    """The evidence, each event as a communication of its process with the specification."""
    name = judged.spec.name
    events = [*map(judged.event, judged.prefix), *judged.refused[:1]]
    steps = tuple(
        Step(event, tuple(Party(each, event) for each in dict.fromkeys((process, name))))
        for _, event, process, _ in events
        if event != TICK
    )
    offered = _listed(judged.outcome.offered) or "nothing"
    fault = f"{_sentence(judged)}; offered instead: {offered}" if judged.refused else ""
    return Run(f"{judged.case.id} against {name}", steps, fault)

"""The report as text: for a person at a terminal, and the same, plain, for a pipe.

On a terminal lines wrap and verdicts have colours; elsewhere every line is one line and has
none, whatever the width, so that the output can be compared and searched. `NO_COLOR` is
honoured. Text from the trace is data: no markup, no escape and no line break in it is obeyed.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from spanproof.drawing.styles import SEVERITY_STYLE, VERDICT_STYLE
from spanproof.findings import Harm, Severity, Verdict
from spanproof.findings.durations import count, duration, plural
from spanproof.findings.faults import NamedFinding
from spanproof.findings.printable import label, printable, words
from spanproof.findings.spans import SpanLine
from spanproof.report.groups import (
    Group,
    choose_shown,
    count_minor,
    describe_leadership,
    find_common_advice,
    find_own_advice,
    first_line,
    groups,
    heading,
    met,
    name_later_codes,
    partly_checked,
    symptoms,
)
from spanproof.report.model import CheckResult, Report
from spanproof.report.pages import write_explain_command
from spanproof.report.results import counted
from spanproof.report.source_lines import describe_location

if TYPE_CHECKING:  # a report is rendered without NumPy
    from rich.console import Console

    from spanproof.recording.inputs import Input

_SPANS_MAX: Final = 8  # named per finding; a cycle may have thousands
_TRACES_MAX: Final = 4  # likewise
_MESSAGE_MAX: Final = 1000
_SERIES_MAX: Final = 5  # lines of details of a finding that joins several series
_SHOWN_MAX: Final = 4  # faults of one code


class Line:
    """Parts of text, each bare or with its style. Only a terminal needs rich to show them."""

    def __init__(self, indent: int, *parts: str | tuple[str, str]) -> None:
        self.indent, self.parts = indent, parts

    @property
    def plain(self) -> str:
        words = "".join(part if isinstance(part, str) else part[0] for part in self.parts)
        return (" " * self.indent + words).rstrip()


def render(
    report: Report,
    *,
    width: int = 100,
    colour: bool = False,
    every: bool = False,
    verbose: bool = False,
) -> str:
    """The report as text; with `colour`, as a terminal of that width would show it."""
    if not colour:
        return "".join(f"{line.plain}\n" for line in _lines(report, every=every, verbose=verbose))
    from spanproof.drawing.characters import captured

    show = partial(print_report, report, every=every, verbose=verbose)
    return captured(show, width=width, colour=colour)


def print_report(
    report: Report, console: Console, *, every: bool = False, verbose: bool = False
) -> None:
    """Write the report to a console; wrapped to its width only where it is a terminal.

    A paragraph for each cause; `every`: each finding that the report holds, with its spans;
    `verbose`: the inputs, what each check covered, and the figures as well.
    """
    from rich.text import Text

    for line in _lines(report, every=every, verbose=verbose):
        parts = [Text.assemble(*line.parts)]
        if console.is_terminal and console.width - line.indent > 20:
            parts = list(parts[0].wrap(console, console.width - line.indent)) or parts
        for part in parts:
            part.rstrip()
            whole = Text.assemble(" " * line.indent, part) if part.plain else part
            console.print(whole, soft_wrap=True, markup=False, highlight=False, emoji=False)


def _lines(report: Report, *, every: bool, verbose: bool) -> Iterator[Line]:
    lead, rest = first_line(report)
    warning = "bold " + SEVERITY_STYLE[Severity.WARNING]
    yield Line(0, (lead, warning if symptoms(report) else VERDICT_STYLE[report.verdict]), rest)
    if most_time := report.most_time():
        yield Line(0, f"most time: {most_time}; details: spanproof critical-path FILE")
    yield from _list_leadership(report)
    shown = groups(report) if every else choose_shown(report, _SHOWN_MAX)
    read = (_input(one) if verbose else _unread(one) for one in report.inputs)
    blocks = [
        [line for lines in read for line in lines],
        *(_listing(group) if every else _paragraph(group, verbose=verbose) for group in shown),
        _coverage(report) if verbose else (),
    ]
    n_blocks = 0
    for block in filter(None, map(list, blocks)):
        n_blocks += 1
        yield from (Line(0), *block)
    if n_blocks:
        yield Line(0)
    yield from _foot(report, shown, every=every, verbose=verbose)


def _list_leadership(report: Report) -> Iterator[Line]:
    for sentence in describe_leadership(report):
        yield Line(0, f"leadership: {printable(sentence, _MESSAGE_MAX)}")


def _head(group: Group, said: str) -> Line:
    colour = Severity.ERROR if group.harm is Harm.FAILURE else group.severity
    severity = (group.severity.label, "bold " + SEVERITY_STYLE[colour])
    return Line(
        0, severity, (f" {printable(group.code)}", "bold"), f": {printable(said, _MESSAGE_MAX)}"
    )


def _help(todo: str, indent: int = 2) -> Iterator[Line]:
    if todo:
        yield Line(indent, ("help: ", "bold"), printable(todo, _MESSAGE_MAX))


def _paragraph(group: Group, *, verbose: bool) -> Iterator[Line]:
    """The cause, one example, how sure it is, and what to do."""
    said, kinds = heading(group), [(one.example, len(one.own)) for one in group.faults]
    yield _head(group, said)
    first = group.findings[0] if group.findings else None
    led = first is not None and said == first.message  # by its first finding, not by a number
    shown = kinds[
        : 1 if first and "cone" in first.clues else min(group.n_shown, _SHOWN_MAX - 1 + led)
    ]
    exact = not group.n_left_out
    for nth, (told, n) in enumerate(shown):
        like = f" (and {n - 1:,} like it)" if n > 1 and exact else ""
        if nth or not led:
            yield Line(2, "also: " * led + printable(told.message, _MESSAGE_MAX) + like)
        if nth:
            yield from _locate(told, 4, [told.message])
        else:
            indent = 2 if led else 4
            details = told.details or _meaning(group, told)
            if told.series and len(details) > _SERIES_MAX:
                n_more = len(details) - _SERIES_MAX + 1
                details = (*details[: _SERIES_MAX - 1], f"… and {n_more:,} more: --all lists them")
            yield from _locate(told, indent, [told.message, *details])
            yield from (Line(indent, printable(one, _MESSAGE_MAX)) for one in details)
            if verbose or group.severity > Severity.NOTE or not group.about.cause:  # else harmless
                yield from _where(told, indent, like * led, spans=verbose)
        yield from _help(find_own_advice(group, told), 2 if led and not nth else 4)
    if more := group.n - sum(n if exact else 1 for _told, n in shown):
        yield Line(2, f"… {more:,} more: --all lists them")
    if verbose and group.about.why:
        yield Line(2, group.about.why)
    yield from _help(find_common_advice(group))


def _locate(finding: NamedFinding, indent: int, sentences: list[str]) -> Iterator[Line]:
    if location := describe_location(finding, sentences):
        yield Line(indent, "at ", (printable(location, _MESSAGE_MAX), "bold"))


def _meaning(group: Group, told: NamedFinding) -> tuple[str, ...]:
    """What the code stands for, where the message names only the instance."""
    title = group.about.title
    if group.about.many or told.subject or "cone" in told.clues:
        return ()
    return (f"{title[:1].upper()}{title[1:]}.",)


def _listing(group: Group) -> Iterator[Line]:
    """Every finding of a group, with its spans."""
    title = counted(group.about, group.n)
    yield _head(
        group, f"{title}, explained by {group.explained_by}" if group.explained_by else title
    )
    for told in group.findings:
        yield Line(2, ("- ", SEVERITY_STYLE[group.severity]), printable(told.message, _MESSAGE_MAX))
        yield from _locate(told, 4, [told.message, *told.details])
        yield from (Line(4, printable(one, _MESSAGE_MAX)) for one in told.details)
        yield from _where(told, 4, "", spans=True)
        yield from _help(find_own_advice(group, told), 4)
    if group.n_left_out:
        yield Line(2, f"… {group.n_left_out:,} more")
    if not group.explained_by:
        yield from _help(find_common_advice(group))


def _coverage(report: Report) -> Iterator[Line]:
    if report.normalisation:
        yield Line(0, ("normalised", "bold"))
        for rule, n in report.normalisation.items():
            yield Line(2, f"{printable(label(rule))}: {plural(n, 'span')}")
    yield Line(0, ("checks", "bold"))
    covered: dict[str, Any] = {}
    for result in report.checks:
        yield from _check(result, covered)
        covered = met(result)
    if report.figures:
        yield Line(0, ("figures", "bold"))
        for name, value in report.figures.items():
            yield Line(2, f"{printable(name)}: {words(value, name)}")


def list_caveats(report: Report) -> list[str]:
    """A line for each thing that was not decided, not read, assumed or left out on request."""
    unread = (" ".join(line.plain.strip() for line in _unread(one)) for one in report.inputs)
    unknown = (line.plain for line in _list_unknown(report))
    others = (line.plain for line in (*_list_limits(report), *_list_remarks(report)))
    return [*unknown, *filter(None, unread), *others]


def name_passed(report: Report, shown: list[Group]) -> str:
    """ "passed: causality, skew", or "" if no check did."""
    # `status` reports the application's errors, and has nothing to pass; nor has a check that
    # found symptoms, or that could not use every span.
    silent = {"status", *(g.code.partition(".")[0] for g in groups(report) if g.is_symptom)}
    silent |= set(partly_checked(report)[0])
    passed = [
        r.check for r in report.checks if r.verdict is Verdict.HOLDS and r.check not in silent
    ]
    word = "checked" if report.verdict is Verdict.HOLDS and not shown else "passed"
    return f"{word}: {', '.join(map(printable, passed))}" if passed else ""


def _foot(report: Report, shown: list[Group], *, every: bool, verbose: bool) -> Iterator[Line]:
    """What stayed undecided and why, what was left out on request, what passed."""
    yield from _list_remarks(report)
    yield from () if verbose else _list_unknown(report)
    yield from _list_limits(report)
    if not every and (minor := count_minor(report)):
        yield Line(0, (f"{minor}: --all lists them", "dim"))
    command = write_explain_command(report, [group.code for group in shown])
    parts = ("" if verbose else name_passed(report, shown), command and f"details: {command}")
    if any(parts):
        yield Line(0, "; ".join(filter(None, parts)))


def _list_remarks(report: Report) -> Iterator[Line]:
    for remark in (remark for one in report.inputs for remark in one.remarks):
        yield Line(0, f"note: {printable(remark, _MESSAGE_MAX)}")


def _list_unknown(report: Report) -> Iterator[Line]:
    reasons: dict[str, list[str]] = {}
    for result in report.checks:
        if result.verdict is Verdict.UNKNOWN:
            reasons.setdefault(result.reason, []).append(printable(result.check))
    for reason, checks in reasons.items():
        unknown = ("unknown", VERDICT_STYLE[Verdict.UNKNOWN])
        yield Line(0, unknown, f": {', '.join(checks)}: {printable(reason, _MESSAGE_MAX)}")


def _list_limits(report: Report) -> Iterator[Line]:
    for result in report.checks:
        for assumed in result.assumed:
            yield Line(0, f"assumed: {result.check}: {printable(assumed, _MESSAGE_MAX)}")
    for why, counts in (("ignored", report.ignored), ("in the baseline", report.known)):
        if counts:
            yield Line(
                0, f"{why}: " + ", ".join(f"{n:,} {printable(c)}" for c, n in counts.items())
            )
    if later := name_later_codes(report):
        yield Line(0, f"newer than the baseline, so not failing until you write it again: {later}")
        yield Line(0, "to renew the baseline, run this command with --write-baseline FILE")
    partial_checks, why_partial = partly_checked(report)
    if partial_checks:
        yield Line(0, f"partly checked: {', '.join(partial_checks)}: {why_partial}")


def _unread(read: Input) -> Iterator[Line]:
    """An input, if some of it was not checked."""
    if read.left_out or not read.format:
        yield from _input(read)
        return
    if read.notes:
        from spanproof.findings.skipped import describe_skipped

        for sentence in describe_skipped(read.notes, read.signals):
            yield Line(0, (printable(read.path), "bold"), f": {sentence}")


def _input(read: Input) -> Iterator[Line]:
    if not read.format:
        why = ": not read" if read.left_out else ": skipped: not a trace"
        yield Line(0, (printable(read.path), "bold"), why)
        yield from _left_out(read)
        return
    written = read.format + (f", {read.compression}" if read.compression else "")
    sizes = [plural(read.bytes, "byte")]
    if read.spans or not read.signals.keys() & {"events", "consensus_events", "lines"}:
        sizes += [plural(read.spans, "span"), plural(read.traces, "trace")]
    if read.spans and "services" in read.facts:
        sizes.append(plural(int(read.facts["services"]), "service"))
    sizes += [f"{count(n)} {printable(label(name))}" for name, n in read.signals.items()]
    path = (printable(read.path), "bold")
    yield Line(0, path, f": {written}; {', '.join(sizes)}")
    for note, n in read.notes.items():
        yield Line(2, f"note: {printable(label(note))}" + (f", {n:,} times" if n > 1 else ""))
    yield from _left_out(read)


def _left_out(read: Input) -> Iterator[Line]:
    for sentence in read.left_out:
        yield Line(2, ("left out: ", "yellow"), printable(sentence, _MESSAGE_MAX))


def inputs(read: Iterable[Input]) -> str:
    """The text of `spanproof info`: each input, with a line for each counter that is not 0."""
    lines = []
    for one in read:
        lines += [line.plain for line in _input(one)]
        if not one.format:
            continue
        facts = {name: value for name, value in one.facts.items() if value != 0}
        width = max(map(len, facts), default=0)
        for name, value in facts.items():
            lines.append(
                f"  {name:<{width}}  {words(value) if type(value) is list else count(value)}"
            )
    return "\n".join(lines) + "\n"


def _where(told: NamedFinding, indent: int, more: str, *, spans: bool) -> Iterator[Line]:
    """Its trace and file, and its spans: a line each, or their first id."""
    place = _traces(told) if told.spans else ""
    if told.spans and not spans:
        place = f"trace {printable(told.trace_id)}, span {printable(told.spans[0].span_id)}"
    source = told.clues.get("input")
    if isinstance(source, str):
        place += f" in {printable(source)}"
    if told.rate and told.rate.n_requests > 1:
        place = f"in {told.rate}; {place}"
    if place := (place + more).strip():
        yield Line(indent, (place, "dim"))
    if frontier := told.clues.get("cone_frontier"):
        ends = ", ".join(
            f"node {printable(node)} up to line {at}"
            for node, at in list(frontier.items())[:_SPANS_MAX]
        )
        size = plural(told.clues["cone_events"], "span" if told.spans else "line")
        yield Line(indent, (f"causal cone: {size}" + ("" if told.spans else f"; {ends}"), "dim"))
    for span in told.spans[:_SPANS_MAX] if spans else ():
        yield _span(span)
    if spans and len(told.spans) > _SPANS_MAX:
        yield Line(4, f"… and {plural(len(told.spans) - _SPANS_MAX, 'span')} more")


def _traces(told: NamedFinding) -> str:
    """The trace of the first span; all of them where constraints join spans of several."""
    joined = told.clues.get("constraints") or ()
    named = [told.trace_id, *(str(c.get("trace_id", told.trace_id)) for c in joined)]
    ids = [printable(trace) for trace in dict.fromkeys(named)]
    shown = ids if len(ids) <= _TRACES_MAX else [*ids[:_TRACES_MAX], "…"]
    return f"{'trace' if len(ids) == 1 else 'traces'} {', '.join(shown)}"


def _span(span: SpanLine) -> Line:
    facts = [span.kind] if span.kind else []
    if span.start_ns is None:
        facts.append("no start")
    elif span.duration_ns is None:
        facts.append("no duration")
    if span.duration_ns is not None:
        facts.append(duration(span.duration_ns))
    named = f"{printable(span.service) or '(no service)'} · {printable(span.name)}"
    return Line(4, named, (f"  {printable(span.span_id)}  {', '.join(facts)}", "dim"))


def _check(result: CheckResult, told: dict[str, Any]) -> Iterator[Line]:
    verdict = (f"{result.verdict.word} ", VERDICT_STYLE[result.verdict])
    reason = f": {printable(result.reason, _MESSAGE_MAX)}" if result.reason else ""
    yield Line(2, verdict, (printable(result.check), "bold"), reason)
    if (covered := met(result)) and covered != told:  # else it stands above
        yield Line(4, (f"covered: {words(covered)}", "dim"))

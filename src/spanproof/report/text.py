"""The report as text: for a person at a terminal, and the same, plain, for a pipe.

On a terminal lines wrap and verdicts have colours; elsewhere every line is one line and has
none, whatever the width, so that the output can be compared and searched. `NO_COLOR` is
honoured. Text from the trace is data: no markup, no escape and no line break in it is obeyed.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any, Final

from spanproof.drawing.span_line import SpanLine
from spanproof.drawing.styles import SEVERITY_STYLE, VERDICT_STYLE
from spanproof.findings.durations import count, duration, plural
from spanproof.findings.printable import label, printable, words
from spanproof.report.groups import Group, groups, headline, judged_by, met
from spanproof.report.model import CheckResult, NamedFinding, Report

if TYPE_CHECKING:  # a report is rendered without NumPy
    from rich.console import Console

    from spanproof.recording.inputs import Input

_SPANS_MAX: Final = 8  # named per finding; a cycle may have thousands
_TRACES_MAX: Final = 4  # likewise
_MESSAGE_MAX: Final = 1000
_FINDINGS_MAX: Final = 10


class Line:
    """Parts of text, each bare or with its style. Only a terminal needs rich to show them."""

    def __init__(self, indent: int, *parts: str | tuple[str, str]) -> None:
        self.indent, self.parts = indent, parts

    @property
    def plain(self) -> str:
        words = "".join(part if isinstance(part, str) else part[0] for part in self.parts)
        return (" " * self.indent + words).rstrip()


def render(report: Report, *, width: int = 100, colour: bool = False, every: bool = False) -> str:
    """The report as text; with `colour`, as a terminal of that width would show it."""
    if not colour:
        return "".join(f"{line.plain}\n" for line in _lines(report, every=every))
    from spanproof.drawing.characters import captured

    return captured(
        lambda console: print_report(report, console, every=every), width=width, colour=colour
    )


def print_report(report: Report, console: Console, *, every: bool = False) -> None:
    """Write the report to a console; wrapped to its width only where it is a terminal.

    Of each code the first ten findings; `every`: all that the report holds.
    """
    from rich.text import Text

    for line in _lines(report, every=every):
        parts = [Text.assemble(*line.parts)]
        if console.is_terminal and console.width - line.indent > 20:
            parts = list(parts[0].wrap(console, console.width - line.indent)) or parts
        for part in parts:
            part.rstrip()
            whole = Text.assemble(" " * line.indent, part) if part.plain else part
            console.print(whole, soft_wrap=True, markup=False, highlight=False, emoji=False)


def _lines(report: Report, *, every: bool) -> Iterator[Line]:
    verdict = (report.verdict.value, VERDICT_STYLE[report.verdict])
    yield Line(0, verdict, f": {headline(report)}")
    yield Line(0)
    for read in report.inputs:
        yield from _input(read)
    judged = judged_by(report)
    for group in groups(report):
        yield Line(0)
        yield from _group(group, None if every else _most(group), judged)
    yield Line(0)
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
    codes = [group.code for group in groups(report)]
    if codes:
        yield Line(0)
        command = f"spanproof explain {printable(codes[0])}"
        yield Line(0, (command, "bold"), _hint(codes))


def _most(group: Group) -> int:
    """Once a property of a protocol is broken, its later findings are mostly consequences."""
    return 1 if group.findings and "cone" in group.findings[0].evidence else _FINDINGS_MAX


def _hint(codes: list[str]) -> str:
    others = f" (and so for the {len(codes) - 1} other codes)" if len(codes) > 2 else ""
    if len(codes) == 2:
        others = f" (or {printable(codes[1])})"
    return f"{others} says what it means, how sure it is, and what to do"


def _input(read: Input) -> Iterator[Line]:
    if not read.format:
        why = ": not read" if read.left_out else ": passed over, not a trace"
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
    """What `spanproof info` says: each input with every fact, a line each."""
    lines = []
    for one in read:
        lines += [line.plain for line in _input(one)]
        if not one.format:
            continue
        width = max(len(name) for name in one.facts)
        for name, value in one.facts.items():
            lines.append(
                f"  {name:<{width}}  {words(value) if type(value) is list else count(value)}"
            )
    return "\n".join(lines) + "\n"


def _group(group: Group, most: int | None, judged: dict[int, str]) -> Iterator[Line]:
    style = SEVERITY_STYLE[group.severity]
    severity = (group.severity.label, "bold " + style)
    code = (f" {printable(group.code)}", "bold")
    times = "once" if group.n == 1 else f"{group.n:,} times"
    yield Line(0, severity, code, f": {group.about.title}, {times}")
    if group.about.why:
        yield Line(2, group.about.why)
        yield Line(2, ("what to do: ", "bold"), group.about.todo)
    listed = group.findings[:most]
    elsewhere = Counter(judged[id(told)] for told in listed if id(told) in judged)
    for told in listed:
        if id(told) not in judged:
            yield from _finding(told, style)
    for other, n in elsewhere.items():
        yield Line(2, ("- ", style), f"{n:,} that {printable(other)} tells of")
    if group.n > len(listed):
        yield Line(2, f"… {group.n - len(listed):,} more: --all shows them")


def _finding(told: NamedFinding, style: str) -> Iterator[Line]:
    yield Line(2, ("- ", style), printable(told.message, _MESSAGE_MAX))
    place = _traces(told) if told.spans else ""
    source = told.evidence.get("input")
    if isinstance(source, str):
        place += f" in {printable(source)}"
    if place:
        yield Line(4, (place.strip(), "dim"))
    if frontier := told.evidence.get("cone_frontier"):
        ends = ", ".join(
            f"node {printable(node)} up to {at}" for node, at in list(frontier.items())[:_SPANS_MAX]
        )
        size = plural(told.evidence["cone_events"], "span" if told.spans else "line")
        yield Line(4, (f"causal cone: {size}" + ("" if told.spans else f"; {ends}"), "dim"))
    for span in told.spans[:_SPANS_MAX]:
        yield _span(span)
    if len(told.spans) > _SPANS_MAX:
        yield Line(4, f"… and {plural(len(told.spans) - _SPANS_MAX, 'span')} more")


def _traces(told: NamedFinding) -> str:
    """The trace of the first span; all of them where constraints join spans of several."""
    joined = told.evidence.get("constraints") or ()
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
    verdict = (f"{result.verdict.value} ", VERDICT_STYLE[result.verdict])
    reason = f": {printable(result.reason, _MESSAGE_MAX)}" if result.reason else ""
    yield Line(2, verdict, (printable(result.check), "bold"), reason)
    if (covered := met(result)) and covered != told:  # else it stands above
        yield Line(4, (f"covered: {words(covered)}", "dim"))

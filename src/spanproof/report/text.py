"""The report as text: for a person at a terminal, and the same, plain, for a pipe.

On a terminal lines wrap and verdicts have colours; elsewhere every line is one line and has
none, whatever the width, so that the output can be compared and searched. `NO_COLOR` is
honoured. Text from the trace is data: no markup, no escape and no line break in it is obeyed.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from spanproof.drawing.styles import SEVERITY_STYLE, VERDICT_STYLE
from spanproof.drawing.tables import table
from spanproof.findings import Severity, Verdict
from spanproof.findings.durations import count, plural
from spanproof.findings.printable import label, printable, words
from spanproof.report.groups import (
    Group,
    choose_shown,
    count_minor,
    describe_leadership,
    describe_races_tried,
    first_line,
    groups,
    met,
    name_later_codes,
    symptoms,
)
from spanproof.report.model import CheckResult, Report
from spanproof.report.pages import write_explain_command
from spanproof.report.paragraphs import MESSAGE_MAX, Line, list_findings, write_paragraphs
from spanproof.report.unchecked import explain_unknown, partly_checked

if TYPE_CHECKING:  # a report is rendered without NumPy
    from rich.console import Console
    from rich.text import Text

    from spanproof.recording.inputs import Input

_SHOWN_MAX: Final = 3  # faults of one code, in full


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
    print_lines(_lines(report, every=every, verbose=verbose), console)


def print_lines(lines: Iterable[Line], console: Console) -> None:
    """On a terminal, they are wrapped to its width."""
    from rich.text import Text

    for line in lines:
        parts = [Text.assemble(*(console.is_terminal and line.for_terminal) or line.parts)]
        if console.is_terminal and console.width - line.indent > 20:
            parts = _fit_line(parts[0], line, console)
        for part in parts:
            part.rstrip()
            whole = Text.assemble(" " * line.indent, part) if part.plain else part
            console.print(whole, soft_wrap=True, markup=False, highlight=False, emoji=False)


def _fit_line(text: Text, line: Line, console: Console) -> list[Text]:
    room = console.width - line.indent
    if text.cell_len <= room:
        return [text]
    body, room = text[line.hanging :], room - line.hanging
    # A chain of calls that is longer than a line breaks before a dot, and not within a name.
    chains = re.finditer(rf"\S{{{room + 1},}}", body.plain)
    dots = [body.plain.rfind(").", one.start(), one.start() + room) + 1 for one in chains]
    pieces = body.divide([*filter(None, dots)])
    first, *rest = (part for piece in pieces for part in piece.wrap(console, room))
    for part in rest:
        part.pad_left(line.hanging)
    return [text[: line.hanging + len(first)], *rest]


def _lines(report: Report, *, every: bool, verbose: bool) -> Iterator[Line]:
    lead, rest = first_line(report)
    warning = "bold " + SEVERITY_STYLE[Severity.WARNING]
    yield Line(0, (lead, warning if symptoms(report) else VERDICT_STYLE[report.verdict]), rest)
    if most_time := report.most_time():
        yield Line(0, f"most time: {most_time}; details: spanproof critical-path FILE")
    yield from list_body(report, every=every, verbose=verbose)
    if not every and (minor := count_minor(report)):
        yield Line(0, (f"{minor}: --all lists them", "dim"))
    shown = groups(report) if every else choose_shown(report, _SHOWN_MAX)
    command = write_explain_command(report, [group.code for group in shown])
    parts = ("" if verbose else name_passed(report, shown), command and f"details: {command}")
    if any(parts):
        yield Line(0, "; ".join(filter(None, parts)))


def list_body(
    report: Report, *, every: bool, verbose: bool, n_shown: int = _SHOWN_MAX
) -> Iterator[Line]:
    """The findings, and what they do not cover."""
    yield from _list_leadership(report)
    shown = groups(report) if every else choose_shown(report, n_shown)
    read = (_input(one) if verbose else _unread(one) for one in report.inputs)
    blocks = [
        [line for lines in read for line in lines],
        *(
            list_findings(group) if every else write_paragraphs(group, verbose=verbose)
            for group in shown
        ),
        _coverage(report) if verbose else (),
    ]
    n_blocks = 0
    for block in filter(None, map(list, blocks)):
        n_blocks += 1
        yield from (Line(0), *block)
    if n_blocks:
        yield Line(0)
    yield from _foot(report, verbose=verbose)


def _list_leadership(report: Report) -> Iterator[Line]:
    for sentence in describe_leadership(report):
        yield Line(0, f"leadership: {printable(sentence, MESSAGE_MAX)}")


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
    word = "passed" if shown else "checked"
    word = word if report.verdict is Verdict.HOLDS else "no failure in"
    return f"{word}: {', '.join(map(printable, passed))}" if passed else ""


def _foot(report: Report, *, verbose: bool) -> Iterator[Line]:
    """What stayed undecided and why, and what was left out on request."""
    yield from _list_remarks(report)
    yield from () if verbose else _list_unknown(report, told=explain_unknown(report))
    yield from _list_limits(report)


def _list_remarks(report: Report) -> Iterator[Line]:
    for remark in (remark for one in report.inputs for remark in one.remarks):
        yield Line(0, f"note: {printable(remark, MESSAGE_MAX)}")


def _list_unknown(report: Report, *, told: str = "") -> Iterator[Line]:
    """Without the reason that the first line has `told`."""
    reasons: dict[str, list[str]] = {}
    for result in report.checks:
        is_untold = result.verdict is Verdict.UNKNOWN and result.reason != told
        own = [result.reason] if is_untold else []
        if result.check == "replay":  # each reason is about other routes, even beside a race
            own = [result.lacking] if result.verdict is Verdict.VIOLATED else own
            own = [reason for joined in own for reason in joined.split("; ") if reason]
        for reason in own:
            reasons.setdefault(reason, []).append(printable(result.check))
    for reason, checks in reasons.items():
        unknown = ("unknown", VERDICT_STYLE[Verdict.UNKNOWN])
        yield Line(0, unknown, f": {', '.join(checks)}: {printable(reason, MESSAGE_MAX)}")


def _list_limits(report: Report) -> Iterator[Line]:
    if tried := describe_races_tried(report):
        yield Line(0, f"raced: {tried}")
    for result in report.checks:
        for assumed in result.assumed:
            yield Line(0, f"assumed: {result.check}: {printable(assumed, MESSAGE_MAX)}")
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
        yield Line(2, ("left out: ", "yellow"), printable(sentence, MESSAGE_MAX))


def inputs(read: Iterable[Input]) -> str:
    """The text of `spanproof info`: each input, with a line for each counter that is not 0."""
    lines = []
    for one in read:
        lines += [line.plain for line in _input(one)]
        if not one.format:
            continue
        facts = {name: value for name, value in one.facts.items() if value != 0}
        values = (words(value) if type(value) is list else count(value) for value in facts.values())
        lines += table([*zip(facts, values, strict=True)], "<")
    return "\n".join(lines) + "\n"


def _check(result: CheckResult, told: dict[str, Any]) -> Iterator[Line]:
    verdict = (f"{result.verdict.word} ", VERDICT_STYLE[result.verdict])
    reason = f": {printable(result.reason, MESSAGE_MAX)}" if result.reason else ""
    yield Line(2, verdict, (printable(result.check), "bold"), reason)
    if (covered := met(result)) and covered != told:  # else it stands above
        yield Line(4, (f"covered: {words(covered)}", "dim"))

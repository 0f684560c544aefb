"""The findings of the text report, as lines."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final

from spanproof.drawing.styles import SEVERITY_STYLE
from spanproof.findings import Harm, Severity
from spanproof.findings.durations import duration, plural
from spanproof.findings.faults import Fault, NamedFinding, name_flag, write_help
from spanproof.findings.fixes import LINE_MAX, list_changes
from spanproof.findings.frames import ShownFrame, drop_shown, is_step
from spanproof.findings.printable import printable
from spanproof.findings.spans import SpanLine
from spanproof.report.groups import (
    Group,
    advice,
    find_common_advice,
    find_own_advice,
    heading,
    split_faults,
)
from spanproof.report.results import counted
from spanproof.report.source_lines import describe_location, summarise

_SPANS_MAX: Final = 8  # named per finding; a cycle may have thousands
_TRACES_MAX: Final = 4  # likewise
MESSAGE_MAX: Final = 1000
_SERIES_MAX: Final = 5  # lines of details of a finding that joins several series
Part = str | tuple[str, str]


class Line:
    """Parts of text, each bare or with its style. Only a terminal needs rich to show them.

    If it is wrapped, the further lines are indented by `hanging`. `for_terminal` replaces parts
    that scripts look for.
    """

    def __init__(
        self, indent: int, *parts: Part, hanging: int = 0, for_terminal: tuple[Part, ...] = ()
    ) -> None:
        self.indent, self.parts = indent, parts
        self.hanging, self.for_terminal = hanging, for_terminal

    @property
    def plain(self) -> str:
        words = "".join(part if isinstance(part, str) else part[0] for part in self.parts)
        return (" " * self.indent + words).rstrip()


def _head(group: Group | NamedFinding, said: str) -> Line:
    """On a terminal, a failure or a finding in the user's code begins with what it is."""
    code, text = printable(group.code), f": {printable(said, MESSAGE_MAX)}"
    kind = ""
    findings = group.findings if isinstance(group, Group) else (group,)
    if group.harm is Harm.FAILURE:
        kind = "failure"
    elif isinstance(group, Group) and group.about.form:  # its heading names the kind
        kind = "race"
    elif group.about.measure and any(one.excerpts for one in findings):
        kind = group.about.noun or name_flag(code, group.about)
    style = "bold " + SEVERITY_STYLE[group.severity]
    plain = ((kind, style), text, (f" [{code}]", "dim")) if kind else ()
    return Line(0, (group.severity.label, style), (f" {code}", "bold"), text, for_terminal=plain)


def _help(todo: str, indent: int = 2) -> Iterator[Line]:
    """A line for each step."""
    for step in re.split("; (?=then )", printable(todo, MESSAGE_MAX)) if todo else ():
        yield Line(indent, ("help: ", "bold"), step)


def write_finding(finding: NamedFinding) -> Iterator[Line]:
    """The paragraph of one finding, without its spans."""
    if finding.about.form:
        yield _head(finding, summarise(finding))
        return
    yield _head(finding, finding.message)
    details = drop_shown(finding.details, finding.excerpts)
    n_shown = len(details) if any(map(is_step, details)) else _SERIES_MAX
    yield from describe_code(finding, 2, details[:n_shown])
    yield from _help(finding.advice)


def write_paragraphs(group: Group, *, verbose: bool) -> Iterator[Line]:
    """The worst faults in full, and a line for each other one, since each needs its own fix."""
    if group.about.form and group.faults and not verbose:
        yield from _list_briefly(group)
        return
    if not group.faults or heading(group) != group.findings[0].message:
        yield from _count_faults(group, verbose=verbose)
        return
    in_full, in_short = split_faults(group)
    last_advice = ""
    for nth, fault in enumerate(in_full):
        yield from [Line(0)] * bool(nth)
        yield _head(group, fault.example.message)
        yield from _explain(group, fault.example, 2, _count_alike(group, fault), verbose=verbose)
        if verbose and group.about.why and not nth:
            yield Line(2, group.about.why)
        todo = write_help(group.about, fault.example.advice)
        yield from _help(todo if todo != last_advice or fault.example.fix else "")
        yield from _quote_test(fault.example, 2)
        last_advice = todo
    yield from [Line(0)] * bool(in_full and in_short)
    for fault in in_short:
        yield _head(group, summarise(fault.example) + _count_alike(group, fault))
    yield from _count_rest(group, (*in_full, *in_short))


def _list_briefly(group: Group) -> Iterator[Line]:
    """For findings whose harm the reader has to judge, from one line each."""
    examples, title = [fault.example for fault in group.faults], counted(group.about, group.n)
    if group.about.form == "folded":
        names = dict.fromkeys(str(one.clues.get("operation") or one.place) for one in examples)
        yield _head(group, f"{title}: {', '.join(names)} (--all shows why)")
        return
    yield _head(group, title)
    yield from (Line(2, printable(summarise(one), MESSAGE_MAX), hanging=2) for one in examples)
    yield from _count_rest(group, group.faults)
    yield from _help(f"{write_help(group.about, '')} (--all shows each schedule and fix)")


def _quote_test(finding: NamedFinding, indent: int) -> Iterator[Line]:
    if test := finding.clues.get("regression_test"):
        yield Line(indent, ("test: ", "bold"), "this fails until it is fixed")
        for line in filter(None, str(test).splitlines()):
            yield Line(indent + 2, (printable(line, LINE_MAX), "dim"), hanging=8)


def _count_faults(group: Group, *, verbose: bool) -> Iterator[Line]:
    """Their number, some examples, and what to do about all."""
    yield _head(group, heading(group))
    shown = split_faults(group)[0]
    for nth, fault in enumerate(shown):
        finding = fault.example
        yield Line(2, printable(finding.message, MESSAGE_MAX) + _count_alike(group, fault))
        if nth:
            yield from describe_code(finding, 4, ())
        else:
            yield from _explain(group, finding, 4, "", verbose=verbose)
    yield from _count_rest(group, shown)
    if verbose and group.about.why:
        yield Line(2, group.about.why)
    yield from _help(advice(group))


def _count_alike(group: Group, fault: Fault) -> str:
    n_more = 0 if group.n_left_out else len(fault.own) - 1
    return f" (and {n_more:,} like it)" if n_more else ""


def _count_rest(group: Group, shown: Sequence[Fault]) -> Iterator[Line]:
    if n_more := group.n - sum(1 if group.n_left_out else len(fault.own) for fault in shown):
        yield Line(2, f"… {n_more:,} more: --all lists them")


def _explain(
    group: Group, finding: NamedFinding, indent: int, more: str, *, verbose: bool
) -> Iterator[Line]:
    """Its place, its details, and an example."""
    details = finding.details or _meaning(group, finding)
    details = tuple(drop_shown(details, finding.excerpts))
    is_long = len(details) > _SERIES_MAX and not any(map(is_step, details))
    if finding.series and not finding.fix and is_long:
        n_more = len(details) - _SERIES_MAX + 1
        details = (*details[: _SERIES_MAX - 1], f"… and {n_more:,} more: --all lists them")
    yield from describe_code(finding, indent, details)
    is_harmless = group.severity is Severity.NOTE and group.about.cause
    if verbose or not (is_harmless or finding.excerpts):  # the code says more than an id
        yield from _where(finding, indent, more, spans=verbose)


def describe_code(finding: NamedFinding, indent: int, details: Sequence[str]) -> Iterator[Line]:
    """Its lines and their callers, its fix or place, and the details that add to these."""
    frames = finding.excerpts
    width = max((len(str(frame.line)) for frame in frames), default=0)
    for frame in frames:
        yield from _quote_frame(frame, indent, width)
    if fix := finding.fix:
        place = printable(str(fix.place), MESSAGE_MAX), "bold"
        yield Line(indent, "fix at ", place, f", {printable(fix.summary, MESSAGE_MAX)}")
        for change in list_changes(fix.diff):
            yield Line(
                indent, (change, {"+": "green", "-": "red"}.get(change[0], "dim")), hanging=2
            )
    elif location := describe_location(
        finding, [finding.message, *details, *(str(frame.place) for frame in frames)]
    ):
        yield Line(indent, "at ", (printable(location, MESSAGE_MAX), "bold"))
    yield from (Line(indent, printable(one, MESSAGE_MAX)) for one in drop_shown(details, frames))


def _quote_frame(frame: ShownFrame, indent: int, width: int) -> Iterator[Line]:
    function = f" in {frame.function}" * bool(frame.function)
    if frame.is_caller:
        yield Line(indent + 2, (f"called from {frame.place}{function}", "dim"))
        return
    label = f": {frame.label}" * bool(frame.label)
    yield Line(indent, ("--> ", "blue"), (str(frame.place), "bold"), function, (label, "yellow"))
    if frame.text:
        yield Line(indent + 2, (f"{frame.line:{width}} | ", "blue"), frame.text, hanging=width + 3)


def _meaning(group: Group, finding: NamedFinding) -> tuple[str, ...]:
    """What the code stands for, where the message names only the instance."""
    title = group.about.title
    if group.about.many or finding.subject or "cone" in finding.clues:
        return ()
    return (f"{title[:1].upper()}{title[1:]}.",)


def list_findings(group: Group) -> Iterator[Line]:
    """Every finding of a group, with its spans."""
    title = counted(group.about, group.n)
    yield _head(
        group, f"{title}, explained by {group.explained_by}" if group.explained_by else title
    )
    for finding in group.findings:
        yield Line(
            2, ("- ", SEVERITY_STYLE[group.severity]), printable(finding.message, MESSAGE_MAX)
        )
        yield from describe_code(finding, 4, finding.details)
        yield from _where(finding, 4, "", spans=True)
        yield from _help(find_own_advice(group, finding), 4)
        yield from _quote_test(finding, 4)
    if group.n_left_out:
        yield Line(2, f"… {group.n_left_out:,} more")
    if not group.explained_by:
        yield from _help(find_common_advice(group))


def _where(finding: NamedFinding, indent: int, more: str, *, spans: bool) -> Iterator[Line]:
    """Its trace and file, and its spans: a line each, or their first id."""
    place = _traces(finding) if finding.spans else ""
    if finding.spans and not spans:
        place = f"trace {printable(finding.trace_id)}, span {printable(finding.spans[0].span_id)}"
    source = finding.clues.get("input")
    if isinstance(source, str):
        place += f" in {printable(source)}"
    if finding.shown_rate:
        place = f"in {finding.shown_rate}; {place}"
    if place := (place + more).strip():
        yield Line(indent, (place, "dim"))
    if frontier := finding.clues.get("cone_frontier"):
        ends = ", ".join(
            f"node {printable(node)} up to line {at}"
            for node, at in list(frontier.items())[:_SPANS_MAX]
        )
        size = plural(finding.clues["cone_events"], "span" if finding.spans else "line")
        yield Line(indent, (f"causal cone: {size}" + ("" if finding.spans else f"; {ends}"), "dim"))
    for span in finding.spans[:_SPANS_MAX] if spans else ():
        yield _span(span)
    if spans and len(finding.spans) > _SPANS_MAX:
        yield Line(4, f"… and {plural(len(finding.spans) - _SPANS_MAX, 'span')} more")


def _traces(finding: NamedFinding) -> str:
    """The trace of the first span; all of them where constraints join spans of several."""
    joined = finding.clues.get("constraints") or ()
    named = [finding.trace_id, *(str(c.get("trace_id", finding.trace_id)) for c in joined)]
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

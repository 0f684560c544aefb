"""The report of `why` for a terminal: the cause, the way to it, other suspects, and the table."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from spanproof.calls.label_words import shorten
from spanproof.diagnosis.why.headline import describe_rejoining, state_finding, write_share
from spanproof.diagnosis.why.model import Diagnosis, Example, Figures, OperationRow, Period, Suspect
from spanproof.drawing.tables import more, table
from spanproof.findings.durations import moment, plural, roughly
from spanproof.findings.printable import printable, shell_line
from spanproof.formats.source import is_remote

_LINE_MAX: Final = 600
_PATHS_MAX: Final = 3  # that a command to copy may have


class Inputs(NamedTuple):
    """The paths of both periods, for commands that show the examples."""

    before: Sequence[str] = ()
    during: Sequence[str] = ()


def render(diagnosis: Diagnosis, *, top: int = 10, inputs: Inputs = Inputs()) -> str:  # noqa: B008 - immutable
    lines = [diagnosis.headline]
    for suspect in diagnosis.suspects[:1]:
        lines += [] if diagnosis.quotes_cause else ["", f"cause: {suspect.summary}"]
        lines += _describe_first(suspect, inputs, ("--engine", "local") if diagnosis.sample else ())
    for suspect in () if diagnosis.by_counts else diagnosis.suspects[1:]:
        lines += ["", *_describe_other(suspect)]
    if changes := [*_list_changes(diagnosis, top)]:
        lines += ["", *changes]
    lines += ["", *map(_describe_period, (diagnosis.before, diagnosis.during))]
    if diagnosis.operations:
        lines += _tabulate(diagnosis.operations, top)
    lines += (f"note: {note}" for note in diagnosis.notes)
    return "".join(f"{printable(line, _LINE_MAX)}\n" for line in lines)


def _list_changes(diagnosis: Diagnosis, top: int) -> Iterator[str]:
    """Of the routes' counts, of lost context, and of the findings."""
    is_stated = diagnosis.by_counts and diagnosis.changed  # the first is in the headline
    for route in diagnosis.routes[is_stated:top]:
        yield f"{route.change}: {route.service} · {route.route}: {route.text}"
    yield from more(len(diagnosis.routes) - top, "route")
    for repair in diagnosis.repairs[:top]:
        call, caller = (f"{each.service} · {shorten(each.operation)}" for each in repair)
        yield f"repaired: {call} {describe_rejoining(caller)}"
    yield from more(len(diagnosis.repairs) - top, "repair")
    for word, findings in (("appeared", diagnosis.appeared), ("vanished", diagnosis.vanished)):
        yield from (f"{word}: {state_finding(finding)}" for finding in findings[:top])
        yield from more(len(findings) - top, "finding")


def _describe_first(suspect: Suspect, inputs: Inputs, flags: Sequence[str]) -> Iterator[str]:
    yield from (f"  also: {evidence.text}" for evidence in suspect.evidence[1:])
    yield f"  harm: {_describe_harm(suspect)}"
    if attribute := suspect.attribute:
        yield (
            f"  set apart by: {attribute.key}={attribute.value}, in "
            f"{write_share(attribute.share_of_bad)} of the bad requests and "
            f"{write_share(attribute.share_of_good)} of the others"
        )
    if suspect.path:
        yield "  path: " + " → ".join(f"{s.service} · {shorten(s.operation)}" for s in suspect.path)
    yield from (f"  explains: {consequence}" for consequence in suspect.consequences)
    for name, example, paths in (
        ("good", suspect.good, inputs.before),
        ("bad", suspect.bad, inputs.during),
    ):
        if example:
            yield f"  {name}: {_describe_example(example, paths, flags)}"
    yield f"  help: {suspect.advice}"


def _describe_other(suspect: Suspect) -> Iterator[str]:
    yield f"other suspect: {suspect.summary}"
    example = f"; trace {suspect.bad.trace_id}" if suspect.bad else ""
    yield f"  harm: {_describe_harm(suspect)}{example}"


def _describe_harm(suspect: Suspect) -> str:
    shares = ((suspect.time_share, "time"), (suspect.failure_share, "failures"))
    parts = [
        f"{write_share(share)} of the added {what}" for share, what in shares if share >= 0.005
    ]
    return ", ".join([plural(suspect.requests, "request"), *parts])


def _describe_example(example: Example, paths: Sequence[str], flags: Sequence[str]) -> str:
    outcome = roughly(example.duration_ns) + (", failed" if example.failed else "")
    if 0 < len(paths) <= _PATHS_MAX and "-" not in paths:
        words = [*(word for path in paths for word in _spell_input(path)), *flags]
        return f"{outcome}: {shell_line('spanproof', 'show', *words, '--trace', example.trace_id)}"
    return f"{outcome}, trace {example.trace_id}"


def _spell_input(path: str) -> tuple[str, ...]:
    if is_remote(path) and path.url.backend:
        config = ("--config", path.url.config) if path.url.config else ()
        return "--from", path.url.alias or path, *config
    return (path,)


def _describe_period(period: Period) -> str:
    counts = (
        (period.requests, "request"),
        (period.spans, "span"),
        (period.logs, "log record"),
        (period.metric_points, "metric point"),
    )
    parts = [plural(n, noun) for n, noun in counts if n or noun == "request"]
    parts[0] += f" ({period.failed:,} failed)" if period.failed else ""
    if period.start_ns is not None and period.end_ns is not None:
        start, end = (
            moment(each)[:19].replace("T", " ") for each in (period.start_ns, period.end_ns)
        )
        parts.append(f"{start} to {end.removeprefix(start[:11])} UTC")
    return f"{period.name}: {', '.join(parts)}"


def _tabulate(operations: Sequence[OperationRow], top: int) -> list[str]:
    rows = [("calls", "errors", "p50", "p99", "change", "operation")]
    for row in operations[:top]:
        cells = (
            f"{a} → {b}"
            for a, b in zip(_write_figures(row.before), _write_figures(row.during), strict=True)
        )
        calls, errors, median, tail = cells
        rows.append(
            (
                calls,
                errors,
                median,
                tail,
                row.change or "-",
                f"{row.service} · {shorten(row.operation)}",
            )
        )
    return [*table(rows), *more(len(operations) - top, "operation")]


def _write_figures(figures: Figures) -> list[str]:
    times = ("-" if each is None else roughly(each) for each in (figures.p50_ns, figures.p99_ns))
    return [f"{figures.calls:,}", f"{figures.errors:,}", *times]

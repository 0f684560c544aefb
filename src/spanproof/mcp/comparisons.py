"""The answer of the tool `compare`."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from spanproof.calls.label_words import shorten
from spanproof.findings.durations import plural, roughly
from spanproof.findings.printable import printable
from spanproof.mcp.answers import Answer
from spanproof.page.documents.why import ComparedRow, PeriodFigures, SuspectCard, Why

_NOTE_TOKENS: Final = 500
_OPERATIONS_MAX: Final = 6  # in the first answer


def describe_comparison(why: Why, offset: int, same_moment: str = "") -> Answer:
    """`same_moment` is the argument with which a later call gives the same comparison."""
    answer = Answer()
    answer.quote(f"{why.outcome}: {why.headline}", *filter(None, [why.too_few]))
    for name, period in (("before", why.before), ("after", why.during)):
        answer.quote(f"{name}: {', '.join(filter(None, (period.counts, period.times)))}")
    answer.quote_first(
        [f"note: {note}" for note in why.notes], _NOTE_TOKENS, "note", "`spanproof why` lists all"
    )
    lines = [line for suspect in why.suspects for line in _describe_suspect(suspect)]
    for name, changes in (("worse", why.worse), ("better", why.better)):
        lines += (f"{name}, {one.word}: {one.subject}: {one.text}" for one in changes)
    n_first = len(lines) + _OPERATIONS_MAX
    lines += map(_describe_operation, sorted(why.operations, key=_rank_operation))
    n = answer.quote_each([line] for line in lines[offset : n_first if offset < n_first else None])
    answer.note_rest(len(lines) - offset - n, "line", offset + n, same_moment)
    return answer


def _rank_operation(row: ComparedRow) -> tuple[bool, bool, int]:
    """Those that changed, those that ran in both periods, and then by the time gained or lost."""
    before, after = ((one.p50_ns or 0) for one in (row.before, row.during))
    return row.tone == "plain", not (row.before.calls and row.during.calls), -abs(after - before)


def _describe_suspect(suspect: SuspectCard) -> Iterator[str]:
    yield f"suspect: {suspect.summary}"
    yield from (f"  also: {text}" for text, _support in suspect.evidence[1:])
    shares = (f"{share:.0%} {what}" for share, what in suspect.shares)
    yield f"  harm: {', '.join([plural(suspect.n_requests, 'request'), *shares])}"
    if suspect.attribute:
        yield f"  set apart by: {suspect.attribute}"
    if suspect.path:
        yield f"  path: {' → '.join(' · '.join(step) for step in suspect.path)}"
    yield from (f"  explains: {text}" for text in suspect.consequences)
    for name, example in (("good", suspect.good), ("bad", suspect.bad)):
        if example:
            outcome = roughly(example.duration_ns) + ", failed" * example.failed
            yield f"  {name} example: trace {example.trace_id}, span {example.span_id}, {outcome}"
    yield f"  help: {suspect.advice}"


def _describe_operation(row: ComparedRow) -> str:
    figures = f"{_write_figures(row.before)} → {_write_figures(row.during)}"
    change = f", {row.change}" * bool(row.change) + " calls to compare" * (row.change == "too few")
    return f"operation{change}: {row.service} · {printable(shorten(row.name))}: {figures}"


def _write_figures(figures: PeriodFigures) -> str:
    parts = [
        plural(figures.calls, "call"),
        *([f"{figures.errors:,} failed"] * bool(figures.errors)),
    ]
    times = {"p50": figures.p50_ns, "p99": figures.p99_ns}
    return ", ".join([*parts, *(f"{name} {roughly(ns)}" for name, ns in times.items() if ns)])

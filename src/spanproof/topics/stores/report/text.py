"""Histories for people: the strongest level that holds, what violates the others, what is unknown.

Decides the order and the words around the evidence. Of several histories each has a line.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from itertools import chain, islice
from typing import Any, Final

from rich.cells import cell_len
from rich.console import Console
from rich.text import Text

from spanproof.drawing.characters import (
    WIDTH_PIPED,
    as_text,
    in_ascii,
    width_of,
    write,
)
from spanproof.drawing.styles import VERDICT_STYLE
from spanproof.findings import Verdict
from spanproof.findings.lists import join_all
from spanproof.findings.printable import printable, words
from spanproof.topics.stores.decision import Answer
from spanproof.topics.stores.report import strip
from spanproof.topics.stores.report.model import (
    Judged,
    alike,
    highest,
    implied,
    promise,
    unknown,
    worth_telling,
)
from spanproof.topics.stores.report.ring import lines as ring_lines
from spanproof.topics.stores.report.ring import rings
from spanproof.topics.stores.report.selection import AROUND, draw
from spanproof.topics.stores.report.sentences import (
    SIGNS,
    assumed,
    headline,
    overall,
    reason,
    summary,
)
from spanproof.topics.stores.report.wording import call, extent, view_name

_EVIDENCE_MAX: Final = 600  # characters of one fact
_ITEMS_MAX: Final = 20  # of a list, and of a view
_VIEWS_MAX: Final = 30


def render(
    histories: Sequence[Judged],
    *,
    why: Collection[str] = (),
    around: int = AROUND,
    width: int = WIDTH_PIPED,
    ascii_only: bool = False,
    colour: bool = False,
) -> str:
    """The answers as text; with `colour`, as a terminal would show them."""
    told = lines(histories, width, why=why, around=around, ascii_only=ascii_only)
    return as_text(told, width=width, colour=colour)


def print_histories(
    histories: Sequence[Judged],
    console: Console,
    *,
    why: Collection[str] = (),
    around: int = AROUND,
    ascii_only: bool = False,
) -> None:
    """Write them to a console: as wide as it where it is a terminal, else 100."""
    told = lines(histories, width_of(console), why=why, around=around, ascii_only=ascii_only)
    write(told, console)


def lines(
    histories: Sequence[Judged],
    width: int,
    *,
    why: Collection[str] = (),
    around: int = AROUND,
    ascii_only: bool = False,
) -> Iterator[Text]:
    """One history in full; of several a line each, and in full only where `why` names levels."""
    for line in _lines(histories, width, why, around):
        yield Text(in_ascii(line.plain)) if ascii_only else line


def _lines(
    histories: Sequence[Judged], width: int, why: Collection[str], around: int
) -> Iterator[Text]:
    if len(histories) == 1:
        yield from _one(histories[0], width, why, around)
        return
    yield from _several(histories)
    for judged in histories if why else ():
        yield Text()
        yield from _one(judged, width, why, around)


def _several(histories: Sequence[Judged]) -> Iterator[Text]:
    verdict = overall(histories)
    yield Text.assemble((verdict.word, VERDICT_STYLE[verdict]), f": {summary(histories)}")
    yield Text()
    names = [printable(judged.name) for judged in histories]
    width = max(map(cell_len, names))
    for judged, name in zip(histories, names, strict=True):
        sign = (SIGNS[judged.verdict], VERDICT_STYLE[judged.verdict])
        yield Text.assemble(
            sign, " ", name + " " * (width - cell_len(name)), f"  {headline(judged)}"
        )
    yield Text()
    for judged, name in zip(histories, names, strict=True):
        for note in chain(*judged.history.remarks):
            yield Text(f"{name}: {printable(note, 1000)}")
    yield from map(Text, assumed(histories))
    yield Text("help: show one in full with --id NAME")


def _one(judged: Judged, width: int, why: Collection[str], around: int) -> Iterator[Text]:
    verdict = (judged.verdict.word, VERDICT_STYLE[judged.verdict])
    yield Text.assemble(verdict, f": {headline(judged)}")
    yield Text()
    yield Text.assemble((printable(judged.name), "bold"), f": {extent(judged.history)}")
    yield from (Text(f"  {printable(note, 1000)}") for note in judged.notes)
    yield from (Text(f"  {line}") for line in assumed([judged]))
    for levels in [[level] for level in why] or alike(
        judged, [*highest(judged), *worth_telling(judged)]
    ):
        yield from _levels(judged, levels, width, around, full=bool(why))
    if not why:
        for levels in alike(judged, unknown(judged)):
            yield from _levels(judged, levels, width, around, full=False)


def _levels(
    judged: Judged, levels: list[str], width: int, around: int, *, full: bool
) -> Iterator[Text]:
    """What is promised, whether it is kept, and the evidence: drawn where something is wrong, or
    `full` asks for it."""
    answer = judged.answers[levels[0]]
    verdict, off = answer.verdict, answer.verdict is Verdict.VIOLATED
    told = f": {promise(levels[0], judged)}" if len(levels) == 1 else ""
    yield Text()
    yield Text.assemble(
        (f"{verdict.value} ", VERDICT_STYLE[verdict]), (join_all(levels), "bold"), told
    )
    same = [x for x in judged.answers if x not in levels and x in implied(judged, levels[0])]
    if same and verdict is not Verdict.UNKNOWN:
        yield Text(f"  also {verdict.value}: {join_all(same)}", "dim")
    if answer.reason:
        yield Text(f"  {reason(judged, levels[0])}")
    if full:
        yield Text(f"  decided by: {printable(answer.algorithm)}", "dim")
    if off or full:
        yield Text()
        for line in _drawn(judged, answer, width - 2, around):
            yield Text.assemble("  ", line)
    if full and answer.evidence:
        yield Text()
        yield from (Text(f"  {_fact(name, value)}") for name, value in answer.evidence.items())
    if full and answer.views:
        yield Text()
        yield from _views(judged, answer)


def _drawn(judged: Judged, answer: Answer, width: int, around: int) -> Iterator[Text]:
    """A ring of transactions if that is the evidence, else the operations over time."""
    if found := rings(judged.history, answer.evidence):
        for ring in found:
            yield from ring_lines(ring, width)
        return
    drawing = draw(judged.history, answer, around=around)
    yield from strip.lines(drawing, width)
    yield from (Text(f"… {sentence}", "dim") for sentence in drawing.left_out)


def _fact(name: str, value: Any) -> str:
    """A line of the evidence; JSON has all of it."""
    if isinstance(value, list | tuple) and len(value) > _ITEMS_MAX:
        return f"{printable(name)}: {len(value):,} items; --format json lists them"
    return f"{printable(name)}: {printable(words(value, name), _EVIDENCE_MAX)}"


def _views(judged: Judged, answer: Answer) -> Iterator[Text]:
    """The order in which each session, or each key, saw everything."""
    for number in islice(answer.views, _VIEWS_MAX):
        rows = answer.views[number]
        seen = [call(judged.history, int(row)) for row in rows[:_ITEMS_MAX]]
        more = [f"… {rows.size - len(seen):,} more"] if rows.size > len(seen) else []
        name = view_name(judged.history, answer, number)
        yield Text(f"  {name} saw: {', '.join([*seen, *more])}")
    if len(answer.views) > _VIEWS_MAX:
        yield Text(f"  … {len(answer.views) - _VIEWS_MAX:,} more; --format json lists them")

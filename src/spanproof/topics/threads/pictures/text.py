"""Pictures of threads in characters, for a terminal.

Decides signs and columns. An arrow stands in the row of its effect, as in space-time diagrams;
red is what a deadlock or a race consists of.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from rich.cells import cell_len
from rich.console import Console
from rich.text import Text

from spanproof.drawing.characters import in_ascii, short, width_of, write
from spanproof.drawing.spacetime.axis import Axis, axis
from spanproof.findings.durations import duration, plural
from spanproof.findings.lists import join_first
from spanproof.findings.printable import printable
from spanproof.topics.threads.pictures.model import (
    MANY,
    Picture,
    Race,
    Stretch,
    Timeline,
    WaitGraph,
)
from spanproof.topics.threads.pictures.sentences import (
    cells_after,
    file_of,
    heading,
    held,
    since_short,
)

_RED: Final = "red"
_NAME_CELLS: Final = 20
_ROWS_MAX: Final = 4
_APART: Final = 4  # columns between the lines of threads: room for an arrow

_SHARES: Final = "▁▂▃▄▅▆▇█"
_ASCII_SHARES: Final = str.maketrans(_SHARES, "__===###")

_Bar = tuple[int, int, Stretch]  # from which column to which


def print_pictures(
    pictures: Sequence[Picture], console: Console, *, ascii_only: bool = False
) -> None:
    """Write them to a console: as wide as it where it is a terminal, else 100."""
    write(lines(pictures, width_of(console), ascii_only=ascii_only), console)


def lines(pictures: Sequence[Picture], width: int, *, ascii_only: bool = False) -> Iterator[Text]:
    """Each with a head, an empty line between them."""
    for i, picture in enumerate(pictures):
        title, told = heading(picture)
        found = [Text()] if i else []
        found.append(Text.assemble((title, "bold"), f"  {told}"))
        match picture:
            case WaitGraph():
                found += _waits(picture, width)
            case Timeline():
                found += _timeline(picture, max(width, 40))
            case Race():
                found += _race(picture)
        for line in found:
            yield Text(in_ascii(line.plain.translate(_ASCII_SHARES))) if ascii_only else line


def _waits(graph: WaitGraph, width: int) -> Iterator[Text]:
    """For each that waits: who, for what, who has it; since when and what it holds itself.

    In one line where there is room, else below.
    """
    rows = [(i, *_wait(graph, i)) for i, waiter in enumerate(graph.waiters) if waiter.wait]
    wide = [max((cell_len(row[1][k]) for row in rows), default=0) for k in range(3)]
    behind = False
    for i, parts, told in rows:
        if i not in graph.members and not behind:
            behind = True
            yield Text("  stuck behind:", "dim")
        who, what, holder = (_padded(part, n) for part, n in zip(parts, wide, strict=True))
        style = _RED if i in graph.members else ""
        line = Text.assemble("  ", (who, style), " ──▶ ", what, " ──▶ ", holder)
        if cell_len(line.plain) + 2 + cell_len("; ".join(told)) <= width:
            yield line + Text(f"  {'; '.join(told)}", "dim")
        else:
            yield line
            yield from (Text(f"      {part}", "dim") for part in told)
    yield from (Text(f"  … {sentence}") for sentence in graph.left_out)


def _wait(graph: WaitGraph, i: int) -> tuple[tuple[str, str, str], list[str]]:
    """((who, for what, who has it), since when and what it holds itself)."""
    waiter, wait = graph.waiters[i], graph.waiters[i].wait
    assert wait is not None
    names = [*(graph.waiters[k].name for k in wait.holders), *wait.elsewhere]
    holder = join_first([printable(name, 40) for name in names], 1) or "no thread left"
    what = "its end" if wait.how == "end" else printable(wait.wanted, 40)
    told = since_short(wait.since, 200, "since " if graph.happened else "")
    told += [f"{held(h)} {since_short(h.since, 200)[0]}" for h in waiter.holds]
    return (printable(waiter.name, 40), what, holder), told


def _padded(text: str, n_cells: int) -> str:
    return text + " " * (n_cells - cell_len(text))


def _race(race: Race) -> Iterator[Text]:
    """A column a thread, a row an event."""
    columns = [2 + _APART * i for i in range(len(race.threads))]
    margin = max(len(f"{step.at.event:,}") for step in race.steps)
    for i, name in enumerate(race.threads):
        bars = "".join(f"{'│' if k < i else ' ':<{_APART}}" for k in range(i))
        yield Text.assemble(" " * (margin + 2), bars, (printable(name), "bold"))
    for i, step in enumerate(race.steps):
        if step.skipped:
            told = f"{'⋮':>{margin}}  " + f"{'⋮':<{_APART}}" * len(columns)
            yield Text(f"{told}{plural(step.skipped, 'event')}", "dim")
        cells = list(f"{'│':<{_APART}}" * len(columns))
        for edge in race.edges:
            if i == (edge.cause if edge.effect is None else edge.effect):
                _arrow(cells, race.steps[edge.cause].thread, edge.thread)
        cells[step.thread * _APART] = "✗" if step.accused else "○"
        told = f"{printable(race.threads[step.thread])} {printable(step.told)}"
        place = f"  {file_of(step.at)}" if step.at.place else ""
        for edge in race.edges:
            if edge.effect == i and edge.n_between:
                place += f"  (via {plural(edge.n_between, 'more thread')})"
        yield Text.assemble(
            (f"{step.at.event:>{margin},}  ", "dim"),
            "".join(cells),
            (told, _RED if step.accused else ""),
            (place, "dim"),
        )
    yield from (Text(f"… {sentence}") for sentence in race.left_out)


def _arrow(cells: list[str], cause: int, effect: int) -> None:
    """From the one column to beside the other, across what lies between."""
    low, high = sorted((cause * _APART, effect * _APART))
    for at in range(low + 1, high):
        cells[at] = "┼" if cells[at] == "│" else "─"
    cells[high - 1 if effect > cause else low + 1] = "▶" if effect > cause else "◀"


def _timeline(timeline: Timeline, width: int) -> Iterator[Text]:
    """A lane a lock: holds as lines that begin with a name, below them whoever waited."""
    names = [short(printable(lane.name), _NAME_CELLS) for lane in timeline.lanes]
    margin = max(map(cell_len, names), default=0) + 2
    room = width - margin - 2
    beyond = min(max(cells_after(timeline), 1), room // 3)
    at = axis(timeline.length, timeline.folds, 0, room - beyond, 3)
    for lane, name in zip(timeline.lanes, names, strict=True):
        found = []
        for waits in (False, True):
            stretches = [stretch for stretch in lane.stretches if stretch.waits == waits]
            found += [_bars(timeline, row) for row in _packed(stretches, at, room)]
        for i, bars in enumerate(found or [Text()]):
            yield Text.assemble((_padded("" if i else name, margin), "bold"), bars)
    for fold in timeline.folds:
        yield Text(
            f"  … {duration(fold.length)} from {duration(fold.start)} on not to scale", "dim"
        )
    yield from (Text(f"  … {sentence}") for sentence in timeline.left_out)


def _packed(stretches: list[Stretch], at: Axis, room: int) -> list[list[_Bar]]:
    """Rows in which none overlaps another; what is shorter than a character may be in its sign."""
    rows: list[list[_Bar]] = [[] for _ in range(_ROWS_MAX)]
    for stretch in stretches:
        left = int(at.at(stretch.start))
        right = room if stretch.end is None else int(at.at(stretch.end))
        for row in rows:
            if not row:
                row.append((left, max(right, left + 1), stretch))
                break
            _left, taken, before = row[-1]
            if before.end is not None and before.end <= stretch.start:
                left = max(left, taken)
                if left < room and right >= left:
                    row.append((left, max(right, left + 1), stretch))
                break
    return [row for row in rows if row]


def _bars(timeline: Timeline, row: list[_Bar]) -> Text:
    bars, end = Text(), 0
    for left, right, stretch in row:
        bars.append(" " * (left - end))
        fill = "╌" if stretch.waits else "─"
        who = f"{stretch.n:,}×" if stretch.who == MANY else printable(timeline.names[stretch.who])
        name = who if cell_len(who) < right - left else ""
        if stretch.n > 1:  # as high as its share of the time
            fill, name = _SHARES[min(int(stretch.share * len(_SHARES)), len(_SHARES) - 1)], ""
        told = name + fill * (right - left - cell_len(name))
        if right - left == 1 and stretch.n == 1:
            told = "·" if stretch.waits else "█"
        elif stretch.end is None:
            told = told[:-1] + "▶"
        bars.append(told, _RED if stretch.stuck and stretch.waits else "")
        end = right
    return bars

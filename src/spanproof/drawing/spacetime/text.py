"""A space-time diagram for a terminal: a column a process, time downwards, a row for each point.

Decides signs and columns. Rows are not to scale: the margin says when. An arrow stands in the
row of its effect. Heavy lines are the critical path.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from rich.cells import cell_len
from rich.console import Console
from rich.text import Text

from spanproof.drawing.characters import (
    WIDTH_PIPED,
    as_text,
    in_ascii,
    service_styles,
    width_of,
    write,
)
from spanproof.drawing.spacetime.labels import fitted
from spanproof.drawing.spacetime.model import LOGICAL, Message, SpaceTime, Stay
from spanproof.drawing.spacetime.sentences import heading, lasting, name, violation
from spanproof.findings.durations import duration, plural
from spanproof.findings.printable import printable
from spanproof.order.relations import ASSUMED, Relation

_GAP: Final = 2  # columns between processes: room for the head of an arrow
_NAME_MIN: Final = 24  # cells for what a row says, however many processes there are
_WRONG: Final = "red"
_AT_END: Final = frozenset({Relation.SYNC_END, Relation.LINK_END})
_SIGNS: Final = {  # what happens: (on the critical path, elsewhere)
    "start": ("┏", "┌"), "end": ("┗", "└"), "whole": ("●", "○"), "open": ("┃", "│"),
}  # fmt: skip


class Row(NamedTuple):
    """A point of a span; "whole" where it starts and ends without anything in between."""

    at: int
    stay: int
    what: str  # "start", "end", "whole"


def render(
    diagram: SpaceTime, *, width: int = WIDTH_PIPED, ascii_only: bool = False, colour: bool = False
) -> str:
    """The diagram as text; with `colour`, as a terminal would show it."""
    return as_text(lines(diagram, width, ascii_only=ascii_only), width=width, colour=colour)


def print_diagram(diagram: SpaceTime, console: Console, *, ascii_only: bool = False) -> None:
    """Write the diagram to a console: as wide as it where it is a terminal, else 100."""
    write(lines(diagram, width_of(console), ascii_only=ascii_only), console)


def lines(diagram: SpaceTime, width: int, *, ascii_only: bool = False) -> Iterator[Text]:
    """A head, the processes, a line for each point; none is wider than `width` but those that
    tell a violation, and all where the processes alone are. O(points · processes)."""
    for line in _lines(diagram, max(width, 40)):
        yield Text(in_ascii(line.plain)) if ascii_only else line


def rows(diagram: SpaceTime) -> list[Row]:
    """In the order of the axis; at one place starts before ends, parents around children."""
    points = []
    for i, stay in enumerate(diagram.stays):
        points.append((stay.start, 0, i, Row(stay.start, i, "start")))
        if stay.end is not None and not stay.instant:
            points.append((stay.end, 1, -i, Row(stay.end, i, "end")))
    found: list[Row] = []
    for *_key, row in sorted(points):
        if diagram.stays[row.stay].instant:
            found.append(row._replace(what="whole"))
        elif row.what == "end" and found and found[-1] == Row(found[-1].at, row.stay, "start"):
            found[-1] = found[-1]._replace(what="whole")
        else:
            found.append(row)
    return found


def _lines(diagram: SpaceTime, width: int) -> Iterator[Text]:
    trace, about = heading(diagram)
    yield Text.assemble((trace, "bold"), f"  {about}")
    drawn = rows(diagram)
    board = _Board(diagram, width // 2)
    times = [_time(diagram, row.at) for row in drawn]
    margin = max(map(cell_len, times), default=0) + 2
    yield from board.head(margin)
    before = ""
    for row, time in zip(drawn, times, strict=True):
        if any(fold.end == row.at for fold in diagram.folds) and time != before:
            yield Text.assemble(("⋮".rjust(margin - 2) + "  "), board.between())
        shown = time if time != before else ""
        before = time
        arrows = board.arrows(row)
        graph = Text.assemble((shown.rjust(margin - 2) + "  ", "dim"), board.row(row, arrows))
        yield graph + _told(diagram, row, max(width - margin - board.width, _NAME_MIN))
        for sentence in _violations(diagram, row, arrows):
            yield Text.assemble(" " * margin, board.between(), (f"✗ {sentence}", _WRONG))
    yield from _left_out(diagram)


def _time(diagram: SpaceTime, at: int) -> str:
    return str(at) if diagram.axis == LOGICAL else duration(at)


def _told(diagram: SpaceTime, row: Row, room: int) -> Text:
    stay = diagram.stays[row.stay]
    if row.what == "end":
        return Text(fitted(printable(stay.span.name) or "(no name)", room - 5) + " ends", "dim")
    marks = ("(parent missing) " if stay.missing_parent else "") + ("! " if stay.error else "")
    marks += "(other trace) " if stay.elsewhere else ""
    last = "" if stay.instant else f"  {lasting(stay)}"
    room -= cell_len(last)
    named = marks + name(diagram, stay)
    if cell_len(named) > room:  # the column says which service it is
        named = fitted(marks + (printable(stay.span.name) or "(no name)"), room)
    return Text.assemble(named, (last, "dim"))


def _violations(diagram: SpaceTime, row: Row, arrows: list[Message]) -> Iterator[str]:
    """What is wrong with the edges that end here, and with the span that starts here."""
    yield from (violation(diagram, message) for message in arrows if message.wrong)
    if row.what == "end":
        return
    told = {c for m in diagram.messages if row.stay in (m.cause, m.effect) for c in m.codes}
    for code in diagram.stays[row.stay].codes:
        if code not in told:
            about = diagram.legend.get(code)
            yield printable(code) + (f": {about.title}" if about else "")


def _left_out(diagram: SpaceTime) -> Iterator[Text]:
    if diagram.dots:
        yield Text(f"… {plural(len(diagram.dots), 'event')} within spans not shown in text")
    for sentence in diagram.left_out:
        yield Text(f"… {sentence}")


@dataclass
class _Board:
    """The columns, and which spans are open in them as rows go by."""

    diagram: SpaceTime
    room: int
    open: dict[int, list[int]] = field(default_factory=lambda: defaultdict(list))

    def __post_init__(self) -> None:
        processes = self.diagram.processes
        deepest = max((process.n_lanes for process in processes), default=1)
        for n_lanes in range(deepest, 0, -1):  # beyond, lanes share the last column
            widths = [min(process.n_lanes, n_lanes) for process in processes]
            self.width = sum(widths) + _GAP * len(widths)
            if self.width <= self.room:
                break
        self.first = [sum(widths[:i]) + _GAP * i for i in range(len(widths))] if processes else []
        self.last = (
            [a + n - 1 for a, n in zip(self.first, widths, strict=True)] if processes else []
        )
        self.style = service_styles(process.service for process in processes)
        self.ends: dict[tuple[int, int, bool], list[Message]] = defaultdict(list)
        for message in self.diagram.messages:
            at_end = message.relation in _AT_END
            self.ends[message.effect, message.received, at_end].append(message)

    def head(self, margin: int) -> Iterator[Text]:
        """The processes' names, each above its column."""
        services = [process.service for process in self.diagram.processes]
        for i, process in enumerate(self.diagram.processes):
            name = printable(process.service) or "(no service)"
            apart = printable(process.detail) if services.count(process.service) > 1 else ""
            cells = [" "] * self.first[i]
            for at in self.first[:i]:
                cells[at] = "┊"
            yield Text.assemble(
                (" " * margin + "".join(cells), "dim"),
                (name, f"bold {self.style[process.service]}"),
                (f"  {apart}" if apart else "", "dim"),
            )

    def column(self, stay: Stay) -> int:
        return min(self.first[stay.process] + stay.lane, self.last[stay.process])

    def arrows(self, row: Row) -> list[Message]:
        """The messages that end in the row."""
        stay = self.diagram.stays[row.stay]
        found = [] if row.what == "end" else self.ends[row.stay, stay.start, False]
        if row.what == "start" or stay.instant or stay.end is None:
            return found if not stay.instant else found + self.ends[row.stay, stay.start, True]
        return found + self.ends[row.stay, stay.end, True]

    def between(self) -> Text:
        """A row in which nothing happens."""
        return self._text(self._cells(None))

    def row(self, row: Row, arrows: list[Message]) -> Text:
        """The row of a point; the spans that are open afterwards are remembered."""
        stay = self.diagram.stays[row.stay]
        column = self.column(stay)
        cells = self._cells(row.at)
        for message in sorted(arrows, key=lambda message: message.wrong):
            self._arrow(cells, message, column)
        style = self.style[self.diagram.processes[stay.process].service]
        cells[column] = (_SIGNS[row.what][0 if self._critical(row.stay, row.at) else 1], style)
        if row.what == "start" and stay.end is not None:
            self.open[column].append(row.stay)
        elif row.what == "end":
            self.open[column].remove(row.stay)
        return self._text(cells)

    def _cells(self, at: int | None) -> list[tuple[str, str]]:
        cells = [(" ", "")] * self.width
        for column in self.first:
            cells[column] = ("┊", "dim")
        for column, stays in self.open.items():
            if stays:
                stay = self.diagram.stays[stays[-1]]
                style = self.style[self.diagram.processes[stay.process].service]
                critical = at is not None and any(self._critical(i, at) for i in stays)
                cells[column] = (_SIGNS["open"][0 if critical else 1], style)
        return cells

    def _critical(self, stay: int, at: int) -> bool:
        return any(s.stay == stay and s.start <= at <= s.end for s in self.diagram.path)

    def _arrow(self, cells: list[tuple[str, str]], message: Message, column: int) -> None:
        """From beside the cause's column to beside the effect's, across what lies between."""
        cause = self.diagram.stays[message.cause]
        effect = self.diagram.stays[message.effect]
        if cause.process == effect.process:
            return
        origin = self.column(cause)
        right = origin < column
        way = 1 if right else -1
        tip = self.first[effect.process] - 1 if right else column + 1
        while not right and cells[tip][0] not in " ─╌" and tip <= self.last[effect.process]:
            tip += 1
        style = _WRONG if message.wrong else ""
        line = "╌" if message.grade == ASSUMED else "─"
        crossed = {"│": "┼", "┃": "╂", "┊": line, " ": line}
        for at in range(origin + way, tip, way):
            cells[at] = (crossed.get(cells[at][0], cells[at][0]), style)
        if message.cause in self.open[origin]:
            heavy = cells[origin][0] == "┃"
            cells[origin] = (("┤├", "┨┠")[heavy][right], cells[origin][1])
        cells[tip] = ("▶" if right else "◀", style)

    @staticmethod
    def _text(cells: list[tuple[str, str]]) -> Text:
        return Text.assemble(*cells)

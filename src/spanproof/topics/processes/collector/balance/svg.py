"""A balance's pipelines as pictures, in which each count stands at its component."""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Final, NamedTuple, get_args

from rich.cells import cell_len

from spanproof.drawing.characters import short
from spanproof.drawing.charts import shapes
from spanproof.drawing.charts.shapes import Point, element
from spanproof.drawing.charts.style import CHARACTER_PX, CHART_STYLE, MONOSPACE
from spanproof.findings.printable import printable
from spanproof.topics.processes.collector.balance.result import Balance, Entry, Fate, Row
from spanproof.topics.processes.collector.balance.telemetry import Subject
from spanproof.topics.processes.collector.balance.text import HEADINGS, spell_cell
from spanproof.topics.processes.collector.configuration import Configuration, Pipeline
from spanproof.walks import reach

STYLE: Final = f"""{CHART_STYLE}svg.chart{{font-family:{MONOSPACE}}}
svg.chart rect{{fill:var(--tone-soft,var(--band));stroke:var(--tone,var(--muted))}}
svg.chart .origin rect{{fill:var(--band);stroke-dasharray:5 3}}
svg.chart .name{{font-weight:600}}svg.chart a text{{text-decoration:underline}}
svg.chart a .note{{fill:var(--tone)}}svg.chart a .plain{{fill:var(--blue)}}
svg.chart polyline{{fill:none;stroke:var(--soft)}}svg.chart polygon{{fill:var(--soft)}}
"""
_ROLES: Final = ("receiver", "processor", "exporter")
_FATES: Final = get_args(Fate)
_NAME_CELLS: Final = 28
_LINE_PX: Final = 17
_PAD_PX: Final = 9
_GAP_PX: Final = 30  # between two stages, for the arrow
_PORT_PX: Final = 22  # from a box's top to its arrows


class Line(NamedTuple):
    text: str
    style: str = ""
    href: str = ""
    is_total: bool = False  # whether its number also covers other pipelines or components

    @property
    def shown(self) -> str:
        return f"{self.text}*" if self.is_total else self.text


class Box(NamedTuple):
    tooltip: str
    lines: Sequence[Line]
    style: str = ""

    @property
    def width(self) -> float:
        return max(cell_len(line.shown) for line in self.lines) * CHARACTER_PX + 2 * _PAD_PX

    @property
    def height(self) -> float:
        return len(self.lines) * _LINE_PX + _PAD_PX + 3


class Picture(NamedTuple):
    """A stage's boxes stand above each other. Without a pipeline, it shows a whole signal."""

    pipeline: Pipeline | None
    signal: str
    rows: Sequence[Row]
    stages: Sequence[Sequence[Box]]

    @property
    def has_totals(self) -> bool:
        return any(line.is_total for stage in self.stages for box in stage for line in box.lines)


class _Tag(NamedTuple):
    """An entry at one component. If its data was lost at another, this is only its origin."""

    position: int  # among the balance's entries
    entry: Entry
    at: Subject
    is_only_origin: bool


def arrange(balance: Balance) -> list[Picture]:
    """The configuration's pipelines, and then what it lacks, by signal."""
    tags = [tag for i, entry in enumerate(balance.entries) for tag in _list_tags(i, entry)]
    pictures = list(_arrange_configured(balance, balance.config, tags)) if balance.config else []
    known = [one for p in pictures for one in _list_members(balance.config, p.pipeline)]
    tags = [tag for tag in tags if not _is_among(tag.entry.origin, known)]
    rows = [row for row in balance.rows if not row.pipeline]
    signals = [row.outlet.signal for row in rows] + [tag.entry.origin.signal for tag in tags]
    return pictures + [_arrange_signal(signal, rows, tags) for signal in dict.fromkeys(signals)]


def _list_tags(position: int, entry: Entry) -> Iterator[_Tag]:
    yield from (_Tag(position, entry, holder, is_only_origin=False) for holder in entry.holders)
    if entry.origin.name:  # the Collector as a whole has no box
        yield _Tag(position, entry, entry.origin, is_only_origin=bool(entry.holders))


def _list_stages(config: Configuration, pipeline: Pipeline) -> list[list[Subject]]:
    def find(role: str, name: str) -> Subject:
        is_connector = role != "processor" and ("connector", name) in config.components
        return Subject("connector" if is_connector else role, name, pipeline.signal)

    return [
        [find("receiver", name) for name, _ in pipeline.receivers],
        *([find("processor", name)] for name, _ in pipeline.processors),
        [find("exporter", name) for name, _ in pipeline.exporters],
    ]


def _list_members(config: Configuration | None, pipeline: Pipeline | None) -> list[Subject]:
    stages = _list_stages(config, pipeline) if config and pipeline else []
    return [one for stage in stages for one in stage]


def _is_among(subject: Subject, members: Sequence[Subject]) -> bool:
    return any(one[:2] == subject[:2] and subject.signal in ("", one.signal) for one in members)


def _belongs(tag: _Tag, config: Configuration, pipeline: Pipeline) -> bool:
    """Each pipeline has its own `batch`, and only the last one before the origin gets its error."""
    members, at = _list_members(config, pipeline), tag.at._replace(signal="")
    if tag.at == tag.entry.origin:
        return _is_among(tag.at, members)
    if not _is_among(at, members):
        return False
    reached = reach(
        [pipeline],
        lambda one: (p for p in config.graph[one] if not _is_among(at, _list_members(config, p))),
    )
    return any(_is_among(tag.entry.origin, _list_members(config, one)) for one in reached)


def _arrange_configured(
    balance: Balance, config: Configuration, tags: Sequence[_Tag]
) -> Iterator[Picture]:
    placed = {p: [tag for tag in tags if _belongs(tag, config, p)] for p in config.pipelines}
    shown = [tag for own in placed.values() for tag in own]
    for pipeline, own in placed.items():
        rows, signal = [row for row in balance.rows if row.pipeline == pipeline.id], pipeline.signal
        notes = _write_notes(own, shown, signal)
        receivers, *processors, outlets = _list_stages(config, pipeline)
        entrance = _count_entrance(rows)
        stages = [
            [_make_box(one, notes, _link_sources(config, one, pipeline)) for one in receivers],
            [Box("", [Line("entrance", "dim"), *entrance])],
            *([_make_box(one, notes) for one in stage] for stage in processors),
            [
                _make_box(one, notes, [*_count_exit(one, rows), *_link_fed(config, one)])
                for one in outlets
            ],
        ]
        if len(receivers) == 1:  # all that enters is its own
            only = stages.pop(0)[0]
            stages[0] = [only._replace(lines=[*only.lines, *entrance])]
        yield Picture(pipeline, signal, rows, stages)


def _arrange_signal(signal: str, all_rows: Sequence[Row], all_tags: Sequence[_Tag]) -> Picture:
    """Only a configuration has the order of processors, so they share a stage."""
    rows = [row for row in all_rows if row.outlet.signal == signal]
    tags = [tag for tag in all_tags if tag.entry.origin.signal == signal]
    notes = _write_notes(tags, tags, signal)
    named = sorted({tag.at._replace(signal=signal) for tag in tags})
    subjects = dict.fromkeys([*(row.outlet for row in rows), *named])
    receivers, processors, exporters = (
        [_make_box(one, notes, _count_exit(one, rows)) for one in subjects if one.role == role]
        for role in _ROLES
    )
    entrance = [Box("", [Line("all receivers", "dim"), *_count_entrance(rows)])]
    stages = [stage for stage in (receivers, entrance, processors, exporters) if stage]
    return Picture(None, signal, rows, stages)


_Notes = Sequence[tuple[_Tag, Line]]


def _write_notes(tags: Sequence[_Tag], shown: Sequence[_Tag], signal: str) -> _Notes:
    """A number that stands in several places is their total, and gets a star."""
    n_places = Counter((tag.position, tag.is_only_origin) for tag in shown)
    notes = []
    for tag in tags:
        fate, amount = tag.entry.fate, spell_cell((tag.entry.amount,), signal)
        is_total = n_places[tag.position, tag.is_only_origin] > 1
        word = HEADINGS[fate] if fate in ("doubtful", "held") else fate  # "held" is a column too
        words = f"cause of {amount} {word}" if tag.is_only_origin else f"{word} {amount}"
        notes.append((tag, Line(words, f"note {fate}", f"#entry-{tag.position}", is_total)))
    return notes


def _make_box(subject: Subject, notes: _Notes, counts: Sequence[Line] = ()) -> Box:
    """It has the colour of its worst entry, and a broken frame if it is only that one's origin."""
    own = [(tag, line) for tag, line in notes if tag.at[:2] == subject[:2]]
    own.sort(key=lambda note: (_FATES.index(note[0].entry.fate), note[0].is_only_origin))
    style, href = "", ""
    if own:
        tag, line = own[0]
        style, href = (
            f"{tag.entry.fate} origin" if tag.is_only_origin else tag.entry.fate,
            line.href,
        )
    head = [Line(subject.role, "dim"), Line(_shorten(subject.name), "name", href)]
    return Box(printable(str(subject)), [*head, *counts, *(line for _, line in own)], style)


def _shorten(name: str) -> str:
    return short(printable(name, sys.maxsize), _NAME_CELLS)


def _count_entrance(rows: Sequence[Row]) -> list[Line]:
    """Without counters, refusals are known only for each exporter's way, and may overlap."""
    lines = []
    for column in ("accepted", "refused"):
        counts = {spell_cell(getattr(row, column), row.outlet.signal) for row in rows}
        lines.append(Line(f"{column} {counts.pop() if len(counts) == 1 else '?'}"))
    return lines


def _count_exit(outlet: Subject, rows: Sequence[Row]) -> list[Line]:
    columns = ("delivered",) if outlet.role == "connector" else ("delivered", "held")
    return [
        Line(
            f"{one} {spell_cell(getattr(row, one), outlet.signal)}", is_total=bool(row.shared_with)
        )
        for row in rows
        for one in columns
        if row.outlet == outlet
    ]


def _link_fed(config: Configuration, outlet: Subject) -> list[Line]:
    return [_link(config, "to", one) for one in config.fed(outlet.name, outlet.signal)]


def _link_sources(config: Configuration, receiver: Subject, pipeline: Pipeline) -> list[Line]:
    senders = config.exporting.get(receiver.name, [])
    feeding = (one for one in senders if pipeline in config.fed(receiver.name, one.signal))
    return [_link(config, "from", one) for one in feeding]


def _link(config: Configuration, word: str, pipeline: Pipeline) -> Line:
    href = f"#pipeline-{config.pipelines.index(pipeline)}"
    return Line(f"{word} {_shorten(pipeline.id)}", "plain", href)


def draw(picture: Picture, width_max: float) -> str:
    """From left to right. A stage that does not fit begins a new line, as a word would."""
    marks: list[str] = []
    exits: list[Point] = []
    x = y = right = bottom = 1.0
    for stage in picture.stages:
        width = max(box.width for box in stage)
        is_wrapped = bool(exits) and x + width + _GAP_PX / 2 > width_max
        if is_wrapped:
            x, y = _GAP_PX, bottom + _GAP_PX
        tops = [y]
        for box in stage:
            marks.append(_draw_box(box, x, tops[-1], width))
            tops.append(tops[-1] + box.height + _PAD_PX)
        ports = [top + _PORT_PX for top in tops[:-1]]
        if exits and picture.pipeline:  # only a configuration says what leads where
            marks += _connect(exits, [(x, port) for port in ports], is_wrapped=is_wrapped)
        exits = [(x + width, port) for port in ports]
        x += width + _GAP_PX
        right, bottom = max(right, x - _GAP_PX / 2 + 1), max(bottom, tops[-1] - _PAD_PX)
    size = {"width": right, "height": bottom + 1}
    view = " ".join(map(shapes.number, (0, 0, *size.values())))
    return element("svg", "chart", "".join(marks), viewBox=view, **size)


def _connect(exits: Sequence[Point], entries: Sequence[Point], *, is_wrapped: bool) -> list[str]:
    """All exits join in one trunk, which branches to all entries."""
    (x_out, y_out), (x_in, y_in) = exits[0], entries[0]
    joint, fork = x_out + _GAP_PX / 2, x_in - _GAP_PX / 2
    ways = [[(x_out, y_out), (joint, y_out)]]
    ways += [[(x, y), (joint, y), (joint, above)] for (_, above), (x, y) in pairwise(exits)]
    y_between = y_in - _PORT_PX - _GAP_PX / 2
    turns = [(joint, exits[-1][1]), (joint, y_between), (fork, y_between)]
    ways.append(
        [*(turns if is_wrapped else [(joint, y_out)]), (fork, y_in), (fork, entries[-1][1])]
    )
    ways += [[(fork, y), (x - 2, y)] for x, y in entries]
    tips = [shapes.arrowhead((fork, y), (x, y), "")[1] for x, y in entries]
    return [*(shapes.polyline(way, "") for way in ways), *tips]


def _draw_box(box: Box, x: float, y: float, width: float) -> str:
    marks = [shapes.box(x, y, width, box.height, "", 6)]
    for i, line in enumerate(box.lines, 1):
        text = shapes.text(x + _PAD_PX, y + i * _LINE_PX + 1, line.shown, line.style)
        marks.append(element("a", "", text, href=line.href) if line.href else text)
    return shapes.titled(box.tooltip, *marks, style=box.style)

"""Reads a sample of several inputs, with the same share of each, so that they can be compared.

The local engine reads each input twice: to take a census, and to write its sample to a temporary
file. The samples are loaded once the workers have ended, and their memory is free.
"""

from __future__ import annotations

import pickle
import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from dataclasses import replace
from functools import partial, reduce
from pathlib import Path
from typing import Final, NamedTuple

from spanproof.errors import LimitError
from spanproof.formats.filter import Filter
from spanproof.formats.reading import Reading
from spanproof.recording import Recording
from spanproof.scale.engine import Engine, Stage, Task
from spanproof.scale.feed import Feed
from spanproof.scale.local.allocators import Tidier
from spanproof.scale.local.budget import Budget
from spanproof.scale.options import Choice
from spanproof.scale.sample import tables
from spanproof.scale.sample.census import Census, choose_selection, count_records
from spanproof.scale.sample.selection import (
    MEMORY_PER_BYTE,
    MEMORY_PER_RECORD,
    N_BUCKETS,
    Selection,
)
from spanproof.scale.selecting import SelectedFeed
from spanproof.scale.starting import make_spool, open_local_feed
from spanproof.sources.selecting import Survey, take_survey
from spanproof.table.mixed import Mixed

_PROCESS_BYTES: Final = 135 * 10**6  # the interpreter, with the code of the engine and the analysis
_JOINED_AT_ONCE: Final = 64  # pieces; an empty one takes some kilobytes too
_EXCESS_MAX: Final = 1.1  # of what was loaded, over the room
_NONE: Final = Mixed()

Narrow = Callable[[int, int], Filter]
"""From the first and the last time of an input to the traces that matter."""


class Sampled(NamedTuple):
    """The readings of each input. `kept` and `read` count the records of all, by kind."""

    inputs: list[list[Reading]]
    share: float
    is_whole: bool
    kept: Counter[str]
    read: Counter[str]


class _Written(NamedTuple):
    """The readings of an input without their records, and the files that have those."""

    readings: list[Reading]
    paths: list[Path]
    has_short_ids: bool


def read_sample(
    recordings: Sequence[Recording],
    budget: Budget,
    metrics: re.Pattern[str],
    narrow: Narrow | None = None,
) -> Sampled:
    """All records if they fit, in the order of the input. The recordings are of unread paths.

    Otherwise `narrow` is applied first, and only the `metrics` of that name are kept. Raises as
    reading does, and LimitError if one trace does not fit.
    """
    room = min(budget.memory - _PROCESS_BYTES, budget.task_bytes_max or budget.memory)
    selection = Selection(metrics)
    censuses: list[Census] = []
    written: list[_Written] = []
    with ExitStack() as stack:
        for recording in recordings:
            with open_local_feed(recording, budget) as (engine, whole):
                feed, census = _count_input(engine, whole, metrics, room, narrow)
                censuses.append(census)
                selection = selection.intersect(choose_selection(censuses, room, metrics))
                folder = Path(make_spool(Choice(), stack))
                written.append(_write_input(engine, feed, selection, census, folder))
        recordings[0].how.announce("loading the traces")
        loaded, selection = _load_within(written, selection, room)
    kept = sum(map(count_records, loaded), Counter[str]())
    inputs = [
        [_fill(each.readings[0], held), *each.readings[1:]]
        for each, held in zip(written, loaded, strict=True)
    ]
    read = sum((census.counts for census in censuses), Counter[str]())
    return Sampled(inputs, selection.n_trace_buckets / N_BUCKETS, selection.is_whole, kept, read)


def _count_input(
    engine: Engine, feed: Feed, metrics: re.Pattern[str], room: int, narrow: Narrow | None
) -> tuple[Feed, Census]:
    work = partial(_count, feed, metrics, with_times=narrow is not None)
    census, survey = Census(), Survey()
    for own, times in engine.run(Stage("counting", len(feed.input_numbers), work, feed.reads)):
        census.add(own)
        survey = survey.merged(times)
    if narrow is None or census.total <= room:
        return feed, census
    feed = SelectedFeed(feed, engine, narrow(*survey.period[:2]))
    return _count_input(engine, feed, metrics, room, None)


def _count(
    feed: Feed, metrics: re.Pattern[str], task: Task, *, with_times: bool
) -> tuple[Census, Survey]:
    census, surveys = Census(), [Survey()]
    for reading in feed.read(task):
        census.count(reading.mixed, metrics)
        if with_times and not reading.has_events:
            surveys.append(take_survey(reading))
        del reading  # before the next is read
    return census, reduce(Survey.merged, surveys)


def _write_input(
    engine: Engine, feed: Feed, selection: Selection, census: Census, folder: Path
) -> _Written:
    n_tasks = len(feed.input_numbers)
    work = partial(_write, feed, selection, folder, has_short_ids=census.has_short_ids)
    readings = feed.join(list(engine.run(Stage("reading", n_tasks, work, feed.reads))))
    return _Written(readings, [folder / str(n) for n in range(n_tasks)], census.has_short_ids)


def _write(
    feed: Feed, selection: Selection, folder: Path, task: Task, *, has_short_ids: bool
) -> list[Reading]:
    emptied = []
    with (folder / str(task.number)).open("wb") as file:
        for reading in feed.read(task):
            held = selection.apply(reading.mixed, has_short_ids=has_short_ids)
            held = held if selection.is_whole else tables.compact(held)
            pickle.dump(held, file, pickle.HIGHEST_PROTOCOL)
            emptied.append(_fill(reading, _NONE))
            del reading, held
    return emptied


def _fill(reading: Reading, held: Mixed) -> Reading:
    return replace(reading, table=held.traces, metrics=held.metrics, logs=held.logs)


def _load_within(
    inputs: list[_Written], selection: Selection, room: int
) -> tuple[list[Mixed], Selection]:
    """The census knows nothing of resources, so the selection may turn out to be too large."""
    if selection.is_whole and (loaded := _load(inputs, None, room)):
        return loaded, selection
    while not (loaded := _load(inputs, selection, room)):
        if selection.n_trace_buckets == 1:
            raise LimitError("even the smallest sample does not fit", hint="raise --memory")
        n_traces, n_points = selection.n_trace_buckets // 2, selection.n_point_buckets // 2
        selection = Selection(selection.metrics, False, n_traces, n_points)
    return loaded, selection


def _load(inputs: list[_Written], selection: Selection | None, room: int) -> list[Mixed]:
    """Nothing if they do not fit. Without a selection, the records stay as they were read."""
    loaded, left, tidier = [], _EXCESS_MAX * room, Tidier()
    for each in inputs:
        joined, pieces = list[Mixed](), list[Mixed]()
        for piece in _load_pieces(each, selection):
            if (left := left - _measure(piece)) < 0:
                return []
            pieces.append(piece)
            if len(pieces) == _JOINED_AT_ONCE:
                joined, pieces = [*joined, Mixed.concat(pieces)], []
        held = Mixed.concat(joined + pieces)
        del joined, pieces
        tidier.release()
        if selection is not None:
            held = tables.compact(held)
            held = tables.sort(held)
        loaded.append(held)
        tidier.release()
    return loaded


def _load_pieces(written: _Written, selection: Selection | None) -> Iterator[Mixed]:
    """The files may have a larger sample, if they were written before the next input was seen."""
    for path in written.paths:
        with path.open("rb") as file:
            while file.peek(1):
                held = pickle.load(file)  # noqa: S301 - from our private directory
                if selection is not None:
                    held = tables.compact(
                        selection.apply(held, has_short_ids=written.has_short_ids)
                    )
                yield held


def _measure(held: Mixed) -> float:
    n_bytes = sum(table.nbytes for table in held.tables)
    return MEMORY_PER_BYTE * n_bytes + MEMORY_PER_RECORD * count_records(held).total()

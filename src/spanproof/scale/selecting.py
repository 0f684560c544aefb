"""Applies a filter to a feed of any size: the spans of one trace may lie in every file."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial, reduce
from typing import Final

import numpy as np

from spanproof.formats.filter import Condition, Filter
from spanproof.formats.reading import Reading
from spanproof.scale.engine import Engine, Stage, Task
from spanproof.scale.feed import Feed
from spanproof.scale.fragments import receive_rows, send_rows
from spanproof.sources.dating import Dating
from spanproof.sources.selecting import (
    TRACES,
    Counts,
    Survey,
    choose_traces,
    describe_selection,
    keep_chosen,
    list_traces,
    take_survey,
)
from spanproof.table.hashes import hash_columns

_LISTED: Final = "traces to select from"
_CHOSEN: Final = "selected traces"


class SelectedFeed:
    """A `Feed` with what `select` leaves of another.

    It runs two stages, or three for "10m ago" and for times that count from 0.
    """

    def __init__(self, feed: Feed, engine: Engine, where: Filter) -> None:
        self._feed, self._where, self.input_numbers = feed, where, feed.input_numbers
        self.reads, self.table_bytes = (*feed.reads, _CHOSEN), feed.table_bytes
        n_tasks, survey = len(feed.input_numbers), Survey()
        if where.is_relative:
            stage = Stage("finding the time range", n_tasks, partial(_survey, feed), feed.reads)
            survey = reduce(Survey.merged, engine.run(stage))
        self._condition = where.resolve(*survey.period[:2])
        self._dating = survey.period.dating if where.is_relative else Dating()
        n_groups = max(feed.table_bytes // engine.task_bytes, engine.n_workers)

        def send_traces(name: str) -> Survey:
            send = partial(_send_traces, feed, self._condition, self._dating, n_groups)
            return reduce(Survey.merged, engine.run(Stage(name, n_tasks, send, feed.reads)))

        self._survey = send_traces("filtering")
        if self._condition.has_times and self._survey.period.dating != self._dating:
            self._dating = self._survey.period.dating
            engine.discard(_LISTED)
            send_traces("filtering by times that count from 0")
        counts = engine.run(Stage("selecting traces", n_groups, _send_chosen, (_LISTED,)))
        self._counts = Counts(*map(sum, zip(*counts, strict=True)))
        engine.discard(_LISTED)

    def read(self, task: Task) -> Iterator[Reading]:
        chosen = receive_rows(task, _CHOSEN, TRACES)
        for reading in self._feed.read(task):
            yield keep_chosen(reading, self._condition, self._dating, chosen)
            del reading

    def join(self, readings: Sequence[Sequence[Reading]]) -> list[Reading]:
        joined = self._feed.join(readings)
        signals = [Counter[str]() for _input in joined]
        for number, own in zip(self.input_numbers, readings, strict=True):
            for reading in own:
                signals[number] += reading.signals
        counted = [replace(read, signals=n) for read, n in zip(joined, signals, strict=True)]
        return describe_selection(counted, self._where, self._survey, self._counts)


def _survey(feed: Feed, task: Task) -> Survey:
    return reduce(Survey.merged, map(take_survey, feed.read(task)), Survey())


def _send_traces(
    feed: Feed, condition: Condition, dating: Dating, n_groups: int, task: Task
) -> Survey:
    survey = Survey()
    for reading in feed.read(task):
        survey = survey.merged(take_survey(reading))
        traces = list_traces(reading, condition, dating)
        traces["task"] = np.full(traces["low"].size, task.number, np.int32)
        send_rows(task, _LISTED, traces, hash_columns(traces["low"]) % n_groups)
        del reading
    return survey


def _send_chosen(task: Task) -> Counts:
    traces = receive_rows(task, _LISTED, TRACES | {"task": "<i4"})
    is_chosen, counts = choose_traces(traces)
    chosen = {name: traces[name][is_chosen] for name in TRACES}
    send_rows(task, _CHOSEN, chosen, traces["task"][is_chosen])
    return counts

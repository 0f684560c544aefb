"""A part, or gathered spans, as the contents of a recording. Each table is read when first used."""

from __future__ import annotations

import pickle
from collections.abc import Mapping
from functools import cached_property
from typing import Any, NamedTuple

import numpy as np

from spanproof.arrays import Int64
from spanproof.formats.reading import Reading
from spanproof.recording.contents import Circles, Contents, Repaired
from spanproof.recording.inputs import Input
from spanproof.recording.rules.rewriting import with_ids
from spanproof.scale.engine import Task
from spanproof.scale.fragments import join_tables
from spanproof.scale.prepare import Derived, Kept, WholeIds
from spanproof.scale.scatter import Channels
from spanproof.table import Table
from spanproof.table.hashes import id_words
from spanproof.table.identity import Identity, identify
from spanproof.table.logs import Logs
from spanproof.table.metrics import Metrics
from spanproof.table.part import TASK_BITS
from spanproof.table.parts import concat_parts, share_scopes


class Layout(NamedTuple):
    """What every task knows of the whole input. The readings have no tables."""

    n_parts: int
    channels: Channels
    kept: Kept
    input_numbers: Int64
    readings: list[Reading]
    inputs: tuple[Input, ...]
    surveys: Mapping[str, Any]
    whole_ids: WholeIds
    circles: Circles

    @property
    def reads(self) -> tuple[str, ...]:
        """The channels that a part is read from."""
        kept, channels = self.kept, self.channels
        return kept.spans, kept.derived, kept.targets, channels.metrics, channels.logs


class SomeSpans(Contents):
    """Normalised spans from anywhere in the input, without metrics or logs."""

    def __init__(self, layout: Layout, spans: Table | None = None) -> None:
        super().__init__(layout.readings.copy)
        self.inputs, self.circles = layout.inputs, layout.circles
        self._layout, self._spans = layout, spans

    @cached_property
    def repaired(self) -> Repaired:
        assert self._spans is not None
        return Repaired(identify(self._spans), {}, np.zeros(0, np.int64))

    def input_of(self, row: int) -> str:
        task = self.repaired.identity.table.positions[row] >> TASK_BITS
        return self.readings[self._layout.input_numbers[task]].path


class PartContents(SomeSpans):
    """The part that has the task's number."""

    has_real_time = False

    def __init__(self, layout: Layout, task: Task) -> None:
        super().__init__(layout)
        self.part_number, self._task = task.number, task

    @cached_property
    def repaired(self) -> Repaired:
        spans = join_tables(
            Table, self._task.receive(self._layout.kept.spans), self._layout.surveys
        )
        (message,) = self._task.receive(self._layout.kept.derived)
        derived: Derived = pickle.loads(message)  # noqa: S301 - our own
        if self._layout.whole_ids:
            identity = identify(_with_whole_ids(spans, self._layout.whole_ids))
        else:
            identity = Identity(spans, derived.trace, derived.link_trace)
        touched = {each.rule: each for each in derived.touched}
        return Repaired(identity, touched, np.zeros(0, np.int64))

    @cached_property
    def metrics(self) -> Metrics:
        return join_tables(Metrics, self._task.receive(self._layout.channels.metrics), {})

    @cached_property
    def logs(self) -> Logs:
        return join_tables(Logs, self._task.receive(self._layout.channels.logs), {})

    def with_targets(self) -> Contents:
        if not self._task.size(self._layout.kept.targets):
            return self
        targets = join_tables(Table, self._task.receive(self._layout.kept.targets), {})
        spans = concat_parts([self.repaired.identity.table, targets])
        linked = SomeSpans(self._layout, share_scopes(spans))
        linked.part_number, linked.has_real_time = self.part_number, False
        return linked


def _with_whole_ids(spans: Table, whole_ids: WholeIds) -> Table:
    """With the links to cut trace ids of other parts repaired, as those within a part are."""
    high, low = id_words(spans, "links", "trace_id").T
    rows = np.flatnonzero((high == 0) & np.isin(low, list(whole_ids))).astype(np.int32)
    return with_ids(spans, "links", "trace_id", rows, [whole_ids[w] for w in low[rows].tolist()])

"""All signals of both periods, and their division by input or by time."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.diagnosis.why.changes import BEFORE, DURING, NEITHER, Sides, Split
from spanproof.diagnosis.why.messages import read_messages
from spanproof.diagnosis.why.resources import read_usage
from spanproof.diagnosis.why.scene import Scene
from spanproof.recording import Recording
from spanproof.table import Table
from spanproof.table.grouping import mask_of, rows_where
from spanproof.table.hashes import id_words
from spanproof.table.identity import MISSING, Identity
from spanproof.table.logs import Logs
from spanproof.table.metrics import Metrics

Interval = tuple[int, int]
"""From a Unix time in nanoseconds up to another, which is not included."""
EARLIEST, LATEST = 0, 2**63 - 1


@dataclass(frozen=True)
class Division:
    """The period of each trace, log record and metric point."""

    split: Split
    of_message: Sides
    of_point: Sides
    names: tuple[str, str] = ("before", "during")
    moment_ns: int | None = None
    is_estimate: bool = False  # the moment was found, not given
    states_moment: bool = True  # in the headline, as that of the change
    by_attribute: bool = False
    untried: str = ""  # which other divisions were not compared, so that no change proves nothing
    notes: tuple[str, ...] = ()


class _Sizes(NamedTuple):
    traces: int
    logs: int
    points: int


class Telemetry:
    """One recording, or two whose traces stay apart even if they have the same ids.

    They have that `share` of the input's traces.
    """

    def __init__(self, first: Recording, second: Recording | None = None, share: float = 1) -> None:
        whole, logs, self.metrics = first, first.logs, first.metrics
        n_traces = (
            int(
                max(first.identity.trace.max(initial=-1), first.identity.link_trace.max(initial=-1))
            )
            + 1
        )
        self._first = _Sizes(n_traces, len(logs), self.metrics.number_points.num_rows)
        if second is not None:
            one, other = first.identity, second.identity
            traces = [
                np.concatenate([ours, np.where(theirs >= 0, theirs + n_traces, -1)], dtype=np.int32)
                for ours, theirs in ((one.trace, other.trace), (one.link_trace, other.link_trace))
            ]
            whole = first.with_identity(Identity(Table.concat([one.table, other.table]), *traces))
            logs = Logs.concat([logs, second.logs])
            self.metrics = Metrics.concat([self.metrics, second.metrics])
        self.scene, self.share = Scene(whole), share
        if share < 1:
            self.scene.excuse_linked_callees()
        n_first = None if second is None else (len(first.spans), self._first.logs)
        self.messages = read_messages(self.scene, logs, n_first)
        self.usage = read_usage(self.scene.places, self.metrics)
        recordings = [first] if second is None else [first, second]
        self.n_unread = sum(len(each.left_out) for each in recordings)
        self.is_unsettled = self._find_unsettled(recordings)

    def _find_unsettled(self, recordings: list[Recording]) -> Mask:
        """By trace: it lacks spans, which a server may have evicted or may still receive."""
        scene, stores = self.scene, [store for each in recordings for store in each.unsettled]
        ids = [ids for store in stores for ids in (store.cut, store.arriving, store.recent)]
        rows = np.zeros(0, np.int32)
        if ids:
            is_unanswered = scene.is_missed & ~scene.failed
            rows = rows_where(is_unanswered | (scene.identity.parent == MISSING))
            low_halves = id_words(scene.table, "spans", "trace_id")[rows, 1]
            rows = rows[np.isin(low_halves, np.concatenate(ids)) & (scene.trace[rows] >= 0)]
        return mask_of(scene.trace[rows], scene.root.size)

    def split(self, sides: Sides, n_tried: int = 1, *, is_by_time: bool = True) -> Split:
        sides = np.where(self.is_unsettled, np.int8(NEITHER), sides)
        return Split(self.scene, sides, n_tried, is_by_time, self.share)

    @cached_property
    def start_ns(self) -> Int64:
        """By trace: when it began, by the clock of its first span."""
        scene = self.scene
        starts = np.zeros(scene.root.size, np.int64)
        tops = rows_where(scene.is_timed & (scene.parent < 0))
        starts[scene.trace[tops]] = scene.recorded_start[tops]
        return np.where(scene.root >= 0, np.append(scene.recorded_start, 0)[scene.root], starts)

    def divide_by_input(self) -> Division:
        sizes = self.scene.root.size, self.messages.row.size, self.metrics.number_points.num_rows
        traces, logs, points = (
            (np.arange(n) >= first).astype(np.int8)
            for n, first in zip(sizes, self._first, strict=True)
        )
        return Division(self.split(traces), logs, points)

    def divide_by_time(self, before: Interval, during: Interval, n_tried: int = 1) -> Division:
        def assign(times: Int64) -> Sides:
            within = [(times >= low) & (times < high) for low, high in (during, before)]
            return np.select(within, [DURING, BEFORE], NEITHER).astype(np.int8)

        split = self.split(assign(self.start_ns), n_tried)
        logs = self.follow_spans(split, assign(self.messages.time_ns))
        points = assign(self.metrics.numbers("number_points", "time_unix_nano"))
        return Division(split, logs, points, moment_ns=during[0])

    def follow_spans(self, split: Split, otherwise: Sides) -> Sides:
        """By log record: the period of its span, if it has one."""
        rows = self.messages.row
        return np.where(rows >= 0, np.append(split.side, np.int8(NEITHER))[rows], otherwise)

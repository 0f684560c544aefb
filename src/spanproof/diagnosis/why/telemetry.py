"""All signals of both periods, and their division by input, by time or by an attribute."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.diagnosis.why.attributes import spell
from spanproof.diagnosis.why.changes import BEFORE, DURING, NEITHER, Sides, Split
from spanproof.diagnosis.why.messages import read_messages
from spanproof.diagnosis.why.resources import read_usage
from spanproof.diagnosis.why.scene import Scene
from spanproof.errors import UsageError, suggestion
from spanproof.recording import Recording
from spanproof.table import Table
from spanproof.table.grouping import mask_of, rows_where
from spanproof.table.hashes import id_words
from spanproof.table.identity import MISSING, Identity
from spanproof.table.logs import Logs
from spanproof.table.metrics import Metrics

_VALUES_MAX: Final = 10  # of an attribute, that are each compared with the rest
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
    by_attribute: bool = False
    notes: tuple[str, ...] = ()


class _Sizes(NamedTuple):
    traces: int
    logs: int
    points: int


class Telemetry:
    """One recording, or two whose traces stay apart even if they have the same ids."""

    def __init__(self, first: Recording, second: Recording | None = None) -> None:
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
        self.scene = Scene(whole)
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
            is_unanswered = (scene.callee >= 0) & (scene.answer < 0) & ~scene.failed
            rows = rows_where(is_unanswered | (scene.identity.parent == MISSING))
            low_halves = id_words(scene.table, "spans", "trace_id")[rows, 1]
            rows = rows[np.isin(low_halves, np.concatenate(ids)) & (scene.trace[rows] >= 0)]
        return mask_of(scene.trace[rows], scene.root.size)

    def _split(self, sides: Sides, n_tried: int = 1) -> Split:
        return Split(self.scene, np.where(self.is_unsettled, np.int8(NEITHER), sides), n_tried)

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
        return Division(self._split(traces), logs, points)

    def divide_by_time(self, before: Interval, during: Interval, n_tried: int = 1) -> Division:
        def assign(times: Int64) -> Sides:
            within = [(times >= low) & (times < high) for low, high in (during, before)]
            return np.select(within, [DURING, BEFORE], NEITHER).astype(np.int8)

        split = self._split(assign(self.start_ns), n_tried)
        logs = self._follow_spans(split, assign(self.messages.time_ns))
        points = assign(self.metrics.numbers("number_points", "time_unix_nano"))
        return Division(split, logs, points, moment_ns=during[0])

    def _follow_spans(self, split: Split, otherwise: Sides) -> Sides:
        rows = self.messages.row
        return np.where(rows >= 0, np.append(split.side, np.int8(NEITHER))[rows], otherwise)

    def divide_by_attribute(self, question: str) -> Iterator[Division]:
        """For KEY=VALUE one division; for KEY, one for each value but the most frequent.

        Only services that have several values take part, as each has its own `service.version`.
        Raises UsageError if there is none.
        """
        key, has_value, wanted = question.partition("=")
        scene, (value, texts) = self.scene, self._read_attribute(key)
        rows = rows_where((value >= 0) & (scene.trace >= 0))
        pairs = np.unique(scene.service[rows].astype(np.int64) << 32 | value[rows])
        varies = np.bincount(pairs >> 32, minlength=len(scene.places.services)) > 1
        if has_value and wanted not in texts:
            raise UsageError(
                f"no span has {key}={wanted}", f"its values include {', '.join(texts[:5])}"
            )
        if not varies.any():
            raise UsageError(
                f"no service has more than one value of {key}, so there is nothing to compare",
                "to compare two periods, use --at, or --before and --during",
            )
        rows = rows[varies[scene.service[rows]]]
        candidates, n_candidates = self._choose_values(
            rows, value, texts, wanted if has_value else None
        )
        notes = (f"compared the {_VALUES_MAX} most frequent of {n_candidates:,} values of {key}",)
        for service, code in candidates:
            own = rows if service < 0 else rows[scene.service[rows] == service]
            if service < 0:  # the services that have this value
                own = own[np.isin(scene.service[own], scene.service[own[value[own] == code]])]
            sides = np.full(scene.root.size, NEITHER, np.int8)
            sides[scene.trace[own]] = BEFORE
            sides[scene.trace[own[value[own] == code]]] = DURING
            split = self._split(sides, len(candidates))
            chosen = mask_of(scene.instance[own[value[own] == code]], len(scene.places.instances))
            others = mask_of(scene.instance[own[value[own] != code]], len(scene.places.instances))
            yield Division(
                split,
                self._follow_spans(split, _assign(chosen, others, self.messages.instance)),
                self._assign_points(chosen, others),
                names=("the rest", f"{key}={texts[code]}"),
                by_attribute=True,
                notes=notes if n_candidates > _VALUES_MAX else (),
            )

    def _assign_points(self, chosen: Mask, others: Mask) -> Sides:
        sides = np.full(self.metrics.number_points.num_rows, NEITHER, np.int8)
        sides[self.usage.point] = _assign(chosen, others, self.usage.instance)
        return sides

    def _read_attribute(self, key: str) -> tuple[Int32, list[str]]:
        """(by row, the number of its own value or its resource's, or −1; the values)."""
        table, numbers = self.scene.table, dict[str, int]()

        def number(batch: str) -> Int32:
            values = table.attribute(batch, key)
            codes = (
                -1 if v is None else numbers.setdefault(spell(v), len(numbers)) for v in values
            )
            return np.fromiter(codes, np.int32, len(values))

        inherited, own = number("resources")[self.scene.identity.resource], number("spans")
        if not numbers:
            batches = ("resource_attributes", "span_attributes")
            keys = [name for batch in batches for name in table.codes(batch, "key")[1].to_pylist()]
            raise UsageError(
                f"no span or resource has the attribute {key}",
                suggestion(key, keys) or "name an attribute such as service.version",
            )
        return np.where(own >= 0, own, inherited), list(numbers)

    def _choose_values(
        self, rows: Int32, value: Int32, texts: list[str], wanted: str | None
    ) -> tuple[list[tuple[int, int]], int]:
        """((service or −1 for all, value) to compare with the rest; how many there could be)."""
        if wanted is not None:
            return [(-1, texts.index(wanted))], 1
        service = self.scene.service[rows]
        counts = Counter(zip(service.tolist(), value[rows].tolist(), strict=True))
        usual: dict[int, int] = {}
        for (one, code), _n in sorted(
            counts.items(), key=lambda item: (-item[1], texts[item[0][1]])
        ):
            usual.setdefault(one, code)
        # A value that is usual in one service and rare in another is compared where it is rare.
        candidates: Counter[tuple[int, int]] = Counter()
        common = set(usual.values())
        for (one, code), n in counts.items():
            if code != usual[one]:
                candidates[one if code in common else -1, code] += n
        return [pair for pair, _n in candidates.most_common(_VALUES_MAX)], len(candidates)


def _assign(chosen: Mask, others: Mask, instances: Int32) -> Sides:
    """By instance: one with both kinds of spans is in neither period."""
    sides = np.select([chosen & ~others, others & ~chosen], [DURING, BEFORE], NEITHER)
    return sides.astype(np.int8)[instances]

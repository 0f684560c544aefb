"""`Parted`: an input that an engine holds in parts, and that is analysed as a recording is."""

from __future__ import annotations

from copy import copy
from dataclasses import replace
from functools import cached_property, reduce
from itertools import count
from typing import TYPE_CHECKING, Final, Literal, TypeVar

import numpy as np

from spanproof.arrays import Int64
from spanproof.calls.funnels import Funnels
from spanproof.errors import TraceError
from spanproof.formats.how import AS_USUAL, How
from spanproof.formats.reading import Reading, Unsettled
from spanproof.order.vouched import NOTHING, Vouched
from spanproof.recording import Recording
from spanproof.recording.assumptions import NOTHING_KNOWN, Threads
from spanproof.recording.inputs import Input, describe
from spanproof.recording.names import doubts, read_names
from spanproof.recording.rules.time_unit import TIME_RANGES
from spanproof.recording.steps import Steps, execute
from spanproof.scale.circles import find_circles
from spanproof.scale.contents import Layout
from spanproof.scale.engine import Engine, Stage, require_memory
from spanproof.scale.feed import Feed
from spanproof.scale.options import PARTS_MAX
from spanproof.scale.prepare import Kept, Prepare, Prepared
from spanproof.scale.rounds import MEMORY_PER_BYTE, Mailboxes, Rounds
from spanproof.scale.routing import Router, find_aliases
from spanproof.scale.scatter import Census, Channels, Scatter
from spanproof.table.facts import LATEST, MODERN_NS
from spanproof.table.mixed import Mixed
from spanproof.vocabulary.thresholds import Thresholds

if TYPE_CHECKING:
    from spanproof.history.recorded import Mapping

T = TypeVar("T")
# Checking a part takes so many bytes of memory for each byte of its table, and for each span.
_BYTE_FACTOR: Final = 3
_SPAN_BYTES: Final = 420
_FILLED: Final = 0.8  # of a task's memory by a part, on average: parts differ
_PART_BYTES_MAX: Final = 500 * 10**6  # of memory: larger parts are no faster,
_MANY_PARTS: Final = 256  # until there are so many that the messages between all pairs take time


class Parted:
    """The input is read when it is first needed. `n_parts` is chosen to fit if it is None."""

    trace = ""

    def __init__(
        self,
        engine: Engine,
        feed: Feed,
        *,
        config: str | Literal[False] | None = False,
        how: How = AS_USUAL,
        n_parts: int | None = None,
    ) -> None:
        self.config, self.how = config, how
        self._settings = Recording(Mixed(), config=config)  # holds what is assumed, and no spans
        self._settings.how = how
        self._input = _Input(engine, feed, config, n_parts)

    def run(self, analysis: Steps[T]) -> T:
        """Execute an analysis on the parts. Raises TraceError where the input cannot be read."""
        shared = self._input
        rounds = Rounds(shared.engine, shared.layout, self._settings.context, shared.mailboxes)
        return execute(analysis, rounds.answer)

    def assuming(self, vouched: Vouched = NOTHING, threads: Threads = NOTHING_KNOWN) -> Parted:
        """The same parts, with what else a caller knows beyond the data."""
        return self._with(self._settings.assuming(vouched, threads))

    def with_thresholds(self, thresholds: Thresholds) -> Parted:
        """The same parts, for checks of requests that use other thresholds."""
        return self._with(self._settings.with_thresholds(thresholds))

    def with_funnels(self, funnels: Funnels) -> Parted:
        """The same parts, each of which knows the funnels of all."""
        settings = copy(self._settings)
        settings.funnels = funnels
        return self._with(settings)

    def _with(self, settings: Recording) -> Parted:
        other = copy(self)
        other._settings = settings  # noqa: SLF001 - a copy of this one
        return other

    @property
    def mappings(self) -> list[Mapping]:
        return self._settings.mappings

    @property
    def inputs(self) -> tuple[Input, ...]:
        return self._input.layout.inputs

    @property
    def input_numbers(self) -> Int64:
        """The input of each task that read. A position, shifted by `TASK_BITS`, is its task."""
        return self._input.layout.input_numbers

    @property
    def left_out(self) -> tuple[TraceError, ...]:
        return tuple(error for read in self._input.layout.readings for error in read.left_out)

    @property
    def unsettled(self) -> list[Unsettled]:
        return [read.unsettled for read in self._input.layout.readings if read.unsettled]

    @property
    def n_parts(self) -> int:
        return self._input.layout.n_parts

    def require_memory(self, n_bytes: int, task: str, alternative: str = "") -> None:
        """Raise LimitError unless one process can have so much."""
        require_memory(self._input.engine, n_bytes, task, alternative)


class _Input:
    """Reads the feed into parts, and normalises them."""

    def __init__(
        self, engine: Engine, feed: Feed, config: str | Literal[False] | None, n_parts: int | None
    ) -> None:
        self.engine, self._feed, self._n_parts = engine, feed, n_parts
        self.mailboxes = Mailboxes(engine)
        self._names = {} if config is False else read_names(config)
        self._attempts = count()

    @cached_property
    def layout(self) -> Layout:
        router, channels, readings, census = self._scatter_to_fit()
        engine, n = self.engine, router.n_parts
        numbers = np.asarray(self._feed.input_numbers, np.int64)
        surveys = {TIME_RANGES.name: census.time_ranges, LATEST: census.latest_ns}
        for attempt in range(2):  # again if normalising changed whether times count from zero
            kept = Kept.of(attempt)
            work = Prepare(router, channels, kept, surveys, numbers).run
            stage = Stage("normalising", n, work, (channels.spans, channels.requests))
            prepared: Prepared = reduce(Prepared.merged, engine.run(stage))
            surveys = surveys | {LATEST: prepared.latest_ns}
            if (prepared.latest_ns < MODERN_NS) == (census.latest_ns < MODERN_NS):
                break
        for channel in stage.reads:
            engine.discard(channel)
        facts = prepared.facts.by_input(prepared.n_targets_elsewhere)
        first = next((k for k, of_input in enumerate(facts) if of_input["spans"]), None)
        if self._names and first is not None:
            remarks = doubts(census.used_names, self._names)
            readings[first] = replace(readings[first], remarks=remarks)
        return Layout(
            n_parts=n,
            channels=channels,
            kept=kept,
            input_numbers=numbers,
            readings=readings,
            inputs=tuple(map(describe, readings, facts)),
            surveys=surveys | prepared.surveys,
            whole_ids=prepared.whole_ids,
            circles=find_circles(engine, n, kept.edges, prepared.n_edges),
        )

    def _scatter_to_fit(self) -> tuple[Router, Channels, list[Reading], Census]:
        """Scatter again if the estimate of the size was far too low, or cut ids need aliases."""
        n_parts = self._n_parts or self._count_parts(self._feed.table_bytes * MEMORY_PER_BYTE)
        router = Router(n_parts)
        channels, readings, census = self._scatter(router)
        needs = _estimate_memory(census)
        if needs.max() > self.engine.task_bytes:
            self._make_room_for_largest_trace(census)
            if self._n_parts is None:
                n_parts = max(self._count_parts(int(needs.sum())), 2 * n_parts)
        wanted = router
        if census.has_short_ids and census.has_whole_ids and n_parts > 1:
            wanted = find_aliases(self.engine, router, channels.spans)
        if wanted.halves.size or n_parts != router.n_parts:
            for channel in channels:
                self.engine.discard(channel)
            router = wanted._replace(n_parts=n_parts)
            channels, readings, census = self._scatter(router)
        require_memory(
            self.engine,
            int(_estimate_memory(census).max()),
            f"the largest of {n_parts:,} parts",
            ", or raise --parts; a part holds whole traces and whole metrics",
        )
        return router, channels, self._feed.join(readings), census

    def _scatter(self, router: Router) -> tuple[Channels, list[list[Reading]], Census]:
        feed, channels = self._feed, Channels.of(next(self._attempts))
        work = Scatter(feed, router, channels, self._names).run
        readings, census = [], Census.empty(router.n_parts)
        for own, counted in self.engine.run(
            Stage("reading", len(feed.input_numbers), work, feed.reads)
        ):
            readings.append(own)
            census.add(counted)
        return channels, readings, census

    def _count_parts(self, memory: int) -> int:
        """Enough that each fits, and as many for each worker."""
        size = min(_FILLED * self.engine.task_bytes, max(_PART_BYTES_MAX, memory / _MANY_PARTS))
        n_workers = self.engine.n_workers
        return min(max(-(-memory // int(size * n_workers)), 1) * n_workers, PARTS_MAX)

    def _make_room_for_largest_trace(self, census: Census) -> None:
        for trace_id, n_spans in census.largest.most_common(1):
            need = int(_estimate_memory(census).sum() / census.n_spans.sum() * n_spans)
            whose = f"trace {trace_id}" if trace_id.strip("0") else "no trace"
            task = f"at least {n_spans:,} spans belong to {whose}; checking them"
            require_memory(self.engine, need, task, "; a trace is never split")


def _estimate_memory(census: Census) -> np.ndarray:
    """By part: the bytes that checking it takes."""
    return _BYTE_FACTOR * census.n_bytes + _SPAN_BYTES * census.n_spans

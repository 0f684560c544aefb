"""The spans of each operation counted, on a critical path or not: calls, errors, durations, tokens.

A client span that is the only child of a client span of its operation is the same call, seen by a
second instrumentation: it is not counted again. The counts of parts merge. O(spans · log spans).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Final, NamedTuple, TypeVar

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.calls.forests import subtree_maxima
from spanproof.calls.gen_ai import GenAi
from spanproof.table.grouping import mask_of
from spanproof.table.hashes import hash_columns, hash_texts
from spanproof.topics.speed.critical.contexts import Operation
from spanproof.topics.speed.critical.totals import Totals, sums_of
from spanproof.vocabulary.otlp import SpanKind

K = TypeVar("K")
V = TypeVar("V")
OPERATIONS_MAX: Final = 100_000  # that are collected from parts
_NO_FEWEST: Final = 2**62


class Sums(NamedTuple):
    """One operation in some traces."""

    exclusive_ns: int
    in_flight_ns: int
    n_paths: int  # on which it has time of its own
    n_calls: int
    n_untraced: int  # calls without a trace id
    n_traces: int  # that have a call
    fewest: int  # calls in one of those traces
    most: int

    def merged(self, other: Sums) -> Sums:
        added = (a + b for a, b in zip(self[:-2], other[:-2], strict=True))
        return Sums._make((*added, min(self.fewest, other.fewest), max(self.most, other.most)))

    @property
    def n_requests(self) -> int:
        """In how many traces it occurs; spans without a trace id count as one."""
        return self.n_traces + bool(self.n_untraced)

    @property
    def calls_range(self) -> tuple[int, int]:
        """The fewest and the most calls in one of those."""
        return min(self.fewest, self.n_untraced or _NO_FEWEST), max(self.most, self.n_untraced)


class AiSums(NamedTuple):
    """The spans of one operation that name a model or a tool, or count tokens."""

    position: int  # of the first, which gives the model and the tool
    model: str
    tool: str
    input_tokens: int | None
    output_tokens: int | None

    def merged(self, other: AiSums) -> AiSums:
        return (self if self.position < other.position else other)._replace(
            input_tokens=_add_known(self.input_tokens, other.input_tokens),
            output_tokens=_add_known(self.output_tokens, other.output_tokens),
        )


@dataclass(frozen=True)
class Operations:
    """Lists are by the numbers that `totals` gives to operations."""

    totals: Totals

    def add_up(self) -> dict[Operation, Sums]:
        totals, calls = self.totals, self.totals.paths.calls
        traced = calls.identity.trace >= 0
        width = max(calls.n_traces, 1)
        pairs = totals.label * np.int64(width) + calls.identity.trace
        pairs = np.sort(pairs[traced & ~self._inner])
        first = np.flatnonzero(np.diff(pairs, prepend=-1))
        operation, n_calls = pairs[first] // width, np.diff(first, append=pairs.size)
        fewest, most = np.full(self._n, _NO_FEWEST), np.zeros(self._n, np.int64)
        np.minimum.at(fewest, operation, n_calls)
        np.maximum.at(most, operation, n_calls)
        columns = (
            totals.exclusive_ns, totals.in_flight_ns, totals.n_traces, self._count(~self._inner),
            self._count(~traced), np.bincount(operation, minlength=self._n).tolist(),
            fewest.tolist(), most.tolist(),
        )  # fmt: skip
        return self.name(map(Sums._make, zip(*columns, strict=True)))

    def name(self, values: Iterable[V]) -> dict[Operation, V]:
        """The values of a list, by their operations."""
        return dict(zip(self.totals.operations, values, strict=True))

    def count_errors(self, failed: Mask) -> list[int]:
        """How many calls failed."""
        return self._count(failed & ~(self._inner & failed[self.totals.paths.calls.above]))

    def find_durations(self) -> tuple[Int32, Int64]:
        """For each call that has a duration: (its operation, that duration)."""
        calls = self.totals.paths.calls
        rows = np.flatnonzero(calls.usable & ~self._inner)
        return self.totals.label[rows], calls.end[rows] - calls.start[rows]

    def add_up_ai(self, gen_ai: GenAi) -> dict[Operation, AiSums]:
        rows = np.flatnonzero(gen_ai.present)
        if not rows.size:
            return {}
        calls = self.totals.paths.calls
        above = np.where(gen_ai.tool.present, np.int32(-1), calls.above)
        tokens_in = self._tokens(gen_ai.input_tokens, above)
        tokens_out = self._tokens(gen_ai.output_tokens, above)
        numbers, first = np.unique(self.totals.label[rows], return_index=True)
        positions = calls.identity.table.positions
        return {
            self.totals.operations[i]: AiSums(
                int(positions[row]), gen_ai.model.at(row), gen_ai.tool.at(row), tokens_in[i],
                tokens_out[i],
            )
            for i, row in zip(numbers.tolist(), rows[first].tolist(), strict=True)
        }  # fmt: skip

    def _tokens(self, tokens: Int64, above: Int32) -> list[int | None]:
        """Their sum; None where no span has a count of its own.

        Agents and wrappers repeat the counts of the model calls below them, so only the deepest
        count. `above` ends at tools: what a tool asks of a model is not in its caller's count.
        """
        known = tokens >= 0
        known &= ~mask_of(above[(subtree_maxima(above, known) > 0) & (above >= 0)], known.size)
        sums = sums_of(np.where(known, self.totals.label, -1), np.maximum(tokens, 0), self._n)
        return [total if n else None for total, n in zip(sums, self._count(known), strict=True)]

    @property
    def _n(self) -> int:
        return len(self.totals.operations)

    def _count(self, chosen: Mask) -> list[int]:
        found: list[int] = np.bincount(self.totals.label[chosen], minlength=self._n).tolist()
        return found

    @cached_property
    def _inner(self) -> Mask:
        """bool[n]: spans that are the same call as their parent."""
        calls, label = self.totals.paths.calls, self.totals.label
        above = calls.above
        client = calls.identity.table.numbers("spans", "kind") == SpanKind.CLIENT
        client &= calls.usable
        alone = np.bincount(above[above >= 0], minlength=above.size)[above] == 1
        return np.asarray((above >= 0) & alone & client & client[above] & (label == label[above]))


def hash_operations(operations: Iterable[Operation]) -> Int64:
    both = hash_texts(text for operation in operations for text in operation)
    return hash_columns(both[0::2], both[1::2])


def merge_by_key(
    one: Mapping[K, V], other: Mapping[K, V], merge: Callable[[V, V], V]
) -> dict[K, V]:
    return {**one, **{k: merge(one[k], v) if k in one else v for k, v in other.items()}}


def _add_known(one: int | None, other: int | None) -> int | None:
    return other if one is None else one + (other or 0)

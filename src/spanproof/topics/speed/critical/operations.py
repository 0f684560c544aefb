"""The spans of each operation counted, on a critical path or not: calls, errors, durations, tokens.

A client span that is the only child of a client span of its operation is the same call, seen by a
second instrumentation: it is not counted again. Refuses to know wording. O(spans · log spans).
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.order.requests import subtree_maxima
from spanproof.table.gen_ai import GenAi
from spanproof.table.grouping import mask_of
from spanproof.topics.speed.critical.report import GenAiUse
from spanproof.topics.speed.critical.totals import Totals, quantiles_of, sums_of
from spanproof.vocabulary.otlp import SpanKind

_DURATION_QUANTILES: Final = (0.5, 0.99)


@dataclass(frozen=True)
class Operations:
    """Figures by the numbers that `totals` gives to operations."""

    totals: Totals

    @cached_property
    def calls(self) -> list[int]:
        """How many calls there are."""
        return self._count(~self._inner)

    @cached_property
    def requests(self) -> list[int]:
        """In how many traces it occurs; spans without a trace id count as one."""
        found: list[int] = np.bincount(self._by_trace[0], minlength=self._n).tolist()
        return found

    @cached_property
    def calls_range(self) -> list[tuple[int, int]]:
        """The fewest and the most calls in one of the traces in which it occurs."""
        operation, n_calls = self._by_trace
        fewest, most = np.array(self.calls, np.int64), np.zeros(self._n, np.int64)
        np.minimum.at(fewest, operation, n_calls)
        np.maximum.at(most, operation, n_calls)
        return list(zip(fewest.tolist(), most.tolist(), strict=True))

    def count_errors(self, failed: Mask) -> list[int]:
        """How many calls failed."""
        return self._count(failed & ~(self._inner & failed[self.totals.paths.calls.above]))

    def duration_quantiles(self) -> dict[int, tuple[int, ...]]:
        """The median and the 99 % quantile of the durations; none where no span has one."""
        calls = self.totals.paths.calls
        rows = np.flatnonzero(calls.usable & ~self._inner)
        duration_ns = calls.end[rows] - calls.start[rows]
        return quantiles_of(self.totals.label[rows], duration_ns, _DURATION_QUANTILES)

    def gen_ai_uses(self, gen_ai: GenAi) -> tuple[GenAiUse, ...]:
        """The operations that name a model or a tool, or count tokens; the longest first."""
        rows = np.flatnonzero(gen_ai.present)
        if not rows.size:
            return ()
        calls = self.totals.paths.calls
        timed = np.where(calls.usable & ~self._inner, self.totals.label, -1)
        duration_ns = sums_of(timed, np.where(timed >= 0, calls.end - calls.start, 0), self._n)
        above = np.where(gen_ai.tool.present, np.int32(-1), calls.above)
        tokens_in = self._tokens(gen_ai.input_tokens, above)
        tokens_out = self._tokens(gen_ai.output_tokens, above)
        numbers, first = np.unique(self.totals.label[rows], return_index=True)
        found = (
            GenAiUse(
                operation=(self.totals.operations[i].service, self.totals.operations[i].name),
                model=gen_ai.model.at(row),
                tool=gen_ai.tool.at(row),
                calls=self.calls[i],
                duration_ns=duration_ns[i],
                input_tokens=tokens_in[i],
                output_tokens=tokens_out[i],
            )
            for i, row in zip(numbers.tolist(), rows[first].tolist(), strict=True)
        )
        return tuple(sorted(found, key=lambda use: (-use.duration_ns, use.operation)))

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
    def _by_trace(self) -> tuple[Int64, Int64]:
        """For each operation in each trace: (the operation, its calls there)."""
        calls = self.totals.paths.calls
        width = calls.n_traces + 1
        pairs = self.totals.label * np.int64(width) + calls.identity.trace + 1
        pairs = np.sort(pairs[~self._inner])
        first = np.flatnonzero(np.diff(pairs, prepend=-1))
        return pairs[first] // width, np.diff(first, append=pairs.size)

    @cached_property
    def _inner(self) -> Mask:
        """bool[n]: spans that are the same call as their parent."""
        calls, label = self.totals.paths.calls, self.totals.label
        above = calls.above
        client = calls.identity.table.numbers("spans", "kind") == SpanKind.CLIENT
        client &= calls.usable
        alone = np.bincount(above[above >= 0], minlength=above.size)[above] == 1
        return np.asarray((above >= 0) & alone & client & client[above] & (label == label[above]))

"""`Mixed`: traces, metrics and logs that were read together, with the request of each row.

Decides that the three count their requests together: a request's number is the place of its
message among all that were read. Refuses to know what they say of each other.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from itertools import accumulate
from typing import Self

from spanproof.table.batches import Batches
from spanproof.table.logs import Logs
from spanproof.table.metrics import Metrics
from spanproof.table.table import Table


@dataclass(frozen=True, slots=True, kw_only=True)
class Mixed:
    """Traces, metrics and logs, in a table each. The table of an absent signal is empty."""

    traces: Table = field(default_factory=Table.empty)
    metrics: Metrics = field(default_factory=Metrics.empty)
    logs: Logs = field(default_factory=Logs.empty)

    @property
    def tables(self) -> tuple[Batches, ...]:
        """The non-empty tables, in the order traces, metrics, logs. If all are empty, `traces`."""
        every: tuple[Batches, ...] = (self.traces, self.metrics, self.logs)
        return tuple(t for t in every if t.resources.num_rows or t.residue.num_rows) or every[:1]

    @property
    def n_requests(self) -> int:
        """The number of OTLP requests that the rows came from, not counting trailing empty ones."""
        return max(table.n_requests for table in self.tables)

    @classmethod
    def concat(cls, parts: Iterable[Self]) -> Self:
        """Concatenate the parts in order, numbering their requests consecutively. O(rows)."""
        several = list(parts)
        requests = [0, *accumulate(part.n_requests for part in several)]
        return cls(
            traces=Table.concat([part.traces for part in several], requests),
            metrics=Metrics.concat([part.metrics for part in several], requests),
            logs=Logs.concat([part.logs for part in several], requests),
        )

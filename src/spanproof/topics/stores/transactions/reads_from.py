"""From whom every transaction read: a history of transactions as a graph's raw material.

Decides which transactions count, and takes values out of the game. Refuses to know levels.

What failed counts for nothing. One whose outcome nobody knows counts if somebody read from it:
left out it would explain less, and if nobody did, leaving it out takes nothing away. Its own reads
had any answer, and nothing comes after it in its session. In a trace that may miss something, a
value that nobody wrote was written by a transaction of its own, at any time: whatever really wrote
it would allow no more than that.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Bytes, Int32, Int64, Mask
from spanproof.history import NEVER, Access, Outcome, Transactions
from spanproof.kernels import isolation_reads as fates


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class Observed:
    """Transactions that count, as nodes; node 0 wrote what was there at first, everywhere.

    row          int64[n]    row of the history; −1 for node 0 and for writers that nobody recorded
    session      int32[n]    nodes of one session stand in its order; −1
    certain      bool[n]     whether it is known to have committed, so that its session went on
    begin        int64[n]    when it began and …
    commit       int64[n]    … had committed, NEVER if nobody knows. Both empty if nothing was timed
    read_first   int32[n+1]  reads of node t: read_first[t] to read_first[t + 1], in their order;
    read_key     int32[q]    … of what another transaction wrote …
    read_from    int32[q]    … namely this node;
    read_at      int64[q]    the operations themselves
    write_first  int32[n+1]  the same for
    write_key    int32[w]    keys that it wrote, ascending
    n_keys       how many keys there are
    """

    row: Int64
    session: Int32
    certain: Mask
    begin: Int64
    commit: Int64
    read_first: Int32
    read_key: Int32
    read_from: Int32
    read_at: Int64
    write_first: Int32
    write_key: Int32
    n_keys: int

    def __len__(self) -> int:
        return int(self.row.size)

    def readers(self) -> Int32:
        """The node of each read."""
        return _owners(self.read_first)

    def writers(self) -> Int32:
        """The node of each write."""
        return _owners(self.write_first)

    def before(self) -> Int32:
        """For each node the previous one of its session, of those that certainly committed; −1."""
        order = np.argsort(self.session, kind="stable")
        sure = self.certain[order] & (self.session[order] >= 0)
        last = np.maximum.accumulate(np.where(sure, np.arange(len(self)), -1))
        last = np.concatenate([[-1], last[:-1]])
        follows = (last >= 0) & (self.session[order[last]] == self.session[order])
        before = np.full(len(self), -1, np.int32)
        before[order[follows]] = order[last[follows]]
        return before

    def part(self, nodes: Int64) -> Observed:
        """These nodes alone (ascending, without node 0); reads from others are left out.

        Whatever explains all of them explains a part: what a part violates, all violate.
        """
        nodes = np.concatenate([[0], nodes])
        number = np.full(len(self), -1, np.int32)
        number[nodes] = np.arange(nodes.size, dtype=np.int32)
        reader, writer = number[self.readers()], number[self.writers()]
        reads = np.flatnonzero((reader >= 0) & (number[self.read_from] >= 0))
        writes = np.flatnonzero(writer >= 0)
        return replace(
            self,
            row=self.row[nodes],
            session=self.session[nodes],
            certain=self.certain[nodes],
            begin=self.begin[nodes] if self.begin.size else self.begin,
            commit=self.commit[nodes] if self.commit.size else self.commit,
            read_first=_bounds(reader[reads], nodes.size),
            read_key=self.read_key[reads],
            read_from=number[self.read_from[reads]],
            read_at=self.read_at[reads],
            write_first=_bounds(writer[writes], nodes.size),
            write_key=self.write_key[writes],
        )

    def reading(self, reads: Sequence[int]) -> Observed:
        """The same transactions with these reads alone, ascending."""
        kept = np.array(reads, np.int64)
        return replace(
            self,
            read_first=_bounds(self.readers()[kept], len(self)),
            read_key=self.read_key[kept],
            read_from=self.read_from[kept],
            read_at=self.read_at[kept],
        )


@dataclass(frozen=True, slots=True, eq=False)
class Sources:
    """What became of each operation: `fate`, a constant of kernels.isolation_reads, and for a
    read the operation whose value it returned, −1 being what was there at first."""

    fate: Bytes
    source: Int32

    def rows(self, *fate: int) -> Int64:
        """Operations of this fate."""
        return np.flatnonzero(np.isin(self.fate, fate))


def trace(history: Transactions) -> Sources:
    """Find the writer of every value that was read. O(operations) expected."""
    n, n_keys = history.f.size, _n_keys(history)
    slots = 1 << (2 * n + 1).bit_length()
    fate, source = np.zeros(n, np.uint8), np.empty(n, np.int32)
    scratch = [np.full(size, -1, np.int32) for size in (n_keys, n_keys, slots, slots, slots, n)]
    fates.trace_reads(
        history.first,
        (history.f != Access.READ).astype(np.uint8),
        history.key,
        history.value,
        history.outcome,
        history.initial,
        *scratch,
        fate,
        source,
    )
    return Sources(fate, source)


def observe(
    history: Transactions, sources: Sources, chosen: Mapping[int, int] | None = None
) -> Observed:
    """The graph's raw material; `chosen` gives reads of ambiguous values the writes they read.

    Reads of what nobody wrote have unseen writers, which are the last nodes; other reads that
    cannot be explained are left out. O(operations).
    """
    owner = _owners(history.first)
    is_from, source = sources.fate == fates.FROM, sources.source
    if chosen:
        source = source.copy()
        source[list(chosen)] = list(chosen.values())
        is_from = is_from.copy()
        is_from[list(chosen)] = True
    counted = history.outcome == Outcome.OK
    read = source[is_from]
    counted[owner[read[read >= 0]]] = True
    rows = np.flatnonzero(counted)
    node = np.zeros(len(history) + 1, np.int32)  # the last entry stands for source −1
    node[rows] = np.arange(1, rows.size + 1, dtype=np.int32)
    owner = node[owner]

    nobody = sources.rows(fates.NOBODY)
    unseen, which = _values(history, nobody)
    reads = np.flatnonzero(is_from | (sources.fate == fates.NOBODY))
    read_from = np.append(owner, np.int32(0))[source[reads]]
    read_from[np.searchsorted(reads, nobody)] = rows.size + 1 + which
    writes = np.flatnonzero((sources.fate == fates.LAST) & (owner > 0))
    writes = writes[np.lexsort((history.key[writes], owner[writes]))]
    n = rows.size + 1 + unseen.size
    timed = bool(history.begin.size)
    certain = history.outcome[rows] == Outcome.OK

    def column(of: npt.NDArray[Any], outside: int) -> npt.NDArray[Any]:
        """A column of the history for every node, and something for the others."""
        return np.concatenate([[outside], of, np.full(unseen.size, outside)]).astype(of.dtype)

    return Observed(
        row=column(rows, -1),
        session=column(history.session[rows], -1),
        certain=column(certain, 0),
        begin=column(history.begin[rows], 0) if timed else history.begin,
        commit=column(
            np.where(certain, np.maximum(history.commit[rows], history.begin[rows]), NEVER), NEVER
        )
        if timed
        else history.begin,
        read_first=_bounds(owner[reads], n),
        read_key=history.key[reads],
        read_from=read_from,
        read_at=reads,
        write_first=_bounds(np.concatenate([owner[writes], np.arange(rows.size + 1, n)]), n),
        write_key=np.concatenate([history.key[writes], history.key[unseen]]),
        n_keys=_n_keys(history),
    )


def _values(history: Transactions, reads: Int64) -> tuple[Int64, npt.NDArray[Any]]:
    """The first read of each value, and for each read which of them it is."""
    pair = history.key[reads].astype(np.int64) * 2**32 + history.value[reads]
    _distinct, first, which = np.unique(pair, return_index=True, return_inverse=True)
    return reads[first], which.reshape(-1)


def _n_keys(history: Transactions) -> int:
    return int(history.key.max(initial=-1)) + 1


def _owners(first: npt.NDArray[Any]) -> Int32:
    return np.repeat(np.arange(first.size - 1, dtype=np.int32), np.diff(first))


def _bounds(ascending: npt.NDArray[Any], n: int) -> Int32:
    """Offsets of each node's entries, which stand in the order of nodes."""
    return np.concatenate([[0], np.cumsum(np.bincount(ascending, minlength=n))]).astype(np.int32)

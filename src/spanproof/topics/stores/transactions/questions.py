"""Which of two writers of a key came first: what is open, and what either answer brings with it.

Decides what has to be asked. Refuses to answer. One question a pair of writers, for all keys of
theirs together, after Cobra (Tan et al., OSDI 2020) and PolySI (Huang et al., VLDB 2023).
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, join_ranges
from spanproof.kernels import isolation_order
from spanproof.topics.stores.transactions.inference import Following
from spanproof.topics.stores.transactions.levels import ExhaustedError, grown

BYTES: Final = 100  # that an edge takes which follows from an answer


@dataclass(frozen=True, slots=True, eq=False)
class Questions:
    """Did `one` come before `other`? Question v has the literals 2v, yes, and 2v + 1, no; literal
    l puts the events earlier[first[l]:first[l + 1]] before those of `later`."""

    one: Int32
    other: Int32
    first: Int32
    earlier: Int32
    later: Int32
    literal: Int32

    def __len__(self) -> int:
        return int(self.one.size)


class _Reads(NamedTuple):
    """Reads in the order of what they read, a writer and a key in one number."""

    source: Int64
    reader: Int32

    def of(self, writes: Int64) -> tuple[Int64, Int64]:
        """For each write the place of its first read, and how many there are."""
        low = np.searchsorted(self.source, writes)
        return low, np.searchsorted(self.source, writes, "right") - low


def questions_of(state: Following) -> Questions:
    """All pairs of writers of a key whose order is not known but matters. Raises ExhaustedError."""
    observed, width, n_keys = state.observed, state.rule.width, state.observed.n_keys
    source = observed.read_from * np.int64(n_keys) + observed.read_key
    order = np.argsort(source, kind="stable")
    reads = _Reads(source[order], state.readers[order])
    wrote = np.repeat(np.arange(n_keys), np.diff(state.start[state.groups]))
    _low, read_by = reads.of(state.member * np.int64(n_keys) + wrote)
    one, other, key = grown(
        lambda *out: isolation_order.open_pairs(
            width, int(state.rule.apart), state.n_chains, state.chain, state.place, state.clock,
            state.groups, state.start, state.member, read_by.astype(np.int32), *out,
        ),
        state.budget,
        4 * state.member.size + 16,
    )  # fmt: skip
    pairs, question = np.unique(one * np.int64(len(observed)) + other, return_inverse=True)
    first, second = np.divmod(pairs, len(observed))
    asked = 2 * np.arange(pairs.size)
    end = 0 if state.rule.apart else width - 1
    brought = [
        (asked, (first + 1) * width - 1, second * width + end),
        (asked + 1, (second + 1) * width - 1, first * width + end),
    ]
    if state.rule.hidden:
        for no, a, b in ((0, one, other), (1, other, one)):
            low, count = reads.of(a * np.int64(n_keys) + key)
            if 0 < state.budget.bytes < BYTES * count.sum():
                raise ExhaustedError(
                    "too many reads depend on the order of their writers; help: raise "
                    "consistency --budget bytes=N"
                )
            pair = np.repeat(np.arange(a.size), count)
            reader = reads.reader[join_ranges(low, count)]
            kept = reader != b[pair]
            literal = 2 * question.reshape(-1)[pair] + no
            brought.append(
                (literal[kept], (reader * width)[kept], ((b[pair] + 1) * width - 1)[kept])
            )
    literal, earlier, later = (np.concatenate(column) for column in zip(*brought, strict=True))
    order = np.argsort(literal, kind="stable")
    return Questions(
        one=first.astype(np.int32),
        other=second.astype(np.int32),
        first=np.searchsorted(literal[order], np.arange(2 * pairs.size + 1)).astype(np.int32),
        earlier=earlier[order].astype(np.int32),
        later=later[order].astype(np.int32),
        literal=literal[order].astype(np.int32),
    )

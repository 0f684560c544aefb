"""Which part a trace belongs to: a hash of the low half of its id.

So an id that was cut to its low half stays with the whole id. One that was cut to its high half is
brought together with it by an alias, at the price of reading the input twice.
"""

from __future__ import annotations

from functools import partial
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, distinct
from spanproof.scale.engine import Engine, Stage, Task
from spanproof.scale.fragments import join_tables, receive_rows, send_rows
from spanproof.table import Table
from spanproof.table.components import find_weak
from spanproof.table.hashes import hash_columns, id_words

_HALVES: Final = {"high": "<i8", "low": "<i8"}


class Router(NamedTuple):
    """An id whose low half is among `halves` (ascending) goes where its entry of `aliases` does."""

    n_parts: int
    halves: Int64 = np.zeros(0, np.int64)
    aliases: Int64 = np.zeros(0, np.int64)

    def route(self, low: Int64) -> Int64:
        """The part of each trace, by the low half of its id."""
        if self.halves.size:
            at = np.searchsorted(self.halves, low).clip(max=self.halves.size - 1)
            low = np.where(self.halves[at] == low, self.aliases[at], low)
        return hash_columns(low) % self.n_parts


def find_aliases(engine: Engine, router: Router, channel: str) -> Router:
    """With aliases for the ids among the channel's spans that equal the high half of another."""
    halves, n = f"halves of {channel}", router.n_parts
    send = partial(_send_halves, router, channel, halves)
    for _ in engine.run(Stage("looking for cut trace ids", n, send, (channel,))):
        pass
    found = engine.run(Stage("matching cut trace ids", n, partial(_match, halves), (halves,)))
    pairs = np.concatenate(list(found), axis=1)
    engine.discard(halves)
    words, number = np.unique(pairs, return_inverse=True)
    high, low = number.reshape(2, -1).astype(np.int32)
    return Router(n, words, words[find_weak(words.size, high, low)])


def _send_halves(router: Router, channel: str, halves: str, task: Task) -> None:
    """Send each whole id to where its high half would be, and keep the cut ones here."""
    for message in task.receive(channel):
        ids = id_words(join_tables(Table, [message], {}), "spans", "trace_id")
        high, low = distinct(ids, axis=0).T
        to = router.route(np.where(high == 0, low, high))
        send_rows(task, halves, {"high": high, "low": low}, to)


def _match(halves: str, task: Task) -> Int64:
    """int64[2, k]: the whole ids whose high half occurs as a cut id."""
    high, low = receive_rows(task, halves, _HALVES).values()
    is_cut = (high != 0) & np.isin(high, low[high == 0])
    return np.stack([high[is_cut], low[is_cut]])

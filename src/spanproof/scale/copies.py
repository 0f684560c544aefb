"""Finds the copies in what servers have stored, across all tasks, before the input is read.

Each task sends the hashes of its items to groups. A group sees all items with one hash, and tells
the tasks which of theirs came before. So the stores are read twice, and no process holds more than
a group's share of the hashes.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final

import numpy as np

from spanproof.formats.reading import Reading
from spanproof.formats.store.input import without_copies
from spanproof.scale.engine import Engine, Stage, Task
from spanproof.scale.files import FileFeed
from spanproof.scale.fragments import receive_rows, send_rows
from spanproof.table.copies import KINDS, count_items, find_repeats, hash_contents, hash_keys
from spanproof.table.hashes import hash_columns

_HASHES: Final = "hashes of items"
_COPIES: Final = "copies"
_PLACE: Final = {"kind": "|u1", "row": "<i8"}  # among the items of that kind that a task reads
_HASH: Final = {"key": "<i8", "content": "<i8", "task": "<i4", **_PLACE}


class DistinctFeed:
    """A `Feed` of files, in whose stores and segments each item stands once. Runs two stages."""

    reads: tuple[str, ...] = (_COPIES,)

    def __init__(self, feed: FileFeed, engine: Engine) -> None:
        self._feed, self.input_numbers = feed, feed.input_numbers
        self.table_bytes = feed.table_bytes
        n_groups = max(2 * feed.table_bytes // engine.task_bytes, engine.n_workers)
        send = partial(_send_hashes, feed, n_groups)
        list(engine.run(Stage("looking for copies", len(feed.input_numbers), send)))
        list(engine.run(Stage("comparing copies", n_groups, _send_copies, (_HASHES,))))
        engine.discard(_HASHES)

    def read(self, task: Task) -> Iterator[Reading]:
        copies, n_before = receive_rows(task, _COPIES, _PLACE), Counter[str]()
        for reading in self._feed.read(task):
            marks = {}
            for number in np.unique(copies["kind"]).tolist():
                kind = KINDS[number]
                rows = copies["row"][copies["kind"] == number] - n_before[kind]
                marks[kind] = np.zeros(n := count_items(reading.mixed, kind), np.bool_)
                marks[kind][rows[(rows >= 0) & (rows < n)]] = True
                n_before[kind] += n
            yield without_copies(reading, marks)
            del reading

    def join(self, readings: Sequence[Sequence[Reading]]) -> list[Reading]:
        return self._feed.join(readings)


def _send_hashes(feed: FileFeed, n_groups: int, task: Task) -> None:
    n_before = Counter[str]()
    for reading in feed.read(task) if feed.is_stored(task.number) else ():
        held = reading.mixed
        for number, kind in enumerate(KINDS):
            if not (n := count_items(held, kind)):
                continue
            key, content = hash_keys(held, kind), hash_contents(held, kind)
            rows = n_before[kind] + np.arange(n)
            values = key, content, np.full(n, task.number), np.full(n, number), rows
            columns = {
                name: v.astype(t) for (name, t), v in zip(_HASH.items(), values, strict=True)
            }
            send_rows(task, _HASHES, columns, hash_columns(key, content) % n_groups)
            n_before[kind] += n
        del reading, held


def _send_copies(task: Task) -> None:
    items = receive_rows(task, _HASHES, _HASH)  # in the order of the input
    copies = find_repeats(items["kind"], items["key"], items["content"])
    send_rows(task, _COPIES, {name: items[name][copies] for name in _PLACE}, items["task"][copies])

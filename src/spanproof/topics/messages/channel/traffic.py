"""What went through the channels, as columns: who sent which message, and who received it.

Decides which channel, message, task and reader an operation belongs to, and which receive
answers which send. Refuses to know what is wrong with any.
"""

from __future__ import annotations

from functools import cached_property
from typing import Any, Final

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int32, Int64, Mask
from spanproof.execution.attributes import NONE
from spanproof.execution.numbering import distinct
from spanproof.execution.records import Records
from spanproof.execution.steps import Maker, Space
from spanproof.table import Table, views
from spanproof.table.values import python_value
from spanproof.vocabulary import concurrency as names

_NUMBER_BITS: Final = 40
NUMBER_MAX: Final = 2 ** (_NUMBER_BITS - 1) - 1
"""Messages of a channel with a greater number count as one."""


class Traffic:
    """n operations of traced tasks, those on channels among them. Arrays have an entry each.

    channel       int64[n]  dense number of the channel, by process instance and id, else name
    task          int64[n]  dense number of who did it, by process instance
    seq           int64[n]  the operation's number in its task; −1 unknown
    start, end    int64[n]  Unix time in ns; `end` is 0 where it still went on
    send, receive, close, made, subscribe, unsubscribe    bool[n]   of a known channel
    through                 bool[n]   it ended well
    sent, received          int64[m]  sends and receives by which a message went through
    """

    def __init__(self, records: Records) -> None:
        self.records, self.table = records, records.table
        if not len(records):
            return
        self.make = make = Maker(records)
        self.seq, self.start, self.end = make.seq, records.start, records.end
        channel = make.objects.key(Space.CHANNEL, names.CHANNEL_ID, names.CHANNEL_NAME)
        self._channels, self.channel = distinct(channel)
        self._tasks, self.task = distinct(make.task)
        self.known = make.task >= 0  # bool[n]: the task is
        self.send, self.receive, self.close = (
            records.named(name) & (channel >= 0)
            for name in (names.CHANNEL_SEND, names.CHANNEL_RECV, names.CHANNEL_CLOSE)
        )
        self.subscribe, self.unsubscribe = (
            records.named(name) & (channel >= 0)
            for name in (names.CHANNEL_SUBSCRIBE, names.CHANNEL_UNSUBSCRIBE)
        )
        # All else that is done to one channel: its name was made.
        self.made = (channel >= 0) & ~(self.send | self.receive | self.close)
        self.made &= ~(self.subscribe | self.unsubscribe)
        self.broadcast = records.has(names.CHANNEL_KIND, "broadcast")
        self.refused = records.has(names.CHANNEL_OUTCOME, "closed")
        told = records.codes(names.CHANNEL_OUTCOME) >= 0
        self.through = (self.end != 0) & (~told | records.has(names.CHANNEL_OUTCOME, "ok"))
        went = self.through & (self.message >= 0)
        self.sent, self.received = (np.flatnonzero(o & went) for o in (self.send, self.receive))

    def __len__(self) -> int:
        """How many sends and receives."""
        return int((self.send | self.receive).sum()) if len(self.records) else 0

    @property
    def n_channels(self) -> int:
        return int(self._channels.size)

    @property
    def n_tasks(self) -> int:
        return int(self._tasks.size)

    @cached_property
    def number(self) -> Int64:
        """int64[n]: the message's number in its channel; −1 for none."""
        return self.records.numbers(names.MESSAGE_SEQ)

    @cached_property
    def message(self) -> Int64:
        """int64[n]: one key for channel and message, by its number, else its id; −1 for none.

        Of one channel, keys ascend with the numbers.
        """
        ids = self._texts_of(names.MESSAGE_ID)
        by_id = np.where(ids >= 0, ids + NUMBER_MAX + 1, NONE)
        key = np.where(self.number >= 0, np.minimum(self.number, NUMBER_MAX), by_id)
        return np.where(key >= 0, self.key(self.channel, key), NONE)

    @staticmethod
    def key(channel: Int64, number: Int64) -> Int64:
        """What `message` is for those numbers."""
        return (channel << _NUMBER_BITS) | number

    @cached_property
    def reader(self) -> Int64:
        """int64[n]: of a broadcast, the subscription that received, else the task; −1 elsewhere."""
        subscription = self._texts_of(names.CHANNEL_SUBSCRIBER)
        who = np.where(subscription >= 0, subscription + self.n_tasks, self.task)
        return np.where(self.broadcast, who, NONE)

    @cached_property
    def depth(self) -> Int64:
        """int64[n]: how many messages waited after the operation; −1 unknown."""
        return self.records.numbers(names.CHANNEL_DEPTH)

    @cached_property
    def sender_seq(self) -> Int64:
        """int64[n]: how many messages its sender had put on the channel; −1 unknown."""
        return self.records.numbers(names.MESSAGE_SENDER_SEQ)

    @cached_property
    def origin(self) -> Int64:
        """int64[received]: the send that each receive answers; −1 where it was not recorded."""
        sends = self.sent[np.argsort(self.message[self.sent], kind="stable")]
        keys, wanted = self.message[sends], self.message[self.received]
        at = np.searchsorted(keys, wanted)
        found = np.append(sends, NONE)[at]
        return np.where(np.append(keys, NONE)[at] == wanted, found, NONE)

    def any_of(self, operations: Mask) -> Mask:
        """bool[channels]: those that have such an operation."""
        found = np.zeros(self.n_channels, np.bool_)
        found[self.channel[operations]] = True
        return found

    def rows(self, *operations: int) -> tuple[int, ...]:
        """The operations' spans: rows of the table. Those that are −1 are left out."""
        return tuple(int(self.records.span[i]) for i in operations if i >= 0)

    def tasks_of(self, keys: Int64) -> Int64:
        """The numbers of tasks with these keys; −1 for those that did nothing."""
        at = np.minimum(np.searchsorted(self._tasks, keys), self.n_tasks - 1)
        return np.where((self._tasks[at] == keys) & (keys >= 0), at, NONE)

    def lists_of(self, key: str) -> tuple[Int64, list[list[Any]]]:
        """(int64[n]: which list the attribute is, −1 for none; the different lists).

        Equal lists are decoded once.
        """
        rows, spans = _with(self.table, key)
        encoded = self.table.span_attributes.column("ser").take(pa.array(rows)).dictionary_encode()
        found = np.full(len(self.table), NONE, np.int64)
        found[spans] = views.values(encoded.indices, null=NONE)
        values = [python_value(wire) for wire in encoded.dictionary.to_pylist()]
        lists = [value if isinstance(value, list) else [] for value in values]
        return found[self.records.span], lists

    def channel_of(self, operation: int, channel_id: str) -> int:
        """The number of a channel of the same process; `n_channels` for one that nobody used."""
        key = self.make.objects.named(Space.CHANNEL, operation, channel_id)
        at = int(np.searchsorted(self._channels, key))
        return at if at < self.n_channels and self._channels[at] == key else self.n_channels

    def channel_id(self, operation: int) -> str:
        return self.name_of_channel(int(self.channel[operation]))

    def task_name(self, operation: int) -> str:
        """ "unknown" for −1, and where it was not recorded."""
        return self.name_of_task(int(self.task[operation])) if operation >= 0 else "unknown"

    def name_of_channel(self, channel: int) -> str:
        return self._text(self._channels[channel]) if channel < self.n_channels else "unknown"

    def name_of_task(self, task: int) -> str:
        return self._text(self._tasks[task])

    def _text(self, key: int) -> str:
        if key < 0:
            return "unknown"
        _space, _process, text = self.make.objects.told(np.array([key]))
        return str(self.records.texts[int(text[0])].as_py())

    def _texts_of(self, key: str) -> Int64:
        """int64[n]: equal where the attribute's text is; −1 where there is none."""
        found = np.full(len(self.table), NONE, np.int64)
        rows, spans = _with(self.table, key)
        found[spans] = self.table.codes("span_attributes", "str")[0][rows]
        return found[self.records.span]


def _with(table: Table, key: str) -> tuple[Int64, Int32]:
    """(attributes of spans with that key, their spans)."""
    rows = views.find_text(*table.codes("span_attributes", "key"), key)
    return rows, table.numbers("span_attributes", "parent_id")[rows]

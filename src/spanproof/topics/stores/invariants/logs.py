"""Logs as Kafka's: an offset holds one message, and a poll gets them in order, without a gap.

The anomalies of Maelstrom's kafka workload. Offsets may be sparse, and a message that no poll
reached is not lost. The messages of a key differ. O(n log n) in the messages polled.

    send       [key, message] → offset
    poll       {key: offset} → {key: [[offset, message], …]}
    commit     {key: offset}
    committed  [key, …] → {key: offset}
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator
from typing import Any, Final

from spanproof.history import NOTHING, History, Outcome
from spanproof.history.building import value_of
from spanproof.topics.stores.decision import Answer, holds, unknown, violated
from spanproof.topics.stores.invariants.operations import asked, rows_of, who

LEVEL: Final = "ordered-offsets"
OFFSETS: Final = "offsets compared"
Anomaly = tuple[str, str, tuple[int, ...]]  # its name, the reason, the rows


def ordered_offsets(history: History) -> Answer:
    log = _Log(history)
    try:
        found = next(log.anomalies(), None)
    except (TypeError, ValueError):
        return unknown(LEVEL, OFFSETS, f"operation {log.row} is not written as one of a log")
    if found:
        return violated(LEVEL, OFFSETS, found[1], found[2], anomaly=found[0])
    if not log.polled:
        return unknown(LEVEL, OFFSETS, "no poll got a message")
    counts = {"messages": len(log.at), "never polled": len(log.at.keys() - log.polled)}
    return holds(LEVEL, OFFSETS, evidence=counts)


class _Log:
    def __init__(self, history: History) -> None:
        self._history, self.row = history, -1
        self.at: dict[tuple[Any, int], tuple[Any, int]] = {}  # (key, offset) → message, row
        self._offset_of: dict[tuple[Any, Any], tuple[int, int]] = {}
        self.polled: set[tuple[Any, int]] = set()

    def _calls(self, function: str, *outcomes: Outcome) -> Iterator[tuple[int, Any, Any]]:
        """Of those that succeeded, only the ones whose answer is known."""
        history = self._history
        for self.row in rows_of(history, function, *outcomes or [Outcome.OK]).tolist():
            if (code := int(history.ret[self.row])) != NOTHING or outcomes:
                yield self.row, asked(history, self.row), value_of(history.values, code)

    def anomalies(self) -> Iterator[Anomaly]:
        for check in (self._sends, self._polls, self._gaps, self._commits):
            for name, did, rows in check():
                yield name, f"{who(self._history, rows[0])} {did}", tuple(dict.fromkeys(rows))

    def _place(self, row: int, key: Any, offset: int, message: Any) -> Iterator[Anomaly]:
        said = f"got the answer that {message!r} is at offset {offset:d} of {key!r}"
        other, its_row = self.at.setdefault((key, offset), (message, row))
        if other != message:
            yield "inconsistent offsets", f"{said}, where {other!r} is", (row, its_row)
        elsewhere, its_row = self._offset_of.setdefault((key, message), (offset, row))
        if elsewhere != offset:
            yield "duplicate", f"{said}; it is at {elsewhere} too", (row, its_row)

    def _sends(self) -> Iterator[Anomaly]:
        last: dict[tuple[int, Any], tuple[int, int]] = {}
        for row, (key, message), offset in self._calls("send"):
            yield from self._place(row, key, offset, message)
            sender = (int(self._history.process[row]), key)
            before, its_row = last.get(sender, (offset, row))
            if offset < before and sender[0] >= 0:
                said = f"sent to offset {before} of {key!r}, and then to {offset}"
                yield "nonmonotonic send", said, (row, its_row)
            last[sender] = (offset, row)

    def _polls(self) -> Iterator[Anomaly]:
        sent = {arg for _row, arg, _ret in self._calls("send", Outcome.OK, Outcome.INFO)}
        refused = {arg: row for row, arg, _ret in self._calls("send", Outcome.FAIL)}
        for row, _starts, got in self._calls("poll"):
            for key, pairs in got:
                for offset, message in pairs:
                    self.polled.add((key, offset))
                    yield from self._place(row, key, offset, message)
                    if (key, message) in sent:
                        continue
                    said = f"polled {message!r} from {key!r}"
                    if (key, message) in refused:
                        yield (
                            "aborted read",
                            f"{said}, whose send failed",
                            (row, refused[key, message]),
                        )
                    elif self._history.complete:
                        yield "unexpected", f"{said}, which no client sent", (row,)

    def _gaps(self) -> Iterator[Anomaly]:
        known: defaultdict[Any, list[int]] = defaultdict(list)
        for key, offset in sorted(self.at, key=lambda place: place[1]):
            known[key].append(offset)
        for row, starts, got in self._calls("poll"):
            start_of = dict(starts or ())
            for key, pairs in got:
                wanted = start_of.get(key, min((offset for offset, _ in pairs), default=0))
                for offset, _message in pairs:
                    said = f"polled offset {offset} of {key!r}"
                    if offset < wanted:
                        yield "nonmonotonic poll", f"{said}, where {wanted} or more was due", (row,)
                    elif (due := known[key][bisect_left(known[key], wanted)]) < offset:
                        name = "skip" if (key, due) in self.polled else "lost write"
                        yield name, f"{said} without {due}", (row, self.at[key, due][1])
                    wanted = offset + 1

    def _commits(self) -> Iterator[Anomaly]:
        """A consumer begins at the committed offset, or just behind it."""
        most: dict[Any, int] = {}
        for _row, offsets, _ret in self._calls("commit", Outcome.OK, Outcome.INFO):
            most |= {key: max(offset, most.get(key, offset)) for key, offset in offsets}
        for row, _keys, offsets in self._calls("committed"):
            for key, offset in offsets:
                if offset > most.get(key, -1) + 1 and self._history.complete:
                    said = f"saw {key!r} committed up to {offset}; no client got that far"
                    yield "lost write", said, (row,)

"""Logs as Kafka's: an offset holds one message, and a poll gets them in order, without a gap.

The anomalies of Maelstrom's kafka workload. Offsets may be sparse, and a message that no poll
reached is not lost. The messages of a key differ. O(n log n) in the messages polled.

    send       [key, message] → offset
    poll       {key: offset} → {key: [[offset, message], …]}; without an argument, the consumer
               goes on behind its last poll
    commit     {key: offset}
    committed  [key, …] → {key: offset}
    assign     [key, …]: the consumer may start anywhere
    subscribe  [key, …]: and move between any two polls, when partitions are rebalanced

Operations of one process with the same times are a transaction. Source: jepsen.tests.kafka.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator
from graphlib import CycleError, TopologicalSorter
from itertools import pairwise
from typing import Any, Final

from spanproof.history import NEVER, NOTHING, History, Outcome
from spanproof.history.building import value_of
from spanproof.topics.stores.decision import Answer, excusable, holds, unknown, violated
from spanproof.topics.stores.invariants.operations import asked, rows_of, who

LEVEL: Final = "ordered-offsets"
OFFSETS: Final = "offsets compared"
Anomaly = tuple[str, str, tuple[int, ...]]  # its name, the reason, the rows


def ordered_offsets(history: History) -> Answer:
    log = _Log(history)
    try:
        found = next(log.anomalies(), None)
    except (TypeError, ValueError):
        return unknown(
            LEVEL, OFFSETS, f"operation {log.row} does not have the form of a log operation"
        )
    if found:
        return violated(LEVEL, OFFSETS, found[1], found[2], anomaly=found[0])
    if log.doubts:
        return log.doubts[0]
    if not log.polled:
        return unknown(LEVEL, OFFSETS, "no poll returned a message")
    counts = {"messages": len(log.at), "never polled": len(log.at.keys() - log.polled)}
    return holds(LEVEL, OFFSETS, evidence=counts)


class _Log:
    def __init__(self, history: History) -> None:
        self._history, self.row = history, -1
        self.at: dict[tuple[Any, int], tuple[Any, int]] = {}  # (key, offset) → message, row
        self._offset_of: dict[tuple[Any, Any], tuple[int, int]] = {}
        self.polled: dict[tuple[Any, int], int] = {}  # (key, offset) → row
        self.doubts: list[Answer] = []  # what only an operation that is not known can explain

    def _calls(self, function: str, *outcomes: Outcome) -> Iterator[tuple[int, Any, Any]]:
        """Of those that succeeded, only the ones whose answer is known."""
        history = self._history
        for self.row in rows_of(history, function, *outcomes or [Outcome.OK]).tolist():
            if (code := int(history.ret[self.row])) != NOTHING or outcomes:
                yield self.row, asked(history, self.row), value_of(history.values, code)

    def anomalies(self) -> Iterator[Anomaly]:
        checks = (self._sends, self._polls, self._gaps, self._lost, self._commits, self._too_early)
        for check in checks:
            for name, did, rows in check():
                yield name, f"{who(self._history, rows[0])} {did}", tuple(dict.fromkeys(rows))

    def _place(self, row: int, key: Any, offset: int, message: Any) -> Iterator[Anomaly]:
        claim = f"saw {message!r} at offset {offset:d} of {key!r}"
        other, its_row = self.at.setdefault((key, offset), (message, row))
        if other != message:
            yield (
                "inconsistent offsets",
                f"{claim}, but that offset also holds {other!r}",
                (row, its_row),
            )
        elsewhere, its_row = self._offset_of.setdefault((key, message), (offset, row))
        if elsewhere != offset:
            yield (
                "duplicate",
                f"{claim}, but that message is also at offset {elsewhere}",
                (row, its_row),
            )

    def _sends(self) -> Iterator[Anomaly]:
        last: dict[tuple[int, Any], tuple[int, int]] = {}
        for row, (key, message), offset in self._calls("send"):
            yield from self._place(row, key, offset, message)
            sender = (int(self._history.process[row]), key)
            before, its_row = last.get(sender, (offset, row))
            if offset < before and sender[0] >= 0:
                claim = f"sent to offset {before} of {key!r}, and then to {offset}"
                yield "nonmonotonic send", claim, (row, its_row)
            last[sender] = (offset, row)

    def _polls(self) -> Iterator[Anomaly]:
        sent = {arg for _row, arg, _ret in self._calls("send", Outcome.OK, Outcome.INFO)}
        refused = {arg: row for row, arg, _ret in self._calls("send", Outcome.FAIL)}
        for row, _starts, got in self._calls("poll"):
            for key, pairs in got:
                for offset, message in pairs:
                    self.polled.setdefault((key, offset), row)
                    yield from self._place(row, key, offset, message)
                    if (key, message) in sent:
                        continue
                    claim = f"polled {message!r} from {key!r}"
                    if (key, message) in refused:
                        yield (
                            "aborted read",
                            f"{claim}, whose send failed",
                            (row, refused[key, message]),
                        )
                    else:
                        yield from self._if_whole(
                            "unexpected", f"{claim}, which no client sent", row
                        )

    def _gaps(self) -> Iterator[Anomaly]:
        known: defaultdict[Any, list[int]] = defaultdict(list)
        for key, offset in sorted(self.at, key=lambda place: place[1]):
            known[key].append(offset)
        for row, starts, implied, got in self._with_starts():
            for key, pairs in got:
                wanted, sure = starts.get(key, pairs[0][0] if pairs else 0), not implied
                for offset, _message in pairs:
                    claim = f"polled offset {offset} of {key!r}"
                    found: Anomaly | None = None
                    if offset < wanted:
                        found = (
                            "nonmonotonic poll",
                            f"{claim}, but the next offset should be at least {wanted}",
                            (row,),
                        )
                    elif (due := known[key][bisect_left(known[key], wanted)]) < offset:
                        name = "skip" if (key, due) in self.polled else "lost write"
                        found = (
                            name,
                            f"{claim} and skipped offset {due}",
                            (row, self.at[key, due][1]),
                        )
                    if found:
                        yield from [found] if sure else self._if_whole(*found[:2], *found[2])
                    wanted, sure = offset + 1, True

    def _with_starts(self) -> Iterator[tuple[int, dict[Any, int], bool, Any]]:
        """Each poll: its row, where it had to start, whether only earlier polls say so, its answer.

        Nobody knows where a consumer stands after a poll without an answer.
        """
        history = self._history
        moves = [rows_of(history, f, *Outcome).tolist() for f in ("poll", "assign", "subscribe")]
        rebalanced = set(history.process[moves[2]].tolist()) | {NOTHING}
        polls = {row: (starts, got) for row, starts, got in self._calls("poll")}
        behind: defaultdict[int, dict[Any, int]] = defaultdict(dict)
        for self.row in sorted(
            moves[0] + moves[1], key=lambda row: (int(history.invoke[row]), row)
        ):
            process = int(history.process[self.row])
            if self.row not in polls or process in rebalanced:
                behind[process] = {}
            if self.row in polls:
                starts, got = polls[self.row]
                implied = starts is None
                yield self.row, behind[process] if implied else dict(starts), implied, got
                behind[process] |= {key: pairs[-1][0] + 1 for key, pairs in got if pairs}

    def _lost(self) -> Iterator[Anomaly]:
        """Consumers that choose no offset have, between them, polled all before their highest."""
        history, highest = self._history, dict[Any, tuple[int, int]]()
        if any(starts is not None for _row, starts, _got in self._calls("poll")):
            return
        for (key, offset), row in self.polled.items():
            highest[key] = max(highest.get(key, (offset, row)), (offset, row))
        unanswered = [
            int(history.invoke[row])
            for row in rows_of(history, "poll", Outcome.OK, Outcome.INFO).tolist()
            if history.ret[row] == NOTHING
        ]
        since = min(unanswered, default=NEVER)
        for (key, offset), (_message, send) in self.at.items():
            most, row = highest.get(key, (offset, send))
            if offset < most and (key, offset) not in self.polled:
                claim = f"polled offset {most} of {key!r}, but no client polled offset {offset}"
                if since <= history.returned[row]:
                    doubt = f"{who(history, row)} {claim}, unless a poll of unknown outcome did"
                    self.doubts.append(unknown(LEVEL, OFFSETS, doubt))
                else:
                    yield from self._if_whole("lost write", claim, row, send)

    def _if_whole(self, name: str, did: str, *rows: int) -> Iterator[Anomaly]:
        """An anomaly that a missing operation can explain."""
        if self._history.complete:
            yield name, did, rows
        else:
            self.doubts.append(excusable(LEVEL, OFFSETS, f"{who(self._history, rows[0])} {did}"))

    def _commits(self) -> Iterator[Anomaly]:
        """A consumer begins at the committed offset, or just behind it."""
        most: dict[Any, int] = {}
        for _row, offsets, _ret in self._calls("commit", Outcome.OK, Outcome.INFO):
            most |= {key: max(offset, most.get(key, offset)) for key, offset in offsets}
        for row, _keys, offsets in self._calls("committed"):
            for key, offset in offsets:
                if offset > most.get(key, -1) + 1:
                    claim = (
                        f"saw {key!r} committed up to {offset}, but no client had reached that "
                        "offset"
                    )
                    yield from self._if_whole("lost write", claim, row)

    def _too_early(self) -> Iterator[Anomaly]:
        """No message is polled before its transaction began, nor before that can have committed."""
        history = self._history
        sent = {arg: row for row, arg, _ret in self._calls("send", Outcome.INFO, Outcome.OK)}
        first: dict[tuple[int, ...], int] = {}

        def transaction(row: int) -> int:
            same = (int(history.process[row]), int(history.invoke[row]), int(history.returned[row]))
            return first.setdefault(same, row) if same[0] >= 0 and same[1] < same[2] else row

        reads: defaultdict[int, dict[int, tuple[int, int]]] = defaultdict(dict)
        for row, _starts, got in self._calls("poll"):
            for key, message in ((key, message) for key, pairs in got for _at, message in pairs):
                if (send := sent.get((key, message))) is None:
                    continue
                claim = f"polled {message!r} from {key!r}"
                if history.returned[row] < history.invoke[send]:
                    yield "future read", f"{claim} before it was sent", (row, send)
                if transaction(row) == transaction(send):
                    yield (
                        "precommitted read",
                        f"{claim}, which the same transaction had sent",
                        (row, send),
                    )
                reads[transaction(row)].setdefault(transaction(send), (row, send))
        try:
            TopologicalSorter(reads).prepare()
        except CycleError as error:
            rows = [
                row for sender, poller in pairwise(error.args[1]) for row in reads[poller][sender]
            ]
            yield (
                "G1c",
                (
                    "polled a message from a transaction that in turn depends on the polling "
                    "transaction"
                ),
                tuple(rows),
            )

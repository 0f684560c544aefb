"""Broadcasts: in the end every node has each message that was acknowledged or read, and no other.

Maelstrom's broadcast workload, whose checker is Jepsen's `set-full`. That one looks at the very
last read; here every final read counts, since each is of another node. Jepsen's log does not mark
them: there the last read decides, and what another client's last read lacks leaves it unknown.
"""

from __future__ import annotations

from typing import Any, Final

from spanproof.history import NEVER, NOTHING, History, Outcome
from spanproof.history.building import value_of
from spanproof.topics.stores.decision import Answer, holds, unknown, violated
from spanproof.topics.stores.invariants.elements import ELEMENTS
from spanproof.topics.stores.invariants.operations import asked, returned, rows_of, who

LEVEL: Final = "no-lost-no-unexpected"


def delivered(history: History) -> Answer:
    """O(operations + messages read)."""
    finals = rows_of(history, "final-read", *Outcome).tolist()
    reads = [*rows_of(history, "read", Outcome.OK).tolist(), *finals]
    shown: dict[int, frozenset[Any]] = {}
    for row in sorted(reads, key=lambda row: (returned(history, row), row)):
        held = value_of(history.values, int(history.ret[row]))
        if history.ret[row] != NOTHING and isinstance(held, tuple | frozenset | None):
            shown[row] = frozenset(held or ())
    sends = rows_of(history, "broadcast", Outcome.OK, Outcome.INFO).tolist()
    sent = {asked(history, row): row for row in reversed(sends)}
    known = _known(history, sent, shown)
    doubts = [
        f"{who(history, row)} did not get a list of messages" for row in reads if row not in shown
    ]
    last = finals or _last_reads(history, shown, sends)
    lacked = [
        (read, row, message)
        for read in last
        if read in shown
        for message, row in known.items()
        if message not in shown[read] and returned(history, row) < history.invoke[read]
    ]
    evidence = {"reads": len(last), "lost": len({message for _read, _row, message in lacked})}
    if lacked:
        read, row, message = lacked[0]
        had = "read" if row in shown else "broadcast"
        reason = f"{who(history, read)} did not read {message}, which {who(history, row)} had {had}"
        if finals or (read == last[0] and history.complete):
            rows = (read, row)
            return violated(LEVEL, ELEMENTS, reason, rows, anomaly="lost", evidence=evidence)
        doubts.append(
            f"{reason}, but that may not be a final read; help: mark final reads with :final? true"
        )
    for message, row in known.items():
        if message not in sent:
            reason = f"{who(history, row)} read {message}, which no client had broadcast"
            if history.complete:
                return violated(LEVEL, ELEMENTS, reason, (row,), anomaly="unexpected")
            doubts.append(f"{reason} in this history")
    end = max((int(history.invoke[row]) for row in last), default=-NEVER)
    if not last or any(end <= returned(history, row) < NEVER for row in sends):
        doubts.append("no read follows the last broadcast; help: read every node at the end")
    if not known:
        doubts.append("no broadcast succeeded")
    return (
        unknown(LEVEL, ELEMENTS, doubts[0]) if doubts else holds(LEVEL, ELEMENTS, evidence=evidence)
    )


def _known(
    history: History, sent: dict[Any, int], shown: dict[int, frozenset[Any]]
) -> dict[Any, int]:
    """For each message that certainly exists, its acknowledgement, else the first read of it."""
    known = {message: row for message, row in sent.items() if history.outcome[row] == Outcome.OK}
    for row, messages in shown.items():
        known |= dict.fromkeys(sorted(messages.difference(known), key=repr), row)
    return known


def _last_reads(history: History, shown: dict[int, frozenset[Any]], sends: list[int]) -> list[int]:
    """The last read of each client, if no broadcast began after it; the latest first."""
    end = max((int(history.invoke[row]) for row in sends), default=-NEVER)
    in_order = sorted(shown, key=lambda row: (int(history.invoke[row]), row))
    last = set({int(history.process[row]): row for row in in_order}.values())
    return [row for row in reversed(in_order) if row in last and history.invoke[row] > end]

"""Services without a state to read: an echo, and a source of ids. Maelstrom's workloads. O(n)."""

from __future__ import annotations

from typing import Final

from spanproof.history import NOTHING, History, Outcome
from spanproof.history.building import value_of
from spanproof.topics.stores.decision import Answer, holds, unknown, violated
from spanproof.topics.stores.invariants.operations import asked, rows_of, who

ANSWERS: Final = "answers compared"
_SILENT: Final = "no operation returned an answer"


def _answered(history: History, function: str) -> list[int]:
    rows = rows_of(history, function, Outcome.OK)
    return rows[history.ret[rows] != NOTHING].tolist()


def same_answer(history: History) -> Answer:
    level, rows = "same-answer", _answered(history, "echo")
    for row in rows:
        sent, heard = asked(history, row), value_of(history.values, int(history.ret[row]))
        if sent != heard:
            reason = f"{who(history, row)} sent {sent!r} and got {heard!r} back"
            return violated(level, ANSWERS, reason, (row,))
    if not rows:
        return unknown(level, ANSWERS, _SILENT)
    return holds(level, ANSWERS, evidence={"answers": len(rows)})


def unique(history: History) -> Answer:
    level, first = "unique", dict[tuple[int, int], int]()
    for row in _answered(history, "generate"):
        code = int(history.ret[row])
        if (other := first.setdefault((int(history.key[row]), code), row)) != row:
            given = value_of(history.values, code)
            reason = (
                f"{who(history, row)} got the id {given!r}, which {who(history, other)} also got"
            )
            return violated(level, ANSWERS, reason, (row, other), anomaly="duplicate")
    if not first:
        return unknown(level, ANSWERS, _SILENT)
    return holds(level, ANSWERS, evidence={"ids": len(first)})

"""What operations that were not recorded can explain: a violation of that kind is unknown.

Decides it by judging again, without the answers that a missing operation may have caused. Any
answer of a register, a counter or a container has such an explanation, if a missing write may
repeat a value. Traces assume that none does (`Assumed.NO_REPEATS`), and so does a workload that
needs unique values: then a stale read is still one. A trace that shows no loss
(`Assumed.NO_GAPS`) is excused only by writes of values that nobody is recorded to have written.

Law: what is left of a correct history, whatever is removed, violates nothing.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.arrays import Mask
from spanproof.findings import Verdict
from spanproof.history import (
    EMPTY,
    FALSE,
    NEVER,
    NIL,
    NOTHING,
    Access,
    History,
    Outcome,
    Transactions,
)
from spanproof.history.building import value_of
from spanproof.history.operations import Assumed
from spanproof.topics.stores.decision import Answer, Assumption, excusable
from spanproof.topics.stores.first_values import Judge

NO_REPEATS: Final = Assumption(
    "no-repeats", "no missing operation explains the violation", "--incomplete"
)
_REGISTERS: Final = ("register", "cas-register", "kv")
_SEQUENCES: Final = ("queue", "stack", "priority-queue", "deque")
_UNIQUE: Final = ("list-append", "rw-register", "long-fork", "comments", "log", "broadcast")
"""Workloads that write no value twice. Their judges know what a missing operation explains."""
_UNAFFECTED: Final = ("bank", "echo", "id-generator", "multi-register")
"""Objects whose violations, as their judges report them, no further operation can explain."""
_OF_ALL_UPDATES: Final = ("eventual", "strong-eventual")
"""Levels that one more update always restores, even if nobody read it."""


def excused(
    history: History | Transactions, answers: dict[str, Answer], judge: Judge
) -> dict[str, Answer]:
    """The answers; a violation that a missing operation can explain becomes unknown."""
    violated = [level for level, a in answers.items() if a.verdict is Verdict.VIOLATED]
    if history.complete or not violated or history.object in (*_UNIQUE, *_UNAFFECTED):
        return answers
    if Assumed.NO_GAPS in history.assumed:
        return answers
    rest, asked = _inexplicable(history), [x for x in violated if x not in _OF_ALL_UPDATES]
    again = answers if rest is history else judge(rest, asked) if rest is not None and asked else {}
    found = dict(answers)
    for level in violated:
        answer = answers[level]
        if level in asked and level in again and again[level].verdict is Verdict.VIOLATED:
            found[level] = again[level]
        else:
            found[level] = excusable(
                level,
                answer.algorithm,
                answer.reason,
                rows=answer.rows,
                implied_by=answer.implied_by,
            )
    return found


def rests_on_no_repeats(history: History | Transactions, answers: Mapping[str, Answer]) -> bool:
    """Whether a level is violated that may not be if a missing write repeated a value."""
    assumed = not history.complete and Assumed.NO_REPEATS in history.assumed
    violated = any(answer.verdict is Verdict.VIOLATED for answer in answers.values())
    return assumed and violated and history.object not in (*_UNIQUE, *_UNAFFECTED)


def advise_unique(history: History | Transactions, answer: Answer) -> str:
    """Return the end of an unknown's reason if declaring the values unique may decide it."""
    may_help = isinstance(history, Transactions) or history.object in (*_REGISTERS, *_SEQUENCES)
    if history.unique or not may_help or not answer.is_excused:
        return ""
    return ", or declare the values unique; see docs/verdicts.md"


def _inexplicable(history: History | Transactions) -> History | Transactions | None:
    """With the same rows, and without what missing operations explain; None if that is all."""
    unique = Assumed.NO_REPEATS in history.assumed
    if isinstance(history, Transactions):
        return history if unique else _with_own_sources(history)
    if unique and history.object in _REGISTERS:
        return _of_registers(history)
    if unique and history.object in _SEQUENCES:
        return _of_sequences(history)
    return None


def _of_registers(history: History) -> History | None:
    """A missing write makes a cas fail or succeed, and a missing delete empties a key."""
    from spanproof.topics.stores.linearizable.partition import without_unseen
    from spanproof.topics.stores.sessions.reads_writes import WRITE

    explained = (history.new != NOTHING) & (history.ret == FALSE)
    if history.object == "kv":
        appended = history.key[history.f == history.functions.index("append")]
        explained = (history.ret == NIL) | np.isin(history.key, appended)
        explained |= (history.ret == history.initial) & (history.ret != NOTHING)
    history = _without(history, explained)
    unsure = (history.new != NOTHING) & (history.ret == NOTHING) & (history.outcome != Outcome.FAIL)
    return without_unseen(
        replace(  # as a write that may have happened
            history,
            f=np.where(unsure, np.uint8(WRITE), history.f),
            arg=np.where(unsure, history.new, history.arg),
            new=np.where(unsure, np.int32(NOTHING), history.new),
            returned=np.where(unsure, NEVER, history.returned),
            outcome=np.where(unsure, np.uint8(Outcome.INFO), history.outcome),
        )
    )


def _of_sequences(history: History) -> History:
    """Only elements that were added once and removed: a missing removal may take any other."""
    from spanproof.topics.stores.linearizable.partition import PUTS

    def does(*names: str) -> Mask:
        return np.isin(
            history.f, [i for i, f in enumerate(history.functions) if f.startswith(names)]
        )

    puts = does(*PUTS)
    code = np.where(puts, history.arg, history.ret)
    _distinct, element = np.unique((history.key.astype(np.int64) << 32) + code, return_inverse=True)
    added, removed = (
        np.bincount(element[rows], minlength=len(history))[element]
        for rows in (
            puts & (history.outcome != Outcome.FAIL),
            ~puts & ~does("peek") & (history.outcome == Outcome.OK),
        )
    )
    of_element = puts | (code != EMPTY)
    hidden = puts & (code == NOTHING)  # which leaves its key unjudged
    return _without(
        history, of_element & ~hidden & ((added != 1) | (removed == 0) | (code == NOTHING))
    )


def _without(history: History, rows: Mask) -> History:
    """As if these operations had failed."""
    if not rows.any():
        return history
    return replace(
        history,
        outcome=np.where(rows, np.uint8(Outcome.FAIL), history.outcome),
        ret=np.where(rows, np.int32(NOTHING), history.ret),
    )


def _with_own_sources(history: Transactions) -> Transactions:
    """Each transaction reads from missing ones that nobody else reads from.

    Their values get codes of their own; what is left is whether it agrees with itself.
    """
    owner = np.repeat(np.arange(len(history)), np.diff(history.first))
    _distinct, place = np.unique(owner * len(history.keys) + history.key, return_inverse=True)
    written = np.full(place.size, place.size)
    writes = np.flatnonzero(history.f == Access.WRITE)
    np.minimum.at(written, place[writes], writes)
    reads = np.flatnonzero((history.f == Access.READ) & (history.value != NOTHING))
    reads = reads[reads < written[place[reads]]]
    _distinct, first, code = np.unique(
        (place[reads] << 32) + history.value[reads], return_index=True, return_inverse=True
    )
    values = np.empty(history.values.size + first.size, object)
    values[: history.values.size] = history.values
    for i, old in enumerate(history.value[reads[first]].tolist(), history.values.size):
        values[i] = value_of(history.values, old)
    value = history.value.copy()
    value[reads] = history.values.size + code
    return replace(history, value=value, values=values)

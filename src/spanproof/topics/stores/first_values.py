"""Would another first value explain a violation? The candidate is judged, not guessed.

Decides which value is worth a try: the earliest that was seen before anybody wrote it.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import replace
from typing import Any, NamedTuple

import numpy as np

from spanproof.arrays import Int64
from spanproof.findings import Verdict
from spanproof.history import NOTHING, TRUE, Access, History, Outcome, Transactions
from spanproof.history.building import Coder, value_of
from spanproof.history.operations import Assumed
from spanproof.topics.stores.assumptions import held_at_first
from spanproof.topics.stores.decision import Answer

Judge = Callable[[History | Transactions, Collection[str]], dict[str, Answer]]


class _Values(NamedTuple):
    """Codes of values with their keys, and a time each."""

    key: Int64
    code: Int64
    time: Int64


def with_unless(
    history: History | Transactions, answers: dict[str, Answer], judge: Judge
) -> dict[str, Answer]:
    """The answers; a violated one names the first value with which its level holds, if any does."""
    violated = [level for level, a in answers.items() if a.verdict is Verdict.VIOLATED]
    if not violated or Assumed.INITIAL not in history.assumed:
        return answers
    value = unwritten(history)
    if value is ...:
        return answers
    coder = Coder()
    coder.codes(history.values.tolist())
    again = judge(replace(history, initial=coder.code(value), values=coder.array()), violated)
    unless = held_at_first(history, value)
    held = (x for x in violated if x in again and again[x].verdict is Verdict.HOLDS)
    return answers | {level: replace(answers[level], unless=unless) for level in held}


def unwritten(history: History | Transactions) -> Any:
    """The earliest value that only another first one explains; `...` if none. O(n log n)."""
    if isinstance(history, Transactions):
        seen, written = _of_transactions(history)
    elif history.object in {"counter", "fetch-add"}:
        return _counted_from(history)
    elif history.object == "multi-register":
        return _of_atomic(history)
    elif history.object in {"register", "cas-register", "kv", "integer"}:
        seen, written = _of_registers(history)
    else:
        return ...
    pairs = np.concatenate([(each.key << 32) + each.code for each in (seen, written)])
    distinct, place = np.unique(pairs, return_inverse=True)
    since = np.full(distinct.size, np.iinfo(np.int64).max)
    np.minimum.at(since, place[seen.code.size :], written.time)
    early = seen.time < since[place[: seen.code.size]]
    early &= (seen.code != history.initial) & (seen.code != NOTHING)
    if not early.any():
        return ...
    return value_of(history.values, int(seen.code[early][seen.time[early].argmin()]))


def _of_registers(history: History) -> tuple[_Values, _Values]:
    key, swaps = history.key.astype(np.int64), history.new != NOTHING
    seen = np.where(swaps, np.where(history.ret == TRUE, history.arg, NOTHING), history.ret)
    written = np.where(swaps, history.new, history.arg)
    return _Values(key, seen, history.returned), _Values(key, written, history.invoke)


def _of_transactions(history: Transactions) -> tuple[_Values, _Values]:
    key, sizes = history.key.astype(np.int64), np.diff(history.first)
    begin = end = np.zeros(key.size, np.int64)
    if history.begin.size:
        begin, end = np.repeat(history.begin, sizes), np.repeat(history.commit, sizes)
    seen, written = (
        np.where(history.f == what, history.value, NOTHING) for what in (Access.READ, Access.WRITE)
    )
    return _Values(key, seen, end), _Values(key, written, begin)


def _of_atomic(history: History) -> Any:
    """Of the first operation that reads a register which nobody had begun to write."""
    first, written = value_of(history.values, history.initial), set()
    for row in np.argsort(history.invoke, kind="stable").tolist():
        for f, key, value in value_of(history.values, int(history.arg[row])) or ():
            if f in {"w", "write"}:
                written.add(key)
            elif history.outcome[row] == Outcome.OK and key not in written and value != first:
                return value
    return ...


def _counted_from(history: History) -> Any:
    """The first answer, less what had been added by then."""
    answered = np.flatnonzero(history.ret >= 0)
    if not answered.size:
        return ...
    read = answered[history.returned[answered].argmin()]
    before = (history.outcome == Outcome.OK) & (history.returned < history.invoke[read])
    codes = history.arg[before & (history.key == history.key[read]) & (history.arg >= 0)]
    seen, *added = (value_of(history.values, code) for code in [history.ret[read], *codes])
    if not all(isinstance(number, int | float) for number in (seen, *added)):
        return ...
    first = seen - sum(added)
    return ... if first == value_of(history.values, history.initial) else first

"""A history as a question to the search: what each operation does, and to which object.

Decides the form: numbers where the object has such, steps of a specification else. Splits by key,
since a history is linearizable if that of each object is (Herlihy & Wing 1990, section 3.3).
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from typing import Any

import numpy as np

from spanproof.arrays import Int64
from spanproof.errors import UsageError
from spanproof.history import NOTHING, History, Outcome
from spanproof.history.building import frozen, value_of
from spanproof.kernels import linear_search as kernel
from spanproof.topics.stores.linearizable.appends import grown
from spanproof.topics.stores.linearizable.arrangement import Asked
from spanproof.topics.stores.linearizable.effects import effects
from spanproof.topics.stores.linearizable.objects import EMPTY, READS, STEPS, built_in
from spanproof.topics.stores.linearizable.partition import tied
from spanproof.topics.stores.linearizable.search import Question
from spanproof.topics.stores.linearizable.specification import Spec, spec_of
from spanproof.topics.stores.linearizable.transitions import UNKNOWN, Column, Steps


def question(
    history: History, *, split: bool = True, spec: Spec | None = None
) -> tuple[Question, Int64]:
    """What the search is to explain, and the row of each entry.

    `split=False`: all keys at once, which only a benchmark wants. `spec`: what the object does, if
    its name does not say. Raises UsageError for one that nobody knows. O(n log n).
    """
    told, texts = None if spec else effects(history), None
    if told is not None and (told.how & kernel.TABLE).any():
        texts = grown(history, told)
        told = texts and texts.effects
    if told is None:
        return _stepwise(history, spec or _spec(history))
    key = history.key[told.rows].astype(np.int64)
    if history.object == "set":
        key = _dense(key << 32 | history.arg[told.rows])
    asked = Asked(
        group=key if split else np.zeros(key.size, np.int64),
        place=np.zeros(key.size, np.int32) if split else key.astype(np.int32),
        invoke=history.invoke[told.rows],
        returned=history.returned[told.rows],
        low=told.low,
        high=told.high,
        how=told.how,
        value=told.value,
        certain=told.certain,
    )
    initial = np.full(int(key.max()) + 1 if key.size else 1, told.initial, np.int64)
    if texts is not None:
        initial[texts.keys] = texts.initial
    return Question(asked, initial, texts.table if texts else None), told.rows


def _spec(history: History) -> Spec:
    if history.object in STEPS:
        return built_in(history.object, value_of(history.values, history.initial))
    return spec_of(history.object)


def _dense(numbers: Int64) -> Int64:
    return np.unique(numbers, return_inverse=True)[1].astype(np.int64)


def _stepwise(history: History, spec: Spec) -> tuple[Question, Int64]:
    """Operations that cannot be told apart are one column of a table of steps."""
    known, outcome = history.object in STEPS, history.outcome
    kept = outcome != Outcome.FAIL
    if known:
        reads = [f for f, name in enumerate(history.functions) if name in READS]
        kept &= (outcome == Outcome.OK) | ~np.isin(history.f, reads)
    rows = np.flatnonzero(kept)
    ret = np.where(outcome == Outcome.OK, history.ret, NOTHING)
    parts = (outcome == Outcome.INFO, history.f, history.arg, history.new, ret)
    told = list(zip(*(part[rows].tolist() for part in parts), strict=True))
    number = {each: i for i, each in enumerate(dict.fromkeys(told))}
    columns = [_column(history, *each) for each in number]
    only_reads = [known and (c.f in READS or c.ret == EMPTY) for c in columns]
    low = np.array([number[each] for each in told], np.int64)
    group = _dense(history.key[rows].astype(np.int64) << 32 | _objects(columns, spec)[low])
    asked = Asked(
        group=group,
        place=np.zeros(low.size, np.int32),
        invoke=history.invoke[rows],
        returned=history.returned[rows],
        low=low,
        high=low,
        how=(kernel.TABLE + kernel.READS * np.array(only_reads, np.uint8))[low],
        value=low,
        certain=outcome[rows] == Outcome.OK,
    )
    initial = np.zeros(int(group.max(initial=0)) + 1, np.int64)
    return Question(asked, initial, Steps(spec, columns)), rows


def _column(history: History, unknown: bool, f: int, arg: int, new: int, ret: int) -> Column:
    asked = value_of(history.values, arg)
    if new != NOTHING:
        asked = (asked, value_of(history.values, new))
    if history.object == "multi-register" and unknown:  # what it read is not known either
        asked = tuple(op for op in asked if op[0] not in {"r", "read"})
    answer = UNKNOWN if ret == NOTHING else value_of(history.values, ret)
    return Column(history.functions[f], asked, answer)


def _objects(columns: list[Column], spec: Spec) -> Int64:
    """The number of the object that each column is about, of several that know nothing of each
    other: what the specification calls them, or registers that no operation ties together."""
    if spec.key is not None:
        names = [_key(spec.key, column) for column in columns]
    elif spec.step is STEPS["multi-register"]:
        names = tied([[register for _f, register, _value in column.arg] for column in columns])
    else:
        return np.zeros(len(columns), np.int64)
    number = {name: i for i, name in enumerate(dict.fromkeys(names))}
    return np.array([number[name] for name in names], np.int64)


def _key(key: Callable[[str, Any], Hashable], column: Column) -> Hashable:
    try:
        return frozen(key(column.f, column.arg))
    except Exception as error:
        raise UsageError(
            f"the Spec's key function failed on {column.f} with the argument {column.arg!r}: "
            f"{type(error).__name__}: {error}",
            "key(function, argument) must return a hashable value",
        ) from error

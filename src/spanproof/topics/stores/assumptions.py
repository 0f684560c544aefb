"""What an answer takes for granted, each with the option that changes it; and what those do.

Decides which assumptions are worth a line: those that neither the file nor the caller settled, and
that the history makes use of.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import replace
from shlex import quote
from typing import Any, Final, TypeVar

import numpy as np

from spanproof.arrays import Mask
from spanproof.history import EMPTY, FALSE, NIL, NOTHING, Access, History, Outcome, Transactions
from spanproof.history.building import value_of
from spanproof.history.operations import Assumed
from spanproof.topics.stores.decision import Assumption
from spanproof.vocabulary.consistency import CONTAINERS, OBJECTS

H = TypeVar("H", History, Transactions)

NIL_MEANS: Final = ("empty", "unknown")
WHOLE: Final = Assumption("complete", "every operation was recorded", "--incomplete")
_EMPTY_AT_FIRST: Final = {
    **dict.fromkeys((*CONTAINERS, "comments", "log", "broadcast"), "the object started empty"),
    "list-append": "every list started empty",
    "mutex": "the lock started unlocked",
}
"""Objects that take no first value: what was there before is an operation that is missing."""
_WITHOUT_STATE: Final = ("echo", "id-generator")


def assumptions(history: History | Transactions, *, spans: bool) -> Iterator[Assumption]:
    """Those of a history; `spans`: it was read from a trace. O(n)."""
    assumed, kind = history.assumed, history.object
    if not len(history):
        return
    if Assumed.OBJECT in assumed:
        option = "object = KIND in a mapping" if spans else "--object KIND"
        yield Assumption("object", f"the object is {kind}", option)
    if Assumed.INITIAL in assumed and kind in OBJECTS and kind not in _WITHOUT_STATE:
        yield from _first(history)
    if _nil(history).any():
        yield Assumption("nil", _nil_means(kind), "--nil unknown")
    if Assumed.DRAIN in assumed:
        yield Assumption("drain", "a drain removed elements until none was left", "--skip drain")
    if Assumed.FAILED_CAS in assumed:
        yield Assumption(
            "failed-cas",
            "a failed cas found a value other than the expected one",
            "--ignore-failed-cas",
        )


def held_at_first(history: History | Transactions, value: Any) -> Assumption:
    """That this was the first value, with the option that says so."""
    spelled = "nil" if value is None else json.dumps(value, ensure_ascii=False, default=list)
    return Assumption("initial", _held(history, spelled), f"--initial {quote(spelled)}")


def with_nil_unknown(history: H) -> H:
    """Whoever answered nil is taken to have said nothing."""
    nil = _nil(history)
    if isinstance(history, Transactions):
        return replace(history, value=np.where(nil, np.int32(NOTHING), history.value))
    ret = np.where(nil, np.int32(NOTHING), history.ret)
    return replace(history, ret=ret, assumed=history.assumed - {Assumed.EMPTY})


def without_failed_cas(history: History) -> History:
    """A cas that failed is taken to have had no effect, whatever the register held."""
    failed = (history.new != NOTHING) & (history.ret == FALSE)
    return replace(
        history,
        ret=np.where(failed, np.int32(NOTHING), history.ret),
        outcome=np.where(failed, np.uint8(Outcome.FAIL), history.outcome),
        assumed=history.assumed - {Assumed.FAILED_CAS},
    )


def _first(history: History | Transactions) -> Iterator[Assumption]:
    if history.object in _EMPTY_AT_FIRST:
        if history.complete:
            yield Assumption("initial", _EMPTY_AT_FIRST[history.object], WHOLE.option)
    elif history.object == "bank":
        yield Assumption("initial", "the first read shows the right total", "--initial TOTAL")
    elif history.initial == NOTHING:
        yield Assumption("initial", "no key had an initial value", "--initial VALUE")
    else:
        first = held_at_first(history, value_of(history.values, history.initial))
        yield first._replace(option="--initial VALUE")


def _held(history: History | Transactions, value: str) -> str:
    several = len(history.keys) > 1 or history.object == "multi-register"
    return f"the initial value{' of every key' if several else ''} was {value}"


def _nil(history: History | Transactions) -> Mask:
    """Operations that answered nil; of lists, those that read an empty one."""
    if isinstance(history, History):
        said_nil = Assumed.EMPTY in history.assumed
        found: Mask = (history.ret == NIL) | ((history.ret == EMPTY) & said_nil)
        return found
    found = (history.f == Access.READ) & (history.value == NIL)
    lists = np.flatnonzero((history.f == Access.READ_LIST) & (history.value != NOTHING))
    found[lists] = np.diff(history.lists)[history.value[lists]] == 0
    return found


def _nil_means(kind: str) -> str:
    if kind == "list-append":
        return "a read of nil or [] means that the list was empty"
    empty = kind in _EMPTY_AT_FIRST
    return (
        f"an answer of nil means that {'the object was empty' if empty else 'there was no value'}"
    )

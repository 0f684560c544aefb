"""Events as Jepsen, Knossos and Elle have them, in EDN or JSON (jepsen.py).

Decides the order of events at one time: all invocations, then all completions, but for one process
one after the other: `:tied true` then says that the invocation is no later than the completion
before it. Where a history has several keys, or one with a name, :key says which.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.errors import UsageError
from spanproof.formats.histories.written_values import as_edn, as_json, plain_name, told
from spanproof.history import FALSE, NEVER, History, Outcome, Transactions, transaction
from spanproof.vocabulary.consistency import OBJECTS

OBSERVED: Final = "not-equal"
"""The :error of a `cas` that failed because the register held something else."""
_NAMED: Final = ("type", "f", "error")
_KEYWORD: Final = re.compile(r"[\w.*+!?$%&=<>-]+", re.ASCII)
_TYPES: Final = {Outcome.OK: "ok", Outcome.FAIL: "fail"}


class _Call(NamedTuple):
    f: str
    asked: Any
    told: Any
    outcome: Outcome
    more: dict[str, Any]


def text(history: History | Transactions, form: str) -> str:
    """One event a line."""
    calls = list(_operations(history) if isinstance(history, History) else _transactions(history))
    if isinstance(history, History):
        process, invoke, returned = history.process, history.invoke, history.returned
        names = history.processes.to_pylist()
    else:
        if not history.begin.size and calls:
            raise UsageError(
                "Jepsen's events need times, which these transactions lack", "try ndjson"
            )
        process, invoke, returned = history.session, history.begin, history.commit
        names = history.sessions.to_pylist()
    known = np.array([call.outcome != Outcome.INFO for call in calls], bool)
    end = int(max(invoke.max(initial=0), returned[returned != NEVER].max(initial=0))) + 1
    returned = np.where(known, np.minimum(returned, end), NEVER)  # known to have taken effect
    number, place, touching = _processes(process, names, invoke, returned)
    steps = isinstance(history, Transactions) or history.object == "multi-register"
    found = []
    for i, (row, asks) in enumerate(_ordered(invoke, returned, number, place, touching)):
        call = calls[row]
        event = {
            "type": "invoke" if asks else _TYPES[call.outcome],
            "f": call.f,
            "process": int(number[row]),
            "time": int((invoke if asks else returned)[row]),
            "index": i,
            **call.more,
            "value": call.asked if asks else call.told,
        }
        if asks and touching[row] >= 0:
            event["tied"] = True
        if call.outcome == Outcome.FAIL and not asks and call.told is ...:
            event |= {"value": call.asked, "error": OBSERVED}
        found.append(_edn(event, steps=steps) if form == "edn" else as_json(event))
    return "".join(line + "\n" for line in found)


def _edn(event: dict[str, Any], *, steps: bool) -> str:
    """Names as keywords, values as they are. `steps`: the value is a transaction's."""
    told = {
        name: _keyword(value) if name in _NAMED else as_edn(value) for name, value in event.items()
    }
    if steps:
        parts = (f"[{_keyword(f)} {as_edn(key)} {as_edn(v)}]" for f, key, v in event["value"])
        told["value"] = f"[{' '.join(parts)}]"
    return "{" + ", ".join(f":{name} {value}" for name, value in told.items()) + "}"


def _keyword(name: str) -> str:
    return f":{name}" if _KEYWORD.fullmatch(name) else as_edn(name)


def _processes(
    process: Int32, names: list[Any], invoke: Int64, returned: Int64
) -> tuple[Int64, Int64, Int64]:
    """(number of its process, place within it, row behind which it begins at once or −1) of each.

    The number is the name, if all names are numbers. Who comes behind an operation that never
    returned goes on under a new number, and so does what overlaps.
    """
    plain = [plain_name(name) for name in names]
    integers = [name for name in plain if isinstance(name, int) and name >= 0]
    first = integers if len(integers) == len(plain) else list(range(len(plain)))
    fresh = max(first, default=-1) + 1
    number, place, touching = (np.full(process.size, -1, np.int64) for _ in range(3))
    last: dict[int, int] = {}  # operation of each process
    for row in np.lexsort((returned, invoke)).tolist():
        name = int(process[row])
        before = last.get(name, -1)
        if name < 0 or (before >= 0 and returned[before] > invoke[row]):
            number[row], place[row], fresh = fresh, 0, fresh + 1
        elif before < 0:
            number[row], place[row] = first[name], 0
        else:
            number[row], place[row] = number[before], place[before] + 1
            touching[row] = before if returned[before] == invoke[row] else -1
        if name >= 0:
            last[name] = row
    return number, place, touching


def _ordered(
    invoke: Int64, returned: Int64, number: Int64, place: Int64, touching: Int64
) -> Iterator[tuple[int, bool]]:
    """(operation, whether it is asked for) for each event, in order of time."""
    ends = np.flatnonzero(returned != NEVER)
    row = np.concatenate([np.arange(invoke.size), ends])
    time = np.concatenate([invoke, returned[ends]])
    asks = np.arange(row.size) < invoke.size
    chained = np.where(asks, touching[row] >= 0, np.isin(row, touching))
    group = np.where(chained, 1, np.where(asks, 0, 2))
    order = np.lexsort((~asks, place[row], np.where(chained, number[row], 0), group, time))
    yield from zip(row[order].tolist(), asks[order].tolist(), strict=True)


def _operations(history: History) -> Iterator[_Call]:
    known = OBJECTS.get(history.object)
    keys = [plain_name(key) for key in history.keys.to_pylist()]
    arg, new, ret = (told(history, column) for column in (history.arg, history.new, history.ret))
    for row in range(len(history)):
        f, outcome = history.functions[history.f[row]], Outcome(history.outcome[row])
        answer: Any = ...
        asked: Any = [arg[row], new[row]] if f == "cas" else None if arg[row] is ... else arg[row]
        if f == "cas" and history.ret[row] == FALSE:
            outcome = Outcome.FAIL
        else:
            answer = _answer(f, known.functions[f] if known else "value", asked, ret[row])
        if f == "txn":
            asked = [["r", key, None] if op == "r" else [op, key, v] for op, key, v in asked]
        if history.object == "bank":
            asked, answer = map(_as_map, (asked, answer))
        if outcome != Outcome.OK and answer is not ...:
            answer = asked
        more = {} if keys in ([], [""]) else {"key": keys[history.key[row]]}
        yield _Call(f, asked, answer, outcome, more)


def _as_map(value: Any) -> Any:
    """Pairs as the map that they were; a vector of balances as it is."""
    pairs = isinstance(value, tuple) and all(isinstance(v, tuple) and len(v) == 2 for v in value)
    return dict(value) if pairs else value


def _answer(f: str, returns: str, asked: Any, ret: Any) -> Any:
    """What a completion says: the answer, and where there is none, what was asked."""
    if f == "cas" or not returns or (returns == "flag" and ret is ...):
        return asked
    return None if ret is ... else ret


def _transactions(history: Transactions) -> Iterator[_Call]:
    for row in range(len(history)):
        t = transaction(history, row)
        outcome = Outcome(history.outcome[row])
        done = [[f, plain_name(str(key)), None if v is ... else v] for f, key, v in t.ops]
        if outcome == Outcome.OK and any(v is ... for _f, _key, v in t.ops):
            raise UsageError(
                "Elle's format cannot express a committed read whose value is unknown", "try ndjson"
            )
        asked = [[f, key, None if f == "r" else v] for f, key, v in done]
        yield _Call("txn", asked, done if outcome == Outcome.OK else asked, outcome, {})

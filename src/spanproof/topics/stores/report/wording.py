"""Operations and transactions as people write them: `write(x, 1)`, `read(x) → 0`.

Decides spelling, once for all forms of the report. Whatever comes from a history is made safe
to show. Refuses to know levels.
"""

from __future__ import annotations

import re
from collections.abc import Hashable
from typing import Any, Final

from spanproof.findings.durations import count, duration, moment, plural
from spanproof.findings.printable import printable
from spanproof.history import History, Transactions, operation, transaction
from spanproof.history.building import Operation
from spanproof.topics.stores.decision import Answer

CHARACTERS_MAX: Final = 60  # characters of one operation
_PLAIN: Final = re.compile(r"[^\W\d][\w.:/-]*")
_UNIX_NS: Final = 10**17  # no other clock counts so far: 1973 in ns
_ITEMS_MAX: Final = 8
_DEPTH_MAX: Final = 4


def call(history: History | Transactions, row: int, n_characters_max: int = CHARACTERS_MAX) -> str:
    """What was asked for and what was answered, in one short line."""
    if isinstance(history, Transactions):
        ops = transaction(history, row).ops
        told = [_access(f, key, got) for f, key, got in ops[:_ITEMS_MAX]]
        more = [f"… {len(ops) - _ITEMS_MAX} more"] if len(ops) > _ITEMS_MAX else []
        outcome = ("", " failed", " → ?")[int(history.outcome[row])]
        did = f"T{row}: {', '.join([*told, *more]) or 'nothing'}{outcome}"
    else:
        op = operation(history, row)
        did = _called(op, history) + _answered(op, history)
    return printable(did, n_characters_max)


def who(history: History | Transactions, row: int) -> str:
    """The process or the session that asked."""
    found = history.session if isinstance(history, Transactions) else history.process
    return name_of(history, int(found[row]))


def name_of(history: History | Transactions, process: int) -> str:
    """What a process or a session is called: numbers get a word before them."""
    transactions = isinstance(history, Transactions)
    names = history.sessions if isinstance(history, Transactions) else history.processes
    word = "session" if transactions else "process"
    if not 0 <= process < len(names):
        return f"no {word}"
    name = printable(str(names[process].as_py()), 40)
    return f"{word} {name}" if name.isdecimal() else name


def decided(answer: Answer) -> str:
    """The level that was decided: the answer's own, or the one that it follows from."""
    return answer.implied_by or answer.level


def view_name(history: History | Transactions, answer: Answer, number: int) -> str:
    """Whose view it is: a key's where each key has its own order, else a session's."""
    if decided(answer) == "cache":
        return f"key {printable(history.keys[number].as_py(), 40)}"
    return name_of(history, number)


def extent(history: History | Transactions) -> str:
    """How much of what the history is: "6 operations of 3 processes on a register"."""
    if isinstance(history, Transactions):
        told = plural(len(history), "transaction")
        if len(history.sessions):
            told += f" in {plural(len(history.sessions), 'session')}"
        return f"{told}, {plural(len(history.keys), 'key')}"
    told = plural(len(history), "operation")
    if len(history.processes):
        told += f" by {plural(len(history.processes), 'process')}"
    kind = printable(history.object)
    if len(history.keys) > 1:
        return f"{told}, {plural(len(history.keys), 'key')} ({kind})"
    if named := [name for name in history.keys.to_pylist() if name]:
        return f"{told} on the {kind} {printable(named[0], 60)}"
    return f"{told} on {'an' if kind[:1] in 'aeiou' else 'a'} {kind}"


def when(history: History | Transactions, at: int) -> str:
    """A time as the history counts it; Unix times from the first one on."""
    if abs(at) < _UNIX_NS:
        return count(at)
    times = history.begin if isinstance(history, Transactions) else history.invoke
    first = int(times.min()) if times.size else at
    return duration(at - first) if 0 <= at - first < 10**15 else moment(at)


def value(told: Any, depth: int = 0) -> str:
    """A value as an argument: names stand bare, other text in quotes."""
    if told is None:
        return "nil"
    if isinstance(told, bool):
        return "true" if told else "false"
    if isinstance(told, str):
        return told if _PLAIN.fullmatch(told) else f'"{told}"'
    if isinstance(told, list | tuple | frozenset):
        items = sorted(told, key=repr) if isinstance(told, frozenset) else list(told)
        if depth == _DEPTH_MAX:
            return "[…]"
        shown = [value(item, depth + 1) for item in items[:_ITEMS_MAX]]
        return "[" + " ".join([*shown, *(["…"] if len(items) > _ITEMS_MAX else [])]) + "]"
    return str(told)


def _key(name: Hashable) -> str:
    """A key's name stands bare where nobody could mistake it."""
    return str(name) if str(name).isalnum() else value(name)


def _called(op: Operation, history: History) -> str:
    """A key is named where there are several."""
    if history.object == "multi-register" and isinstance(op.arg, list | tuple):
        return ", ".join(value(part) for part in op.arg)
    told = [_key(op.key)] if op.key is not None and len(history.keys) > 1 else []
    if history.object == "kv":
        key, *written = op.arg if isinstance(op.arg, list | tuple) else [op.arg]
        told += [_key(key), *map(value, written)]
    elif op.f == "cas":
        told += map(value, op.arg)
    elif op.arg is not None or op.f == "write":
        told.append(value(op.arg))
    return f"{op.f}({', '.join(told)})" if told else op.f


def _answered(op: Operation, history: History) -> str:
    if op.outcome == "info":
        return " → ?"
    if op.outcome == "fail":
        return " failed"
    return f" → {value(op.ret)}" if op.ret is not None or _reads(op, history) else ""


def _reads(op: Operation, history: History) -> bool:
    """Does it answer with a value, so that nil is one?"""
    from spanproof.vocabulary.consistency import OBJECTS

    known = OBJECTS.get(history.object)
    return bool(known and known.functions.get(op.f) == "value")


def _access(f: str, key: Hashable, got: Any) -> str:
    if f != "r":
        return f"{f}({_key(key)}, {value(got)})"
    return f"r({_key(key)}) → {'?' if got is ... else value(got)}"

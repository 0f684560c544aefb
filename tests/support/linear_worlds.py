"""Small random histories of every object, about half of which no order explains."""

from __future__ import annotations

import random
from copy import deepcopy

from tests.oracles.linearizable import Cell, Illegal

from spanproof.history import Operation
from spanproof.vocabulary.consistency import OBJECTS

KINDS = [
    "register",
    "cas-register",
    "kv",
    "counter",
    "fetch-add",
    "set",
    "queue",
    "stack",
    "priority-queue",
    "deque",
    "mutex",
    "semaphore",
    "multi-register",
]
TAKES_A_VALUE = ("write", "enq", "push", "insert")
INITIAL = {kind: OBJECTS[kind].initial for kind in KINDS}


def operations(r, kind, n, unknown=0.2, fault=0.3):
    """At most n, in no order: run one after the other, stretched until they overlap, and then
    changed: answers lost, answers wrong, intervals moved."""
    cell, made = Cell(kind, INITIAL[kind]), []
    whole = kind == "set" and r.random() < 0.3
    functions = [f for f in OBJECTS[kind].functions if f != "read" or kind != "set" or whole]
    for i in range(n):
        f = r.choice(functions)
        arg = argument(r, kind, f)
        before = deepcopy(cell)
        try:
            ret = cell.do(f, arg)
        except Illegal:
            cell = before  # a transaction may have written before its read failed
            if r.random() > fault:
                continue
            ret = None
        begin = 10 * i - r.choice([0, 0, 5, 15, 25])
        end = 10 * i + r.choice([0, 5, 15, 25])
        if r.random() < unknown:
            made.append(Operation(f, arg, None, begin, None, i, "info"))
            continue
        if r.random() < fault:
            ret = wrong(r, kind, f, ret)
        if r.random() < fault / 4:
            end = begin
        made.append(Operation(f, arg, ret, begin, end, i))
    r.shuffle(made)
    return made


def correct(chance: random.Random, kind: str, *, unique: bool) -> list[Operation]:
    """Three clients take turns at one object; some calls overlap, some get no answer."""
    cell, made = Cell(kind, OBJECTS[kind].initial), []
    for i in range(1, 11):
        f = chance.choice(list(OBJECTS[kind].functions))
        arg = argument(chance, kind, f)
        if unique and f.startswith(TAKES_A_VALUE):
            arg = i
        elif unique and f in {"cas", "put"}:
            arg = [chance.randrange(i) if f == "cas" else arg[0], i if f == "cas" else str(i)]
        before = deepcopy(cell)
        try:
            ret = cell.do(f, arg)
        except Illegal:
            cell = before
            continue
        times = 10 * i - chance.choice([0, 12]), 10 * i + chance.choice([1, 12])
        if chance.random() < 0.1:
            made.append(Operation(f, arg, None, times[0], None, 10 + i, "info"))
        else:
            made.append(Operation(f, arg, ret, *times, i % 3))
    return made


def argument(r, kind, f):
    """Values are few, so that they repeat."""
    value = r.randrange(1, 4)
    if f == "cas":
        return [r.randrange(4), value]
    if f == "txn":
        return [[r.choice(["read", "write"]), r.choice("xy"), r.randrange(3)] for _ in range(2)]
    if kind == "kv":
        key = r.choice("ab")
        return key if f in {"get", "delete"} else [key, r.choice(["x", "y", "xy"])]
    if kind in {"counter", "fetch-add"}:
        return None if f == "read" else r.choice([1, 1, 2, -1])
    return value if f.startswith(("write", "add", "remove", "cont", "enq", "push", "ins")) else None


def wrong(r, kind, f, ret):
    """Another answer of that kind, or the same."""
    if isinstance(ret, bool):
        return not ret
    if kind == "kv" and f == "get":
        return r.choice([None, "x", "y", "xy", "xxy"])
    if ret == "empty" or (kind in {"queue", "stack", "deque", "priority-queue"} and ret):
        return r.choice(["empty", 1, 2, 3])
    return r.randrange(4) if isinstance(ret, int) else ret

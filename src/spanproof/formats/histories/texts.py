"""Operations on one object, an operation or an event a line, as testers of containers write them.

    Violin, LiMo  # @object stack    [1] call push(3)    [1] return    [2] return 3 | empty
    PolyLin       # stack            push 3 1 2          method value start end; −1 is empty
    Fptlin        # stack            0 1 2 PUSH 3        process start end method value

Decides what such lines mean. An id of Violin's is an operation, not a process, which nobody knows.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any, Final

from spanproof.errors import LimitError, TraceError
from spanproof.formats.histories import sessions
from spanproof.formats.histories.functions import functions_of, guessed, kind_of
from spanproof.formats.histories.remarks import Remarker
from spanproof.guards.text import decode
from spanproof.history import NEVER, History, Transactions
from spanproof.history.building import Columns, history_from
from spanproof.vocabulary.consistency import CONTAINERS, OBJECTS

Read = Callable[[bytes, str | None, Any], History | Transactions]
Rows = list[tuple[str | None, ...]]

_OBJECT: Final = re.compile(rb"^ *# *(?:@object +)?(?:atomic-)?([\w-]+)\s*?$", re.MULTILINE)
_LINE_MAX: Final = 4096
_FIRST: Final = re.compile(rb"^[^#\s].{0,4096}", re.MULTILINE)
_KINDS: Final = {"priorityqueue": "priority-queue", "rmw": "cas-register"}
_CALL: Final = re.compile(  # id, function, argument, argument, answer
    r"\[(\w+)\] *(?:call +(\w+)(?: *\( *([^() ]*) *\)| +([^() ]+))?|return(?: +(\S+))?)", re.ASCII
)
_BARE: Final = re.compile(r"([a-z_]+)((?: +\S+){1,2}) +(\d+) +(\d+)", re.ASCII)
_PROCESS: Final = re.compile(r"(\d+) +(\d+) +(\d+) +([A-Z_]+)((?: +\S+){0,2})", re.ASCII)
_PLUME: Final = re.compile(r"([rw])\( *(-?\d+) *, *(-?\d+) *, *(-?\d+) *, *(-?\d+) *\)", re.ASCII)
_AWDIT: Final = re.compile(r"([rw]) +(-?\d+) +(-?\d+)|-{3,}|(={3,})", re.ASCII)
_FLAGS: Final = {0: False, 1: True, "false": False, "true": True}
_NUMBER: Final = re.compile(r"-?[0-9]{1,18}")


def reader(head: bytes) -> Read | None:
    """Who reads a file that begins so; None if it is none of these."""
    found = _FIRST.search(head)
    line = "" if found is None else found[0].decode("utf-8", "replace")
    return next((read for form, read in _READERS.items() if form.fullmatch(line.strip())), None)


def _rows(data: bytes, form: re.Pattern[str], shape: str) -> tuple[list[int], Rows]:
    """(line, groups) of each line that says something. Raises TraceError where the form fails."""
    lines = [line.strip() for line in decode(data).replace("\t", " ").split("\n")]
    numbers = [i for i, line in enumerate(lines, 1) if line and line[0] != "#"]
    rows: Rows = []
    for number in numbers:
        line = lines[number - 1]
        if len(line) > _LINE_MAX:
            raise LimitError(f"a line of {len(line):,} characters", f"line {number}", shape)
        found = form.fullmatch(line)
        if found is None:
            raise TraceError(f"cannot parse {line[:60]!r}", f"line {number}", shape)
        rows.append(found.groups())
    return numbers, rows


def _named(data: bytes, kind: str | None) -> str | None:
    """The object's kind: as asked for, or as a comment names it."""
    if kind is not None:
        return kind
    for found in _OBJECT.finditer(data):
        name = found[1].decode()
        if _KINDS.get(name, name) in OBJECTS:
            return _KINDS.get(name, name)
    return None


def _value(text: str | None) -> Any:
    if text is None:
        return None
    return int(text) if _NUMBER.fullmatch(text) else text


def _calls(data: bytes, kind: str | None, initial: Any) -> History:
    """Events in order of time; what LiMo's call of a removal has in brackets is its answer."""
    shape = "[1] call push(3), then [1] return"
    numbers, events = _rows(data, _CALL, shape)
    place: dict[str | None, int] = {}
    asked, returned, answer = list[int](), list[int | None](), list[str | None]()
    for at, (name, called, _in, _bare, out) in enumerate(events):
        row = place.get(name)
        if called is not None and row is None:
            place[name] = len(asked)
            asked.append(at)
            returned.append(None)
            answer.append(None)
        elif called is None and row is not None and returned[row] is None:
            returned[row], answer[row] = at, out
        else:
            raise TraceError(
                f"calls and returns of [{name}] do not match", f"line {numbers[at]}", shape
            )
    names = [events[at][1] or "" for at in asked]
    said = _named(data, kind)
    kind = said or kind_of(set(names)) or "queue"
    f = functions_of(kind, names, lambda i: f"line {numbers[asked[i]]}", is_guess=not said)
    told = [_value(events[at][2] or events[at][3]) for at in asked]
    answers = {name for name in f if kind in OBJECTS and OBJECTS[kind].functions[name] == "value"}
    return _history(
        kind, said, initial, f,
        arg=[None if name in answers else value for name, value in zip(f, told, strict=True)],
        ret=[
            value if out is None and value is not None else _value(out or "empty")
            for value, out in zip(told, answer, strict=True)
        ],
        invoke=asked,
        returned=returned,
        process=[None] * len(f),
        row=[numbers[at] for at in asked],
    )  # fmt: skip


def _fptlin(data: bytes, kind: str | None, initial: Any) -> History:
    shape = "an operation is written: process start end METHOD value"
    return _intervals(data, kind, initial, *_rows(data, _PROCESS, shape))


def _polylin(data: bytes, kind: str | None, initial: Any) -> History:
    shape = "an operation is written: method value start end"
    numbers, rows = _rows(data, _BARE, shape)
    told: Rows = [(None, begin, end, f, values) for f, values, begin, end in rows]
    return _intervals(data, kind, initial, numbers, told)


def _intervals(
    data: bytes, kind: str | None, initial: Any, numbers: list[int], rows: Rows
) -> History:
    """Complete operations: (process, begin, end, function, values) of each."""
    names = [str(f) for _process, _begin, _end, f, _values in rows]
    said = _named(data, kind)
    kind = said or kind_of(set(names)) or "queue"
    f = functions_of(kind, names, lambda i: f"line {numbers[i]}", is_guess=not said)
    invoke, returned = ([int(row[i] or 0) for row in rows] for i in (1, 2))
    for begin, end, number in zip(invoke, returned, numbers, strict=True):
        if not begin <= end < NEVER:
            raise TraceError(
                "the end time is before the start time, or too large", f"line {number}", ""
            )
    values = [
        _meaning(kind, name, [_value(value) for value in (row[4] or "").split()], number)
        for name, row, number in zip(f, rows, numbers, strict=True)
    ]
    return _history(
        kind, said, 0 if kind == "semaphore" and initial is ... else initial, f,
        arg=[arg for arg, _ret in values],
        ret=[ret for _arg, ret in values],
        invoke=invoke,
        returned=returned,
        process=[row[0] for row in rows],
        row=numbers,
    )  # fmt: skip


def _history(kind: str, said: str | None, initial: Any, f: list[str], **columns: Any) -> History:
    outcome = ["info" if end is None else "ok" for end in columns["returned"]]
    told = Columns(f=f, outcome=outcome, key=[None] * len(f), **columns)
    remarks = Remarker()
    lines = [line for line, how in zip(told.row, outcome, strict=True) if how == "info"]
    first = f"line {lines[0]}" if lines else ""
    remarks.add(len(lines), "call", "without a return: outcome unknown", first)
    return remarks.onto(guessed(history_from(kind, told, initial=initial), said))


def _meaning(kind: str, f: str, values: list[Any], line: int) -> tuple[Any, Any]:
    """(argument, answer) of what stands in one row."""
    returns = OBJECTS[kind].functions[f] if kind in OBJECTS else None
    if f == "cas":
        return values, True
    if returns == "flag":
        flag = values[-1] if values else 1
        if flag not in _FLAGS or (kind == "set" and len(values) < 2):
            raise TraceError(f"{f} needs the answer 1 or 0", f"line {line}")
        return values[0] if len(values) > 1 else None, _FLAGS[flag]
    if returns is not None and kind != "semaphore" and len(values) > 1:
        raise TraceError(f"{f} takes one value", f"line {line}")
    if returns == "value":
        empty = kind in CONTAINERS and values == [-1]
        return None, "empty" if empty else (values or [None])[0]
    return None if kind == "semaphore" else (values or [None])[0], None


_READERS: Final[dict[re.Pattern[str], Read]] = {
    _CALL: _calls,
    _PLUME: sessions.plume,
    _AWDIT: sessions.awdit,
    _PROCESS: _fptlin,
    _BARE: _polylin,
}

"""Our own JSON: an operation, a transaction or a whole history a line (or in one array).

    {"process", "key", "f", "arg", "ret", "invoke", "return", "outcome", "span", "heard"}
    {"session", "begin", "commit", "outcome", "ops": [["r" | "w" | "append", key, value], …]}
    {"id", "object", "initial", "ops": [an operation, …]}
    {"id", "initial", "sessions": [[a transaction, …], …]}

Decides what is left out: an answer without "ret" and a read without its value are not known, who
did not return has an unknown outcome. Other fields are named; one that may be a misspelling of a
missing field leaves the verdict open.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Annotated, Any, Final, Literal, TypeVar

import msgspec
import numpy as np
from msgspec import UNSET, Struct, UnsetType

from spanproof.errors import LimitError, TraceError
from spanproof.formats.histories.functions import functions_of, guessed, kind_of, own_name
from spanproof.formats.histories.remarks import (
    COMPARED_MAX,
    UNCHECKED_RESULT,
    Remarker,
    meant,
    some,
)
from spanproof.history import NEVER, NOTHING, History, Transaction, Transactions, transactions_of
from spanproof.history.building import OUTCOMES, Columns, history_from
from spanproof.vocabulary.consistency import BY_ONE, CONTAINERS, OBJECTS

Name = int | str | None
Outcome = Literal["ok", "fail", "info"]
Time = Annotated[int, msgspec.Meta(ge=-(2**62), le=2**62)]
Row = Annotated[int, msgspec.Meta(ge=-1, le=2**62)]
Fields = dict[str, msgspec.Raw]
T = TypeVar("T")


class Call(Struct, rename={"returned": "return"}):
    """An operation; `value` is what was written or read, `session` another name of its process,
    `heard` the updates that had reached its replica: places in the history, from 0."""

    f: str
    invoke: Time
    returned: Time | UnsetType | None = UNSET
    arg: Any = ...
    ret: Any = ...
    value: Any = ...
    process: Name = None
    session: Name = None
    key: Name = None
    outcome: Outcome | UnsetType = UNSET
    span: Row = -1
    heard: list[Row] | None = None


class Unit(Struct):
    """A transaction."""

    ops: list[tuple[Any, ...]]
    session: Name = None
    begin: Time | None = None
    commit: Time | None = None
    outcome: Outcome = "ok"
    span: Row = -1


class WholeHistory(Struct):
    """A history."""

    id: Name = None
    object: str | None = None
    initial: Any = ...
    ops: list[Call] | None = None
    sessions: list[list[Unit]] | None = None


_FIELDS: Final[dict[type[Struct], frozenset[str]]] = {
    each: frozenset(each.__struct_encode_fields__) for each in (Call, Unit, WholeHistory)
}
_NOT_JUDGED_BY: Final = frozenset({"span", "id"})
_BYTE: Final = re.compile(r" \(byte (\d+)\)$")
_ITEM: Final = re.compile(r" - at `\$\[(\d+)\](.*)`$")
_EMPTY: Final[tuple[Any, ...]] = ({}, [], "free")


def decoded(type_: type[T], data: bytes) -> list[T]:
    """Every value of an array, or of lines. Raises TraceError with the line of a wrong one."""
    try:
        if data.lstrip()[:1] == b"[":
            return msgspec.json.Decoder(list[type_]).decode(data)  # type: ignore[valid-type] # known here
        return msgspec.json.Decoder(type_).decode_lines(data)
    except RecursionError:
        raise LimitError(
            "JSON nested too deeply", "", "check that this file is a history"
        ) from None
    except msgspec.DecodeError as error:
        read = re.split("[\udc80-\udcff]", data.decode(errors="surrogateescape"), maxsplit=1)[0]
        told, place = str(error), f"line {read.rstrip().count(chr(10)) + 1}"  # or of a wrong byte
        if found := _BYTE.search(told):
            place = f"line {data[: int(found[1])].count(10) + 1}"
        elif found := _ITEM.search(told):
            place = f"value {int(found[1]) + 1}{found[2]}"
        raise TraceError(re.split(r" \(byte | - at `", told)[0], place) from None


def operations(data: bytes, kind: str | None, initial: Any) -> History:
    """The history whose operations these are."""
    remarks = _unread((Call, fields) for fields in decoded(Fields, data))
    return remarks.onto(_history(decoded(Call, data), kind, initial))


def transactions(data: bytes, kind: str | None, initial: Any) -> Transactions:
    """The history whose transactions these are."""
    remarks = _unread((Unit, fields) for fields in decoded(Fields, data))
    return remarks.onto(guessed(_transactions(_in_order(decoded(Unit, data)), kind, initial), kind))


def _unread(records: Iterable[tuple[type[Struct], Fields]]) -> Remarker:
    """Remarks on the fields that these records have, and their types do not."""
    unknown: Counter[str] = Counter()
    misspelt: Counter[tuple[str, str]] = Counter()
    for (type_, names), n in Counter((type_, tuple(fields)) for type_, fields in records).items():
        missing = sorted(_FIELDS[type_].difference(names) - _NOT_JUDGED_BY)
        for name in (name for name in names if name not in _FIELDS[type_]):
            if len(unknown) <= COMPARED_MAX and (right := meant(name, missing)):
                misspelt[name, right] += n
            else:
                unknown[name] += n
    remarks = Remarker()
    remarks.add(unknown.total(), "field", f"left out: {some(unknown)}")
    remarks.add_uncompared(len(unknown))
    for (name, right), n in misspelt.most_common(5):
        what = f"with the unknown field {name!r:.40} and without {right!r}"
        remarks.add(n, "record", what, lacking=True)
    return remarks


def _records(fields: Fields) -> Iterator[tuple[type[Struct], Fields]]:
    """A history, and each of its operations and transactions."""
    yield WholeHistory, fields
    calls = msgspec.json.decode(fields.get("ops", b"null"), type=list[Fields] | None)
    yield from ((Call, call) for call in calls or ())
    sessions = msgspec.json.decode(fields.get("sessions", b"null"), type=list[list[Fields]] | None)
    yield from ((Unit, unit) for session in sessions or () for unit in session)


def _in_order(units: list[Unit]) -> list[Unit]:
    """The same, by time if the lines of a session are not: then their order says nothing."""
    last: dict[Name, int] = {}
    turned = False
    for unit in units:
        if unit.begin is None:
            return units
        turned |= unit.begin < last.get(unit.session, unit.begin)
        last[unit.session] = unit.begin
    if not turned:
        return units
    return sorted(units, key=lambda u: (u.begin or 0, NEVER if u.commit is None else u.commit))


def histories(
    data: bytes, kind: str | None, initial: Any
) -> Iterable[tuple[str | None, History | Transactions]]:
    """(id, history) of each."""
    for told, fields in zip(decoded(WholeHistory, data), decoded(Fields, data), strict=True):
        if told.ops and told.sessions is not None:
            raise TraceError('a history with both "ops" and "sessions"', "", "remove one of them")
        first = told.initial if initial is ... else initial
        name = None if told.id is None else str(told.id)
        if told.sessions is not None:
            units = [(s, unit) for s, session in enumerate(told.sessions) for unit in session]
            for s, unit in units:
                unit.session = s if unit.session is None else unit.session
            found: History | Transactions = _transactions([u for _s, u in units], None, first)
        else:
            found = _history(told.ops or [], kind or _named(told.object), first)
        yield name, _unread(_records(fields)).onto(found)


def _named(kind: str | None) -> str | None:
    """The object that a line names: one of ours, and never a module to import."""
    if kind is not None and kind not in OBJECTS:
        raise TraceError(
            f"{kind!r:.60} is not a known object",
            "",
            "name your own object with --object module:attribute",
        )
    return kind


def _columns(calls: list[Call], kind: str, *, is_guess: bool) -> Columns:
    names, returned = (call.f for call in calls), [*map(_find_return, calls)]
    return Columns(
        f=functions_of(kind, names, lambda i: f"operation {i + 1}", is_guess=is_guess),
        arg=[_find_argument(call, kind) for call in calls],
        ret=[call.value if call.ret is ... else call.ret for call in calls],
        invoke=[call.invoke for call in calls],
        returned=returned,
        process=[*map(_find_process, calls)],
        outcome=[
            call.outcome or ("info" if end is None else "ok")
            for call, end in zip(calls, returned, strict=True)
        ],
        key=[call.key for call in calls],
        row=[call.span for call in calls],
    )


def _history(calls: list[Call], kind: str | None, initial: Any) -> History:
    said, kind = kind, kind or _likely(calls)
    columns = _columns(calls, kind, is_guess=not said)
    history = guessed(
        history_from(kind, columns, initial=... if initial in _EMPTY else initial), said
    )
    remarks = Remarker()
    _remark_on_returns(remarks, calls)
    _remark_on_absent(remarks, "operation", "process", columns.process)
    _remark_on_absent(remarks, "operation", "key", columns.key)
    if kind in OBJECTS:
        _remark_on_results(remarks, calls, columns.f)
        _remark_on_arguments(remarks, calls, columns)
        answers = {f for f, returns in OBJECTS[kind].functions.items() if returns == "value"}
        mute = np.isin(history.f, [history.functions.index(f) for f in answers])
        mute &= (history.outcome == OUTCOMES["ok"]) & (history.returned != NEVER)
        rows = np.flatnonzero(mute & (history.ret == NOTHING)).tolist()
        remarks.add(len(rows), "answer", "without a value", _first(rows), lacking=True)
    if kind in CONTAINERS and initial not in (..., None, *_EMPTY):
        remarks.lacking.append(f"the initial value is ignored: a {kind} starts empty")
    history = remarks.onto(history)
    pairs = [(i, update) for i, call in enumerate(calls) for update in call.heard or ()]
    if not pairs:
        return history
    heard = np.array(pairs, np.int64)
    if (strange := (heard < 0) | (heard >= len(calls))).any():
        row, update = pairs[int(np.flatnonzero(strange.any(axis=1))[0])]
        raise TraceError(
            f"operation {row} lists {update} under 'heard', but no operation has that index"
        )
    return replace(history, heard=heard)


def _remark_on_returns(remarks: Remarker, calls: list[Call]) -> None:
    """A record has lost its return if it omits that field, although it must have ended."""
    last = {_find_process(call): i for i, call in enumerate(calls)}
    open_: list[int] = []
    damaged: list[int] = []
    for i, call in enumerate(calls):
        if _find_return(call) is not None or call.outcome in ("fail", "info"):
            continue
        has_answer = call.outcome == "ok" or call.ret not in (..., None)
        process = _find_process(call)
        goes_on = process is not None and calls[last[process]].invoke > call.invoke
        if call.returned is UNSET and (has_answer or goes_on):
            damaged.append(i)
        elif not call.outcome:
            open_.append(i)
    remarks.add(len(open_), "operation", "without a return: outcome unknown", _first(open_))
    what = 'with an answer or a successor, but neither a "return" nor the outcome "info"'
    remarks.add(len(damaged), "operation", what, _first(damaged), lacking=True)


def _find_process(call: Call) -> Name:
    return call.session if call.process is None else call.process


def _find_return(call: Call) -> int | None:
    return None if call.returned is UNSET else call.returned


def _remark_on_absent(remarks: Remarker, noun: str, field: str, values: Sequence[object]) -> None:
    """A field may be absent from all records. If only some lack it, those are damaged."""
    rows = [i for i, value in enumerate(values) if value is None]
    if len(rows) < len(values):
        what = f"without a {field}, unlike the others"
        remarks.add(len(rows), noun, what, _first(rows, noun), lacking=True)


def _remark_on_arguments(remarks: Remarker, calls: list[Call], columns: Columns) -> None:
    """If a function has an argument in some calls, it needs one in all, if only null."""
    given = zip(columns.f, columns.arg, strict=True)
    needing = {f for f, argument in given if argument not in (..., None)}.difference(BY_ONE)
    rows = [
        i
        for i, call in enumerate(calls)
        if call.arg is ... and columns.arg[i] in (..., None) and call.value is not None
        if columns.f[i] in needing and call.outcome != "fail"
    ]
    what = "without an argument, unlike the others"
    remarks.add(len(rows), "operation", what, _first(rows), lacking=True)


def _remark_on_results(remarks: Remarker, calls: list[Call], functions: Sequence[str]) -> None:
    rows = [i for i, f in enumerate(functions) if f in BY_ONE and calls[i].ret not in (..., None)]
    remarks.add(len(rows), "result", UNCHECKED_RESULT, _first(rows), lacking=True)


def _first(rows: list[int], noun: str = "operation") -> str:
    return f"{noun} {rows[0] + 1}" if rows else ""


def _find_argument(call: Call, kind: str) -> Any:
    if call.arg not in (..., None):
        return call.arg
    changes_integer = kind == "integer" and own_name(kind, call.f) != "read"
    return call.value if changes_integer or call.f in {"write", "put", "append"} else None


def _likely(calls: list[Call]) -> str:
    """What the operations are about: of "add" and "read", a set if lists are read."""
    kind = kind_of({call.f for call in calls}) or "register"
    return "set" if kind == "counter" and any(type(call.ret) is list for call in calls) else kind


def _transactions(units: list[Unit], kind: str | None, initial: Any) -> Transactions:
    appends = any(op[:1] == ("append",) for unit in units for op in unit.ops)
    remarks = Remarker()
    _remark_on_absent(remarks, "transaction", "session", [unit.session for unit in units])
    _remark_on_absent(remarks, "transaction", "begin", [unit.begin for unit in units])
    commits = [unit.commit if unit.outcome == "ok" else unit.begin for unit in units]
    _remark_on_absent(remarks, "transaction", "commit", commits)
    mute = sum(len(op) == 2 for unit in units if unit.outcome == "ok" for op in unit.ops)
    remarks.add(mute, "read", "without a value", lacking=True)
    found = transactions_of(
        kind or ("list-append" if appends else "transactions"),
        [
            Transaction(
                [_access(op, unit.outcome) for op in unit.ops],
                unit.session, unit.begin, unit.commit, unit.outcome, unit.span,
            )
            for unit in units
        ],
        initial=initial,
    )  # fmt: skip
    return remarks.onto(found)


def _access(op: tuple[Any, ...], outcome: str) -> tuple[str, Any, Any]:
    if len(op) not in {2, 3} or (len(op) == 2 and op[0] != "r"):
        raise TraceError(
            f"{list(op)!r:.60} is not an operation", "", '["r" | "w" | "append", key, value]'
        )
    known = len(op) == 3 and (outcome == "ok" or op[0] != "r")
    return op[0], op[1], op[2] if known else ...

"""Operations as people write them ↔ columns.

Decides how a Python value becomes a code. The shapes are those of JSON lines: the argument of a
`cas` is [expected, new], that of a map's function its key, or [key, value].
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt
import pyarrow as pa

from spanproof.arrays import Int32
from spanproof.errors import UsageError
from spanproof.history.operations import (
    EMPTY,
    FALSE,
    NEVER,
    NIL,
    NOTHING,
    TRUE,
    Assumed,
    History,
    Outcome,
    expect_in_time,
)
from spanproof.vocabulary.consistency import CONTAINERS, OBJECTS

OUTCOMES: Final = {"ok": Outcome.OK, "fail": Outcome.FAIL, "info": Outcome.INFO}
EMPTY_WORD: Final = "empty"
_SPECIAL: Final = {NIL: None, EMPTY: EMPTY_WORD, FALSE: False, TRUE: True}


class Operation(NamedTuple):
    """One operation of a history.

    - `f`, `arg`, `ret`: the function, its argument and its result. Use `...` for an argument or
      result that is unknown.
    - `invoke`, `returned`: the times of the invocation and the return. `returned` is None if the
      operation never returned.
    - `outcome`: "ok", "fail" or "info", as in `Outcome`.
    - `key`: which of several objects, or which entry of a map, the operation acts on. For a map,
      you can give the key in `arg` instead, as `key` or `[key, value]`.
    """

    f: str
    arg: Any = None
    ret: Any = None
    invoke: int = 0
    returned: int | None = None
    process: Hashable = None
    outcome: str = "ok"
    key: Hashable = None
    row: int = -1


class Columns(NamedTuple):
    """Many operations, field by field; the fields are those of `Operation`."""

    f: Sequence[str]
    arg: Sequence[Any]
    ret: Sequence[Any]
    invoke: Sequence[int]
    returned: Sequence[int | None]
    process: Sequence[Hashable]
    outcome: Sequence[str]
    key: Sequence[Hashable]
    row: Sequence[int]


class _Codes(dict[Hashable, int]):
    """Integers and text → codes by first appearance."""

    def __init__(self) -> None:
        super().__init__({None: NIL, ...: NOTHING})
        self.told: list[Hashable] = []

    def __missing__(self, value: Hashable) -> int:
        self[value] = len(self.told)
        self.told.append(value)
        return self[value]


class _Rows(dict[Hashable, int]):
    """Integers and text → the rows of their names."""

    def __init__(self) -> None:
        super().__init__({...: NOTHING})
        self.names: dict[str, int] = {}

    def __missing__(self, name: Hashable) -> int:
        row = self.names.setdefault("" if name is None else str(name), len(self.names))
        if type(name) in _PLAIN:
            self[name] = row
        return row


_PLAIN: Final = {int, str, type(None), type(...)}
"""Types whose values are equal only if they are the same: 1 equals true, and 1.0."""


class Coder:
    """Values → codes, one for each distinct value; 1, 1.0 and true are three."""

    def __init__(self) -> None:
        self._plain = _Codes()
        self._other: dict[tuple[type, Hashable], int] = {}
        self.values = self._plain.told

    def code(self, value: Any) -> int:
        """The code of a value; None is NIL, `...` is NOTHING."""
        if type(value) in _PLAIN:
            return self._plain[value]
        if type(value) is bool:
            return TRUE if value else FALSE
        try:
            hash(value)
        except TypeError:
            value = frozen(value)
        key = (type(value), value)
        found = self._other.get(key)
        if found is None:
            found = self._other[key] = len(self.values)
            self.values.append(value)
        return found

    def codes(self, values: Iterable[Any]) -> list[int]:
        """The code of each value. O(values)."""
        told = list(values)
        if _PLAIN.issuperset(map(type, told)):
            return list(map(self._plain.__getitem__, told))
        return list(map(self.code, told))

    def array(self) -> npt.NDArray[Any]:
        """All values by code: int64 if each fits, else objects."""
        if all(type(v) is int and -(2**63) <= v < 2**63 for v in self.values):
            return np.array(self.values, np.int64)
        found = np.empty(len(self.values), object)
        found[:] = self.values
        return found


def frozen(value: Any) -> Hashable:
    """Lists as tuples, maps as sorted pairs, sets as frozen sets: equal content, one hash."""
    if isinstance(value, list | tuple):
        return tuple(map(frozen, value))
    if isinstance(value, Mapping):
        return tuple(sorted(((frozen(k), frozen(v)) for k, v in value.items()), key=repr))
    if isinstance(value, set | frozenset):
        return frozenset(map(frozen, value))
    held: Hashable = value
    return held


def history_of(
    kind: str,
    operations: Iterable[Operation],
    *,
    initial: Any = ...,
    complete: bool = True,
) -> History:
    """Build a `History` from operations on objects of one kind.

    - `kind`: a name in OBJECTS. With any other name, functions are numbered in order of appearance,
      and arguments are not split into parts.
    - `initial`: each key's initial value, if it differs from the default in OBJECTS.
    - `complete`: False if some operations were not recorded.

    Raises UsageError for a function that this kind of object does not have. O(operations).
    """
    fields = list(zip(*operations, strict=True)) or [()] * len(Columns._fields)
    return history_from(kind, Columns(*fields), initial=initial, complete=complete)


def history_from(kind: str, told: Columns, *, initial: Any = ..., complete: bool = True) -> History:
    """As `history_of`, the operations given field by field."""
    known = OBJECTS.get(kind)
    functions = tuple(known.functions if known else dict.fromkeys(told.f))
    number = {name: i for i, name in enumerate(functions)}
    if strange := set(told.f) - set(number):
        name = next(f for f in told.f if f in strange)
        raise UsageError(
            f"a {kind} has no function {name!r}", f"its functions are {', '.join(functions)}"
        )
    coder, processes, keys = Coder(), Names(), Names()
    key, arg, new = _arguments(kind, told)
    first = initial if initial is not ... else (known.initial if known else None)
    rows = np.array(told.row, np.int64)
    invoke = np.array(told.invoke, np.int64)
    returned = np.array([NEVER if at is None else at for at in told.returned], np.int64)
    expect_in_time(invoke, returned, "operation")
    return History(
        object=kind,
        process=np.array(
            processes.codes(... if name is None else name for name in told.process), np.int32
        ),
        key=np.array(keys.codes(key), np.int32),
        f=np.array([number[f] for f in told.f], np.uint8),
        arg=np.array(coder.codes(arg), np.int32),
        new=np.array(coder.codes(new), np.int32) if new else np.full(len(arg), NOTHING, np.int32),
        ret=np.array(_answers(kind, told, coder), np.int32),
        invoke=invoke,
        returned=returned,
        outcome=np.array([OUTCOMES[outcome] for outcome in told.outcome], np.uint8),
        initial=NOTHING if kind in CONTAINERS else coder.code(first),
        values=coder.array(),
        functions=functions,
        processes=processes.array(),
        keys=keys.array(),
        row=rows if (rows >= 0).any() else np.zeros(0, np.int64),
        complete=complete,
        assumed=assumed_first(initial),
    )


def assumed_first(initial: Any) -> frozenset[Assumed]:
    """What is assumed of a history that is given this first value; `...` is none."""
    return frozenset({Assumed.INITIAL} if initial is ... else ())


def operation(history: History, row: int) -> Operation:
    """Return one row of a history as an `Operation`, the form that `history_of` accepts."""
    f = history.functions[int(history.f[row])]
    known = OBJECTS.get(history.object)
    arg, new = (_told(history, column, row) for column in (history.arg, history.new))
    if history.new[row] != NOTHING:
        arg = [arg, new]
    key = history.keys[int(history.key[row])].as_py() if len(history.keys) else None
    if history.object == "kv":
        arg, key = (key if history.arg[row] == NOTHING else [key, arg]), None
    returns = known.functions[f] if known else "value"
    process, returned = int(history.process[row]), int(history.returned[row])
    return Operation(
        f=f,
        arg=arg,
        ret=_told(history, history.ret, row) if returns else None,
        invoke=int(history.invoke[row]),
        returned=None if returned == NEVER else returned,
        process=None if process < 0 else history.processes[process].as_py(),
        outcome=Outcome(history.outcome[row]).name.lower(),
        key=key or None,
        row=int(history.row[row]) if history.row.size else -1,
    )


def value_of(values: npt.NDArray[Any], code: int) -> Any:
    """What a code stands for; None for nothing and for nil."""
    if code < 0:
        return _SPECIAL.get(code)
    value = values[code]
    return value.item() if isinstance(value, np.generic) else value


class Names:
    """Names → their rows."""

    def __init__(self) -> None:
        self._row = _Rows()

    def code(self, name: Hashable) -> int:
        """The row of a name; None is the name "", and `...` is nobody's: NOTHING."""
        return self._row[name] if type(name) in _PLAIN else self._row.__missing__(name)

    def codes(self, names: Iterable[Hashable]) -> list[int]:
        """The row of each name. O(names)."""
        told = list(names)
        if _PLAIN.issuperset(map(type, told)):
            return list(map(self._row.__getitem__, told))
        return list(map(self.code, told))

    def told(self) -> list[str]:
        """All names by row."""
        return list(self._row.names)

    def array(self) -> pa.StringArray:
        """The same as a column."""
        return pa.array(self.told(), pa.string())


def _arguments(kind: str, told: Columns) -> tuple[Sequence[Hashable], list[Any], list[Any]]:
    """(keys, arguments, what a cas writes); `...` where there is none."""
    if kind == "kv":
        pairs = list(map(_entry, told.f, told.key, told.arg))
        _check(told.f, pairs, "a map's function takes a key, or [key, value]")
        return [key for key, _value in pairs], [value for _key, value in pairs], []
    arg = [
        ... if value is None and f != "write" else value
        for f, value in zip(told.f, told.arg, strict=True)
    ]
    if "cas" not in told.f:
        return told.key, arg, []
    none = (..., ...)
    pairs = [a if f == "cas" and a is not ... else none for f, a in zip(told.f, arg, strict=True)]
    _check(told.f, pairs, "a cas takes [expected, new]")
    first = [pair[0] if f == "cas" else a for f, a, pair in zip(told.f, arg, pairs, strict=True)]
    return told.key, first, [new for _expected, new in pairs]


def _entry(f: str, key: Hashable, arg: Any) -> Any:
    """(key, value) of a map's function. Raises UsageError where it names two keys."""
    if key is None:
        return arg if isinstance(arg, list | tuple) else (arg, ...)
    if f in {"put", "append"}:
        twice = isinstance(arg, list | tuple) and len(arg) == 2 and arg[0] == key
        return arg if twice else (key, arg)
    if arg is not None and arg is not ... and arg != key:
        raise UsageError(
            f"{f} has a key in its argument {arg!r:.40} and also the key {key!r:.40}",
            "give the key once",
        )
    return key, ...


def _check(f: Sequence[str], pairs: Sequence[Any], shape: str) -> None:
    """Raises UsageError for the first that is no pair."""
    for name, pair in zip(f, pairs, strict=True):
        if not isinstance(pair, list | tuple) or len(pair) != 2:
            raise UsageError(f"{name} has the invalid argument {pair!r:.40}", shape)


def _answers(kind: str, told: Columns, coder: Coder) -> list[int]:
    """Codes of what was answered; NOTHING where nothing is, or nobody knows it."""
    known = OBJECTS.get(kind)
    silent = {f for f, returns in known.functions.items() if not returns} if known else set()
    answers = [
        ... if outcome != "ok" or f in silent else ret
        for f, ret, outcome in zip(told.f, told.ret, told.outcome, strict=True)
    ]
    flags = {f for f, returns in known.functions.items() if returns == "flag"} if known else set()
    if not flags.isdisjoint(told.f):
        answers = [
            _flag(f, ret) if f in flags else ret for f, ret in zip(told.f, answers, strict=True)
        ]
    if kind not in CONTAINERS:
        return coder.codes(answers)
    codes = coder.codes(... if ret == EMPTY_WORD else ret for ret in answers)
    return [EMPTY if ret == EMPTY_WORD else code for ret, code in zip(answers, codes, strict=True)]


def _flag(f: str, ret: Any) -> Any:
    """What a function answered that says true or false; many stores say 1 or 0."""
    if ret is None or ret is ...:
        return ...
    if isinstance(ret, int) and ret in (0, 1):
        return bool(ret)
    raise UsageError(f"{f} answered {ret!r:.40}", "the answer must be true or false")


def _told(history: History, column: Int32, row: int) -> Any:
    return value_of(history.values, int(column[row]))

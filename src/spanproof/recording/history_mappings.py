"""`[history.NAME]` of `spanproof.toml`: how a trace's spans become operations.

    [history.orders]
    select  = { kind = "client", "db.system.name" = "redis" }
    process = "attr:session.id"
    object  = "register"
    key     = "attr:app.key"
    f       = { from = "attr:db.operation.name", map = { GET = "read", SET = "write" } }
    arg     = "attr:app.value"
    ret     = { read = "attr:app.result" }

Decides what may stand there. Refuses to know what becomes of it: `history.recorded` does, and
docs/reference/configuration.md explains every key.
"""

from __future__ import annotations

from collections.abc import Callable
from collections.abc import Mapping as Map
from dataclasses import replace
from typing import Any, Final, TypeVar

from spanproof.history.operations import Assumed
from spanproof.history.recorded import Mapping
from spanproof.history.recorded.mapping import (
    CLOCKS,
    NULL,
    OUTERMOST,
    SELF,
    UNKNOWN,
    Condition,
    Grouping,
    Outcomes,
    Source,
)
from spanproof.history.recorded.selection import functions_of
from spanproof.recording.keys import KeyReader, near
from spanproof.recording.settings import settings
from spanproof.vocabulary.consistency import LEVELS, OBJECTS

T = TypeVar("T")

_TABLE: Final = "history"
KEYS: Final = (
    "select", "process", "object", "key", "f", "arg", "ret", "missing", "parent_call", "complete",
    "unique", "initial", "level", "outcome", "time", "transaction",
)  # fmt: skip
_OUTCOMES: Final = ("info", "fail")
_LEVELS: Final = frozenset(level for levels in LEVELS.values() for level in levels)


def read_mappings(path: str | None = None) -> list[Mapping]:
    """Every history that the file describes, in its order; `path` as `read_names` takes it.

    Raises UsageError, with file and line, for what cannot be meant.
    """
    found = settings(path)
    tables = found.tables.get(_TABLE, {})
    mappings = [_Reader(found, _TABLE, name).mapping(table) for name, table in tables.items()]
    if path:
        return mappings
    return [replace(each, found_at=found.at(_TABLE, each.name, "object")) for each in mappings]


class _Reader(KeyReader):
    """One `[history.NAME]`."""

    def mapping(self, told: Any) -> Mapping:
        """What it says."""
        table = self._table(told, KEYS)
        kind = table.get("object", "register")
        if not isinstance(kind, str) or (kind not in OBJECTS and ":" not in kind):
            raise self._wrong(f"{kind!r} is not a known object", near(kind, OBJECTS), "object")
        time = self._table(table.get("time", {}), ("clock", "widen_ns", "settling_ns"), "time")
        for key, value in time.items():
            if key != "clock" and (type(value) is not int or not 0 <= value < 2**53):
                raise self._wrong(f"{value!r} is not a number of nanoseconds", "", "time", key)
        f, names, strict = self._functions(table, kind)
        return Mapping(
            name=self._path[-1],
            object=kind,
            select=self._predicate(table.get("select", {}), "select"),
            process=self._sources(table, "process"),
            key=self._sources(table, "key"),
            f=f,
            names=names,
            strict=strict,
            arg=self._by_function(table, "arg", kind, self._several),
            ret=self._by_function(table, "ret", kind, self._source),
            missing=self._one_of(table.get("missing", UNKNOWN), (NULL, UNKNOWN), "missing"),
            call=self._call(table.get("parent_call", OUTERMOST)),
            complete=self._flag(table.get("complete", False), "complete"),
            unique=self._flag(table.get("unique", False), "unique"),
            initial=self._initial(table),
            level=self._levels(table.get("level", "")),
            assumed=frozenset(() if "object" in table else {Assumed.OBJECT}),
            outcome=self._outcomes(table.get("outcome", {})),
            clock=self._one_of(time.get("clock", CLOCKS[0]), CLOCKS, "time", "clock"),
            widen_ns=time.get("widen_ns", 0),
            settling_ns=time.get("settling_ns", -1),
            transaction=self._transaction(table),
        )

    def _several(self, value: Any, *keys: str) -> tuple[Source, ...]:
        values = value if isinstance(value, list) else [value]
        return tuple(self._source(each, *keys) for each in values)

    def _sources(self, table: Map[str, Any], key: str) -> tuple[Source, ...]:
        return self._several(table[key], key) if key in table else ()

    def _functions(
        self, table: Map[str, Any], kind: str
    ) -> tuple[tuple[Source, ...], dict[str, str], str]:
        """(where the function stands, what its names mean, whether others change something)."""
        if "f" not in table:
            raise self._wrong("the key f is missing", 'f = "attr:db.operation.name"')
        if not isinstance(table["f"], dict):
            return self._several(table["f"], "f"), {}, ""
        told = self._table(table["f"], ("from", "map", "strict"), "f")
        names = self._table(told.get("map", {}), told.get("map", {}), "f", "map")
        for theirs, ours in names.items():
            if ours:
                self._function(ours, kind, "f", "map", theirs)
        strict = self._one_of(told.get("strict", ""), ("", "object", "all"), "f", "strict")
        return self._several(told.get("from"), "f", "from"), names, strict

    def _function(self, name: Any, kind: str, *keys: str) -> None:
        known = functions_of(kind)
        also = ("read", "write") if "r" in known else ()
        if not isinstance(name, str) or (known and name not in (*known, *also)):
            others = [other for other, told in OBJECTS.items() if name in told.functions]
            hint = f"its functions are {', '.join(known)}"
            if others:
                hint += f"; these objects have it: {', '.join(others)}"
            raise self._wrong(f"a {kind} has no function {name!r}", hint, *keys)

    def _by_function(
        self, table: Map[str, Any], key: str, kind: str, read: Callable[..., T]
    ) -> dict[str, T]:
        """One source for all functions, or one for each."""
        told = table.get(key, {})
        if not isinstance(told, dict):
            return {"": read(told, key)}
        for name in told:
            self._function(name, kind, key, name)
        return {name: read(value, key, name) for name, value in told.items()}

    def _call(self, value: Any) -> str | Source:
        return value if value in (OUTERMOST, SELF) else self._source(value, "parent_call")

    def _levels(self, told: Any) -> str:
        """One, or a list of those that are promised together."""
        several = told if isinstance(told, list) else [told]
        return ",".join(self._one_of(one, ("", *sorted(_LEVELS)), "level") for one in several)

    def _initial(self, table: Map[str, Any]) -> Any:
        """TOML has no null: the text nil is that."""
        initial = table.get("initial", ...)
        return None if initial == "nil" else initial

    def _outcomes(self, told: Any) -> Outcomes:
        table = self._table(told, ("default_error", "ok", "fail", "info"), "outcome")
        rules = {
            key: tuple(self._rule(value, "outcome", key) for value in self._listed(table, key))
            for key in ("ok", "fail", "info")
        }
        default = table.get("default_error", "info")
        return Outcomes(
            **rules, default=self._one_of(default, _OUTCOMES, "outcome", "default_error")
        )

    def _listed(self, table: Map[str, Any], key: str) -> list[Any]:
        value = table.get(key, [])
        return value if isinstance(value, list) else [value]

    def _rule(self, told: Any, *keys: str) -> Condition:
        """ "attr:error.type=23505": the place, and what stands there."""
        place, equals, value = str(told).partition("=")
        if not equals:
            raise self._wrong(
                f"{told!r} has no value to compare with", '"attr:error.type=23505"', *keys
            )
        return Condition(self._source(place, *keys)[0], (value,))

    def _transaction(self, table: Map[str, Any]) -> Grouping | None:
        if "transaction" not in table:
            return None
        told = self._table(table["transaction"], Grouping._fields, "transaction")
        marks = {
            key: self._predicate(told.get(key, {}), "transaction", key)
            for key in ("begin", "commit", "abort")
        }
        if "id" not in told and not (marks["begin"] and marks["commit"]):
            raise self._wrong(
                "the mapping does not define which spans form a transaction",
                "set id, or both begin and commit",
                "transaction",
            )
        named = self._source(told["id"], "transaction", "id") if "id" in told else ()
        return Grouping(named, **marks)

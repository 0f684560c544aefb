"""Mappings for traces that come without one: spans that say themselves what they are, and those
of databases and RPCs as far as OpenTelemetry's conventions go.

Decides what may be taken for granted, which is little: the conventions have no answers, so that
nothing is read without `spanproof.history.result`, and a command that is not known here may have
changed whatever it names. Messaging spans are no queue unless a mapping says so: consumer groups,
partitions, redelivery and batches are all correct, and none of them is first in, first out.

Source: OpenTelemetry semantic conventions 1.44, database, RPC; Redis, commands.
"""

from __future__ import annotations

from typing import Any, Final

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.errors import TraceError
from spanproof.execution.numbering import first_met
from spanproof.history.operations import Assumed
from spanproof.history.recorded.cells import Pool
from spanproof.history.recorded.mapping import SELF, Condition, Mapping, Part, Source, source
from spanproof.history.recorded.places import Places
from spanproof.vocabulary import operations as names
from spanproof.vocabulary.consistency import OBJECTS

_ASKED: Final = {  # what a map is asked, as databases and RPCs call it
    "get": ("GET", "SELECT", "Get", "Read", "get", "find", "FindOne", "findOne", "GetItem"),
    "put": (
        *("SET", "INSERT", "UPDATE", "UPSERT", "REPLACE", "Put", "Set", "Write", "put", "insert"),
        *("update", "PutItem"),
    ),
    "delete": ("DEL", "DELETE", "Delete", "delete", "DeleteItem"),
    "append": ("APPEND", "Append"),
}
_HARMLESS: Final = (
    *("PING", "ECHO", "HELLO", "AUTH", "SELECT", "CLIENT", "INFO", "CONFIG", "COMMAND", "QUIT"),
    *("EXISTS", "TTL", "PTTL", "TYPE", "STRLEN", "KEYS", "SCAN", "DBSIZE", "MGET", "WAIT"),
)
_KEY, _ARGUMENT, _RESULT = (
    source(f"attr:{key}") for key in (names.KEY, names.ARGUMENT, names.RESULT)
)
_SAID_ONCE: Final = (
    *(names.ID, names.OBJECT),
    *(names.INITIAL, names.COMPLETE, names.UNIQUE, names.LEVEL, names.SETTLING),
)
_OPERATION: Final = tuple(
    source(f"attr:{key}") for key in ("db.operation.name", "db.operation", "rpc.method")
)


def _named(asked: dict[str, tuple[str, ...]]) -> dict[str, str]:
    return {theirs: ours for ours, several in asked.items() for theirs in several}


def _is(key: str, *accepted: Any) -> Condition:
    return Condition(Part("attr", key), accepted)


def _redis(system: str, text: str) -> Mapping:
    """Commands with their arguments, which an instrumentation writes if it is told to."""
    said: dict[str, Source] = {"": _RESULT}
    return Mapping(
        name="redis",
        object="kv",
        select=(_is(system, "redis", "valkey"), _is(text, "*")),
        f=(*_OPERATION[:2], source(f"word:0/attr:{text}")),
        names={"GET": "get", "SET": "put", "APPEND": "append"} | dict.fromkeys(_HARMLESS, ""),
        strict="all",  # DEL, MSET, RENAME and scripts change several keys
        key=(source(f"word:1/attr:{text}"),),
        arg={"": (source(f"word:2$/attr:{text}"),)},
        ret=said,
    )


CONVENTIONS: Final = (
    Mapping(
        name="calls",
        object="kv",
        assumed=frozenset({Assumed.OBJECT}),
        select=(_is(names.KEY, "*"),),
        f=_OPERATION,
        names=_named(_ASKED),
        strict="object",
        key=(_KEY,),
        arg={"": (_ARGUMENT,)},
        ret={"": _RESULT},
    ),
    _redis("db.system.name", "db.query.text"),
    _redis("db.system", "db.statement"),
)
"""In this order; the first that has operations is taken."""


def find_described(places: Places) -> Mask:
    """The spans that say themselves that they are an operation or a transaction."""
    pool = Pool("exact")
    rows = places.cells(source(f"attr:{names.FUNCTION}"), pool).there
    return rows | places.cells(source(f"attr:{names.TRANSACTION}"), pool).there


def find_own_operations(places: Places) -> list[tuple[Mapping, Int64]]:
    """Mappings of the spans that say themselves what they are, each with its spans.

    By id and object, in the order in which they appear.
    """
    pool = Pool("exact")
    rows = find_described(places)
    if not rows.any():
        return []
    said = {
        key: places.first((source(f"attr:{key}"), source(f"resource:{key}")), pool)
        for key in _SAID_ONCE
    }
    ids, objects = (pool.distinct(said[key]) for key in (names.ID, names.OBJECT))
    both = ids[0].astype(np.int64) * (len(objects[1]) + 1) + objects[0]
    mine = np.flatnonzero(rows)
    history = first_met(both[mine] - both.min())[0]
    ends = np.cumsum(np.bincount(history))
    session = source(f"attr:{names.SESSION}")
    sessions = (session,) if places.cells(session, pool).there.any() else ()
    keyed = places.cells(_KEY, pool).there
    found = []
    for own in np.split(mine[np.argsort(history, kind="stable")], ends[:-1]):
        row = own[0]
        initial, complete, unique, level, settling = (
            _first(pool, said[key], own) for key in _SAID_ONCE[2:]
        )
        object_ = "register" if objects[0][row] < 0 else str(objects[1][objects[0][row]])
        if object_ not in OBJECTS:  # never a module to import: whoever wrote the trace names it
            raise TraceError(
                f"{names.OBJECT} is {object_!r:.60}, which is not a known object",
                "",
                "name your own object in a mapping: object = 'module:attribute'",
            )
        mapping = Mapping(
            name=object_ if ids[0][row] < 0 else str(ids[1][ids[0][row]]),
            object=object_,
            select=(Condition(Part("span", "kind"), ("*",)),),
            f=(source(f"attr:{names.FUNCTION}"),),
            process=sessions,
            key=(_KEY,) if keyed[own].any() else (),
            arg={"": (_ARGUMENT,)},
            ret={"": _RESULT},
            call=SELF,
            complete=complete is True,
            unique=unique is True,
            exact=True,
            assumed=frozenset({Assumed.OBJECT} if objects[0][row] < 0 else ()),
            initial=initial,
            level="" if level is ... else str(level),
            settling_ns=settling if type(settling) is int else -1,
        )
        found.append((mapping, own))
    return found


def _first(pool: Pool, cells: Any, rows: Int64) -> Any:
    """The first of these values, `...` where there is none."""
    there = rows[cells.at(rows).there][:1]
    _codes, values = pool.distinct(cells.at(there))
    return values[0] if values else ...

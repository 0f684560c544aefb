"""How the program asks SQLAlchemy for the rows of one key: by `get`, `refresh` or a `select`.

`calls/origins.py` defines the fields of a lookup. Source: SQLAlchemy 1.4 to 2.1, `orm/session.py`,
`orm/mapper.py`, `sql/elements.py` and `sql/annotation.py`.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import lru_cache
from types import FrameType
from typing import Any, Final

from ..objects import Notes, count_items, get_class_name, is_a, peek, peek_item, read_text
from ..origins import EAGER_PATH, LOOKUP, OF_LAZY_LOADS, RELATION, encode_json
from ..places import read_frames
from ..spans import current

_SESSION: Final = "sqlalchemy/orm/session.py"
_CONDITIONS_MAX: Final = 8
_STATEMENTS_MAX: Final = 1024
_UNKNOWN: Final = "{}"
# Python and the database agree on which of these are equal. A text depends on its collation.
_EXACT: Final = {"int": ("Integer", "BigInteger", "SmallInteger"), "UUID": ("Uuid", "UUID")}
# The hashes of the values of a statement's first run, by the lines that build it.
_first_values: Final[Notes[dict[str, list[int]]]] = Notes()  # by request or task
_outside_work: Final[dict[str, list[int]]] = {}


def follow_lookups() -> None:
    read_frames(_SESSION, "_get_impl")(_read_get)
    read_frames(_SESSION, "refresh")(_read_refresh)


def _read_get(frame: FrameType, attributes: dict[str, Any]) -> None:
    names = frame.f_locals
    mapper, values = names.get("mapper"), names.get("primary_key_identity", ())
    if RELATION not in attributes and (column := _find_primary_key(mapper)) is not None:
        is_exact = count_items(values) == 1 and _is_exact(column, values[0])
        attributes[LOOKUP] = _encode("get", *_name_column(mapper, column), True, is_exact)


def _read_refresh(frame: FrameType, attributes: dict[str, Any]) -> None:
    """It loads eager relations again, and those that it names. No earlier query can save that."""
    names = frame.f_locals
    if relation := attributes.get(RELATION):
        attributes.setdefault(EAGER_PATH, relation.partition(".")[2])
    for key in OF_LAZY_LOADS:
        attributes.pop(key, None)
    mapper, wanted = peek(names.get("state"), "manager", "mapper"), names.get("attribute_names", ())
    if (column := _find_primary_key(mapper)) is not None:
        asked = map(read_text, wanted) if type(wanted) in (list, tuple, set) else ()
        properties = peek(mapper, "_props")
        relations = [n for n in asked if peek(peek_item(properties, n), "uselist") is not None]
        named = _name_column(mapper, column)
        attributes[LOOKUP] = _encode("refresh", *named, True, False, *sorted(relations))


def note_select(statement: object, built_at: str, attributes: dict[str, Any]) -> None:
    """Note the column whose value differs from that of its first run in the request."""
    found = [*_list_comparisons(peek(statement, "_where_criteria"))]
    if not found:
        return
    values = [_hash_value(value) for _column, value in found]
    first = _list_first_values().setdefault(built_at, values)
    varying = [pair for pair, now, then in zip(found, values, first) if now != then]
    if varying:
        attributes[LOOKUP] = _describe_comparison(*varying[0]) if len(varying) == 1 else _UNKNOWN


def _list_first_values() -> dict[str, list[int]]:
    if (span := current.get()) and span.work:
        return _first_values.get(span.work) or _first_values.put(span.work, {})
    if len(_outside_work) > _STATEMENTS_MAX:
        _outside_work.clear()
    return _outside_work


def _hash_value(value: object) -> int:
    """A UUID has its number in a field. Values of other types count as equal."""
    plain = value if type(value) in (int, str) else peek(value, "int")
    return hash(plain) if type(plain) in (int, str) else 0


def _describe_comparison(column: object, value: object) -> str:
    notes = peek(column, "_annotations")
    entity, key = peek_item(notes, "parententity"), read_text(peek_item(notes, "proxy_key"))
    if not key or peek(entity, "is_mapper") is not True:  # an alias would need its own name
        return _UNKNOWN
    model, primary = _name_column(entity, _find_primary_key(entity))
    return _encode("select", model, key, key == primary, _is_exact(column, value))


def _list_comparisons(conditions: Any) -> Iterator[tuple[object, object]]:
    """Yield the column and the value of each `column == value` that all rows must meet."""
    for condition in conditions[:_CONDITIONS_MAX] if type(conditions) in (list, tuple) else ():
        operator = read_text(peek(condition, "operator", "__name__"))
        if operator == "and_":
            yield from _list_comparisons(peek(condition, "clauses"))
        elif operator == "eq" and peek(condition, "right", "__visit_name__") == "bindparam":
            yield peek(condition, "left"), peek(condition, "right", "value")


def _is_exact(column: object, value: object) -> bool:
    kind = get_class_name(type(peek(column, "type")))
    return kind in _EXACT.get(get_class_name(type(value)), ())


def _find_primary_key(mapper: object) -> object:
    """None if it has several columns."""
    columns = peek(mapper, "primary_key")
    return columns[0] if count_items(columns) == 1 else None


def _name_column(mapper: object, column: object) -> tuple[str, str]:
    """Return the names of the class and of its attribute. The column's hash is not asked for."""
    properties = peek(mapper, "_columntoproperty")
    pairs = dict.items(properties) if is_a(properties, dict) else ()
    key = next((peek(mapped, "key") for one, mapped in pairs if one is column), "")
    return get_class_name(peek(mapper, "class_")), read_text(key)


@lru_cache(1024)
def _encode(
    method: str, model: str, key: str, is_primary: bool, is_exact: bool, *relations: str
) -> str:
    flags = {"is_primary": is_primary, "is_exact": is_exact}
    return encode_json(
        {"method": method, "model": model, "key": key, **flags, "relations": relations}
    )

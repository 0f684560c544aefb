"""Objects that the test has loaded, and that a function uses: `lambda: order.pay()`.

In production, each request would load its own. If they stayed as they are, the second function of
a serial order would use old values too, and the race would pass for a serial outcome.
"""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from enum import Enum
from functools import partial
from typing import Any, NamedTuple

from ...objects import read_text
from ..heap import Heap
from ..model import Change, Row, Value
from .sqlalchemy import loaded

Refresh = Callable[[], None]
_Updates = dict[tuple[str, str], Row]  # the changed columns, by table and key


def list_refreshes(heap: Heap, changes: tuple[Change, ...]) -> list[Refresh]:
    """Return a function for each value in an object that these changes have outdated."""
    updates = {
        _identify(one.table, one.key[0][1]): dict(one.new.items() - one.old.items())
        for one in changes
        if one.old and one.new
    }
    return [*_find_in_django(heap, updates), *_find_in_sqlalchemy(heap, updates)] if updates else []


def refresh(heap: Heap, changes: tuple[Change, ...]) -> None:
    for one in list_refreshes(heap, changes):
        with suppress(Exception):  # such as a model of a migration, or a type of the user's
            one()


class Field(NamedTuple):
    """A column in the ORM. `name` is what the code calls it, as in "Order.total"."""

    name: str
    is_nullable: bool


def list_fields(heap: Heap, tables: set[str]) -> dict[tuple[str, str], Field]:
    """Return them by table and column."""
    fields = {}
    if registry := sys.modules.get("django.apps"):
        for model in (own for app in registry.apps.all_models.values() for own in app.values()):
            for field in model._meta.local_fields:
                name = f"{model.__name__}.{field.name}"
                fields[model._meta.db_table, field.column] = Field(name, bool(field.null))
    for mapper in heap.find("sqlalchemy.orm", "Mapper"):
        for key, table, column in _list_columns(mapper):
            is_nullable = bool(getattr(column, "nullable", False))
            fields[table, column.name] = Field(f"{mapper.class_.__name__}.{key}", is_nullable)
    # SQLAlchemy's names have a class of their own, which `dev` could not read.
    return {(read_text(t), read_text(c)): one for (t, c), one in fields.items() if t in tables}


def _find_in_django(heap: Heap, updates: _Updates) -> Iterator[Refresh]:
    for instance in heap.find("django.db.models.base", "Model"):
        reload = sys.modules["django.db.models"].Model.refresh_from_db
        for field in instance._meta.concrete_fields:
            meta = field.model._meta
            row = _identify(meta.db_table, vars(instance).get(meta.pk.attname))
            if field.column in updates.get(row, ()):
                yield partial(reload, instance, fields=[field.attname])


def _find_in_sqlalchemy(heap: Heap, updates: _Updates) -> Iterator[Refresh]:
    """These cannot query for themselves: they have no session, or an asynchronous one."""
    for state in heap.find("sqlalchemy.orm.state", "InstanceState"):
        values = loaded.get(id(state.obj()), {}) if state.session_id else state.dict
        for key, table, column in _list_columns(state.mapper) if state.key and values else ():
            changed = updates.get(_identify(table, state.identity[0]), {})
            if key in values and column.name in changed:
                yield partial(_set_value, values, key, column.type, changed[column.name])


def _list_columns(mapper: Any) -> Iterator[tuple[str, str, Any]]:
    for key, column in getattr(mapper, "columns", {}).items():
        if table := getattr(getattr(column, "table", None), "fullname", ""):
            yield key, table, column


def _set_value(values: dict[str, Any], key: str, sql_type: Any, text: Value) -> None:
    kind = sql_type.python_type if values[key] is None else type(values[key])
    if text is None:
        values[key] = None
    elif kind is bool:
        values[key] = text in ("1", "true")
    elif issubclass(kind, (dict, list)):
        values[key] = json.loads(text)
    elif issubclass(kind, Enum) and text in kind.__members__:
        values[key] = kind[text]
    else:
        values[key] = getattr(kind, "fromisoformat", kind)(text)


def _identify(table: str, key: object) -> tuple[str, str]:
    return table, re.sub(r"\b-", "", str(key))  # SQLite has a UUID without its hyphens

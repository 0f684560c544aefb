"""Django's queries with any backend, and the relation that a query loads lazily.

Source: Django 4.2 to 6.0, `db/backends/utils.py` and `db/models/fields/related_descriptors.py`.
"""

from __future__ import annotations

import sys
from types import FrameType
from typing import Any, Final

from .. import spool
from ..calls import FIX, RELATION, is_nested, start_call, trace_query, trace_transaction
from ..connections import Database, describe_address, describe_connection
from ..guard import Call, Steps, around
from ..objects import (
    Notes,
    count_items,
    find_in_class,
    get_class_name,
    get_namespace,
    list_bases,
    peek,
    peek_item,
    read_text,
)
from ..places import read_frames

_DESCRIPTORS: Final = "django/db/models/fields/related_descriptors.py"
_CHANGES: Final = (  # after which a query does not use what is prefetched
    "annotations", "distinct", "low_mark", "order_by", "select_related", "values_select",
)  # fmt: skip
_SYSTEMS: Final = {"microsoft": "microsoft.sql_server", "oracle": "oracle.db"}
_loads: Final[Notes[tuple[str, str]]] = Notes()  # by descriptor
_databases: Final[Notes[Database]] = Notes()  # by Django's connection, until it connects again


def trace_queries(module: Any) -> None:
    """`execute_wrappers` would miss the connections that are open already."""

    @around(sys.modules["django.db.backends.utils"].CursorWrapper, "_execute", "_executemany")
    def execute(call: Call) -> Steps:
        wrapper, is_batch = call.get(0), call.name == "_executemany"
        owner = peek_item(call.get(4), "connection")  # the context is quicker to read than a cursor
        database = _describe(peek(wrapper, "db") if owner is None else owner)
        values = call.get(2, "params")
        return trace_query(
            call, database, call.get(1, "sql"), values, cursor=wrapper, is_batch=is_batch
        )

    @around(module.BaseDatabaseWrapper, "connect")
    def connect(call: Call) -> Steps:
        driver = read_text(peek(call.get(0), "Database", "__name__"))
        spool.notify("seen", "Django", driver.partition(".")[0])
        yield
        _databases.pop(call.get(0))

    @around(module.BaseDatabaseWrapper, "set_autocommit")
    def begin(call: Call) -> Steps:
        if call.get(1, "autocommit") is False and not is_nested():
            attributes = {**_describe(call.get(0)), "db.operation.name": "BEGIN"}
            with start_call("BEGIN", attributes) as span:
                yield
                span.fail(call.error)
                span.attributes.update(_describe(call.get(0)))  # it may have connected just now

    @around(module.BaseDatabaseWrapper, "commit", "rollback")
    def end(call: Call) -> Steps:
        yield from trace_transaction(call, _describe(call.get(0)), call.name.upper())

    read_frames("django/db/models/query.py", "_fetch_all", "count", "exists")(_read_queryset)
    read_frames(_DESCRIPTORS, "count", "exists")(_read_manager)
    for file in (_DESCRIPTORS, "db/models/query_utils.py", "django/contrib/contenttypes/fields.py"):
        read_frames(file, "__get__")(_read_descriptor)


def _describe(database: object) -> Database:
    if known := _databases.get(database):
        return known
    vendor, settings = read_text(peek(database, "vendor")), peek(database, "settings_dict")
    configured = describe_address(*(peek_item(settings, key) for key in ("NAME", "HOST", "PORT")))
    described = describe_connection(_SYSTEMS.get(vendor, vendor), peek(database, "connection"))
    return described if database is None else _databases.put(database, configured | described)


def _read_descriptor(frame: FrameType, attributes: dict[str, Any]) -> None:
    """`book.author`, `user.profile`, a generic foreign key, or a deferred field."""
    names = frame.f_locals
    descriptor, instance = names.get("self"), names.get("instance")
    name, fix = _loads.get(descriptor) or _loads.put(descriptor, _name_load(descriptor))
    if name:
        _note(attributes, instance, name, fix)


def _name_load(descriptor: object) -> tuple[str, str]:
    """Return the attribute that it loads, and the code that loads that eagerly."""
    field = peek(descriptor, "field")
    field = descriptor if field is None else field
    name = read_text(peek(field, "name"))
    if peek(field, "ct_field") is not None:
        return name, f'prefetch_related("{name}")'
    if find_in_class(type(descriptor), "get_object") is not None:
        return name, f'select_related("{name}")'
    if (related := peek(descriptor, "related")) is not None:
        name = read_text(peek(related, "related_name"))
        name = name or read_text(peek(related, "field", "opts", "model_name"))
        in_query = read_text(peek(related, "related_query_name")) or name
        return name, f'select_related("{in_query}")'
    return read_text(peek(field, "attname")), "defer(None)"


def _read_queryset(frame: FrameType, attributes: dict[str, Any]) -> None:
    """`author.book_set` or `book.tags`, whose managers leave the instance as a hint."""
    outer = frame.f_back and frame.f_back.f_back
    if outer and outer.f_code.co_name == "get" and outer.f_globals is frame.f_globals:
        return  # `QuerySet.get` calls `len`, and loads no collection
    queryset = frame.f_locals.get("self")
    instance = peek_item(peek(queryset, "_hints"), "instance")
    if instance is None or RELATION in attributes:
        return
    query = peek(queryset, "_query")  # the property `query` applies a filter that was put off
    limit = peek(query, "high_mark")
    conditions = peek(query, "where", "children") or ()
    keys = [peek(one, "lhs", "target") for one in conditions if peek(one, "lookup_name") == "exact"]
    if name := _find_accessor(instance, peek(query, "model"), keys):
        is_plain = count_items(conditions) == 1 and limit is None
        is_plain = is_plain and not peek(query, "deferred_loading")[0]
        is_plain = is_plain and not any(peek(query, change) for change in _CHANGES)
        what = f'"{name}"' if is_plain else f'Prefetch("{name}", queryset=…, to_attr=…)'
        _note(attributes, instance, name, f"prefetch_related({what})")


def _read_manager(frame: FrameType, attributes: dict[str, Any]) -> None:
    """`book.tags.count()` asks only the table between the two."""
    manager = frame.f_locals.get("self")
    instance, key = peek(manager, "instance"), peek(manager, "source_field")
    if name := _find_accessor(instance, peek(manager, "model"), [key]):
        _note(attributes, instance, name, f'prefetch_related("{name}")')


def _find_accessor(instance: object, model: object, keys: list[Any]) -> str:
    """Return the name of the instance's collection of that model which these keys select, or ""."""
    collection = sys.modules[
        "django.db.models.fields.related_descriptors"
    ].ReverseManyToOneDescriptor
    for base in list_bases(type(instance)):
        namespace = get_namespace(base)
        for name, value in namespace.copy().items() if "_meta" in namespace else ():
            if issubclass(type(value), collection) and _is_loaded_by(value, model, keys):
                return name
    return ""


def _is_loaded_by(descriptor: object, model: object, keys: list[Any]) -> bool:
    """Whether one of these foreign keys leads from the model's objects back to their owner."""
    field = peek(descriptor, "field")
    if (is_reverse := peek(descriptor, "reverse")) is None:  # one to many
        return any(key is field for key in keys) and peek(field, "model") is model
    # The manager has asked for the names of both keys, so the field has them cached.
    name = peek(field, "_m2m_reverse_name_cache" if is_reverse else "_m2m_name_cache")
    relation = peek(descriptor, "rel")
    through = peek(relation, "through")
    is_model = peek(field if is_reverse else relation, "model") is model
    return is_model and any(peek(k, "model") is through and peek(k, "name") == name for k in keys)


def _note(attributes: dict[str, Any], instance: object, name: str, fix: str) -> None:
    attributes.setdefault(RELATION, f"{get_class_name(type(instance))}.{name}")
    attributes.setdefault(FIX, fix)

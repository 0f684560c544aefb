"""The descriptors of Django's models, as steps of a path.

Source: Django 4.2 to 6.1, `db/models/fields/related_descriptors.py` and `reverse_related.py`.
"""

from __future__ import annotations

from typing import Final

from ..objects import (
    Notes,
    find_in_class,
    get_class_name,
    get_module_name,
    get_namespace,
    is_a,
    list_bases,
    peek,
    read_text,
)
from ..origins import Step

collections: Final[Notes[Step]] = Notes()  # by the class of a related manager
_singles: Final[Notes[Step]] = Notes()  # by descriptor


def describe_single(descriptor: object, instance: object) -> Step | None:
    """Return what a descriptor loads, if that is one object or a deferred column."""
    if not (step := _singles.get(descriptor)):
        if not (step := _read_single(descriptor)).name:
            return None
        _singles.put(descriptor, step)
    # A model inherits the way from its parent to each child, but `select_related` does not know it.
    is_inherited = step.back_name and step.name not in get_namespace(type(instance))
    return step._replace(kind="one") if is_inherited else step


def _read_single(descriptor: object) -> Step:
    field = peek(descriptor, "field")
    field = descriptor if field is None else field
    name = in_query = read_text(peek(field, "name"))
    back_name = ""
    if peek(field, "ct_field") is not None:
        return Step(name, "generic")
    if find_in_class(type(descriptor), "get_object") is not None:
        target = peek(field, "remote_field", "model")
    elif (related := peek(descriptor, "related")) is not None:
        field = peek(related, "field")
        name = read_text(peek(related, "related_name")) or _name_model(field)
        back_name = read_text(peek(field, "name"))
        in_query, target = _name_in_query(related), peek(field, "model")
    else:
        return Step(read_text(peek(field, "attname")), "column")
    # A join drops the rows with a dangling key, and bypasses a base manager of the program.
    options = find_in_class(target, "_meta") if is_a(target, type) else None
    manager = peek(options, "base_manager")
    is_plain = manager is None or get_module_name(type(manager)).startswith("django.")
    can_join = is_plain and peek(field, "db_constraint") is True
    return Step(name, "join" if can_join else "one", query_name=in_query, back_name=back_name)


def _name_model(field: object) -> str:
    return read_text(peek(field, "opts", "model_name"))


def _name_in_query(relation: object) -> str:
    names = (read_text(peek(relation, key)) for key in ("related_query_name", "related_name"))
    return next(filter(None, names), _name_model(peek(relation, "field")))


def describe_collection(descriptor: object, model: type, manager: object) -> Step:
    members = (item for base in list_bases(model) for item in get_namespace(base).copy().items())
    name = next((key for key, value in members if value is descriptor), "")
    key = read_text(peek(manager, "field", "name"))  # only if it is one to many
    target = peek(manager, "model")
    querying = [base for base in list_bases(type(manager)) if "get_queryset" in get_namespace(base)]
    return Step(
        name,
        "many",
        owner=get_class_name(model),
        target=get_class_name(target) if is_a(target, type) else "",
        query_name=read_text(peek(manager, "prefetch_cache_name"))
        or _name_in_query(peek(descriptor, "rel")),
        back_name=key or read_text(peek(manager, "query_field_name")),
        has_own_manager=len(querying) > 2,  # more than the related manager and `BaseManager`
    )


def write_fix(step: Step, methods: tuple[str, ...]) -> str:
    """Return the code that loads this one step eagerly, for an object whose origin is unknown."""
    if step.kind == "column":
        return "defer(None)"
    if step.kind == "join":
        return f'select_related("{step.query_name}")'
    if methods in ((), ("count",), ("exists",)):
        return f'prefetch_related("{step.name}")'
    return f'prefetch_related(Prefetch("{step.name}", queryset=…, to_attr=…))'

"""The origin of each of Django's objects, and the relation that a query loads lazily.

Source: Django 4.2 to 6.1, `db/models/query.py` and `db/models/fields/related_descriptors.py`.
"""

from __future__ import annotations

import sys
from _weakref import ref
from collections.abc import Callable, Iterator
from types import FrameType
from typing import Any, Final

from ..guard import Call, Steps, after, around, switch_off
from ..objects import find_in_class, get_class_name, peek, read_text
from ..origins import BUILT_AT, FIX, RELATION, Node, Origin, Step, follow, note_load
from ..places import read_frames
from ..sites import CallSite, find_owner, list_lines
from .django_querysets import (
    DJANGO,
    LOADERS,
    NO_CHAIN,
    Chain,
    chains,
    extend_chain,
    follow_querysets,
    read_stored,
)
from .django_relations import collections, describe_collection, describe_single, write_fix

_DESCRIPTORS: Final = "django/db/models/fields/related_descriptors.py"
_OBJECTS_MAX: Final = 200_000
_GET_LIMIT: Final = 21  # Django's `MAX_GET_RESULTS`

# By the id of an object. A callback for each would double the cost, so an entry stays until its id
# is used again, and the weak reference tells whether it still holds.
_references: Final[dict[int, Callable[[], object]]] = {}
_nodes: Final[dict[int, Node]] = {}


def follow_objects(_module: Any) -> None:
    query = sys.modules["django.db.models.query"]
    descriptors = sys.modules["django.db.models.fields.related_descriptors"]
    follow_querysets(query)
    after(query.ModelIterable, "__iter__")(_load_objects)
    around(descriptors.ReverseManyToOneDescriptor, "__get__")(_get_manager)
    reading = "_fetch_all", "_iterator", "aggregate", "count", "exists"
    read_frames("django/db/models/query.py", *reading)(_read_queryset)
    read_frames(_DESCRIPTORS, "count", "exists")(_read_manager)
    for file in (_DESCRIPTORS, "db/models/query_utils.py", "django/contrib/contenttypes/fields.py"):
        read_frames(file, "__get__")(_read_descriptor)


def _find_node(instance: object) -> Node | None:
    reference = _references.get(id(instance))
    return _nodes.get(id(instance)) if reference and reference() is instance else None


def _get_manager(call: Call) -> Steps:
    """Django makes a class of managers for each collection, when that is first used."""
    yield
    instance, kind = call.get(1), type(call.result)
    is_new = instance is not None and call.error is None and not collections.get(kind)
    if is_new and peek(call.get(0), "related_manager_cls") is kind:
        collections.put(kind, describe_collection(call.get(0), type(instance), call.result))
        after(kind, "get_queryset")(_get_collection)


def _get_collection(manager: object, queryset: object, _keywords: object) -> None:
    if peek(queryset, "_query") is not None and (chain := _start_chain(manager)):
        extend_chain(queryset, chain)


def _start_chain(manager: object) -> Chain | None:
    step, instance = collections.get(type(manager)), peek(manager, "instance")
    if step is None or not step.name:
        return None
    if step.owner != (owner := get_class_name(type(instance))):
        step = step._replace(owner=owner)
    return Chain((), step, _find_node(instance))


def _load_objects(iterable: object, objects: Iterator[Any], _keywords: object) -> Iterator[Any]:
    """`map` adds no frame to the stack of the query, and loads no row before it is asked for."""
    queryset = read_stored(iterable, "queryset")
    node = _choose_node(queryset, is_streamed=read_stored(iterable, "chunked_fetch") is True)
    if node is None or not node.origin.sites:
        return objects
    if len(_nodes) > _OBJECTS_MAX and not node.path:
        _references.clear()
        _nodes.clear()
    origin, is_root = node.origin, not node.path
    below: dict[str, Any] = {}
    has_joins = read_stored(read_stored(queryset, "_query"), "select_related") is not False

    def note(instance: Any) -> Any:
        try:
            key = id(instance)
            _references[key], _nodes[key] = ref(instance), node
            origin.n_rows += is_root
            if has_joins:
                _note_joined(instance, node, below)
        except Exception as error:  # noqa: BLE001 - the program runs in any case
            switch_off(_load_objects, error)
        return instance

    return map(note, objects)


def _note_joined(instance: object, node: Node, below: dict[str, Any]) -> None:
    """`below` keeps the node of each joined relation, and what is below that, for the next row."""
    cache = read_stored(instance, "_state").__dict__.get("fields_cache")
    for name, other in cache.items() if cache else ():
        if other is not None and _find_node(other) is None:
            if name not in below:
                step = describe_single(find_in_class(type(instance), name), instance)
                below[name] = step and follow(node, step._replace(is_eager=True)), {}
            own, further = below[name]
            if own:
                _references[id(other)], _nodes[id(other)] = ref(other), own
                _note_joined(other, own, further)


def _choose_node(queryset: object, *, is_streamed: bool) -> Node | None:
    """Return the node of the objects that this queryset is about to load."""
    chain = chains.get(queryset) or NO_CHAIN
    if loader := DJANGO.find_frame(LOADERS):
        names = loader.f_locals
        if loader.f_code.co_name == "__get__":
            instance = names.get("instance")
            return _follow_relation(instance, describe_single(names.get("self"), instance))
        lookup, level = names.get("lookup"), names.get("level", 0)
        name, *rest = read_text(peek(lookup, "prefetch_through")).split("__")[level:]
        if rest or (peek(lookup, "queryset") is None and peek(lookup, "to_attr") is None):
            prefetcher, first = names.get("prefetcher"), names["instances"][0]
            step = collections.get(type(prefetcher)) or describe_single(prefetcher, first)
            if step and step.kind != "generic":
                step = step._replace(
                    name=name, kind=step.kind.replace("join", "one"), is_eager=True
                )
            return _follow_relation(first, step)
    elif chain.step and not (chain.methods or is_streamed or _starts_origin(chain)):
        return follow(chain.parent, chain.step)
    return Node(_make_origin(queryset, chain, is_streamed=is_streamed))


def _follow_relation(instance: object, step: Step | None) -> Node | None:
    """The objects of a generic key differ in their models, so no path leads on from them."""
    if step is None or step.kind in ("column", "generic"):
        return None
    return follow(_find_node(instance), step)


def _starts_origin(chain: Chain) -> bool:
    """Whether a whole collection is a query of its own: that of one object, in a line of Python.

    Not so in a model's method. Other callers may prefetch for it, and an edit would bypass that.
    """
    parent, site = chain.parent, chain.sites[0] if chain.sites else None
    if parent is None or not isinstance(site, CallSite):
        return parent is None
    if parent.origin.n_rows > 1 or any(step.kind == "many" for step in parent.path):
        return False
    owner = find_owner(site.code, site.namespace)
    return owner is None or all(
        find_in_class(owner, name) is None for name in ("from_db", "to_representation")
    )


def _make_origin(queryset: object, chain: Chain, *, is_streamed: bool) -> Origin:
    query = peek(queryset, "_query")  # the property `query` applies a filter that was put off
    model, stored = peek(queryset, "model"), read_stored(query, "__dict__").get
    options, joins = find_in_class(model, "_meta"), stored("select_related")
    is_default = stored("default_ordering", True) and not stored("order_by")
    ordering = peek(options, "ordering") if is_default else ()
    ordering = tuple(map(read_text, ordering)) if type(ordering) in (list, tuple) else ()
    is_page = stored("high_mark") not in (None, _GET_LIMIT)
    traits = {
        "all_joins": joins is True,
        "combined": stored("combinator"),
        "deferring": stored("deferred_loading", ((),))[0],
        "fetch_modes": peek(queryset, "_fetch_mode") is not None,
        "locking": stored("select_for_update"),
        "several_tables": len(stored("alias_map", ())) > 1,
        "streamed": is_streamed,
        "unordered_page": is_page and not (ordering or stored("order_by")),
    }
    return Origin(
        model,
        chain.sites,
        chain.step.name if chain.step else "",
        orm="django",
        traits=tuple(name for name, holds in traits.items() if holds),
        joins=tuple(_list_joins(joins)),
        ordering=ordering,
        manager=read_text(peek(options, "default_manager", "name")),
    )


def _list_joins(joins: Any) -> Iterator[str]:
    for name, below in joins.items() if type(joins) is dict else ():
        own = read_text(name)
        yield from [f"{own}__{rest}" for rest in _list_joins(below)] or [own]


def _read_descriptor(frame: FrameType, attributes: dict[str, Any]) -> None:
    """`book.author`, `user.profile`, a generic foreign key, or a deferred field."""
    names = frame.f_locals
    instance = names.get("instance")
    if RELATION not in attributes and (step := describe_single(names.get("self"), instance)):
        attributes[RELATION] = f"{get_class_name(type(instance))}.{step.name}"
        attributes[FIX] = write_fix(step, ())
        note_load(attributes, follow(_find_node(instance), step))


def _read_queryset(frame: FrameType, attributes: dict[str, Any]) -> None:
    outer = frame.f_back and frame.f_back.f_back and frame.f_back.f_back.f_back
    if (
        outer
        and outer.f_code.co_name == "get_object"
        and outer.f_code.co_filename.endswith(_DESCRIPTORS)
    ):
        return  # it loads a key, and `f_locals` is costly
    if chain := chains.get(frame.f_locals.get("self")):
        if lines := list_lines(chain.sites):
            attributes.setdefault(BUILT_AT, lines)
        _note_collection(attributes, chain, frame.f_code.co_name)


def _read_manager(frame: FrameType, attributes: dict[str, Any]) -> None:
    """`book.tags.count()` asks only the table between the two."""
    if chain := _start_chain(frame.f_locals.get("self")):
        _note_collection(attributes, chain, frame.f_code.co_name)


def _note_collection(attributes: dict[str, Any], chain: Chain, function: str) -> None:
    if (step := chain.step) and RELATION not in attributes:
        methods = chain.methods + (function.lstrip("_"),) * (function != "_fetch_all")
        attributes[RELATION], attributes[FIX] = (
            f"{step.owner}.{step.name}",
            write_fix(step, methods),
        )
        note_load(attributes, follow(chain.parent, step), methods)

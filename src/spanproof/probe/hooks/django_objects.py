"""The origin of each of Django's objects, and the relation that a query loads lazily.

Source: Django 4.2 to 6.1, `db/models/query.py` and `db/models/fields/related_descriptors.py`.
"""

from __future__ import annotations

import sys
from _weakref import ref
from collections.abc import Iterator
from itertools import compress, repeat
from operator import is_
from types import FrameType
from typing import Any, Final

from ..guard import Call, Steps, after, around, switch_off
from ..objects import find_in_class, get_class_name, peek, read_text
from ..origins import (
    BUILT_AT,
    EAGER_PATH,
    FIX,
    RELATION,
    TRAITS,
    Node,
    Step,
    follow,
    note_load,
    number_owner,
)
from ..places import read_frames
from ..sites import CallSite, find_owner, list_keys
from ..spans import current
from .django_querysets import (
    DJANGO,
    LOADERS,
    NO_CHAIN,
    Chain,
    chains,
    extend_chain,
    follow_querysets,
    paged,
    read_stored,
)
from .django_relations import collections, describe_collection, describe_single, write_fix
from .django_traits import describe_use, make_origin

_DESCRIPTORS: Final = "django/db/models/fields/related_descriptors.py"
_SWEPT_MIN: Final = 20_000  # entries
_ASKING: Final = (*LOADERS, "_iterator", "aiterator")  # the last two ignore what is prefetched

# By the id of an object. A callback for each would be costly, so an entry stays until the
# next sweep, and the weak reference tells whether it still holds.
_references: Final[dict[int, ref[object]]] = {}
_nodes: Final[dict[int, Node]] = {}
_sweep_at: Final = [_SWEPT_MIN]


def follow_objects(descriptors: Any) -> None:
    query = sys.modules["django.db.models.query"]
    follow_querysets(query)
    after(query.ModelIterable, "__iter__")(_load_objects)
    around(descriptors.ReverseManyToOneDescriptor, "__get__")(_get_manager)
    reading = "_fetch_all", "_iterator", "aggregate", "count", "exists"
    read_frames("django/db/models/query.py", *reading)(_read_queryset)
    read_frames("django/db/models/query.py", "prefetch_one_level")(_read_prefetch)
    read_frames(_DESCRIPTORS, "count", "exists")(_read_manager)
    read_frames("django/db/models/base.py", "refresh_from_db")(_forget_origin)
    for file in (_DESCRIPTORS, "db/models/query_utils.py", "django/contrib/contenttypes/fields.py"):
        read_frames(file, "__get__")(_read_descriptor)


def _find_node(instance: object) -> Node | None:
    reference = _references.get(id(instance))
    return _nodes.get(id(instance)) if reference and reference() is instance else None


def _sweep() -> None:
    """No bytecode runs while an object is looked at, so none is freed on the wrong thread."""
    references = _references.copy()
    for key in compress(references, map(is_, map(ref.__call__, references.values()), repeat(None))):
        _references.pop(key, None)
        _nodes.pop(key, None)
    _sweep_at[0] = 2 * len(_nodes) + _SWEPT_MIN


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
    node = _find_node(instance)
    return Chain((), step, node, owner=number_owner(instance) if node else 0)


def _load_objects(iterable: object, objects: Iterator[Any], _keywords: object) -> Iterator[Any]:
    """`map` adds no frame to the stack of the query, and loads no row before it is asked for."""
    queryset = read_stored(iterable, "queryset")
    node = _choose_node(queryset)
    if node is None or not node.origin.sites:
        return objects
    if len(_nodes) > _sweep_at[0]:
        _sweep()
    origin, is_root = node.origin, not node.path
    if is_root and (span := current.get()) and span.work:
        span.work.rows.watch(origin)
    below: dict[str, Any] = {}
    has_joins = read_stored(read_stored(queryset, "_query"), "select_related") is not False
    # Another iterable may give the joined objects instead, as that of django-model-utils does.
    has_joins = has_joins and get_class_name(type(iterable)) == "ModelIterable"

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
    cache = peek(instance, "_state", "fields_cache")  # a lazy object, as `request.user`, has none
    for name, other in cache.items() if cache else ():
        if other is not None and _find_node(other) is None:
            if name not in below:
                step = describe_single(find_in_class(type(instance), name), instance)
                below[name] = step and follow(node, step._replace(is_eager=True)), {}
            own, further = below[name]
            if own:
                _references[id(other)], _nodes[id(other)] = ref(other), own
                _note_joined(other, own, further)


def _choose_node(queryset: object) -> Node | None:
    """Return the node of the objects that this queryset is about to load."""
    chain = chains.get(queryset) or NO_CHAIN
    asker = DJANGO.find_frame(_ASKING)
    names = asker.f_locals if asker else {}
    if asker and asker.f_code.co_name in LOADERS:
        if asker.f_code.co_name == "__get__":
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
    elif chain.step and not (chain.methods or asker or _starts_origin(chain)):
        return follow(chain.parent, chain.step)
    return Node(make_origin(queryset, chain, is_streamed=names.get("chunk_size", 0) is None))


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


def _read_descriptor(frame: FrameType, attributes: dict[str, Any]) -> None:
    """`book.author`, `user.profile`, a generic foreign key, or a deferred field."""
    names = frame.f_locals
    instance = names.get("instance")
    if RELATION not in attributes and (step := describe_single(names.get("self"), instance)):
        attributes[RELATION] = f"{get_class_name(type(instance))}.{step.name}"
        attributes[FIX] = write_fix(step, ())
        if node := follow(_find_node(instance), step):
            note_load(attributes, node, number_owner(instance))


def _read_queryset(frame: FrameType, attributes: dict[str, Any]) -> None:
    outer = frame.f_back and frame.f_back.f_back and frame.f_back.f_back.f_back
    if (
        outer
        and outer.f_code.co_name == "get_object"
        and outer.f_code.co_filename.endswith(_DESCRIPTORS)
    ):
        return  # it loads a key, and `f_locals` is costly
    names = frame.f_locals
    if chain := chains.get(queryset := names.get("self")):
        if paged.get(queryset):
            attributes["spanproof.orm.paged"] = True
        if BUILT_AT not in attributes and (keys := list_keys(chain.sites)):
            is_streamed = names.get("chunk_size", 0) is None
            attributes[BUILT_AT] = keys
            attributes[TRAITS] = describe_use(queryset, chain, is_streamed=is_streamed)
        _note_collection(attributes, chain, frame.f_code.co_name)


def _read_prefetch(frame: FrameType, attributes: dict[str, Any]) -> None:
    names = frame.f_locals
    steps = read_text(peek(names.get("lookup"), "prefetch_to")).split("__")
    attributes.setdefault(EAGER_PATH, ".".join(steps[: names.get("level", 0) + 1]))


def _forget_origin(frame: FrameType, _attributes: dict[str, Any]) -> None:
    """`refresh_from_db()` drops all that the origin could load eagerly."""
    if (names := frame.f_locals).get("fields") is None:
        _nodes.pop(id(names.get("self")), None)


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
        note_load(attributes, follow(chain.parent, step), chain.owner, methods)

"""The origin of each of SQLAlchemy's objects, and the relation that a query loads lazily.

An object's state already has the number of the result that loaded it, `runid`, and its path within
that result, `load_path`. So only results are noted, and a new object costs nothing.
Source: SQLAlchemy 1.4 to 2.1, `orm/loading.py`, `orm/strategies.py`, `orm/query.py`,
`orm/relationships.py` and `engine/cursor.py`.
"""

from __future__ import annotations

import sys
from collections import deque
from types import FrameType
from typing import Any, Final, NamedTuple

from ..guard import Call, Steps, after, around
from ..objects import (
    Notes,
    count_items,
    get_class_name,
    get_module_name,
    is_a,
    list_bases,
    peek,
    read_text,
)
from ..origins import (
    BUILT_AT,
    DECLARATION,
    EAGER_PATH,
    FIX,
    OF_LAZY_LOADS,
    RELATION,
    Node,
    Origin,
    Step,
    follow,
    note_load,
    number_owner,
)
from ..places import read_frames
from ..sites import CallSite, Library, Sites, add_site, list_keys
from ..spans import current
from ..tests import RunningTest
from .sqlalchemy_lookups import follow_lookups, note_select

_DEPRECATING: Final = ("typing_extensions", "warnings", "_py_warnings")  # wrap SQLModel's methods
_SQLALCHEMY: Final = Library("sqlalchemy.", "flask_sqlalchemy", "sqlmodel.", *_DEPRECATING)
_LOADERS: Final = frozenset({"_load_for_state", "_load_expired", "chunks", "_compiler"})
_NEW_ENTITIES: Final = ("from_self", "union", "union_all", "with_entities", "with_only_columns")
_OF_ONE_ROW: Final = ("first", "get", "one", "scalar")
_RESULTS_MAX: Final = 60_000  # more than the calls of a request


class _Chain(NamedTuple):
    """`accessor` names the dynamic relationship with which it began.

    It `is_prebuilt` if a call was made outside any request, job or test, as during an import.
    """

    sites: Sites = ()
    accessor: str = ""
    is_prebuilt: bool = False


class _Result(NamedTuple):
    """That of the program's own query has a `chain`, and an origin for each model that it selects.

    That of a lazy load has the `node` which stands for the first `n_known` items of a `load_path`.
    """

    chain: _Chain
    origins: dict[int, Node]
    node: Node | None = None
    n_known: int = 0


class _Found(NamedTuple):
    """An object's node, and the mapper by which a loader option reaches it."""

    node: Node | None = None
    mapper: object = None


_NO_CHAIN: Final = _Chain()
_chains: Final[Notes[_Chain]] = Notes()  # by query or statement
_results: Final[dict[int, _Result]] = {}  # by `runid`
_oldest: Final[deque[int]] = deque()
# By state, if it was loaded again: the result and the path that count instead of its own.
_reloaded: Final[Notes[tuple[_Result | None, object]]] = Notes()


def follow_objects(module: Any) -> None:
    selectable, loading = (
        sys.modules[f"sqlalchemy.{n}"] for n in ("sql.selectable", "orm.loading")
    )
    for kind in (selectable.GenerativeSelect, module.Query):
        after(kind, "__init__")(_create)
    after(selectable.Select, "_generate", "_clone")(_copy)
    after(module.Query, "_generate", "_statement_20")(_copy)
    after(sys.modules["sqlalchemy.engine.cursor"].CursorFetchStrategy, "fetchall")(_count_rows)
    around(loading, "_new_runid")(_start_result)
    around(loading, "_populate_partial")(_load_again)
    read_frames("sqlalchemy/orm/strategies.py", "_load_for_state")(_read_loader)
    read_frames("sqlalchemy/orm/strategies.py", "_load_for_path")(_read_eager_loader)
    read_frames("sqlalchemy/orm/state.py", "_load_expired")(_read_expired)
    read_frames("sqlalchemy/orm/session.py", "execute", "scalars", "scalar")(_read_statement)
    follow_lookups()


def _count_rows(_strategy: object, rows: object, _keywords: object) -> None:
    if (span := current.get()) and span.work:
        span.work.rows.add(count_items(rows))


def _create(query: object, _result: None, _keywords: object) -> None:
    _extend_chain(query, _NO_CHAIN)


def _copy(query: object, result: object, _keywords: object) -> None:
    _extend_chain(result, _chains.get(query) or _NO_CHAIN)


def _extend_chain(query: object, chain: _Chain) -> None:
    *inner, frame = _SQLALCHEMY.list_frames()
    sites, accessor, is_prebuilt = chain
    for one in inner:
        code = one.f_code
        if code.co_name in _LOADERS:
            return
        if not accessor and code.co_filename.endswith(("dynamic.py", "writeonly.py")):
            accessor = read_text(peek(one.f_locals.get("self"), "attr", "key"))
    names = (one.f_code.co_name for one in reversed(inner))
    method = next((name for name in names if name != "wrapper"), "Query")
    sites = () if method in _NEW_ENTITIES else sites
    is_served = current.get() is not None
    sites = add_site(sites, frame, method, is_served=is_served)
    is_prebuilt = is_prebuilt or not (is_served or RunningTest.name)
    _chains.put(query, _Chain(sites, accessor, is_prebuilt))


def _start_result(call: Call) -> Steps:
    yield
    instances, *outer = _SQLALCHEMY.list_frames()
    if result := _describe_result(instances.f_locals.get("context"), outer[:-1]):
        _results[call.result] = result
        _oldest.append(call.result)
        if len(_oldest) > _RESULTS_MAX:
            _results.pop(_oldest.popleft(), None)


def _describe_result(context: object, frames: list[FrameType]) -> _Result | None:
    if (state := peek(context, "refresh_state")) is not None:  # it is about to get a new `runid`
        # `refresh()` drops all that the origin could load eagerly, unless it names attributes.
        asker = next((one for one in frames if one.f_code.co_name == "refresh"), None)
        is_dropped = asker and asker.f_locals.get("attribute_names") is None
        _reloaded.put(state, (None, None) if is_dropped else _locate(state))
        return None
    path = peek(context, "compile_state", "current_path", "path") or ()
    if (state := peek(context, "load_options", "_lazy_loaded_from")) is not None:
        node = _follow_property(_find_node(state), path[-1]) if path else None
        return _Result(_NO_CHAIN, {}, node, len(path)) if node else None
    if path:  # an eager load, whose paths go on from those of the result that is being read
        reading = next((one for one in frames if one.f_code.co_name == "chunks"), None)
        return reading and _results.get(peek(reading.f_locals.get("context"), "runid"))
    chain = _chains.get(peek(context, "query"))
    return chain and _Result(chain, {})


def _load_again(call: Call) -> Steps:
    """A row's object is in the session already. A loop most likely runs over the latest list."""
    state, path = call.get(2), call.get(5)
    if call.get(4) is True and (result := _results.get(peek(call.get(0), "runid"))):
        last = result.chain.sites[-1] if result.chain.sites else None
        is_list = isinstance(last, CallSite) and not last.method.startswith(_OF_ONE_ROW)
        before = _locate(state)[0]
        is_new = peek(state, "expired") is True or not (
            before and (before.node or before.chain.sites)
        )
        if is_new or (is_list and len(peek(path, "path")) == 1):
            _reloaded.put(state, (result, path))
    yield


def _locate(state: object) -> tuple[_Result | None, object]:
    return _reloaded.get(state) or (_results.get(peek(state, "runid")), peek(state, "load_path"))


def _find_node(state: object) -> _Found:
    """A path has mappers and relationships in turns, and ends with the object's mapper."""
    result, registry = _locate(state)
    if result is None or not (path := (peek(registry, "path") or ())[result.n_known :]):
        return _Found()
    node = result.node
    if node is None and peek(path[0], "is_mapper") is True:  # an alias would need its own name
        model = peek(path[0], "class_")
        node = result.origins.get(id(model)) or result.origins.setdefault(
            id(model), _start_origin(model, result.chain)
        )
    for mapper, relationship in zip(path[::2], path[1::2]):
        node = _follow_property(_Found(node, mapper), relationship, is_eager=True)
    return _Found(node, path[-1])


def _start_origin(model: type, chain: _Chain) -> Node:
    traits = ("prebuilt",) * chain.is_prebuilt
    return Node(Origin(model, chain.sites, chain.accessor, orm="sqlalchemy", traits=traits))


def _follow_property(found: _Found, mapped: object, *, is_eager: bool = False) -> Node | None:
    """None for a property of a subclass, which an option reaches only through `of_type`."""
    owner, declarer = peek(found.mapper, "class_"), peek(mapped, "parent", "class_")
    name = read_text(peek(mapped, "key"))
    if owner is None or not (owner is declarer or any(b is declarer for b in list_bases(owner))):
        return None
    is_list = peek(mapped, "uselist")
    kind = "column" if is_list is None else "many" if is_list else "one"
    home, declaration = _find_home(owner), _find_declaration(mapped, name)
    step = Step(name, kind, get_class_name(owner), home, is_eager=is_eager, declaration=declaration)
    return follow(found.node, step)


def _find_declaration(mapped: object, name: str) -> str:
    """A backref is named by the relationship on the other side: by a string, or a pair with one."""
    others = peek(mapped, "_reverse_property")
    if not is_a(others, set):  # a column
        return ""
    for other in set.copy(others):  # which hashes nothing
        backref = peek(other, "backref")
        if type(backref) is tuple and backref:
            backref = backref[0]
        if read_text(backref) == name:
            return "backref"
    return "attribute"


def _find_home(model: type) -> str:
    """Return the module from which it can be imported. A generated or nested class has none."""
    name = get_module_name(model)
    return name if peek(sys.modules.get(name), get_class_name(model)) is model else ""


def _read_loader(frame: FrameType, attributes: dict[str, Any]) -> None:
    """The loader of a lazy relationship, or of a deferred column."""
    names = frame.f_locals
    mapped = peek(names.get("self"), "parent_property")
    if RunningTest.name and RELATION not in attributes:
        # The session still has a fixture's expired object, so the lazy load only refreshes it.
        for key in OF_LAZY_LOADS:
            attributes.pop(key, None)
    if mapped is not None and FIX not in attributes:
        is_list = peek(mapped, "uselist")
        option = "undefer" if is_list is None else "selectinload" if is_list else "joinedload"
        owner = get_class_name(peek(mapped, "parent", "class_"))
        name = read_text(peek(mapped, "key"))
        attributes[RELATION] = relation = f"{owner}.{name}"
        if declaration := _find_declaration(mapped, name):
            attributes[DECLARATION] = declaration
        attributes[FIX] = f"options({option}({relation}))"
        state = names.get("state")
        note_load(attributes, _follow_property(_find_node(state), mapped), number_owner(state))


def _read_eager_loader(frame: FrameType, attributes: dict[str, Any]) -> None:
    """The loaders of a path call each other, and the innermost is read first."""
    name = read_text(peek(frame.f_locals.get("self"), "parent_property", "key"))
    attributes[EAGER_PATH] = ".".join(filter(None, (name, attributes.get(EAGER_PATH))))


def _read_expired(frame: FrameType, attributes: dict[str, Any]) -> None:
    """The same function loads the columns of a subclass's table, which are not expired."""
    state = frame.f_locals.get("self")
    if FIX not in attributes and peek(state, "expired") is True:
        attributes[FIX] = "expire_on_commit=False"
        note_load(attributes, follow(_find_node(state).node, Step("expired", "expired")))


def _read_statement(frame: FrameType, attributes: dict[str, Any]) -> None:
    statement = frame.f_locals.get("statement")
    if BUILT_AT not in attributes and (chain := _chains.get(statement)) and chain.sites:
        attributes[BUILT_AT] = list_keys(chain.sites)
        note_select(statement, attributes[BUILT_AT], attributes)

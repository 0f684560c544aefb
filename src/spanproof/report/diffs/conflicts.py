"""Code that an eager load would break or change, perhaps in a request that has not been seen.

Django refuses to join a deferred key or one part of a union, to stream a prefetch without a chunk
size, and a `Prefetch` of a relation that is prefetched already; after a join, it ignores that.
SQLAlchemy refuses two loaders for one relationship. Both refuse a relation that is not of what the
query selects.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from enum import Enum, auto
from typing import Final, NamedTuple

from spanproof.findings.fixes import Call, Edit
from spanproof.report.diffs.classes import list_handed, list_selections, list_single_objects
from spanproof.report.diffs.edits import find_call, find_query
from spanproof.report.diffs.modules import (
    Module,
    find_module,
    get_last_line,
    get_parent,
    name_node,
)
from spanproof.report.diffs.program import Program
from spanproof.report.diffs.responses import (
    is_sent_as_it_is,
    list_same_objects,
    may_show_loads,
    takes_all_attributes,
)
from spanproof.report.diffs.sources import Sources, UnfollowedError
from spanproof.report.diffs.users import follow_objects, follow_query, follow_rows
from spanproof.report.diffs.ways import follow_back
from spanproof.report.diffs.writes import list_stale_writes

_WITHOUT_JOINS: Final = (
    "defer",
    "difference",
    "intersection",
    "only",
    "select_for_update",
    "union",
)
_OTHER_LOADER: Final = r"contains_eager|(?:immediate|joined|lazy|no|raise|subquery)load"


class Reason(Enum):
    REFUSING_CALL = auto()
    SEVERAL_STARTS = auto()
    RAW_RESPONSE = auto()
    ALL_ATTRIBUTES = auto()
    STALE_ROWS = auto()
    UNFOLLOWED = auto()


class Conflict(NamedTuple):
    """Why there is no diff. The `nodes` show it."""

    reason: Reason
    nodes: tuple[ast.AST, ...] = ()


_CONDITIONS: Final = {
    Reason.REFUSING_CALL: "but not where the call at {} applies, which may raise an error with it",
    Reason.SEVERAL_STARTS: (
        "but only in the branch that selects these objects, since the query may begin at {}, and "
        "another entity would raise an error"
    ),
    Reason.RAW_RESPONSE: (
        "but only in the route that loops, or once the route at {} has a response model, since "
        "that returns the objects as they are and would send the related rows too"
    ),
    Reason.ALL_ATTRIBUTES: (
        "but only in the route that loops, since {} takes all that an object has loaded and would "
        "get the related rows too"
    ),
    Reason.STALE_ROWS: (
        "but only for the request that loops, since the rows would go stale by the write at {}"
    ),
    Reason.UNFOLLOWED: (
        "but check first that all other code that builds or uses the query allows it, since that "
        "could not be followed in the source"
    ),
}


def find_conflict(sources: Sources, module: Module, edit: Edit, line: int) -> Conflict | None:
    try:
        return next(_list_conflicts(Program(sources), module, edit, line), None)
    except (UnfollowedError, RecursionError):
        return Conflict(Reason.UNFOLLOWED)


def write_condition(conflict: Conflict) -> str:
    """Return the clause that follows the advice."""
    places = sorted({(find_module(one).path, vars(one)["lineno"]) for one in conflict.nodes})
    return _CONDITIONS[conflict.reason].format(" or ".join(f"{a}:{b}" for a, b in places[:3]))


def _list_conflicts(program: Program, module: Module, edit: Edit, line: int) -> Iterator[Conflict]:
    """The cheapest are first."""
    scope = _find_reach(module, line)
    nearby = (one for one in ast.walk(scope) if isinstance(one, ast.Call))
    yield from _list_refusing(edit, (one for one in nearby if not _is_other_query(one)))
    view = scope if isinstance(scope, ast.ClassDef) else None
    own: list[ast.AST] = []
    if edit.position in ("view", "admin") and view:
        yield from _check_ways(program, edit, list_selections(program, view), view)
    elif edit.position in ("after", "before") and (node := find_call(module, edit, line)):
        yield from _check_ways(program, edit, [find_query(node, edit)], node)
        own.append(node)
    else:
        return
    queries = follow_query(program, own, [*list_handed(program, view)] if view else [])
    yield from _list_refusing(edit, _list_takers(queries))
    for one in own:
        yield from _check_objects(program, edit, one)
    rows = follow_rows(program, [*own, *(list_single_objects(program, view) if view else ())])
    for write in list_stale_writes(program, rows, edit.targets):
        yield Conflict(Reason.STALE_ROWS, (write,))


def _find_reach(module: Module, line: int) -> ast.AST:
    """A library passes the query of a class, or of its `get_queryset`, to all its methods."""
    scopes = [
        node
        for node in module.scopes
        if node.name != "get_queryset" and node.lineno <= line <= get_last_line(node)
    ]
    return scopes[-1] if scopes else module.tree


def _check_ways(
    program: Program, edit: Edit, queries: list[ast.AST], edited: ast.AST
) -> Iterator[Conflict]:
    """The probe has seen the calls in the `edited` code itself."""
    starts, earlier = follow_back(program, queries)
    if queries and not starts:
        raise UnfollowedError
    if starts[1:]:
        yield Conflict(Reason.SEVERAL_STARTS, (*starts,))
    seen = {*ast.walk(edited)}
    unseen = (one for call in earlier if call not in seen for one in _list_with_arguments(call))
    yield from _list_refusing(edit, unseen)


def _check_objects(program: Program, edit: Edit, query: ast.AST) -> Iterator[Conflict]:
    methods, code = {call.method for call in edit.calls}, "".join(map(str, edit.calls))
    if not may_show_loads(program, methods):
        return
    above = {*re.findall(r"(\w+)(?:\)\.\w+load\(|__)", code)}  # relations with a load below them
    values = follow_objects(program, query, above)
    for model in re.findall(r"load\((\w+)\.", code)[:1]:
        again = list_same_objects(program, values, model)
        values += [value for one in again for value in follow_objects(program, one, above)]
    for value in values:
        if "options" in methods and is_sent_as_it_is(program, value):
            yield Conflict(Reason.RAW_RESPONSE, (value,))
        if takes_all_attributes(program, value):
            yield Conflict(Reason.ALL_ATTRIBUTES, (value,))


def _is_other_query(call: ast.Call) -> bool:
    """It begins at a model, so it is another query, or on a way to the edited one."""
    is_harmless = name_node(call) in ("defer", "only", "iterator")
    return is_harmless and bool(re.match(r"[A-Z]\w*\.", ast.unparse(call)))


def _list_takers(values: list[ast.AST]) -> Iterator[ast.Call]:
    """List the calls of their methods, and those that get them as an argument."""
    for parent in map(get_parent, values):
        call = get_parent(parent) if isinstance(parent, ast.Attribute) else parent
        yield from _list_with_arguments(call) if isinstance(call, ast.Call) else ()


def _list_with_arguments(call: ast.Call) -> list[ast.Call]:
    """Only loaders matter among the arguments. Any other call there is on another query."""
    inner = (one for value in call.args for one in ast.walk(value) if isinstance(one, ast.Call))
    return [
        call,
        *(one for one in inner if re.fullmatch(f"{_OTHER_LOADER}|Prefetch", name_node(one))),
    ]


def _list_refusing(edit: Edit, others: Iterator[ast.Call]) -> Iterator[Conflict]:
    for other in others:
        if any(_refuses(other, call) for call in edit.calls):
            yield Conflict(Reason.REFUSING_CALL, (other,))


def _refuses(other: ast.Call, call: Call) -> bool:
    name = name_node(other)
    if name in _WITHOUT_JOINS:
        return call.method == "select_related"
    if not other.args:
        return call.method == "prefetch_related" and name == "iterator" and not other.keywords
    if call.method == "options":
        loaded = re.findall(r"selectinload\(\w+\.(\w+)", str(call))
        return bool(re.fullmatch(_OTHER_LOADER, name)) and name_node(other.args[0]) in loaded
    if name != "Prefetch" or any(keyword.arg == "to_attr" for keyword in other.keywords):
        return False
    lookup = f"{getattr(other.args[0], 'value', '')}__"
    return any(f"{argument[1:-1]}__".startswith(lookup) for argument in call.arguments)

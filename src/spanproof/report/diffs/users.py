"""Follows a query and its objects forward, to the calls that get them and to the responses.

An eager load puts the related objects into `__dict__`, where no other code has asked for them.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from spanproof.calls.origins import BUILDING
from spanproof.report.diffs.classes import SELF
from spanproof.report.diffs.modules import FUNCTIONS, Function, find_module, get_parent, name_node
from spanproof.report.diffs.program import (
    Program,
    find_class,
    is_variable,
    list_reachable,
    pair_arguments,
)
from spanproof.report.diffs.sources import UnfollowedError
from spanproof.report.diffs.variables import (
    COMPREHENSIONS,
    find_scope,
    list_bindings,
    list_reads,
    list_targets,
)

_BUILDING: Final = "|".join(BUILDING.values())
_RUNNING: Final = (
    "a?(?:first|get|last)|exec(?:ute)?|fetch(?:all|many|one)|items|limit|offset|one(?:_or_none)?"
    "|scalar(?:s|_one(?:_or_none)?)?|unique|values"
)
_COUNTING: Final = (
    "a?(?:aggregate|count|delete|exists|save)|cte|in_|(?:scalar_)?subquery|values_list"
)
_READING: Final = r"enumerate|list|set|sorted|tuple|zip|a?get_\w+_or_404|paginate\w*|[A-Z]\w*"
_COLLECTING: Final = "add|append(?:left)?|extend|insert|setdefault|update"
# What these return has none of the objects. Most are built in, or of Django, Flask or Pydantic.
_ENDING: Final = (
    rf"{_COUNTING}|all|any|bool|dumps?|from_orm|isinstance|json|jsonify|len|model_(?:dump\w*|validate)"
    r"|print|redirect|render(?:_template|_to_\w+)?|repr|str|Exists|Prefetch|Subquery"
    r"|\w*(?:Form|Serializer|Table)|(?:File|HTML|Http|JSON|Json|Streaming(?:Http)?|Template)?Response"
)
_HOLDING: Final = ("data", "items", "object_list", "qs", "results", "rows")  # attributes of pagers
_OF_REQUEST: Final = ("ctx", "g", "request", "state")
_SHOWING: Final = (ast.AsyncFor, ast.Dict, ast.For, ast.List, ast.Starred, ast.comprehension)
_PASSING: Final = (
    ast.Await, ast.BinOp, ast.BoolOp, ast.Dict, ast.List, ast.Set, ast.Starred, ast.Tuple,
    *COMPREHENSIONS,
)  # fmt: skip


class _Step(NamedTuple):
    """A value. If it `is_given` to its function, that returns it only to the calls that gave it."""

    node: ast.AST
    is_given: bool = False


class _Follower:
    def __init__(
        self, program: Program, relations: set[str], hooks: Iterable[ast.AST] = ()
    ) -> None:
        self._program = program
        self._holding = {*_HOLDING, *relations}  # the attributes that may have the objects
        self._givers: dict[ast.AST, list[_Step]] = {
            one: [] for one in hooks
        }  # calls, by their function
        self._returning: set[ast.AST] = set()  # functions that return what they are given

    def list_later(self, step: _Step) -> Iterator[_Step]:
        """Yield the values that may have what this one has."""
        node, parent = step.node, get_parent(step.node)
        call = get_parent(parent) if isinstance(parent, ast.keyword | ast.Attribute) else parent
        later: list[ast.AST]
        if isinstance(parent, ast.Return | ast.Yield | ast.YieldFrom | ast.Lambda):
            yield from self._return(find_scope(node), is_given=step.is_given)
            return
        if isinstance(parent, ast.Attribute) and getattr(call, "func", None) is not parent:
            is_row = parent.attr[0].isupper()  # as in `row.Book`
            later = [parent] if is_row or parent.attr in self._holding else []
        elif not isinstance(call, ast.Call) or node is call.func:
            later = [one for target in list_targets(node) for one in self._store(target)]
            later += [parent] if _passes(node, parent) else []
        elif functions := self._list_own_functions(call):
            yield from (one for function in functions for one in self._enter(step, call, function))
            return
        else:
            later = self._give_to_library(node, call)
        yield from (_Step(one, step.is_given) for one in later)

    def _list_own_functions(self, call: ast.Call) -> list[Function]:
        """A method of an unknown object is the ORM's or a collection's, if it can be."""
        known = f"{_BUILDING}|{_RUNNING}|{_COLLECTING}|{_COUNTING}"
        holder = name_node(call.func.value) if isinstance(call.func, ast.Attribute) else "self"
        is_unknown = holder not in SELF and not holder[:1].isupper()
        if is_unknown and re.fullmatch(known, name_node(call)):
            return []
        return self._program.list_definitions(call.func)

    def _enter(self, step: _Step, call: ast.Call, function: Function) -> Iterator[_Step]:
        self._givers.setdefault(function, []).append(result := _Step(call, step.is_given))
        if function in self._returning:
            yield result
        for given, taker in pair_arguments(call, function):
            if given is step.node:
                yield from (_Step(one, is_given=True) for one in list_reads(taker))

    def _return(self, function: ast.AST, *, is_given: bool) -> list[_Step]:
        """A function stands for its result, since `Depends` and thread pools take one."""
        if not isinstance(function, FUNCTIONS):
            return [_Step(function, is_given)]
        if is_given and function in self._givers:
            self._returning.add(function)
            return self._givers[function]
        return [*map(_Step, self._program.list_references(function))]

    def _give_to_library(self, value: ast.AST, call: ast.Call) -> list[ast.AST]:
        """Unless more is known of the function, its result may have the value.

        Where a variable holds the function, as in a decorator, it may be any of the project's.
        """
        name, receiver = name_node(call), getattr(call.func, "value", None)
        if is_variable(call.func):
            raise UnfollowedError
        if value is receiver:
            return [] if name != "all" and re.fullmatch(_ENDING, name) else [call]
        if receiver and re.fullmatch(_COLLECTING, name):
            return self._change(receiver)
        if re.fullmatch(_ENDING, name) or (receiver and re.fullmatch(_BUILDING, name)):
            return []
        if name[:1].isupper():
            self._holding.update(k.arg for k in call.keywords if k.arg and k.value is value)
        given = (one for one in call.args if one is not value)  # such as the function of `map`
        functions = (
            own
            for one in given
            for own in (
                [one] if isinstance(one, ast.Lambda) else self._program.list_definitions(one)
            )
        )
        takers = (one for own in functions for one in own.args.args if one.arg not in SELF)
        return [call, *(read for one in takers for read in list_reads(one))]

    def _store(self, target: ast.AST) -> list[ast.AST]:
        """Return where that which is assigned to the target may be read."""
        if isinstance(target, ast.Subscript):
            return self._change(target.value)
        if isinstance(target, ast.Attribute):
            self._holding.add(target.attr)
            return [*self._list_shared(target), *self._change(target.value)]
        if not isinstance(target, ast.Name | ast.arg):
            return []
        found: list[ast.AST] = [*list_reads(target)]
        if isinstance(target, ast.Name) and isinstance(scope := find_scope(target), ast.ClassDef):
            found += _list_members(target.id, scope)
        elif isinstance(target, ast.Name) and isinstance(scope, ast.Module):
            found += self._program.list_imports(target)
        return found

    def _list_shared(self, target: ast.Attribute) -> list[ast.AST]:
        """Return where it is read. Any other function may read `g.rows` or `request.state.rows`."""
        if (holder := name_node(target.value)) not in _OF_REQUEST:
            return _list_members(target.attr, target)
        found = self._program.list_nodes(target.attr, target, rf"{holder}\.{target.attr}\b")
        return [one for one in found if name_node(getattr(one, "value", one)) == holder]

    def _change(self, holder: ast.expr) -> list[ast.AST]:
        """Return where a list, a dictionary or another object is read that is given the objects."""
        if isinstance(holder, ast.Call):
            return self._change(getattr(holder.func, "value", ast.Constant(None)))
        if not isinstance(holder, ast.Name):
            return self._store(holder)
        own = [] if holder.id == "self" else list_bindings(holder)
        return [one for binding in own for one in self._store(binding)]


def follow_objects(program: Program, query: ast.AST, relations: set[str]) -> list[ast.AST]:
    """Return the values that may have its objects, or those of these relations.

    Raises UnfollowedError, as does `follow_query`.
    """
    steps = list_reachable([_Step(query)], _Follower(program, relations).list_later)
    return [*dict.fromkeys(one.node for one, _ in steps)]


def follow_query(program: Program, queries: list[ast.AST], handed: list[ast.AST]) -> list[ast.AST]:
    """Return the values that may be one of these queries, or be built from one.

    Those that a library has `handed` to a function return only to that library.
    """
    list_later = _Follower(program, set(), map(find_scope, handed)).list_later
    starts = (*map(_Step, queries), *(_Step(one, is_given=True) for one in handed))
    steps = list_reachable(starts, lambda one: list_later(one) if _goes_on(one.node) else ())
    return [*dict.fromkeys(one.node for one, _ in steps)]


def follow_rows(program: Program, starts: list[ast.AST]) -> list[ast.AST]:
    """Return the values that may be such a query or its objects, but not what is made of those."""
    list_later = _Follower(program, set()).list_later
    steps = list_reachable(
        map(_Step, starts), lambda one: list_later(one) if _keeps(one.node) else ()
    )
    return [*dict.fromkeys(one.node for one, _ in steps)]


def _keeps(value: ast.AST) -> bool:
    match parent := get_parent(value):
        case ast.Attribute():
            return bool(re.fullmatch(f"{_BUILDING}|{_RUNNING}", parent.attr))
        case ast.Call() if parent.func is not value:
            return bool(
                re.fullmatch(rf"{_RUNNING}|list|sorted|a?get_\w+_or_404", name_node(parent))
            )
    return isinstance(parent, ast.For | ast.comprehension | ast.Subscript) or _goes_on(value)


def _goes_on(query: ast.AST) -> bool:
    """Whether the code around it may extend it or pass it on, and does not just run it."""
    match parent := get_parent(query):
        case ast.Attribute():
            return parent.attr in ("limit", "offset") or not re.fullmatch(
                f"{_RUNNING}|paginate", parent.attr
            )
        case ast.Call() if parent.func is not query:
            return not re.fullmatch(f"{_RUNNING}|{_READING}|{_COLLECTING}", name_node(parent))
        case ast.Subscript():
            return isinstance(parent.slice, ast.Slice)
        case ast.Assign():  # a query in another object is there to be shown
            return all(
                name_node(getattr(one, "value", one)) in ("self", name_node(one))
                for one in parent.targets
            )
        case ast.keyword():
            return not re.fullmatch(_READING, name_node(get_parent(parent)))
    return not isinstance(parent, _SHOWING)


def _passes(node: ast.AST, parent: ast.AST) -> bool:
    if isinstance(parent, ast.IfExp):
        return node is not parent.test
    if isinstance(parent, ast.Subscript | ast.NamedExpr):
        return node is parent.value or name_node(parent.value) == "Annotated"
    return isinstance(parent, (*_PASSING, ast.Call))


def _list_members(name: str, near: ast.AST) -> list[ast.AST]:
    """Return where the same class, or the same code outside one, reads an attribute."""
    return [
        one
        for one in find_module(near).names[name]
        if isinstance(one, ast.Attribute) and isinstance(one.ctx, ast.Load)
        if name_node(one.value) == "self" and find_class(one) is find_class(near)
    ]

"""Follows a query back along every way to an expression, to what each way selects.

A request shows only one way. An eager load raises an error on another that selects an alias, other
columns or another model.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from spanproof.calls.origins import BUILDING
from spanproof.report.diffs.classes import SELF, list_selections, list_values
from spanproof.report.diffs.modules import FUNCTIONS, Function, get_parent, name_node
from spanproof.report.diffs.program import (
    Program,
    find_class,
    is_variable,
    list_reachable,
    pair_arguments,
)
from spanproof.report.diffs.sources import UnfollowedError
from spanproof.report.diffs.variables import find_scope, list_assigned, list_bindings, pair_defaults

_BUILDING: Final = "|".join(BUILDING.values())
_KEEPING: Final = f"{_BUILDING}|copy|get|limit|none|offset|params|slice"
# The result of these selects something else than the query on which they are called.
_CHANGING: Final = (
    "add_columns|add_entity|aliased|dates|datetimes|difference|except_(?:all)?|from_self"
    "|from_statement|intersect(?:ion|_all)?|raw|select_entity_from|union(?:_all)?|values(?:_list)?"
    "|with_entities|with_only_columns|with_polymorphic"
)
_MANAGERS: Final = r"\w*objects\w*|_(?:base|default)_manager|model|query"
_RELATION: Final = r"related_name=.{0}\b|{0} = [\w.]*ManyToManyField"  # of Django
_EMPTY: Final = (ast.Constant, ast.Dict, ast.List, ast.Tuple)  # where a way ends with no query


class _Step(NamedTuple):
    """A value, and the `calls` through which it was followed into its function."""

    node: ast.AST
    calls: tuple[ast.Call, ...] = ()


class Ways(NamedTuple):
    """`starts` has a node for each different thing that is selected. `calls` are on the ways."""

    starts: list[ast.AST]
    calls: list[ast.Call]


def follow_back(program: Program, queries: list[ast.AST]) -> Ways:
    """`author.books` is taken to select what `Book.objects` does. Raises UnfollowedError."""
    steps = dict(list_reachable(map(_Step, queries), _Follower(program).list_earlier))
    ends = (step.node for step, has_earlier in steps.items() if not has_earlier)
    starts = {_name_start(one): one for one in ends if not isinstance(one, _EMPTY)}
    calls = [step.node for step in steps if isinstance(step.node, ast.Call)]
    managers = {f"{name.lower()}{end}" for name in starts for end in ("s", "es", "_set")}
    return Ways([one for one in starts.values() if name_node(one) not in managers], calls)


def _name_start(node: ast.AST) -> str:
    """A class has one name, however it is imported."""
    name = "" if isinstance(node, ast.Call) else name_node(node)
    return name if name[:1].isupper() else ast.unparse(node)


class _Follower(NamedTuple):
    """One that `is_probing` only finds out whether a value is a query, and is content with less."""

    program: Program
    is_probing: bool = False

    def list_earlier(self, step: _Step) -> Iterator[_Step]:
        """Yield the values of which this one may be made. There is none where a query begins."""
        node, calls = step
        if isinstance(node, ast.arg):
            yield from self._list_arguments(node, calls)
        elif isinstance(node, ast.Call):
            yield from self._list_results(node, calls)
        elif members := self._list_members(node, calls):
            yield from members
        else:
            yield from (
                _Step(one, calls) for one in self._list_properties(node) or _list_parts(node)
            )

    def _list_members(self, node: ast.AST, calls: tuple[ast.Call, ...]) -> list[_Step]:
        """Return the values of `self.name`. A base class may get one by `super().__init__`."""
        if not (isinstance(node, ast.Attribute) and name_node(node.value) in SELF):
            return []
        if (owner := _find_self(node, calls)) is None:
            return []
        inner = (one for one in ast.walk(owner) if isinstance(one, ast.Call))
        giving = tuple(one for one in inner if name_node(one) == "__init__")[:1]
        values = list_values(self.program, owner, node.attr)
        return [_Step(one, () if find_class(one) is owner else giving) for one in values]

    def _list_arguments(self, parameter: ast.arg, calls: tuple[ast.Call, ...]) -> Iterator[_Step]:
        """Without a call that has led here, any caller may have given it."""
        function = find_scope(parameter)
        is_unknown = not calls and (self.is_probing or parameter.arg in SELF)
        if is_unknown or not isinstance(function, FUNCTIONS):
            return
        callers = calls[-1:] or map(get_parent, self.program.list_references(function))
        default = [value for taker, value in pair_defaults(function.args) if taker is parameter]
        for call in (one for one in callers if isinstance(one, ast.Call)):
            given = [value for value, taker in pair_arguments(call, function) if taker is parameter]
            yield from (_Step(value, calls[:-1]) for value in given or default)

    def _list_results(self, call: ast.Call, calls: tuple[ast.Call, ...]) -> Iterator[_Step]:
        name, receiver = name_node(call), getattr(call.func, "value", None)
        is_on_query = receiver and name_node(receiver) not in SELF
        is_of_orm = is_on_query and re.fullmatch(f"{_CHANGING}|{_KEEPING}", name)
        if not is_of_orm and (returned := _list_returns(self.program.list_definitions(call.func))):
            outer = calls[: calls.index(call)] if call in calls else calls  # it may call itself
            yield from (_Step(one, (*outer, call)) for one in returned)
        elif (
            name == "get_queryset" and not is_on_query and (own := self._list_selected(call, calls))
        ):
            yield from own
        elif name == "super" and isinstance(function := find_scope(call), FUNCTIONS):
            yield from (_Step(one, calls) for one in function.args.args[:1])
        elif name in ("query", "select"):
            yield from (_Step(one, calls) for one in call.args if _selects_one_class(call))
        elif re.fullmatch(_CHANGING, name):
            return
        elif receiver and re.fullmatch(_KEEPING, name):
            yield _Step(receiver, calls)
        else:
            yield from self._list_inputs(call, calls)

    def _list_selected(self, call: ast.Call, calls: tuple[ast.Call, ...]) -> list[_Step]:
        view = _find_self(call, calls)
        return [*map(_Step, list_selections(self.program, view))] if view else []

    def _list_inputs(self, call: ast.Call, calls: tuple[ast.Call, ...]) -> list[_Step]:
        """A library's function is taken to keep what its query selects."""
        values = getattr(call.func, "value", None), *call.args, *(k.value for k in call.keywords)
        inputs = [_Step(one, calls) for one in values if one]
        if self.is_probing:
            return inputs
        if is_variable(call.func):
            raise UnfollowedError
        return [*filter(self._is_query, inputs)]

    def _is_query(self, value: _Step) -> bool:
        steps = list_reachable([value], self._replace(is_probing=True).list_earlier)
        return any(re.fullmatch(f"{_BUILDING}|objects", name_node(one.node)) for one, _ in steps)

    def _list_properties(self, node: ast.AST) -> list[ast.AST]:
        if not isinstance(node, ast.Attribute) or _is_manager(node):
            return []
        if self.program.mentions(_RELATION.format(node.attr)):
            return []
        found = self.program.list_definitions(node)
        return _list_returns([one for one in found if one.decorator_list])


def _list_parts(node: ast.AST) -> list[ast.AST]:
    match node:
        case ast.Name():
            return [one for binding in list_bindings(node) for one in list_assigned(binding)]
        case ast.Attribute():
            return [node.value] if _is_manager(node) else []
        case ast.Await() | ast.NamedExpr() | ast.Starred() | ast.Subscript():
            return [node.value]
        case ast.IfExp():
            return [node.body, node.orelse]
        case ast.BinOp():  # Django's `|` and `&` need the same model on both sides
            return [node.left]
        case ast.BoolOp(values=all_) | ast.Dict(values=all_):
            return [*all_]
        case ast.List(elts=all_) | ast.Tuple(elts=all_):
            return [*all_]
    return []


def _find_self(node: ast.AST, calls: tuple[ast.Call, ...]) -> ast.ClassDef | None:
    """Return the class of `self` there, which is a subclass if that has called the method."""
    for call in reversed(calls):
        if name_node(getattr(call.func, "value", call)) not in SELF:
            break
        node = call
    return find_class(node)


def _list_returns(functions: list[Function]) -> list[ast.AST]:
    return [
        node.value
        for function in functions
        for node in ast.walk(function)
        if isinstance(node, ast.Return | ast.Yield) and node.value and find_scope(node) is function
    ]


def _is_manager(node: ast.Attribute) -> bool:
    return bool(re.fullmatch(_MANAGERS, node.attr)) or name_node(node.value)[:1].isupper()


def _selects_one_class(call: ast.Call) -> bool:
    return len(call.args) == 1 and not name_node(getattr(call.args[0], "value", call))[:1].isupper()

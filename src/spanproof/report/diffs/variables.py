"""Which assignments can give a variable its value where it is read, and the reverse.

These are the reaching definitions of a compiler, read off the syntax tree. In doubt, one reaches.
"""

from __future__ import annotations

import ast
import sys
from typing import Final, cast

from spanproof.report.diffs.modules import (
    FUNCTIONS,
    find_module,
    get_parent,
    list_around,
    name_node,
)

COMPREHENSIONS: Final = (ast.DictComp, ast.GeneratorExp, ast.ListComp, ast.SetComp)
_SCOPES: Final = (*FUNCTIONS, *COMPREHENSIONS, ast.Lambda, ast.ClassDef, ast.Module)
_LOOPS: Final = (ast.AsyncFor, ast.For, ast.While)


def list_bindings(read: ast.Name) -> list[ast.AST]:
    """Return the assigned names, parameters, imports and definitions whose value it may have."""
    if "bindings" not in vars(read):
        vars(read)["bindings"] = _find_bindings(read)
    return cast("list[ast.AST]", vars(read)["bindings"])


def _find_bindings(read: ast.Name) -> list[ast.AST]:
    own_scope = find_scope(read)
    for scope in (one for one in list_around(read) if isinstance(one, _SCOPES)):
        is_visible = scope is own_scope or not isinstance(scope, ast.ClassDef)
        own = _list_named(read.id, scope) if is_visible else []
        found = [one for one in own if _is_binding(one) and find_scope(one) is scope]
        if isinstance(scope, COMPREHENSIONS) and _is_within(read, scope.generators[0].iter):
            continue  # that is evaluated outside
        if found and not _runs_later(read, scope):
            return [one for one in found if _reaches(one, read, found)]
        if found:
            return found
    return []


def list_reads(binding: ast.Name | ast.arg) -> list[ast.Name]:
    """Return the names in its module that may have its value."""
    name, scope = binding.id if isinstance(binding, ast.Name) else binding.arg, find_scope(binding)
    return [
        one
        for one in _list_named(name, scope)
        if isinstance(one, ast.Name) and isinstance(one.ctx, ast.Load)
        if binding in list_bindings(one)
    ]


def list_assigned(binding: ast.AST) -> list[ast.AST]:
    """Return its value, or the collection of which it is a part. A parameter stands for itself."""
    if not isinstance(binding, ast.Name | ast.Attribute):
        return [binding] if isinstance(binding, ast.arg) else []
    for node in list_around(binding):
        match node:
            case ast.Assign(value=value) | ast.AnnAssign(value=value) | ast.NamedExpr(value=value):
                return [value] if value else []
            case ast.For() | ast.AsyncFor() | ast.comprehension():
                return [node.iter]
            case ast.withitem():
                return [node.context_expr]
    return []


def list_targets(value: ast.AST) -> list[ast.AST]:
    """Return all to which it, or a part of it, is assigned. That is the reverse of the above."""
    targets: list[ast.AST] = []
    match parent := get_parent(value):
        case ast.Assign():
            targets += parent.targets
        case ast.AnnAssign() | ast.AugAssign() | ast.NamedExpr():
            targets.append(parent.target)
        case ast.For() | ast.AsyncFor() | ast.comprehension() if value is parent.iter:
            targets.append(parent.target)
        case ast.withitem(optional_vars=ast.expr() as target):
            targets.append(target)
        case ast.arg():  # as in `Annotated[Book, Depends(find_book)]`
            targets.append(parent)
        case ast.arguments():
            targets += (taker for taker, default in pair_defaults(parent) if default is value)
    if name_node(value) in ("enumerate", "items") and isinstance(value, ast.Call):
        targets = [getattr(one, "elts", [one])[-1] for one in targets]  # without the key
    for one in targets:
        targets += [one.value] if isinstance(one, ast.Starred) else getattr(one, "elts", ())
    return targets


def pair_defaults(own: ast.arguments) -> list[tuple[ast.arg, ast.expr]]:
    takers = [*own.posonlyargs, *own.args, *own.kwonlyargs][::-1]
    pairs = zip(takers, [*own.defaults, *own.kw_defaults][::-1], strict=False)
    return [(taker, default) for taker, default in pairs if default]


def can_follow(earlier: ast.AST, later: ast.AST) -> bool:
    """Whether one call of their function may evaluate both in this order, outside any loop."""
    end = vars(earlier)["end_lineno"], vars(earlier)["end_col_offset"]
    is_before = end <= (vars(later)["lineno"], vars(later)["col_offset"])
    return is_before and not _turns_off(earlier, [*list_around(later)])


def find_scope(node: ast.AST) -> ast.AST:
    """An assignment expression binds its name outside a comprehension."""
    parent = get_parent(node)
    skipped = COMPREHENSIONS if isinstance(parent, ast.NamedExpr) and parent.target is node else ()
    around = list_around(parent)
    return next(one for one in around if isinstance(one, _SCOPES) and not isinstance(one, skipped))


def _list_named(name: str, scope: ast.AST) -> list[ast.AST]:
    """Return the nodes with that name in its lines."""
    first, last = getattr(scope, "lineno", 0), getattr(scope, "end_lineno", sys.maxsize)
    return [one for one in find_module(scope).names[name] if first <= vars(one)["lineno"] <= last]


def _is_binding(node: ast.AST) -> bool:
    if isinstance(node, ast.Name):
        is_declared = getattr(get_parent(node), "value", node) is None  # as in `rows: list`
        return isinstance(node.ctx, ast.Store) and not is_declared
    return not isinstance(node, ast.Attribute)


def _is_within(node: ast.AST, outer: ast.AST) -> bool:
    return outer in list_around(node)


def _runs_later(read: ast.Name, scope: ast.AST) -> bool:
    """Whether the order of the lines says nothing, as in a function within that scope."""
    inner = (one for one in list_around(read) if isinstance(one, (*FUNCTIONS, ast.Lambda)))
    function = next(inner, scope)
    return isinstance(scope, COMPREHENSIONS) or not _is_within(scope, function)


def _reaches(binding: ast.AST, read: ast.Name, all_bindings: list[ast.AST]) -> bool:
    way = [*list_around(read)]
    sure = [one for one in all_bindings if _precedes(one, read) and _always_binds(one, way)]
    last = max(sure, key=_find_end, default=None)
    loops = (one for one in list_around(binding) if isinstance(one, _LOOPS) and one in way)
    if any(last is None or not _is_within(last, loop) for loop in loops):
        return True  # in a later round
    is_replaced = last is not None and _find_end(binding) < _find_end(last)
    return _precedes(binding, read) and not is_replaced and not _turns_off(binding, way)


def _find_end(binding: ast.AST) -> tuple[int, int]:
    """Return the place at which it takes effect: that of an assignment is after its value."""
    statement = next(one for one in list_around(binding) if isinstance(one, ast.stmt))
    is_target = isinstance(statement, ast.Assign | ast.AnnAssign | ast.AugAssign)
    node = (
        statement if is_target and not isinstance(get_parent(binding), ast.NamedExpr) else binding
    )
    return vars(node)["end_lineno"], vars(node)["end_col_offset"]


def _precedes(binding: ast.AST, read: ast.Name) -> bool:
    is_expression = isinstance(get_parent(binding), ast.NamedExpr)  # `a if (a := b) else c`
    return is_expression or _find_end(binding) <= (read.lineno, read.col_offset)


def _always_binds(binding: ast.AST, way: list[ast.AST]) -> bool:
    """Whether it has run before any statement of this way, which leads to a later line."""
    statement = next(one for one in list_around(binding) if isinstance(one, ast.stmt))
    if isinstance(get_parent(binding), ast.NamedExpr):
        return False
    if isinstance(statement, ast.For | ast.AsyncFor):
        return any(one in way for one in statement.body)
    is_plain = isinstance(statement, ast.Assign | ast.AnnAssign)  # `+=` keeps what it had
    return is_plain and any(one in way for one in _find_block(statement))


def _turns_off(binding: ast.AST, way: list[ast.AST]) -> bool:
    """Whether it is in a branch that returns, or in another branch of the same `if`."""
    for node in (one for one in list_around(binding) if isinstance(one, ast.stmt)):
        block, parent = _find_block(node), get_parent(node)
        if any(one in way for one in block):
            return False
        if isinstance(parent, ast.If) and (parent in way or isinstance(block[-1], ast.Return)):
            return True
    return False


def _find_block(statement: ast.stmt) -> list[ast.stmt]:
    fields = ast.iter_fields(get_parent(statement))
    return next(own for _name, own in fields if isinstance(own, list) and statement in own)

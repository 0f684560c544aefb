"""Compiles a module with a hook around each operand that might be a watched container.

    stock[key] += 1         hooks.index(stock, True)[key] += 1
    for key in stock: …     for key in hooks.iterate(stock): …
    json.dumps(stock)       json.dumps(hooks.give(stock, json, ("dumps",)))

Every expression keeps its position and its turn, and only plain names are evaluated twice. `hooks`
is a constant of the code, so no namespace has it.
"""

from __future__ import annotations

import ast
from collections.abc import Collection
from types import CodeType
from typing import Any, Final

from spanproof.runtime.items.callees import LAMBDA
from spanproof.runtime.items.hooks import Hooks
from spanproof.runtime.items.values import mangle
from spanproof.runtime.memory import returning_lines

GLOBALS: Final = "__spanproof_globals__"
_HOOKS: Final = "\0the hooks of spanproof"  # replaced after compiling
_REFERENCES: Final = (
    *(ast.Name, ast.Attribute, ast.Subscript, ast.Call, ast.Await, ast.NamedExpr),
    *(ast.IfExp, ast.BoolOp, ast.Yield, ast.YieldFrom, ast.Tuple),
)
_DISPLAYS: Final = (ast.List, ast.Dict, ast.Set, ast.ListComp, ast.DictComp, ast.SetComp)
_ACTIONS: Final = (ast.Call, ast.Await, ast.Assign, ast.AugAssign, ast.AnnAssign, ast.Delete)
# Annotations may be kept as text, and patterns allow no calls.
_UNTOUCHED: Final = ("annotation", "returns", "pattern", "type_params")
_COMPILERS: Final = ("jit", "vectorize", "cfunc")  # decorators that translate the bytecode
_CONSTRUCTORS: Final = ("list", "dict", "set", "sorted", "copy", "split", "loads")
_TARGET_AT: Final = {
    "map": 0,
    "filter": 0,
    "submit": 0,
    "to_thread": 0,
    "partial": 0,
    "run_in_executor": 1,
    "Timer": 1,
}
_OPERANDS: Final[dict[type, tuple[Any, ...]]] = {  # the field, its hook, and further arguments
    ast.For: ("iter", "iterate"),
    ast.comprehension: ("iter", "iterate"),
    ast.YieldFrom: ("value", "iterate"),
    ast.Starred: ("value", "unpack"),
    ast.FormattedValue: ("value", "read", True),
    ast.Match: ("subject", "read", True),
    ast.Return: ("value", "leave"),
    ast.Yield: ("value", "leave"),
    ast.Lambda: ("body", "leave"),
}


def compile_watched(tree: ast.Module, path: str, hooks: Hooks) -> CodeType:
    """Compile the tree, which is changed. Raises SyntaxError as `compile` does."""
    attributes = {name for names in hooks.classes.wanted.values() for name in names}
    # Children come before their parents. A loop, unlike recursion, copes with any depth.
    nodes: list[Any] = [tree]
    for node in nodes:
        nodes += _list_children(node)
    returning_lines.update((path, line) for line in _list_returning_lines(nodes))
    _mangle_attributes(nodes)
    rewriter = _Rewriter(nodes, attributes)
    for node in reversed(nodes):
        rewriter.rewrite(node)
    code = _bind(compile(tree, path, "exec", dont_inherit=True), hooks)
    hooks.watchlist.files.add(path)
    return code


def _list_children(node: ast.AST) -> list[ast.AST]:
    for decorator in getattr(node, "decorator_list", ()):
        if _last_name(getattr(decorator, "func", decorator)).endswith(_COMPILERS):
            return []
    fields = (value for name, value in ast.iter_fields(node) if name not in _UNTOUCHED)
    values = (one for value in fields for one in (value if isinstance(value, list) else [value]))
    return [one for one in values if isinstance(one, ast.AST) and not _is_global(one)]


def _list_returning_lines(nodes: list[Any]) -> set[int]:
    """Those of `return shared` and `return cache[key]`, which call and assign nothing."""
    returns = {node.value.lineno for node in nodes if isinstance(node, ast.Return) and node.value}
    return returns - {node.lineno for node in nodes if isinstance(node, _ACTIONS)}


def _mangle_attributes(nodes: list[Any]) -> None:
    """Hooks get names as strings, which the compiler does not mangle. Inner classes come first."""
    rewritten = set(nodes)
    for cls in (node for node in reversed(nodes) if isinstance(node, ast.ClassDef)):
        for node in (part for statement in cls.body for part in ast.walk(statement)):
            if isinstance(node, ast.Attribute) and node in rewritten:
                node.attr = mangle(cls.name, node.attr)


def _bind(code: CodeType, hooks: Hooks) -> CodeType:
    def replace(value: object) -> object:
        if isinstance(value, CodeType):
            return _bind(value, hooks)
        return hooks if isinstance(value, str) and value == _HOOKS else value

    return code.replace(co_consts=tuple(map(replace, code.co_consts)))


def _last_name(node: ast.AST) -> str:
    return str(getattr(node, "attr", getattr(node, "id", "")))


def _is_global(node: ast.AST) -> bool:
    """Return whether `variables.asking` has put it in place of a name."""
    return isinstance(node, ast.Subscript) and _last_name(node.value) == GLOBALS


def _split_chain(node: Any) -> list[Any]:
    """Split `a.b.c` into `a` and ("b", "c"). A root that cannot be evaluated twice becomes None."""
    path: tuple[str, ...] = ()
    while isinstance(node, ast.Attribute):
        node, path = node.value, (node.attr, *path)
    if isinstance(node, ast.Lambda):
        return [LAMBDA, path]
    if _is_global(node):
        return [ast.Name(node.slice.value, ast.Load()), path]
    if isinstance(node, ast.Name):
        return [ast.Name(node.id, ast.Load()), path]
    return [node.value if isinstance(node, ast.Constant) else None, path]


def _split_callee(call: ast.Call) -> list[Any]:
    """Split the callee, and the function to which it may forward its arguments."""
    targets = [keyword.value for keyword in call.keywords if keyword.arg in ("target", "key")]
    targets += call.args[_TARGET_AT.get(_last_name(call.func), len(call.args)) :]
    return _split_chain(call.func) + (_split_chain(targets[0]) if targets else [])


def _place(new: Any, at: Any) -> Any:
    new.lineno = new.end_lineno = at.lineno
    new.col_offset = new.end_col_offset = at.col_offset
    return new


def _name_hook(hook: str, at: ast.AST) -> Any:
    return _place(ast.Attribute(_place(ast.Constant(_HOOKS), at), hook, ast.Load()), at)


def _call(hook: str, node: Any, *more: Any) -> Any:
    rest = [_place(one if isinstance(one, ast.AST) else ast.Constant(one), node) for one in more]
    return ast.copy_location(ast.Call(_name_hook(hook, node), [node, *rest], []), node)


def _is_loaded(node: Any) -> bool:
    return not isinstance(getattr(node, "ctx", None), ast.Store | ast.Del)


def _wrap(hook: str, node: Any, *more: Any) -> Any:
    """Pass the expression through a hook, unless it cannot be or contain a watched container."""
    can_hold = isinstance(node, _REFERENCES) or (
        isinstance(node, _DISPLAYS) and hook in ("give", "leave", "read")
    )
    return _call(hook, node, *more) if can_hold and _is_loaded(node) else node


def _wrap_test(node: Any) -> Any:
    """A hook around a whole `a or b` would make Python call `a.__bool__` twice."""
    if isinstance(node, ast.BoolOp):
        node.values[-1] = _wrap_test(node.values[-1])
    elif isinstance(node, ast.IfExp):
        node.body, node.orelse = _wrap_test(node.body), _wrap_test(node.orelse)
    elif not isinstance(node, ast.Tuple):
        return _wrap("test", node)
    return node


class _Rewriter(ast.NodeVisitor):
    """Each method wraps the operands of one node, in place."""

    def __init__(self, nodes: list[Any], attributes: Collection[str]) -> None:
        self._attributes = attributes
        calls = [node for node in nodes if isinstance(node, ast.Call)]
        self._called = {call.func for call in calls}
        self._callees = {call: _split_callee(call) for call in calls}
        self._targets = {n: _split_chain(n.target) for n in nodes if isinstance(n, ast.AugAssign)}
        self._owners = {
            node: _split_chain(node.targets[0].value)
            for node in nodes
            if isinstance(node, ast.Assign) and isinstance(node.targets[0], ast.Attribute)
        }

    def rewrite(self, node: Any) -> None:
        if type(node) in _OPERANDS:
            field, hook, *more = _OPERANDS[type(node)]
            setattr(node, field, _wrap(hook, getattr(node, field), *more))
        for field in ("test", "guard"):
            if hasattr(node, field):
                setattr(node, field, _wrap_test(getattr(node, field)))
        if isinstance(getattr(node, "body", None), list):
            node.body = [one for statement in node.body for one in _follow_import(statement)]
        self.visit(node)

    def generic_visit(self, node: ast.AST) -> None:
        """The caller walks the tree."""

    def visit_Subscript(self, node: ast.Subscript) -> None:
        node.value = _wrap("index", node.value, not _is_loaded(node))

    def visit_Attribute(self, node: ast.Attribute) -> None:
        if isinstance(node.ctx, ast.Store) and node.attr in self._attributes:
            node.value = _wrap("assign", node.value, node.attr)
        else:
            node.value = _wrap("call" if node in self._called else "refer", node.value, node.attr)

    def visit_Call(self, node: ast.Call) -> None:
        callee = self._callees[node]
        for at, argument in enumerate(node.args):
            if isinstance(argument, ast.Starred):
                argument.value = _wrap("spread", argument.value, *callee)
            else:
                node.args[at] = _wrap("give", argument, *callee)
        for keyword in node.keywords:
            if keyword.arg:
                keyword.value = _wrap("give", keyword.value, *callee)
            else:
                keyword.value = _wrap("spread", _wrap("read", keyword.value), *callee)

    def visit_Compare(self, node: ast.Compare) -> None:
        if len(node.ops) == 1 and isinstance(node.ops[0], ast.In | ast.NotIn):
            node.comparators = [_wrap("search", node.comparators[0])]
        elif not all(isinstance(op, ast.Is | ast.IsNot) for op in node.ops):
            node.left = _wrap("read", node.left, True)
            node.comparators = [_wrap("read", one, True) for one in node.comparators]

    def visit_BinOp(self, node: ast.BinOp) -> None:
        node.left = _wrap("read", node.left)
        node.right = _wrap("read", node.right, isinstance(node.op, ast.Mod))

    def visit_BoolOp(self, node: ast.BoolOp) -> None:
        node.values[:-1] = map(_wrap_test, node.values[:-1])

    def visit_UnaryOp(self, node: ast.UnaryOp) -> None:
        is_test = isinstance(node.op, ast.Not)
        node.operand = _wrap_test(node.operand) if is_test else _wrap("read", node.operand)

    def visit_comprehension(self, node: ast.comprehension) -> None:
        node.ifs = list(map(_wrap_test, node.ifs))

    def visit_Dict(self, node: ast.Dict) -> None:
        pairs = zip(node.keys, node.values, strict=True)
        node.values = [value if key else _wrap("read", value) for key, value in pairs]

    def visit_Assign(self, node: ast.Assign) -> None:
        targets = (getattr(target, "slice", target) for target in node.targets)
        maker = _last_name(node.value.func) if isinstance(node.value, ast.Call) else ""
        if isinstance(node.value, _DISPLAYS) or maker in _CONSTRUCTORS:
            node.value = _call("create", node.value)
        elif any(isinstance(target, ast.Tuple | ast.List | ast.Slice) for target in targets):
            node.value = _wrap("unpack", node.value)
        elif node in self._owners:
            node.value = _wrap("store", node.value, *self._owners[node])

    def visit_AugAssign(self, node: ast.AugAssign) -> None:
        node.value = _call("augment", node.value, *self._targets[node])

    def visit_ClassDef(self, node: ast.ClassDef) -> None:
        if node.decorator_list:
            node.decorator_list.insert(0, _name_hook("decorate", node.decorator_list[0]))


def _follow_import(statement: ast.stmt) -> list[ast.stmt]:
    if not isinstance(statement, ast.ImportFrom) or statement.module == "__future__":
        return [statement]
    call = _place(ast.Call(_name_hook("note_import", statement), [], []), statement)
    return [statement, _place(ast.Expr(call), statement)]

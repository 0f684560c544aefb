"""A loop in the source, and whether its keys can be collected before it begins."""

from __future__ import annotations

import ast
from collections import Counter
from collections.abc import Iterator
from itertools import pairwise
from typing import Final, NamedTuple

from spanproof.findings.fixes import Insertion
from spanproof.report.diffs.modules import Module, get_last_line, name_node

_COMPREHENSIONS: Final = (ast.ListComp, ast.SetComp, ast.DictComp)
_LEAVING: Final = (ast.Break, ast.Continue, ast.Raise, ast.Return, ast.Yield, ast.YieldFrom)
_STRAIGHT: Final = (  # these always evaluate all their parts
    ast.AnnAssign, ast.Assign, ast.Attribute, ast.AugAssign, ast.Await, ast.BinOp, ast.Call,
    ast.Dict, ast.Expr, ast.FormattedValue, ast.JoinedStr, ast.List, ast.NamedExpr, ast.Set,
    ast.Subscript, ast.Tuple, ast.UnaryOp, ast.keyword, *_COMPREHENSIONS,
)  # fmt: skip
_COLLECTING: Final = ("all", "fetchall", "list", "range", "set", "sorted", "tuple")
_ITERATING: Final = (
    "enumerate", "execute", "items", "keys", "reversed", "scalars", "unique", "values", "zip",
)  # fmt: skip


class Loop(NamedTuple):
    """A `for` or a comprehension, which is the whole value of its `statement`.

    `body` is all that runs in each round. `parents` has the parent of each node of the `function`.
    """

    function: ast.FunctionDef | ast.AsyncFunctionDef
    statement: ast.stmt
    target: ast.expr
    items: ast.expr
    body: list[ast.AST]
    parents: dict[ast.AST, ast.AST]

    def walk(self) -> Iterator[ast.AST]:
        return (node for part in self.body for node in ast.walk(part))

    def count_bindings(self) -> Counter[str]:
        """Return how often each name is assigned in a round, by the loop itself too."""
        nodes = (*ast.walk(self.target), *self.walk())
        names = (one for one in nodes if isinstance(one, ast.Name))
        return Counter(one.id for one in names if not isinstance(one.ctx, ast.Load))


def find_loop(module: Module, line: int) -> Loop | None:
    """Return the only loop that begins at this line, or whose comprehension has it."""
    if not (around := module.list_functions_at(line)):
        return None
    function = around[-1]
    parents = {child: one for one in ast.walk(function) for child in ast.iter_child_nodes(one)}
    loops = []
    for node, parent in parents.items():
        if isinstance(node, ast.For) and node.lineno <= line <= get_last_line(node.iter):
            loops.append(Loop(function, node, node.target, node.iter, [*node.body], parents))
        elif (
            isinstance(node, _COMPREHENSIONS)
            and isinstance(parent, ast.Assign | ast.AnnAssign | ast.Return)
            and node.lineno <= line <= get_last_line(node)
            and not (node.generators[1:] or node.generators[0].ifs or node.generators[0].is_async)
        ):
            (own,) = node.generators
            body = [one for one in ast.iter_child_nodes(node) if one is not own]
            loops.append(Loop(function, parent, own.target, own.iter, body, parents))
    return loops[0] if len(loops) == 1 and has_own_lines(module, loops[0].statement) else None


def has_own_lines(module: Module, statement: ast.stmt) -> bool:
    rest = module.lines[get_last_line(statement) - 1].encode()[statement.end_col_offset :]
    is_first = statement.col_offset == len(module.find_indent(statement.lineno))
    return is_first and rest.strip()[:1] in (b"", b"#")


def can_collect(loop: Loop, key: ast.expr, use: ast.expr) -> bool:
    """Whether the key of each item can be read before the loop, and is the one that `use` gets.

    A condition on the way there may protect the key from raising, unless it only tests that key.
    """
    item, *attributes = ast.unparse(key).split(".")
    if item not in list_names(loop.target) or not all(map(str.isidentifier, attributes)):
        return False
    stored = (
        one.attr
        for one in loop.walk()
        if isinstance(one, ast.Attribute) and not isinstance(one.ctx, ast.Load)
    )
    if loop.count_bindings()[item] > 1 or not set(attributes).isdisjoint(stored):
        return False
    way: list[ast.AST] = [use]
    while way[-1] not in loop.body:
        way.append(loop.parents[way[-1]])
    earlier = (one for one in loop.walk() if isinstance(one, _LEAVING) and one.lineno < use.lineno)
    return all(_always_runs(*pair, key) for pair in pairwise(way)) and all(
        isinstance(one, ast.Continue) and _tests_only(loop.parents[one], key) for one in earlier
    )


def list_names(node: ast.AST) -> set[str]:
    return {one.id for one in ast.walk(node) if isinstance(one, ast.Name)}


def _always_runs(inner: ast.AST, outer: ast.AST, key: ast.expr) -> bool:
    if isinstance(outer, ast.If | ast.IfExp):
        return inner is outer.test or _tests_only(outer, key)
    if isinstance(outer, ast.BoolOp | ast.Compare):
        return inner is (outer.values[0] if isinstance(outer, ast.BoolOp) else outer.left)
    if isinstance(outer, ast.For):
        return inner is outer.iter
    return isinstance(outer, _STRAIGHT) and not isinstance(outer, _COMPREHENSIONS)


def _tests_only(branch: ast.AST, key: ast.expr) -> bool:
    name = ast.unparse(key)
    tests = name, f"not {name}", f"{name} is None", f"{name} is not None"
    return isinstance(branch, ast.If | ast.IfExp) and ast.unparse(branch.test) in tests


def put_before(module: Module, loop: Loop, lines: list[str], name: str) -> list[Insertion]:
    """Return the insertions of these lines above the loop. They read its items by this name."""
    start, items = loop.statement.lineno, loop.items
    indent = module.find_indent(start)
    if name != ast.unparse(items):  # it may be an iterator, or a query
        code = read_code(module, items)
        lines = [f"{name} = {code if _is_collection(items) else f'list({code})'}", *lines]
    # The lines have the program's own code, whose quotes must stay as they are.
    ending = "\r\n" if module.lines[start - 1].endswith("\r\n") else "\n"
    above = Insertion(start, "", "".join(f"{indent}{line}{ending}" for line in lines))
    return [above] if name == ast.unparse(items) else [above, *replace_node(module, items, name)]


def name_items(loop: Loop) -> str:
    """Return the name under which the loop's items can be read twice, or "" if that is unsafe."""
    items, code = loop.items, ast.unparse(loop.items)
    if any(isinstance(one, ast.expr) and ast.unparse(one) == code for one in loop.walk()):
        return ""  # it may grow meanwhile
    if isinstance(items, ast.Name) and _holds_collection(loop, items.id):
        return items.id
    call = items.value if isinstance(items, ast.Await) else items
    if isinstance(call, ast.Call) and name_node(call) not in (*_COLLECTING, *_ITERATING):
        return ""  # a generator may do more than give items
    leaves = any(isinstance(one, ast.Break | ast.Return) for one in loop.walk())
    if leaves and not _is_collection(items):
        return ""  # an iterator may be endless, or be read on afterwards
    return choose_name(loop, f"{getattr(loop.target, 'id', 'item')}_list")


def _is_collection(node: ast.AST | None) -> bool:
    if isinstance(node, ast.Call):
        return name_node(node) in _COLLECTING
    return isinstance(node, (ast.List, ast.Set, ast.Tuple, *_COMPREHENSIONS))


def _holds_collection(loop: Loop, name: str) -> bool:
    """Whether each assignment to it in the function, or its annotation, shows that."""
    sources = []
    for node, parent in loop.parents.items():
        if isinstance(node, ast.arg) and node.arg == name:
            kind = name_node(getattr(node.annotation, "value", node.annotation) or node).lower()
            sources.append(kind in ("list", "sequence", "set", "tuple"))
        elif isinstance(node, ast.Name) and node.id == name and isinstance(node.ctx, ast.Store):
            is_assigned = isinstance(parent, ast.Assign | ast.AnnAssign)
            sources.append(is_assigned and _is_collection(getattr(parent, "value", None)))
    return bool(sources) and all(sources)


def choose_name(loop: Loop, name: str) -> str:
    """Return one like it that the function does not use."""
    taken = list_names(loop.function) | {getattr(node, "arg", "") for node in loop.parents}
    while name in taken:
        name += "_"
    return name


def read_code(module: Module, node: ast.expr) -> str:
    """As it is written, or in one line if it has several."""
    if node.lineno != node.end_lineno:
        return ast.unparse(node)
    return module.lines[node.lineno - 1].encode()[node.col_offset : node.end_col_offset].decode()


def replace_node(module: Module, node: ast.expr, text: str) -> list[Insertion]:
    insertions = []
    for line in range(node.lineno, get_last_line(node) + 1):
        data = module.lines[line - 1].encode()
        start, new = (node.col_offset, text) if line == node.lineno else (0, "")
        end = node.end_col_offset if line == node.end_lineno else None
        insertions.append(Insertion(line, data[:start].decode(), new, data[start:end].decode()))
    return insertions


def remove_statement(module: Module, statement: ast.stmt) -> list[Insertion]:
    lines = range(statement.lineno, get_last_line(statement) + 1)
    return [Insertion(line, "", "", module.lines[line - 1]) for line in lines]

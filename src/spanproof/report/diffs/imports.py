"""How a file can name the classes and functions that an edit needs.

An import of a further module of the application could close a cycle, so it goes into the function.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from spanproof.findings.fixes import Insertion
from spanproof.report.diffs.modules import Module, get_last_line


class _Import(NamedTuple):
    """`from source import name as bound`. A plain `import` has no source."""

    source: str
    name: str
    bound: str
    statement: ast.stmt


class _Scope(NamedTuple):
    """The imports that hold at a line.

    body      that of the outermost function around the line, if there is one
    at_top    the imports above the line that are outside any block
    visible   those and the function's own, if their names can be used at the line
    shadowed  the names that cannot be used, since the function imports them elsewhere
    """

    body: list[ast.stmt]
    at_top: list[_Import]
    visible: list[_Import]
    shadowed: set[str]


def provide_names(
    module: Module, wanted: Sequence[tuple[str, str]], line: int
) -> tuple[dict[str, str], list[Insertion]] | None:
    """Return how to spell each name at this line and the imports to add, or None if unsure."""
    if len({name for home, name in wanted if home}) < len(wanted):
        return None
    scope = _read_scope(module, line)
    spellings, missing = {}, dict[str, list[str]]()
    for home, name in wanted:
        if not (spelling := _find_spelling(module, scope.visible, home, name)):
            spelling = f"{name}Model" if _is_taken(module, home, name) else name
            clause = name if spelling == name else f"{name} as {spelling}"
            missing.setdefault(home, []).append(clause)
        spellings[name] = spelling
    insertions = []
    for home, names in missing.items():
        if (insertion := _insert_import(module, scope, home, names)) is None:
            return None
        insertions.append(insertion)
    return spellings, insertions


def _read_scope(module: Module, line: int) -> _Scope:
    body = next((f.body for f in module.list_functions_at(line) if f.body[0].lineno <= line), [])
    at_top, local = _list_imports_above(module.tree.body, line), _list_imports_above(body, line)
    # An import further down in the function makes its name local to all of that.
    inner = _list_imports([node for statement in body for node in ast.walk(statement)])
    shadowed = {imported.bound for imported in inner} - {imported.bound for imported in local}
    visible = [imported for imported in (*at_top, *local) if imported.bound not in shadowed]
    return _Scope(body, at_top, visible, shadowed)


def _list_imports_above(block: list[ast.stmt], line: int) -> list[_Import]:
    return [imported for imported in _list_imports(block) if imported.statement.lineno < line]


def _insert_import(module: Module, scope: _Scope, home: str, names: list[str]) -> Insertion | None:
    """Return the insertion of an import, or None if it has no safe place."""
    text = f"from {home} import {', '.join(names)}"
    if scope.shadowed.isdisjoint(names) and (neighbour := _find_neighbour(scope.at_top, home)):
        return module.insert_below(get_last_line(neighbour), text)
    if not scope.body:  # only a function can put the import off
        return None
    if home == "__main__" or _is_file_of(module, home):  # it was not found at the top of this file
        return None
    first = scope.body[_is_docstring(scope.body[0]) and len(scope.body) > 1]
    start = min(node.lineno for node in (first, *getattr(first, "decorator_list", ())))
    return module.insert_above(start, text)


def _is_docstring(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)


def _list_imports(nodes: Sequence[ast.AST]) -> Iterator[_Import]:
    for node in nodes:
        if isinstance(node, ast.Import | ast.ImportFrom):
            source = getattr(node, "module", None) or ""
            yield from (_Import(source, n.name, n.asname or n.name, node) for n in node.names)


def _is_within(home: str, source: str) -> bool:
    """Whether an import's source, which may be relative, is that module or a package above it."""
    return not source or f".{source}." in f".{home}."


def _is_file_of(module: Module, home: str) -> bool:
    own = "." + module.path.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
    return own.endswith(f".{home}") or f".{home}".endswith(own)


def _find_spelling(module: Module, imports: list[_Import], home: str, name: str) -> str:
    """A schema often has the name of its model, so the source of an import must fit too."""
    if home == "__main__" or _is_file_of(module, home):
        return name * any(getattr(one, "name", "") == name for one in module.tree.body)
    for one in imports:
        if one.name == name and _is_within(home, one.source):
            return one.bound
    used = {ast.unparse(n) for n in module.names.get(name, ()) if isinstance(n, ast.Attribute)}
    for one in imports:
        whole, spelling = f"{one.source}.{one.name}".strip("."), f"{one.bound}.{name}"
        if f".{home}".endswith(f".{whole}") or (_is_within(home, whole) and spelling in used):
            return spelling
    return ""


def _is_taken(module: Module, home: str, name: str) -> bool:
    """Whether the name may mean something else. An import for type checkers means the same."""
    if sources := [one.source for one in _list_imports(module.imports) if one.bound == name]:
        return not all(_is_within(home, source) for source in sources)
    return name in module.identifiers


def _find_neighbour(imports: list[_Import], home: str) -> ast.stmt | None:
    """Return the import at the top of the file below which one of this module is safe."""
    if home in ("sqlalchemy", "sqlalchemy.orm"):
        near = [one for one in imports if "sqlalchemy" in (one.source or one.name)] or imports
    else:
        near = [one for one in imports if one.source == home]
    return near[-1].statement if near else None

"""How a file can name the classes and functions that an edit needs.

An import of a further module of the application could close a cycle, so it goes into the function.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from spanproof.findings.fixes import Insertion
from spanproof.report.diffs.modules import Module


class _Import(NamedTuple):
    """`from source import name as bound`. A plain `import` has no source."""

    source: str
    name: str
    bound: str
    statement: ast.stmt


def provide_names(
    module: Module, wanted: Sequence[tuple[str, str]], line: int
) -> tuple[dict[str, str], list[Insertion]] | None:
    """Return how to spell each name at this line and the imports to add, or None if unsure."""
    if len({name for home, name in wanted if home}) < len(wanted):
        return None
    nodes = [*ast.walk(module.tree)]
    functions = (n for n in nodes if isinstance(n, ast.FunctionDef | ast.AsyncFunctionDef))
    body = next((f.body for f in functions if f.body[0].lineno <= line <= (f.end_lineno or 0)), [])
    at_top = [one for one in _list_imports(module.tree.body) if one.statement.lineno < line]
    visible = [*at_top, *(one for one in _list_imports(body) if one.statement.lineno < line)]
    # An import further down in the function makes its name local to all of that.
    inner = _list_imports([node for statement in body for node in ast.walk(statement)])
    shadowed = {one.bound for one in inner} - {one.bound for one in visible[len(at_top) :]}
    visible = [one for one in visible if one.bound not in shadowed]
    spellings, missing = {}, dict[str, list[str]]()
    for home, name in wanted:
        if not (spelling := _find_spelling(module, visible, home, name)):
            spelling = f"{name}Model" if _is_taken(nodes, home, name) else name
            missing.setdefault(home, []).append(name + f" as {spelling}" * (spelling != name))
        spellings[name] = spelling
    insertions = []
    for home, names in missing.items():
        text = f"from {home} import {', '.join(names)}"
        if shadowed.isdisjoint(names) and (neighbour := _find_neighbour(at_top, home)):
            insertions.append(module.insert_below(neighbour.end_lineno or 1, text))
        elif body and home != "__main__" and not _is_file_of(module, home):
            first = body[_is_docstring(body[0]) and len(body) > 1]
            start = min(one.lineno for one in (first, *getattr(first, "decorator_list", ())))
            insertions.append(module.insert_above(start, text))
        else:
            return None
    return spellings, insertions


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
    used = {ast.unparse(n) for n in ast.walk(module.tree) if getattr(n, "attr", "") == name}
    for one in imports:
        whole, spelling = f"{one.source}.{one.name}".strip("."), f"{one.bound}.{name}"
        if f".{home}".endswith(f".{whole}") or (_is_within(home, whole) and spelling in used):
            return spelling
    return ""


def _is_taken(nodes: list[ast.AST], home: str, name: str) -> bool:
    """Whether the name may mean something else. An import for type checkers means the same."""
    if sources := [one.source for one in _list_imports(nodes) if one.bound == name]:
        return not all(_is_within(home, source) for source in sources)
    return any(name in (getattr(node, "id", ""), getattr(node, "name", "")) for node in nodes)


def _find_neighbour(imports: list[_Import], home: str) -> ast.stmt | None:
    """Return the import at the top of the file below which one of this module is safe."""
    if home == "sqlalchemy.orm":
        near = [one for one in imports if "sqlalchemy" in (one.source or one.name)] or imports
    else:
        near = [one for one in imports if one.source == home]
    return near[-1].statement if near else None

"""The functions and classes around a line of source."""

from __future__ import annotations

import ast
import linecache
from functools import lru_cache

_Function = ast.FunctionDef | ast.AsyncFunctionDef
_Scope = _Function | ast.ClassDef


def read_function(path: str, line: int) -> list[ast.AST]:
    """Return all nodes of the innermost function around that line."""
    functions = list_functions(path, line)
    return [*ast.walk(functions[-1])] if functions else []


def list_functions(path: str, line: int) -> list[_Function]:
    """Return the functions around that line, the innermost last."""
    return [node for node in _list_scopes(path, line) if not isinstance(node, ast.ClassDef)]


def list_classes(path: str, line: int) -> list[str]:
    """Return the names of the classes around that line, the innermost last."""
    return [node.name for node in _list_scopes(path, line) if isinstance(node, ast.ClassDef)]


def _list_scopes(path: str, line: int) -> list[_Scope]:
    linecache.checkcache(path)
    scopes = _parse_scopes("".join(linecache.getlines(path)))
    return [node for node in scopes if node.lineno <= line <= (node.end_lineno or 0)]


@lru_cache(8)
def _parse_scopes(source: str) -> list[_Scope]:
    """Return them by depth. A file of a large application takes a tenth of a second."""
    try:
        return [node for node in ast.walk(ast.parse(source)) if isinstance(node, _Scope)]
    except (SyntaxError, ValueError):
        return []

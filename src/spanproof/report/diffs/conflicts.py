"""Calls near an edit that would raise an error with it, perhaps in a branch that has not run.

Django refuses to join a deferred key or one part of a union, to stream a prefetch without a chunk
size, and a `Prefetch` of a relation that is prefetched already; after a join, it ignores that.
SQLAlchemy refuses two loaders for one relationship.
"""

from __future__ import annotations

import ast
import re
from typing import Final

from spanproof.findings.fixes import Call, Edit
from spanproof.report.diffs.modules import Module, get_last_line, name_node

_WITHOUT_JOINS: Final = (
    "defer",
    "difference",
    "intersection",
    "only",
    "select_for_update",
    "union",
)
_OTHER_LOADER: Final = r"contains_eager|(?:immediate|joined|lazy|no|raise|subquery)load"


def has_conflict(module: Module, edit: Edit, line: int) -> bool:
    """The query of a class or its `get_queryset` reaches all methods; any other, its function."""
    kinds = ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef
    scopes = [
        node
        for node in ast.walk(module.tree)
        if isinstance(node, kinds)
        and node.name != "get_queryset"
        and node.lineno <= line <= get_last_line(node)
    ]
    others = (n for n in ast.walk(scopes[-1] if scopes else module.tree) if isinstance(n, ast.Call))
    return any(_conflicts(call, other) for other in others for call in edit.calls)


def _conflicts(call: Call, other: ast.Call) -> bool:
    name = name_node(other)
    if name in ("defer", "only", "iterator") and re.match(r"[A-Z]\w*\.", ast.unparse(other)):
        return False  # it begins at a model, so it is another query, or one that the probe has seen
    if name in _WITHOUT_JOINS:
        return call.method == "select_related"
    if name in ("jsonable_encoder", "vars"):  # these would give the loaded objects too
        return call.method == "options"
    if not other.args:
        return call.method == "prefetch_related" and name == "iterator" and not other.keywords
    if call.method == "options":
        loaded = re.findall(r"selectinload\(\w+\.(\w+)", str(call))
        return bool(re.fullmatch(_OTHER_LOADER, name)) and name_node(other.args[0]) in loaded
    if name != "Prefetch" or any(keyword.arg == "to_attr" for keyword in other.keywords):
        return False
    lookup = f"{getattr(other.args[0], 'value', '')}__"
    return any(f"{argument[1:-1]}__".startswith(lookup) for argument in call.arguments)

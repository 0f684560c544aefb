"""The fields that the code sets before a `save()`, by its source.

A replay shows only the values that change on its data. A list for `update_fields` that lacks a
field which happened to have its new value already would lose that write on other data.
"""

from __future__ import annotations

import ast
import linecache
import re

from spanproof.probe.races.model import Step


def list_assigned(write: Step) -> list[str]:
    """Return those of the saved object that the same function sets, and that the UPDATE has."""
    linecache.checkcache(write.path)
    try:
        tree = ast.parse("".join(linecache.getlines(write.path)))
    except (SyntaxError, ValueError):
        return []
    functions = [
        node
        for node in ast.walk(tree)
        if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef))
        and node.lineno <= write.line <= (node.end_lineno or 0)
    ]
    # The walk goes by depth, so the innermost function is the last.
    nodes = [n for own in functions[-1:] for n in ast.walk(own) if isinstance(n, ast.Attribute)]
    saved = {ast.unparse(n.value) for n in nodes if n.attr == "save" and n.lineno == write.line}
    return [
        node.attr
        for node in sorted(nodes, key=lambda own: own.lineno)
        if isinstance(node.ctx, ast.Store)
        and node.lineno < write.line
        and ast.unparse(node.value) in saved
        and re.search(rf'"{node.attr}(?:_id)?" = ', write.text.partition(" WHERE ")[0])
    ]

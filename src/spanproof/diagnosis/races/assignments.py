"""The list for `update_fields`, if the source before a `save()` shows that it loses no write.

A replay shows only the values that change on its data. A list that lacks a field which happened to
have its new value already would lose that write on other data. So the fields come from the
assignments of the saving function, and any sign that they are set elsewhere means "no list".
"""

from __future__ import annotations

import ast
import re
from typing import Final

from spanproof.diagnosis.races.kinds import Cause, Kind
from spanproof.diagnosis.races.scopes import read_function
from spanproof.probe.races.model import DJANGO, Step

_OF_EVERY_SAVE: Final = r"(?i)(?:^|_)(?:updated?|modified|changed|edited)(?:_|$)"  # as `auto_now`


def list_update_fields(write: Step, changed: list[str], undone: str) -> list[str]:
    """Return the fields that the save has to write, or none if no list is safe.

    `changed` has the fields that the request has changed in the replay, and `undone` is the column
    that the save overwrites.
    """
    assigned = _list_assigned(write)
    if not assigned:
        return []  # the fields are set elsewhere
    names = {*assigned, *(f"{field}_id" for field in assigned)}
    if not all(field in names or re.search(_OF_EVERY_SAVE, field) for field in changed):
        return []  # a caller sets a field, and may set others on other data
    if undone in names:
        return []  # the list would still overwrite it
    further = [field for field in assigned if f"{field}_id" not in changed]
    return [*dict.fromkeys(changed + further)]


def is_fixed_at_save(cause: Cause) -> bool:
    """Return whether one edit of the function that saves ends the race for all its callers."""
    has_own_fields = cause.kind is Kind.FULL_ROW_SAVE and not cause.is_shared
    if cause.write.orm != DJANGO or not (has_own_fields or cause.is_counter):
        return False
    return bool(_list_assigned(cause.write))


def _list_assigned(write: Step) -> list[str]:
    """Return the fields of the saved object that the same function sets, and the UPDATE has."""
    nodes = read_function(write.path, write.line)
    attributes = [node for node in nodes if isinstance(node, ast.Attribute)]
    saves = (n for n in attributes if n.attr in ("save", "asave") and n.lineno == write.line)
    saved = {ast.unparse(node.value) for node in saves}
    if any(ast.unparse(filled) in saved for node in nodes for filled in _list_filled(node)):
        return []
    return [
        node.attr
        for node in sorted(attributes, key=lambda attribute: attribute.lineno)
        if isinstance(node.ctx, ast.Store)
        and node.lineno < write.line
        and ast.unparse(node.value) in saved
        and re.search(rf'"{node.attr}(?:_id)?" = ', write.text.partition(" WHERE ")[0])
    ]


def _list_filled(node: ast.AST) -> list[ast.expr]:
    """Return the objects whose fields it lets a form or `setattr` choose."""
    match node:
        case ast.keyword(arg="instance", value=filled):
            return [filled]
        case ast.Call(func=ast.Name(id="setattr"), args=[filled, *_]):
            return [filled]
        case ast.Assign(targets=targets, value=ast.Call(func=ast.Attribute(attr="save"))):
            return targets  # as in `note = form.save(commit=False)`
    return []

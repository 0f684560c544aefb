"""What the attributes of a class may hold, and to which code a library hands the query of a view.

Sources: Django's `View.as_view` and `MultipleObjectMixin`; REST framework's `GenericAPIView`.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from typing import Final

from spanproof.report.diffs.modules import FUNCTIONS, find_module, get_parent, name_node
from spanproof.report.diffs.program import Program, find_class
from spanproof.report.diffs.variables import find_scope, list_assigned, list_reads

SELF: Final = ("cls", "self", "super")
_HELPERS: Final = r"\w*(?:filter|pagination|paginator)\w*"  # attributes of a view that name classes
_IN_SETTINGS: Final = r"DEFAULT_FILTER_BACKENDS[^\[(]*[\[(][^\])]*"


def list_values(program: Program, owner: ast.ClassDef, name: str) -> list[ast.AST]:
    """Return what `self.name` may be in this class: its own value, a subclass's, or a URL's."""
    own, *below = program.list_relatives(owner, up=False)
    inherited = (_list_own_values(one, name) for one in program.list_relatives(own, up=True))
    found = next(filter(None, inherited), [])
    found += (value for one in below for value in _list_own_values(one, name))
    for use in program.list_nodes("as_view", owner, rf"as_view\([^)]*\b{name}="):
        call = get_parent(use)
        if name_node(getattr(use, "value", use)) in (one.name for one in (own, *below)):
            found += (one.value for one in getattr(call, "keywords", ()) if one.arg == name)
    return found


def list_selections(program: Program, view: ast.ClassDef) -> list[ast.AST]:
    """Return all from which a library's `get_queryset` may make the query of this view."""
    return [*list_values(program, view, "queryset"), *list_values(program, view, "model")]


def list_handed(program: Program, view: ast.ClassDef) -> Iterator[ast.AST]:
    """Yield where its mixins, subclasses, filters and pagers may read its query."""
    family = [*program.list_relatives(view, up=True), *program.list_relatives(view, up=False)]
    for owner in dict.fromkeys([*family, *_list_helpers(program, family)]):
        for node in ast.walk(owner):
            if isinstance(node, ast.arg) and node.arg in ("qs", "queryset"):
                yield from list_reads(node)
            elif isinstance(node, ast.Attribute) and name_node(node.value) in SELF:
                yield from [node] if node.attr in ("get_queryset", "queryset") else []


def list_single_objects(program: Program, view: ast.ClassDef) -> list[ast.AST]:
    """Return where it or a subclass asks the library for one object of its query."""
    inner = (one for owner in program.list_relatives(view, up=False) for one in ast.walk(owner))
    return [one for one in inner if isinstance(one, ast.Call) and name_node(one) == "get_object"]


def _list_helpers(program: Program, family: list[ast.ClassDef]) -> list[ast.ClassDef]:
    """Return the classes that its attributes or the settings name, with their bases."""
    near, names = family[0], set[str]()
    for statement in (one for owner in family for one in owner.body):
        if not isinstance(statement, FUNCTIONS) and re.match(_HELPERS, ast.unparse(statement)):
            names.update(map(name_node, ast.walk(statement)))
    names.update(program.list_words(_IN_SETTINGS))
    named = (one for name in sorted(names) for one in program.list_classes(name, near))
    return [one for own in named for one in program.list_relatives(own, up=True)]


def _list_own_values(owner: ast.ClassDef, name: str) -> list[ast.AST]:
    return [
        value
        for one in find_module(owner).names.get(name, ())
        if isinstance(getattr(one, "ctx", None), ast.Store) and find_class(one) is owner
        if find_scope(one) is owner or name_node(getattr(one, "value", one)) in SELF
        for value in list_assigned(one)
    ]

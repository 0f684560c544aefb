"""What a name in a project may call, and who may call a function.

No types are inferred, so a method of an unknown object may be any method of that name. Only the
files that have the name in question are parsed.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Callable, Iterable, Iterator
from functools import cache
from typing import Final, TypeVar

from spanproof.report.diffs.modules import (
    FUNCTIONS,
    Function,
    Module,
    find_module,
    get_parent,
    list_around,
    make_module,
    name_node,
)
from spanproof.report.diffs.sources import Sources, UnfollowedError
from spanproof.report.diffs.variables import list_bindings
from spanproof.walks import reach

T = TypeVar("T")
_STEPS_MAX: Final = 5000  # of following one query
_PARSED_MAX: Final = 250  # files, likewise


class Program:
    """It serves one question, so that its limits do not depend on earlier ones."""

    def __init__(self, sources: Sources) -> None:
        self._sources = sources
        self._parsed: set[str] = set()
        self.list_definitions = cache(self._list_definitions)
        self.list_references = cache(self._list_references)
        self.list_relatives = cache(self._find_relatives)

    def mentions(self, pattern: str) -> bool:
        return bool(self._sources.search(pattern))

    def list_words(self, pattern: str) -> list[str]:
        """Return the words in all texts that match."""
        texts = (self._sources.read(path).decode() for path in self._sources.search(pattern))
        return re.findall(
            r"\w+", " ".join(one for text in texts for one in re.findall(pattern, text))
        )

    def list_nodes(self, name: str, near: ast.AST, pattern: str = "") -> list[ast.AST]:
        """Return those of this name in the files that have the pattern, or else its definition."""
        paths = self._sources.search(pattern) if pattern else self._sources.list_defining(name)
        return [one for own in self._parse_with(near, paths) for one in own.names.get(name, ())]

    def _list_definitions(self, callee: ast.AST) -> list[Function]:
        """Return the functions for which this name or attribute may stand."""
        if not isinstance(callee, ast.Name | ast.Attribute):
            return []
        if (imported := _find_import(callee)) and (found := self._list_imported(imported, callee)):
            return found
        if isinstance(callee, ast.Name):
            bindings = list_bindings(callee)  # without any, it may be from `import *`
            own = bindings or self._list_defined(callee.id)
            return [one for one in own if isinstance(one, FUNCTIONS)]
        if (classes := self._list_classes_of(callee.value, callee.attr)) is not None:
            members = (one for owner in classes for one in owner.body if isinstance(one, FUNCTIONS))
            return [one for one in members if one.name == callee.attr]
        if imported and not self._is_own(imported):
            return []
        nodes = self.list_nodes(callee.attr, callee)
        methods = (one for one in nodes if isinstance(one, FUNCTIONS) and _is_method(one))
        return [one for one in methods if _fits(callee, one)]

    def _list_references(self, function: Function) -> list[ast.expr]:
        """Return the names and attributes that may stand for it."""
        name = function.name
        if isinstance(owner := get_parent(function), ast.ClassDef):
            family = (*self.list_relatives(owner, up=True), *self.list_relatives(owner, up=False))
            modules = {id(one): one for one in map(find_module, family)}.values()
            found = [one for module in modules for one in module.names.get(name, ())]
            # Most calls of `get` are a dictionary's or a router's, and begin with a text.
            ending = r"""\((?!\s*f?["'])""" if name == "get" else r"\b"
            call = rf"{name}(?<!self\.{name})(?<!super\(\)\.{name}){ending}"
            found += self.list_nodes(name, function, rf"\.{call}")
        else:
            found = self._list_uses(name, function)
        return [
            one
            for one in dict.fromkeys(found)
            if isinstance(one, ast.Name | ast.Attribute) and isinstance(one.ctx, ast.Load)
            if function in self.list_definitions(one)
        ]

    def list_imports(self, variable: ast.Name) -> list[ast.AST]:
        """Return where other modules read a module's variable."""
        uses = (one for one in self._list_uses(variable.id, variable) if isinstance(one, ast.expr))
        return [one for one in uses if (parts := _find_import(one)) and self._is_own(parts)]

    def _list_uses(self, name: str, near: ast.AST) -> list[ast.AST]:
        """Return the nodes with the name of a module's variable, or with one that imports it."""
        found: list[ast.AST] = []
        for module in self._parse_with(near, self._sources.search(rf"{name}\b")):
            renaming = re.findall(rf"\b{name} as (\w+)", module.text)
            found += [one for own in (name, *renaming) for one in module.names.get(own, ())]
        return found

    def _list_imported(self, parts: list[str], near: ast.AST) -> list[Function]:
        """A package may have the function from one of its modules, and a module from any other."""
        if not self._is_own(parts):
            return []
        *home, name = parts[not self._sources.has_module(parts[0]) :]
        path = rf"(?:^|/){'/'.join(home)}"
        found = self._list_defined(name, rf"{path}\.py") or self._list_defined(name, f"{path}/")
        return found if found or isinstance(near, ast.Attribute) else self._list_defined(name)

    def _is_own(self, parts: list[str]) -> bool:
        return parts[0] == self._sources.project.name or self._sources.has_module(parts[0])

    def _list_defined(self, name: str, within: str = "") -> list[Function]:
        """Return the functions in the files whose paths match, which are no methods."""
        paths = [one for one in self._sources.list_defining(name) if re.search(within, one)]
        nodes = (one for module in self._parse(paths) for one in module.names.get(name, ()))
        return [one for one in nodes if isinstance(one, FUNCTIONS) and not _is_method(one)]

    def _list_classes_of(self, value: ast.expr, method: str) -> list[ast.ClassDef] | None:
        """Return the classes that may have this method of the value, if the source names one."""
        name, owner = name_node(value), find_class(value)
        if owner and name == "super":
            return self.list_relatives(owner, up=True)[1:]
        if owner and name in ("self", "cls"):
            is_own = any(getattr(one, "name", "") == method for one in owner.body)
            above = [] if is_own else self.list_relatives(owner, up=True)
            return [*dict.fromkeys([*self.list_relatives(owner, up=False), *above])]
        named = self.list_classes(name, value)
        return [one for own in named for one in self.list_relatives(own, up=True)] or None

    def list_classes(self, name: str, near: ast.AST) -> list[ast.ClassDef]:
        found = self.list_nodes(name, near) if name[:1].isupper() else []
        return [one for one in found if isinstance(one, ast.ClassDef)]

    def _find_relatives(self, start: ast.ClassDef, *, up: bool) -> list[ast.ClassDef]:
        """Return the class, and then all its bases or else all its subclasses."""

        def list_nearest(one: ast.ClassDef) -> list[ast.ClassDef]:
            if up:
                return [own for name in _name_bases(one) for own in self.list_classes(name, one)]
            owners = filter(None, map(find_class, self.list_nodes(one.name, one)))
            return [own for own in owners if one.name in _name_bases(own)]

        return reach([start], list_nearest)

    def _parse_with(self, near: ast.AST, paths: list[str]) -> list[Module]:
        """Its own file may be a test."""
        own = find_module(near)
        return [own, *self._parse([one for one in paths if one != own.path])]

    def _parse(self, paths: list[str]) -> Iterator[Module]:
        """A file that cannot be parsed may have what is looked for."""
        self._parsed.update(paths)
        if len(self._parsed) > _PARSED_MAX:
            raise UnfollowedError
        for path in paths:
            if (module := make_module(path, self._sources.read(path))) is None:
                raise UnfollowedError
            yield module


def list_reachable(
    starts: Iterable[T], list_next: Callable[[T], Iterable[T]]
) -> Iterator[tuple[T, bool]]:
    """Yield each step once, and whether another follows it."""
    steps = [*dict.fromkeys(starts)]
    seen = {*steps}
    for step in steps:
        following = dict.fromkeys(list_next(step))
        yield step, bool(following)
        steps += (one for one in following if one not in seen)
        seen.update(following)
        if len(steps) > _STEPS_MAX:
            raise UnfollowedError


def find_class(node: ast.AST) -> ast.ClassDef | None:
    return next((one for one in list_around(node) if isinstance(one, ast.ClassDef)), None)


def pair_arguments(call: ast.Call, function: Function) -> Iterator[tuple[ast.expr, ast.arg]]:
    """Yield each value that the call gives, with each parameter that may get it."""
    own = function.args
    positional, values = [*own.posonlyargs, *own.args], [*call.args]
    is_static = "staticmethod" in map(name_node, function.decorator_list)
    if _is_method(function) and not is_static:
        values.insert(0, getattr(call.func, "value", call.func))
    named = {one.arg: one for one in (*positional, *own.kwonlyargs)}
    everything = [*named.values(), own.vararg, own.kwarg]
    for nth, value in enumerate(values):
        is_spread = any(isinstance(one, ast.Starred) for one in values[: nth + 1])
        takers = everything if is_spread else [*positional[nth:], own.vararg][:1]
        yield from ((value, one) for one in takers if one)
    for keyword in call.keywords:
        takers = [named.get(keyword.arg, own.kwarg)] if keyword.arg else everything
        yield from ((keyword.value, one) for one in takers if one)


def _is_method(function: Function) -> bool:
    return isinstance(get_parent(function), ast.ClassDef)


def is_variable(callee: ast.expr) -> bool:
    """Whether it may hold any function, as in `for step in steps: query = step(query)`."""
    if isinstance(callee, ast.Name) and callee.id != "cls":
        return any(isinstance(one, ast.Name | ast.arg) for one in list_bindings(callee))
    return not isinstance(callee, ast.Attribute | ast.Name)


def _name_bases(owner: ast.ClassDef) -> list[str]:
    return [name_node(one.value if isinstance(one, ast.Subscript) else one) for one in owner.bases]


def _fits(callee: ast.Attribute, method: Function) -> bool:
    """Whether it is used as this method must be: a property is not called, and any other is."""
    is_property = any(name_node(one).endswith("property") for one in method.decorator_list)
    call = get_parent(callee)
    if not (isinstance(call, ast.Call) and call.func is callee):
        return is_property or isinstance(call, ast.Call)  # as in `Depends(service.find)`
    return not is_property and not (callee.attr == "get" and any(map(_is_text, call.args[:1])))


def _is_text(node: ast.expr) -> bool:
    return isinstance(node, ast.JoinedStr) or isinstance(getattr(node, "value", None), str)


def _find_import(node: ast.expr) -> list[str]:
    """Return the full name of `a.b.c` if `a` is imported."""
    if isinstance(node, ast.Attribute):
        return [*parts, node.attr] if (parts := _find_import(node.value)) else []
    for binding in list_bindings(node) if isinstance(node, ast.Name) else ():
        if isinstance(binding, ast.alias):
            statement = get_parent(binding)
            if isinstance(statement, ast.ImportFrom):
                package = find_module(node).path.split("/")[: -statement.level]
                return [*package, *filter(None, (statement.module or "").split(".")), binding.name]
            return binding.name.split(".")[: None if binding.asname else 1]
    return []

"""A Python file as lines and as a syntax tree."""

from __future__ import annotations

import ast
import re
import warnings
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property, lru_cache
from pathlib import Path
from typing import Final, cast

from spanproof.findings.fixes import Insertion

BYTES_MAX: Final = 2**21
FUNCTIONS: Final = (ast.FunctionDef, ast.AsyncFunctionDef)

Function = ast.FunctionDef | ast.AsyncFunctionDef


@dataclass(frozen=True, eq=False)
class Module:
    """`path` is relative to the project, and the `lines` have their endings.

    `names` has the nodes that bind or use each name, and each attribute. What takes a pass over
    the whole file is kept, since a large module may have hundreds of findings.
    """

    path: str
    lines: list[str]
    tree: ast.Module
    names: dict[str, list[ast.AST]]

    @cached_property
    def scopes(self) -> list[Function | ast.ClassDef]:
        """Its functions and classes, the outer ones first."""
        return [one for one in ast.walk(self.tree) if isinstance(one, (ast.ClassDef, *FUNCTIONS))]

    @cached_property
    def imports(self) -> list[ast.AST]:
        return [one for one in ast.walk(self.tree) if isinstance(one, ast.Import | ast.ImportFrom)]

    @cached_property
    def identifiers(self) -> set[str]:
        """The names of its variables and definitions, and of all that it imports."""
        return {getattr(one, "id", "") or getattr(one, "name", "") for one in ast.walk(self.tree)}

    @cached_property
    def text(self) -> str:
        return "".join(self.lines)

    @cached_property
    def _quote(self) -> str:
        return "'" if self.text.count("('") > self.text.count('("') else '"'

    @cached_property
    def _ending(self) -> str:
        return "\r\n" if "\r\n" in self.text else "\n"

    def list_functions_at(self, line: int) -> list[Function]:
        """The outer ones first."""
        around = (one for one in self.scopes if one.lineno <= line <= get_last_line(one))
        return [one for one in around if isinstance(one, FUNCTIONS)]

    def insert_after(self, node: ast.expr | ast.keyword, text: str) -> Insertion:
        line = get_last_line(node)
        before = self.lines[line - 1].encode()[: node.end_col_offset].decode(errors="ignore")
        return self._insert(line, before, text)

    def insert_below(self, line: int, text: str) -> Insertion:
        """The text becomes whole lines."""
        return self._insert(line, self.lines[line - 1].rstrip("\r\n"), f"\n{text}")

    def insert_above(self, line: int, text: str) -> Insertion:
        return self._insert(line, "", f"{self.find_indent(line)}{text}\n")

    def find_indent(self, line: int) -> str:
        text = self.lines[line - 1]
        return text[: len(text) - len(text.lstrip(" \t"))]

    def _insert(self, line: int, before: str, text: str) -> Insertion:
        """The text gets the file's own quotes and line ending."""
        return Insertion(line, before, text.replace('"', self._quote).replace("\n", self._ending))


def get_last_line(node: ast.stmt | ast.expr | ast.keyword) -> int:
    """Return the line on which a node ends. The parser always records it."""
    return cast("int", node.end_lineno)


def name_node(node: ast.AST) -> str:
    """Return the last name in `a.b.c` or `a.b.c(…)`."""
    inner = node.func if isinstance(node, ast.Call) else node
    return str(getattr(inner, "attr", None) or getattr(inner, "id", ""))


def get_parent(node: ast.AST) -> ast.AST:
    return cast("ast.AST", vars(node)["parent"])


def list_around(node: ast.AST) -> Iterator[ast.AST]:
    """List the node and all that contain it, from the inside out."""
    while not isinstance(node, ast.Module):
        yield node
        node = get_parent(node)
    yield node


def find_module(node: ast.AST) -> Module:
    *_inner, tree = list_around(node)
    return cast("Module", vars(tree)["module"])


def read_module(project: Path, path: str) -> Module | None:
    try:
        with (project / path).open("rb") as file:
            return make_module(path, file.read(BYTES_MAX))
    except (OSError, ValueError):
        return None


@lru_cache(512)
def make_module(path: str, data: bytes) -> Module | None:
    """Return None unless it is UTF-8, and a program that this Python can parse."""
    try:
        text = data.decode()
    except ValueError:
        return None
    if len(data) >= BYTES_MAX or (tree := parse(text)) is None:
        return None
    module = vars(tree)["module"] = Module(path, split_lines(text), tree, {})
    for parent in ast.walk(tree):
        for node in ast.iter_child_nodes(parent):
            vars(node)["parent"] = parent
            if name := _name_binding_or_use(node):
                module.names.setdefault(name, []).append(node)
    return module


def _name_binding_or_use(node: ast.AST) -> str:
    match node:
        case ast.Name(id=name) | ast.Attribute(attr=name) | ast.arg(arg=name):
            return name
        case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.ClassDef():
            return node.name
        case ast.alias():
            return node.asname or node.name.partition(".")[0]
    return ""


def split_lines(text: str) -> list[str]:
    """Unlike `splitlines`, Python's parser does not end a line at a form feed."""
    return re.findall(r"[^\r\n]*(?:\r\n?|\n)|[^\r\n]+", text)


def parse(text: str) -> ast.Module | None:
    try:
        with warnings.catch_warnings(action="ignore"):  # such as of an invalid escape
            return ast.parse(text.removeprefix("\ufeff"))
    except (SyntaxError, ValueError, RecursionError, MemoryError):
        return None

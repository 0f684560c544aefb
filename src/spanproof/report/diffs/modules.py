"""A Python file as lines and as a syntax tree."""

from __future__ import annotations

import ast
import re
import warnings
from functools import lru_cache
from pathlib import Path
from typing import Final, NamedTuple, cast

from spanproof.findings.fixes import Insertion

_BYTES_MAX: Final = 2**21


class Module(NamedTuple):
    """`path` is relative to the project, and the `lines` have their endings."""

    path: str
    lines: list[str]
    tree: ast.Module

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
        source = "".join(self.lines)
        if source.count("('") > source.count('("'):
            text = text.replace('"', "'")
        return Insertion(line, before, text.replace("\n", "\r\n") if "\r\n" in source else text)


def get_last_line(node: ast.stmt | ast.expr | ast.keyword) -> int:
    """Return the line on which a node ends. The parser always records it."""
    return cast("int", node.end_lineno)


def name_node(node: ast.AST) -> str:
    """Return the last name in `a.b.c` or `a.b.c(…)`."""
    inner = node.func if isinstance(node, ast.Call) else node
    return str(getattr(inner, "attr", None) or getattr(inner, "id", ""))


def read_module(project: Path, path: str) -> Module | None:
    """Return None unless it is UTF-8, and a program that this Python can parse."""
    try:
        with (project / path).open("rb") as file:
            data = file.read(_BYTES_MAX)
        text = data.decode()
    except (OSError, ValueError):
        return None
    tree = parse(text) if len(data) < _BYTES_MAX else None
    return Module(path, split_lines(text), tree) if tree else None


def split_lines(text: str) -> list[str]:
    """Unlike `splitlines`, Python's parser does not end a line at a form feed."""
    return re.findall(r"[^\r\n]*(?:\r\n?|\n)|[^\r\n]+", text)


@lru_cache(8)
def parse(text: str) -> ast.Module | None:
    try:
        with warnings.catch_warnings(action="ignore"):  # such as of an invalid escape
            return ast.parse(text.removeprefix("\ufeff"))
    except (SyntaxError, ValueError, RecursionError, MemoryError):
        return None

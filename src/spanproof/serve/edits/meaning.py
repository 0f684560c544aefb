"""A hash of what a source file does, which its comments, docstrings and formatting do not change.

Python is parsed. Any other file is split into tokens, which suffices to tell code from comments.
"""

from __future__ import annotations

import ast
import re
import warnings
import zlib
from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from spanproof.guards.repeats import repeat_possessively
from spanproof.guards.text import decode

_SCRIPTS: Final = (".js", ".cjs", ".mjs", ".jsx", ".ts", ".cts", ".mts", ".tsx")
_LIKE_C: Final = (
    *_SCRIPTS, ".java", ".kt", ".kts", ".go", "go.mod", ".rs", ".scala", ".groovy", ".gradle",
    ".cs", ".fs", ".php", ".swift", ".c", ".cc", ".cpp", ".h",
)  # fmt: skip
_LIKE_SHELL: Final = (".py", ".rb", ".ex", ".toml", ".properties", ".yaml", ".yml")
_INDENTED: Final = (".py", ".yaml", ".yml", ".pug")
_QUOTED: Final = tuple(
    quote + repeat_possessively(rf"\\.|[^{quote}\\{end}]") + quote
    for quote, end in (('"', r"\n"), ("'", r"\n"), ("`", ""))
)
_STRING: Final = "|".join((r'"""(?s:.*?)"""', *_QUOTED))
_OF_C: Final = r"(?<!:)//.*|/\*(?s:.*?)\*/"  # not a URL in the text of JSX
_OF_SHELL: Final = r"(?<!\S)#.*"
_OF_SQL: Final = r"--.*|/\*(?s:.*?)\*/"
# Those of HTML and XML, of Jinja and Django, of Handlebars, and of EJS and ERB.
_OF_MARKUP: Final = (
    r"(?s:<!--.*?-->|\{#.*?#\}|\{% comment\b.*?endcomment %\}|\{\{!.*?\}\}|<%#.*?%>)"
)
_OPERATOR: Final = r"\+\+|--|\\.|\S"


def hash_code(path: str, content: bytes) -> int:
    """It is 0 for a file that has no code."""
    if path.endswith(".py"):
        with suppress(SyntaxError, ValueError, RecursionError, MemoryError):  # as of a newer Python
            return _hash_words(_dump_python(content))
    words = [*_split(path, decode(content))]
    return _hash_words(_drop_style(path, words) if path.endswith(_LIKE_C) else words)


def _hash_words(words: list[str]) -> int:
    return zlib.crc32("\0".join(words).encode(errors="replace"))


def _dump_python(content: bytes) -> list[str]:
    with warnings.catch_warnings(action="ignore"):  # as of an invalid escape
        module = ast.parse(content)
    for node in ast.walk(module):
        if isinstance(body := getattr(node, "body", None), list):
            body[:] = filter(_has_effect, body)
    return [*map(ast.dump, module.body)]


def _has_effect(statement: ast.AST) -> bool:
    is_constant = isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)
    return not (is_constant or isinstance(statement, ast.Pass))


def _split(path: str, text: str) -> Iterator[str]:
    """Yield its tokens. Where indentation has a meaning, that of each line with code is one."""
    if path.endswith(_LIKE_C):
        comment, string = _OF_C, _STRING
    elif path.endswith(_LIKE_SHELL):
        comment, string = _OF_SHELL, _STRING
    elif path.endswith(".sql"):
        comment, string = _OF_SQL, _STRING
    else:
        comment, string = _OF_MARKUP, "(?!)"  # a quotation mark in prose begins no string
    indent = r"(?m:^ ++(?=[^\s#]))" if path.endswith(_INDENTED) else "(?!)"
    for found in re.finditer(rf"{comment}|({indent}|{string}|\w+|{_OPERATOR})", text):
        if found[1]:
            yield found[1]


def _drop_style(path: str, words: list[str]) -> list[str]:
    """Return them without what formatters change: last commas, and more in JavaScript."""
    text = re.sub(r",\0(?=[)\]}])", "", "\0".join(words))
    if not path.endswith(_SCRIPTS):
        return text.split("\0")
    text = re.sub(r"\(\0(\w+)\0\)(?=\0=\0>)", r"\1", text)  # the one parameter of an arrow function
    kept = (word for word in text.split("\0") if word != ";")
    return [re.sub(r"""\\?['"]""", '"', word) for word in kept]

"""Adds autodoc's entry for every public name to the pages of the Python API.

Docstrings are Markdown, and autodoc expects reStructuredText, so they are passed on as HTML.
"""

from __future__ import annotations

import inspect
import re
import sys
from functools import cache
from importlib import import_module
from textwrap import indent
from typing import Any, Final

import public
import python_pages
from docutils.nodes import document
from markdown_it import MarkdownIt
from sphinx.addnodes import pending_xref
from sphinx.application import Sphinx
from sphinx.pycode import ModuleAnalyzer

_MARKDOWN: Final = MarkdownIt("commonmark", {"html": False}).enable("table")
_PREFORMATTED: Final = re.compile(r"^>>> |\S {2,}\S", re.MULTILINE)  # a session, or columns
_OPAQUE: Final = re.compile(r"<(?:[^<>]|<[^<>]*>)*>")
_COLLECTIONS: Final = ("spanproof.runtime", "spanproof.framework")  # of other modules' names
_LONGEST_VALUE: Final = 60


def _is_ours(value: object) -> bool:
    """Whether it is a class or function that spanproof defines."""
    is_defined = inspect.isclass(value) or inspect.isfunction(value)
    return is_defined and value.__module__.partition(".")[0] == "spanproof"


@cache
def _main_names() -> dict[object, str]:
    """For each public class and function, the one of its import paths that lists its members."""
    modules = {path: names for file in public.PAGES for path, names in public.modules(file).items()}
    found: dict[object, str] = {}
    for path in sorted(modules, key=_COLLECTIONS.__contains__):
        for name in modules[path]:
            if _is_ours(value := getattr(import_module(path), name)):
                found.setdefault(value, f"{path}.{name}")
    return found


def _main_name(path: str, name: str) -> str:
    value = getattr(import_module(path), name)
    return _main_names()[value] if _is_ours(value) else f"{path}.{name}"


def _entry(path: str, name: str) -> str:
    value = getattr(import_module(path), name)
    if inspect.ismodule(value):
        return ""  # it has a section of its own
    if not _is_ours(value):
        is_long = len(repr(value)) > _LONGEST_VALUE
        return f".. autodata:: {path}::{name}\n" + "   :no-value:\n" * is_long
    text = f".. auto{'class' if inspect.isclass(value) else 'function'}:: {path}::{name}\n"
    if (main := _main_name(path, name)) != f"{path}.{name}":
        return f"{text}   :no-index:\n\n   This is another name for :py:obj:`{main}`.\n"
    if inspect.isclass(value):
        # Inherited members are listed only if their class is ours and has no entry.
        skipped = (b.__name__ for b in value.__mro__[1:] if b in _main_names() or not _is_ours(b))
        text += f"   :members:\n   :undoc-members:\n   :inherited-members: {', '.join(skipped)}\n"
        if any(base in _main_names() or issubclass(base, Exception) for base in value.__bases__):
            text += "   :show-inheritance:\n"
    return text


def _entries(path: str, names: list[str]) -> str:
    """Links to a module's entries, and the entries."""
    links = ", ".join(f":py:obj:`{name} <{_main_name(path, name)}>`" for name in names)
    entries = "\n".join(_entry(path, name) for name in names)
    return "```{eval-rst}\n" + f"{links}\n\n" * (len(names) > 1) + f"{entries}\n```\n"


def _add_entries(_app: Sphinx, page: str, source: list[str]) -> None:
    if (file := page.removeprefix("docs/reference/") + ".md") in public.PAGES:
        source[0] = python_pages.page(file, _entries)


def _constant_docstring(name: str, value: object) -> list[str]:
    """Autodoc looks only in the module that exports a constant, not in the one that defines it."""
    docstrings = (
        ModuleAnalyzer.for_module(path).find_attr_docs().get(("", name))
        for path, module in sorted(sys.modules.items())
        if path.partition(".")[0] == "spanproof" and "__file__" in vars(module)
        if name in vars(module) | vars(module).get("__annotations__", {})
        if getattr(module, name, None) is value
    )
    return next(filter(None, docstrings), [])


def _render_docstring(
    _app: Sphinx, kind: str, name: str, value: object, _options: Any, lines: list[str]
) -> None:
    is_constant = kind == "data"
    text = "\n".join(_constant_docstring(name.rpartition(".")[2], value) if is_constant else lines)
    if not text.strip() or text.startswith("Alias for field number"):  # written by NamedTuple
        lines.clear()
        return
    blocks = (
        indent(block, "    ") if _PREFORMATTED.search(block) and block[0] != " " else block
        for block in text.split("\n\n")
    )
    html = '<div class="docstring">' + _MARKDOWN.render("\n\n".join(blocks)) + "</div>"
    lines[:] = [".. raw:: html", "", *indent(html, "   ").splitlines(), ""]


def _elide_defaults(*arguments: Any) -> tuple[str, str | None] | None:
    """Sphinx cannot parse a signature with a default such as `<factory>`, and would garble it."""
    *_, signature, result = arguments
    return (_OPAQUE.sub("...", signature), result) if signature else None


def _skip_internal(_app: Sphinx, _kind: str, _name: str, value: object, *_: Any) -> bool | None:
    return (value.__doc__ or "").startswith("Internal") or None


def _link_exact_names(_app: Sphinx, page: document) -> None:
    """Stops Sphinx from guessing: it would link the type `object` to `History.object`."""
    for link in page.findall(pending_xref):
        link.attributes.pop("refspecific", None)


def setup(app: Sphinx) -> dict[str, bool]:
    app.setup_extension("sphinx.ext.autodoc")
    app.connect("source-read", _add_entries, priority=100)  # before the navigation is added
    app.connect("autodoc-process-docstring", _render_docstring)
    app.connect("autodoc-process-signature", _elide_defaults)
    app.connect("autodoc-skip-member", _skip_internal)
    app.connect("doctree-read", _link_exact_names)
    return {"parallel_read_safe": True}

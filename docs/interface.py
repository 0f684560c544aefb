"""The Python reference: every public name with its signature and docstring.

Decides how an entry looks. What is imported from several paths has one entry, and links from the
others. Members whose docstring begins with "Internal" are left out.
"""

from __future__ import annotations

import ast
import dataclasses
import inspect
import re
import sys
from collections.abc import Callable, Iterator
from enum import Enum
from functools import cache
from importlib import import_module
from itertools import pairwise
from types import ModuleType
from typing import Any, Final

import public
from cells import code, table

from spanproof.recording import Options

ROOT: Final = "spanproof"
_SHOWN_MAX: Final = 80  # characters of a line of code


def page(file: str) -> str:
    """One page of the reference."""
    text = f"# {public.PAGES[file].title}\n"
    for path, names in public.modules(file).items():
        text += _index() if path == ROOT else f"\n## {path}\n\n{about(path)}"
        places = {name: _places()[_identity(path, name)] for name in names}
        elsewhere = [name for name in names if places[name] != (file, path, name)]
        if elsewhere:
            links = (f"[{code(name)}]({_link(*places[name])})" for name in elsewhere)
            text += f"\nDescribed elsewhere: {', '.join(links)}.\n"
        level = "##" if path == ROOT else "###"
        for name in names:
            if name not in elsewhere:
                text += f"\n{level} {_title(path, name)}\n\n{_entry(path, name, level + '#')}"
    return re.sub(r"\n{3,}", "\n\n", text).rstrip() + "\n"


def _index() -> str:
    rows = [
        (
            f"[{each.title.removeprefix('Python: ')}]({file})",
            ", ".join(
                f"[{code(below)}]({_link(file, f'{ROOT}.{below}')})" for below in each.modules
            ),
        )
        for file, each in public.PAGES.items()
        if "" not in each.modules
    ]
    return (
        "\nThis page has what `import spanproof` gives; each name is loaded at its first use.\n"
        "The other public modules have pages of their own. What is on none of them may change.\n\n"
        + table(("page", "modules of `spanproof`"), rows)
        + f"\n## Options\n\n{inspect.getdoc(Options)}\n"
    )


def about(path: str) -> str:
    """The first paragraph of its docstring; of a face, that of the one module behind it."""
    homes = _homes(path)
    module = homes[0] if len(homes) == 1 else import_module(path)
    return (inspect.getdoc(module) or "").partition("\n\n")[0] + "\n"


def _homes(path: str) -> list[ModuleType]:
    module = import_module(path)
    lookup = vars(module).get("__getattr__")
    if lookup is None or lookup.__module__ != f"{ROOT}.released":
        return [module]
    homes = inspect.getclosurevars(lookup).nonlocals["homes"]
    return [import_module(f"{ROOT}.{home}") for home in homes]


# -- where a name stands


@cache
def _places() -> dict[object, tuple[str, str, str]]:
    """(page, path, name) of each thing's entry: the first, but for those that the framework's
    package and the runtime's only collect."""
    every = [
        (file, path, name)
        for file in public.PAGES
        for path, names in public.modules(file).items()
        for name in names
    ]
    every.sort(key=lambda place: place[1] in (f"{ROOT}.runtime", f"{ROOT}.framework"))
    return {_identity(*place[1:]): place for place in reversed(every)}


def _identity(path: str, name: str) -> object:
    value = getattr(import_module(path), name)
    return value if inspect.isclass(value) or inspect.isfunction(value) else (path, name)


def _title(path: str, name: str) -> str:
    return f"{path}.{name}".removeprefix(f"{ROOT}.")


def _link(file: str, path: str, name: str = "") -> str:
    return f"{file}#{(_title(path, name) if name else path).replace('.', '').lower()}"


# -- entries


def docstring(path: str, name: str) -> str:
    """What is written for that name itself; for a constant, the string or comment behind it."""
    value = getattr(import_module(path), name)
    if inspect.ismodule(value):
        return about(value.__name__).strip()
    if not (_is_ours(value) and (inspect.isclass(value) or inspect.isfunction(value))):
        return _assignment(path, name)[1]
    made_up = (value.__doc__ or "").startswith(f"{value.__name__}(")  # by dataclass or NamedTuple
    return "" if made_up else inspect.cleandoc(value.__doc__ or "")


def _entry(path: str, name: str, level: str) -> str:
    value, doc = getattr(import_module(path), name), docstring(path, name) + "\n"
    if inspect.ismodule(value):
        return f"The module {code(value.__name__)}. {doc}"
    if inspect.isclass(value) and _is_ours(value):
        return _class(name, value, doc, level)
    if inspect.isfunction(value):
        return _call(name, value) + doc
    written = _assignment(path, name)[0]
    return (f"```text\n{name} = {written}\n```\n\n" if 0 < len(written) < _SHOWN_MAX else "") + doc


def _class(name: str, value: type, doc: str, level: str) -> str:
    bases = [base for base in value.__bases__ if base in _places() or issubclass(base, Exception)]
    text = doc + "".join(f"\nBase: {code(base.__name__)}.\n" for base in bases)
    if issubclass(value, Enum):
        return text + "\n" + table(("member", "value"), ((code(m.name), m.value) for m in value))
    if rows := list(_fields(value)):
        text += "\n" + table(("field", "type", "default"), rows)
    elif _is_ours(value.__init__):
        text = _call(name, value.__init__, gives=False) + text
    for member, found in members(value).items():
        function, said = _function(found), member_docstring(value, member)
        if not said.startswith("Internal"):
            is_method = function is getattr(found, "__func__", found)
            call = _call(member, function) if is_method else ""
            text += f"\n{level} {name}.{member}\n\n{call}{said}\n"
    return text


def _fields(value: type) -> Iterator[tuple[str, str, str]]:
    """Of a dataclass or a named tuple: name, type and default."""
    if dataclasses.is_dataclass(value):
        for field in dataclasses.fields(value):
            if not field.name.startswith("_"):
                default = "" if field.default is dataclasses.MISSING else _default(field.default)
                yield code(field.name), code(field.type), default and code(default)
    for name in getattr(value, "_fields", ()):
        kind, defaults = value.__annotations__[name], value._field_defaults
        default = code(_default(defaults[name])) if name in defaults else ""
        yield code(name), code(getattr(kind, "__forward_arg__", kind)), default


def members(value: type) -> dict[str, object]:
    """Its public methods and properties, and those of our bases that have no entry of their own."""
    found: dict[str, object] = {}
    for base in value.__mro__:
        if base is not value and base in _places():
            break
        found |= {name: member for name, member in vars(base).items() if name not in found}
    return {
        name: member
        for name, member in found.items()
        if not name.startswith("_") or (name == "__len__" and member.__doc__)
        if _is_ours(_function(member))
        if inspect.isfunction(_function(member)) and _function(member).__name__ != "<lambda>"
    }


def member_docstring(value: type, name: str) -> str:
    """Its own, else that of what it overrides; those of other libraries are only referred to."""
    for base in value.__mro__:
        if name in vars(base) and not _is_ours(base):
            library = base.__module__.partition(".")[0].lstrip("_")
            return f"As in {library}'s {code(base.__name__)}."
        if name in vars(base) and (doc := _function(vars(base)[name]).__doc__):
            return inspect.cleandoc(doc)
    return ""


def _function(member: Any) -> Any:
    """That behind a property, a cached one, or a class method."""
    return getattr(member, "fget", getattr(member, "func", getattr(member, "__func__", member)))


def _is_ours(value: object) -> bool:
    return str(getattr(value, "__module__", "")).partition(".")[0] == ROOT


def _assignment(path: str, name: str) -> tuple[str, str]:
    """(a constant's value as it is written, the string or comment behind that)."""
    for home in _homes(path):
        source = inspect.getsource(home)
        tree = ast.parse(source)
        for node, after in pairwise([*tree.body, None]):
            targets = getattr(node, "targets", [getattr(node, "target", None)])
            if any(getattr(target, "id", "") == name for target in targets):
                comment = source.splitlines()[node.end_lineno - 1].partition("  # ")[2]
                string = after.value.value if _is_string(after) else ""
                said = inspect.cleandoc(string) or f"{comment[:1].upper()}{comment[1:]}.".lstrip(
                    "."
                )
                return ast.unparse(node.value) if node.value else "", said
        for node in ast.walk(tree):
            if isinstance(node, ast.ImportFrom) and name in (each.name for each in node.names):
                return _assignment(node.module, name)
    sys.exit(f"docs/public.py: {path} has no {name}")


def _is_string(node: ast.AST | None) -> bool:
    return isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)


# -- signatures


def _call(name: str, function: Callable[..., Any], *, gives: bool = True) -> str:
    """As written, one parameter a line where it is long."""
    signature = inspect.signature(function)
    parts = list(_parameters(signature))
    head = f"{'async ' if inspect.iscoroutinefunction(function) else ''}{name}"
    tail = f" -> {signature.return_annotation}" if gives else ""
    line = f"{head}({', '.join(parts)}){tail}"
    if len(line) > _SHOWN_MAX + len(name):
        line = f"{head}(\n" + "".join(f"    {part},\n" for part in parts) + f"){tail}"
    return f"```text\n{line}\n```\n\n"


def _parameters(signature: inspect.Signature) -> Iterator[str]:
    starred = False
    for parameter in signature.parameters.values():
        if parameter.name in ("self", "cls"):
            continue
        if parameter.kind is parameter.KEYWORD_ONLY and not starred:
            yield "*"
        starred = parameter.kind in (parameter.KEYWORD_ONLY, parameter.VAR_POSITIONAL)
        star = {parameter.VAR_POSITIONAL: "*", parameter.VAR_KEYWORD: "**"}.get(parameter.kind, "")
        given = parameter.default is not parameter.empty
        default = f" = {_default(parameter.default)}" if given else ""
        yield f"{star}{parameter.name}: {parameter.annotation}{default}"


def _default(value: object) -> str:
    if isinstance(value, Enum):
        return f"{type(value).__name__}.{value.name}"
    if isinstance(value, frozenset):
        return "{" + ", ".join(_default(member) for member in sorted(value)) + "}"
    if callable(value):
        return getattr(value, "__name__", "…").replace("<lambda>", "…")
    return "…" if " at 0x" in repr(value) else repr(value)

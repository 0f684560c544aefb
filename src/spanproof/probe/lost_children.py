"""Decides whether a command runs Python without the probe, and whether that hides anything.

A helper such as pip or a query for a version serves no request and makes no query. What a program
may do is told from its imports.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from .children import starts_probe
from .commands import Python, find_pythons, read_shebang
from .files import USER, rank_file
from .libraries import HOOKS, UNHOOKED, UNHOOKED_QUEUES

_SUBJECT: Final = "the Python process of"
_DROPPED: Final = (
    "what started it has dropped or replaced PYTHONPATH or SPANPROOF_*; pass them on, as with "
    "env={**os.environ, …}, and extend PYTHONPATH"
)
# These have no hook of their own, but they call a library that has, or they run the application.
_USERS: Final = """alembic coverage http.client peewee pytest requests sqlmodel tortoise unittest
    urllib.request urllib3"""
_TRACED: Final = frozenset(
    {name.partition(".")[0] for name in (*HOOKS, *UNHOOKED, *UNHOOKED_QUEUES)} - {"http"}
).union(_USERS.split())
_LAUNCHERS: Final = frozenset({"runpy", "subprocess"})
_STANDARD: Final = frozenset(getattr(sys, "stdlib_module_names", sys.builtin_module_names))
_PACKAGE: Final = os.path.dirname(os.path.dirname(__file__)) + os.sep
_OF_TOOLS: Final = re.compile(
    r"[/\\](?:node_modules|google-cloud-sdk)[/\\]|[/\\](?:s?bin|Scripts)[/\\][^./\\]*[\d.]*$"
)
_IMPORT: Final = re.compile(r"(?m)(?:^|[;:])[ \t]*(?:from +([\w.]+) +)?import[ (]+([\w., ]*)")
_PRINTS_VERSION: Final = re.compile(r"(?i)\bprint\([^;\n]{0,80}version[^;\n]{0,80}\s*\Z")
_SOURCE_BYTES: Final = 2**18


def describe_lost(words: Sequence[str], environment: Mapping[str, str], folder: str) -> list[str]:
    """Return a sentence for each such program. Only its file is named: arguments may be secret."""
    sentences = []
    for python in _find_pythons(words, environment, folder):
        option = re.search(r"-[IES]$", python.obstacle)
        is_lost = python.obstacle or not starts_probe(environment)
        if is_lost and _may_be_application(python.arguments, folder):
            name = "`python -c`" if python.arguments[0] == "-c" else python.program
            cause = f"{python.obstacle}; leave that option out" if option else _DROPPED
            sentences.append(f"{_SUBJECT} {name} is not traced: {cause}")
    return sentences


def names_python(loss: str) -> bool:
    """Return whether this is one of those sentences."""
    return loss.startswith(_SUBJECT)


def _find_pythons(
    words: Sequence[str], environment: Mapping[str, str], folder: str
) -> list[Python]:
    """Those that the command names, or else the one in the first line of its script."""
    if named := [*find_pythons(words)]:
        return named
    search = [""] if os.sep in words[0] else environment.get("PATH", os.defpath).split(os.pathsep)
    paths = (os.path.join(folder, each, words[0]) for each in search)
    script = next(filter(os.path.isfile, paths), "")
    first = read_shebang(script)
    return [*find_pythons([*first, os.path.abspath(script), *words[1:]])] if first else []


def _may_be_application(arguments: Sequence[str], folder: str) -> bool:
    if not arguments or arguments[-1] in ("--version", "--help"):
        return False
    if arguments[0] == "-m":
        return _is_of_application(arguments[1], folder)
    if arguments[0] == "-c":
        modules = () if _PRINTS_VERSION.search(arguments[1]) else _list_imports(arguments[1])
        return any(_is_of_application(module, folder) for module in modules)
    return _may_script_be_application(os.path.abspath(os.path.join(folder, arguments[0])), folder)


def _may_script_be_application(path: str, folder: str) -> bool:
    is_own = rank_file(path) == USER and not _OF_TOOLS.search(path)
    if path.startswith(_PACKAGE) or not os.path.isfile(path):  # a shell may have changed the folder
        return is_own
    try:
        with open(path, "rb") as file:
            modules = [*_list_imports(file.read(_SOURCE_BYTES).decode(errors="replace"))]
    except OSError:
        return is_own
    packages = {module.partition(".")[0] for module in modules}
    if is_own and (path.endswith(".pyz") or packages - _STANDARD or packages & _LAUNCHERS):
        return True
    return any(_is_of_application(module, folder) for module in modules)


def _is_of_application(module: str, folder: str) -> bool:
    """Whether it is a library that the probe follows, or a module of the project."""
    package = module.partition(".")[0]
    if package in _TRACED or ".".join(module.split(".")[:2]) in _TRACED:
        return True
    if package in _STANDARD or package in ("", "spanproof"):
        return False
    places = (os.path.join(folder, *above, package) for above in ((), ("src",)))
    return any(os.path.isfile(f"{place}.py") or _has_modules(place) for place in places)


def _has_modules(folder: str) -> bool:
    """`python -m build` does not run the project's folder of that name."""
    try:
        return any(name.endswith(".py") for name in os.listdir(folder))
    except OSError:
        return False


def _list_imports(source: str) -> Iterator[str]:
    for origin, listed in _IMPORT.findall(source):
        names = [words[0] for words in map(str.split, listed.split(",")) if words]
        yield from (f"{origin}.{name}" for name in names or [""]) if origin else names

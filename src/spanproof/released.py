"""Keeps the released import paths of modules that have moved, by re-exporting their names.

A face holds nothing. It loads its home when it is first asked for a name; type checkers follow its
one import, which the contract lists as an exception. CONTRIBUTING.md says what is released.
"""

from __future__ import annotations

import sys
from importlib import import_module
from importlib.machinery import ModuleSpec
from importlib.util import module_from_spec
from typing import Any


def face(path: str, *homes: str) -> None:
    """Let the module `path` stand for these, below `spanproof`; it is made if it has no file."""

    def value_of(name: str) -> Any:
        if name == "__all__":
            return names()
        if not name.startswith("__"):  # such as __path__, by which a home would be loaded twice
            for home in homes:
                if hasattr(module := import_module(f"spanproof.{home}"), name):
                    return getattr(module, name)
        raise AttributeError(f"module {path!r} has no attribute {name!r}")

    def names() -> list[str]:
        modules = [import_module(f"spanproof.{home}") for home in homes]
        return [n for m in modules for n in getattr(m, "__all__", dir(m)) if not n.startswith("_")]

    if path not in sys.modules:
        sys.modules[path] = module_from_spec(ModuleSpec(path, None, is_package=True))
        above, _dot, name = path.rpartition(".")
        setattr(sys.modules[above], name, sys.modules[path])
    vars(sys.modules[path]).update(__getattr__=value_of, __dir__=names)

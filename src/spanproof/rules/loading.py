"""Names → a user's checks. This is the only code that imports them, and only what is named.

A name is `FILE.py:NAME`, `package.module:NAME`, or an entry point of the group `spanproof.checks`.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from hashlib import sha256
from importlib import import_module
from importlib.machinery import ModuleSpec, SourceFileLoader
from importlib.util import module_from_spec
from pathlib import Path
from types import ModuleType
from typing import Final

from spanproof.errors import UsageError, suggestion
from spanproof.guards.reading import BYTES_MAX, too_large
from spanproof.rules.check import Check
from spanproof.rules.mistakes import importing

GROUP: Final = "spanproof.checks"
_FORMS: Final = f"write FILE.py:NAME, package.module:NAME, or an entry point of {GROUP}"


def load_checks(option: str, folder: str) -> list[Check]:
    """The check or the list of checks that the name stands for. Raises UsageError.

    A file is looked for from `folder`, and so is a module that is not installed.
    """
    place, _colon, name = (option if ":" in option else _find_entry_point(option)).rpartition(":")
    if place.endswith(".py"):
        module = _run_file(place, Path(folder, place))
    elif all(part.isidentifier() for part in place.split(".")):
        with importing(option), _searching(folder):
            module = import_module(place)
    else:
        raise UsageError(f"{option!r} names no check", _FORMS)
    with importing(option):
        value = getattr(module, name, None)
    if not (checks := _list_checks(value)):
        found = "does not exist" if value is None else "is neither a Check nor a list of them"
        raise UsageError(f"{name!r} in {place} {found}", _suggest_names(module, place))
    return [replace(c, origin=c.origin._replace(option=option, folder=folder)) for c in checks]


def find_option(check: Check) -> str:
    """What `--check` would take for a check that was passed as a value, or "" if nothing."""
    module = sys.modules.get(check.origin.module)
    if module is None or module.__name__ == "__main__":  # loading it would run the program
        return ""
    file = getattr(module, "__file__", None)
    place = module.__name__ if module.__package__ or not file else _shorten(Path(file))
    return next((f"{place}:{name}" for name, one in vars(module).items() if one is check), "")


def _shorten(file: Path) -> str:
    return str(file.relative_to(Path.cwd()) if file.is_relative_to(Path.cwd()) else file)


def _list_checks(value: object) -> list[Check]:
    values = list(value) if isinstance(value, list | tuple) else [value]
    checks = [one for one in values if isinstance(one, Check)]
    return checks if len(checks) == len(values) else []


def _suggest_names(module: ModuleType, place: str) -> str:
    names = [f"{place}:{name}" for name, value in vars(module).items() if _list_checks(value)]
    return f"write {' or '.join(names)}" if names else "make a spanproof.Check at its top level"


def _find_entry_point(name: str) -> str:
    """Its `module:NAME`. Listing entry points imports none of them."""
    from importlib.metadata import entry_points

    points = entry_points(group=GROUP)
    targets = sorted({f"{one.module}:{one.attr or ''}" for one in points if one.name == name})
    if len(targets) > 1:
        hint = f"write {' or '.join(targets)}"
        raise UsageError(f"several installed packages have a check {name!r}", hint)
    if "." in name and not targets:
        raise UsageError(f"{name!r} lacks the name of a check", f"write {name}:NAME")
    if not targets:
        installed = f"; installed: {', '.join(sorted(points.names))}" if points else ""
        hint = suggestion(name, points.names, _FORMS + installed)
        raise UsageError(f"no installed package has a check {name!r}", hint)
    return targets[0]


def _run_file(name: str, path: Path) -> ModuleType:
    """The file as a module. It runs once for each content, and no byte code is written."""
    try:
        if path.stat().st_size > BYTES_MAX:
            raise too_large(name)
        source = path.read_bytes()
    except (OSError, ValueError) as error:
        raise UsageError(f"cannot read {name}: {getattr(error, 'strerror', error)}") from None
    path = path.resolve()
    key = f"_spanproof_rules_{sha256(bytes(path) + source).hexdigest()[:16]}"
    if key not in sys.modules:
        spec = ModuleSpec(key, SourceFileLoader(key, str(path)))  # a traceback needs the loader
        module = sys.modules[key] = module_from_spec(spec)  # dataclasses look their module up
        module.__file__ = str(path)
        try:
            with importing(name, str(path)), _searching(str(path.parent)):
                exec(compile(source, path, "exec", dont_inherit=True), vars(module))  # noqa: S102 - the user named it
        except BaseException:
            del sys.modules[key]
            raise
    return sys.modules[key]


@contextmanager
def _searching(folder: str) -> Iterator[None]:
    """Only for now, and last: no optional import of a library may find a file there."""
    is_new = folder not in sys.path
    if is_new:
        sys.path.append(folder)
    try:
        yield
    finally:
        if is_new and folder in sys.path:
            sys.path.remove(folder)

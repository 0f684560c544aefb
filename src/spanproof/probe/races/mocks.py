"""A test's mocks of `os` and the like are meant for its functions, not for the supervisor.

This module is imported with `assert_no_race`, which is usually before any test has begun.
"""

from __future__ import annotations

import os
import sys
from importlib import import_module
from typing import Any, Final

_MODULES: Final = ("builtins", "io", "json", "os", "os.path", "shutil", "subprocess", "tempfile")
_ORIGINALS: Final = {
    (module, name): getattr(sys.modules[os.name], name, value) if module is os else value
    for module in map(import_module, _MODULES)
    for name, value in vars(module).items()
    if callable(value)
}

Attributes = dict[tuple[Any, str], Any]  # by module and name


def remove_mocks() -> Attributes:
    """Return them, for `set_attributes` in a worker."""
    now = {(module, name): vars(module).get(name) for module, name in _ORIGINALS}
    mocks = {key: value for key, value in now.items() if value is not _ORIGINALS[key]}
    set_attributes({key: _ORIGINALS[key] for key in mocks})
    return mocks


def set_attributes(attributes: Attributes) -> None:
    for (module, name), value in attributes.items():
        setattr(module, name, value)

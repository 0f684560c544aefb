"""Which test this process is running, and which files belong to tests."""

from __future__ import annotations

import os
import re
from functools import lru_cache
from typing import Final

from .system import Held

TEST_NAME: Final = "test.case.name"  # Source: OpenTelemetry semantic conventions 1.37, "Test".

_FOLDERS: Final = frozenset({"test", "tests", "test_utils"})
_NAMES: Final = (  # but not testimonials.py
    r"conftest|test(?:s|ing|base|helpers?|utils?)?(?![a-z])|.*_tests?\.py$"
)
_START: Final = os.path.join(Held.getcwd(), "")


class RunningTest:
    """One for the process, since a client may call the application on any thread."""

    name = ""  # as its runner takes it on the command line
    is_called = False  # not during the fixtures of pytest

    @classmethod
    def end(cls) -> None:
        cls.name, cls.is_called = "", False


if hasattr(os, "register_at_fork"):  # a forked server goes on to serve other tests
    os.register_at_fork(after_in_child=RunningTest.end)


@lru_cache(4096)
def is_test_code(path: str) -> bool:
    """Of the folders above the file's own, only those within the project count."""
    folders = path.removeprefix(_START).split(os.sep)[:-1]
    own = os.path.basename(os.path.dirname(path))
    is_below = path.startswith(_START) and not _FOLDERS.isdisjoint(folders)
    return is_below or own in _FOLDERS or bool(re.match(_NAMES, os.path.basename(path)))

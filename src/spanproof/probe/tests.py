"""Which test this process is running, and which files belong to tests."""

from __future__ import annotations

import os
import re
from functools import lru_cache
from typing import Final

from .system import Held

TEST_NAME: Final = "test.case.name"  # Source: OpenTelemetry semantic conventions 1.37, "Test".
SMALL_FIXTURES: Final = "SPANPROOF_SMALL_FIXTURES"  # a variable that `dev` sets

_FOLDERS: Final = frozenset({"test", "tests", "test_utils"})
_NAMES: Final = (  # but not testimonials.py
    r"conftest|test(?:s|ing|base|helpers?|utils?)?(?![a-z])|.*_tests?\.py$"
)
_START: Final = os.path.join(Held.getcwd(), "")


class RunningTest:
    """One for the process, since a client may call the application on any thread.

    `has_small_fixtures` says that the project has set `n-plus-one-in-tests`. Only then may the
    probe see more of a test, or name it otherwise, than the releases that wrote older baselines.
    """

    name = ""  # as its runner takes it on the command line
    is_called = False  # not during the fixtures of pytest
    has_small_fixtures = SMALL_FIXTURES in os.environ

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

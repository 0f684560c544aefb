"""Follows the start and the end of each test. No frame of these hooks is on a test's stack.

Source: pytest 7.0 to 9.2, `runner.py`; CPython 3.9 to 3.14, `unittest/result.py`; Django 4.2 to
6.1, `test/runner.py`, whose parallel workers also report to a `TestResult`.
"""

from __future__ import annotations

import os
from typing import Any, Final

from ..guard import Call, Steps, around
from ..objects import get_module_name, get_qualified_name, peek, read_text
from ..tests import RunningTest

_NAME_MAX: Final = 500
_environment: Final = os.environ  # a test may replace it with an object of its own


def follow_pytest(runner: Any) -> None:
    """pytest's variable is not read later: tests clear it, and child processes inherit it."""

    def note_phase(_call: Call) -> Steps:
        yield
        _read_variable()

    if hasattr(runner, "_update_current_test_var"):
        around(runner, "_update_current_test_var")(note_phase)
        _read_variable()  # a test may be the first to import a library with a hook


def _read_variable() -> None:
    name, _, phase = _environment.get("PYTEST_CURRENT_TEST", "").rpartition(" (")
    RunningTest.name, RunningTest.is_called = name[:_NAME_MAX], phase == "call)"


def follow_unittest(result: Any) -> None:
    @around(result.TestResult, "startTest")
    def start(call: Call) -> Steps:
        test = call.get(1, "test")
        method, kind = read_text(peek(test, "_testMethodName")), type(test)
        name = f"{get_module_name(kind)}.{get_qualified_name(kind)}.{method}"
        RunningTest.name, RunningTest.is_called = name[:_NAME_MAX], True
        yield

    @around(result.TestResult, "stopTest")
    def stop(_call: Call) -> Steps:
        RunningTest.end()
        yield

"""Options and plugins that need a test's result before the next test begins."""

from __future__ import annotations

from contextlib import suppress
from typing import Final

import pytest

_OPTIONS: Final = {
    "maxfail": "-x or --maxfail",
    "usepdb": "--pdb",
    "trace": "--trace",
    "stepwise": "--stepwise",
    "setupshow": "--setup-show",
    "reruns": "--reruns",
    "force_reruns": "--force-reruns",
    "forked": "--forked",
}
_MARKERS: Final = {"pytest_rerunfailures": "flaky", "pytest_forked": "forked"}
"""Plugins that run a test themselves only if it has their marker, or one of the options is set."""


def find_obstacle(config: pytest.Config) -> str:
    """Return the option or plugin because of which no report can be held, or ""."""
    for name, option in _OPTIONS.items():
        if config.getoption(name, None):
            return option
    with suppress(ValueError):  # pytest-rerunfailures is not installed
        if config.getini("reruns"):
            return "the setting reruns"
    for hook in config.hook.pytest_runtest_protocol.get_hookimpls():
        package = hook.function.__module__.partition(".")[0]
        if not (hook.wrapper or hook.hookwrapper or package in ("_pytest", "spanproof", *_MARKERS)):
            return f"{hook.function.__module__}, which implements pytest_runtest_protocol"
    return ""


def is_run_by_other_plugin(item: pytest.Item) -> bool:
    return any(map(item.get_closest_marker, _MARKERS.values()))

"""For tests: `assert_no_race`, and the pytest plugin, which checks spans and explains hangs."""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from spanproof.testing.fixture import SpanFixture
    from spanproof.testing.races import ReplayError, assert_no_race
    from spanproof.testing.spans import CapturedSpan

__all__ = ["CapturedSpan", "ReplayError", "SpanFixture", "assert_no_race"]

_MODULES: Final = {
    "CapturedSpan": "spans",
    "ReplayError": "races",
    "SpanFixture": "fixture",
    "assert_no_race": "races",
}


def __getattr__(name: str) -> Any:
    """Every run of pytest imports this package, so its names are loaded on first use."""
    if name not in _MODULES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f"{__name__}.{_MODULES[name]}"), name)

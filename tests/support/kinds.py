"""The three kinds of test (CONTRIBUTING.md), and `--kind`, which says which of them run.

A test without a marker is a unit test. `extended` also counts in a file that is `integration`.
"""

from __future__ import annotations

import re
from pathlib import Path

import pytest

KINDS = ("unit", "integration", "extended")
_OF_FILE = re.compile(r"\npytestmark = \[?\s*pytest\.mark\.(integration|extended)\b")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--kind",
        action="append",
        choices=(*KINDS, "all"),
        help="run the tests of this kind; may be repeated (default: unit, or all for FILE::TEST)",
    )


def list_chosen(config: pytest.Config) -> tuple[str, ...]:
    names_test = any("::" in argument for argument in config.args)
    chosen = config.getoption("--kind") or ["all" if names_test else "unit"]
    return KINDS if "all" in chosen else tuple(chosen)


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """A file whose marker rules out the chosen kinds is not imported: each worker would pay."""
    if not collection_path.match("test_*.py"):
        return None
    marker = _OF_FILE.search(collection_path.read_text("utf-8"))
    possible = KINDS[KINDS.index(marker[1]) :] if marker else KINDS
    is_needless = {*possible}.isdisjoint(list_chosen(config))
    return True if is_needless else None  # False would overrule --ignore


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    chosen = list_chosen(config)
    config.hook.pytest_deselected(items=[item for item in items if _get_kind(item) not in chosen])
    items[:] = [item for item in items if _get_kind(item) in chosen]


def _get_kind(item: pytest.Item) -> str:
    return next(filter(item.get_closest_marker, ("extended", "integration")), "unit")


def pytest_terminal_summary(
    terminalreporter: pytest.TerminalReporter, config: pytest.Config
) -> None:
    if others := [kind for kind in KINDS if kind not in list_chosen(config)]:
        terminalreporter.line(
            f"Left out: the {' and '.join(others)} tests. --kind {others[0]} or all runs more."
        )

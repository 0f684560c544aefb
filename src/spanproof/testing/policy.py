"""Settings, options and markers → what is checked in a test, and what fails it.

The closest marker wins, then the command line, then `[check]`. Two defaults differ from those of
`spanproof check`: N+1 calls count however fast they are, and services need no name.
"""

from __future__ import annotations

import tomllib
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import chain
from pathlib import Path
from typing import Any, Final, Literal, NamedTuple

import pytest

from spanproof.errors import UsageError, suggestion
from spanproof.findings.spans import SourceLine
from spanproof.guards.text import decode
from spanproof.recording import Recording
from spanproof.recording.assumptions import NOTHING_KNOWN, Threads, listed
from spanproof.recording.settings import FILE, PYPROJECT, settings
from spanproof.report.model import Report
from spanproof.report.plan import Plan, make_plan
from spanproof.report.results import add_losses
from spanproof.report.run import follow_plan
from spanproof.rules.loading import load_checks
from spanproof.testing.spans import CapturedSpan

_NAMELESS: Final = "convention.unknown_service"
DEFAULTS: Final[dict[str, Any]] = {
    "only": (),
    "ignore": (),
    "baseline": None,
    "trust": (),
    "distrust": (),
    "same_clock": (),
    "model": "constant",
    "threads": NOTHING_KNOWN,
    "fail_on": None,
    "budget": None,
    "checks": (),
}
"""The arguments that the marker shares with `spanproof.check`."""


class Policy(NamedTuple):
    """How a test is checked. `config` is the settings file."""

    plan: Plan
    config: str | Literal[False]

    def check(self, spans: Sequence[CapturedSpan], losses: Sequence[str] = ()) -> Report:
        """Return the report of these spans. With `losses`, it cannot pass."""
        source: Any = spans
        places = {f"{span.context.span_id:016x}": SourceLine(*span.place) for span in spans}
        report = follow_plan(
            replace(self.plan, places=places), Recording(source, config=self.config)
        )
        return add_losses(report, losses)


class Policies:
    """The policies of one session. Raises UsageError for wrong settings."""

    def __init__(self, config: pytest.Config) -> None:
        self._root, option = config.rootpath, config.option
        self._config = _find_settings(self._root)
        self._table = settings(self._config).tables.get("check", {}) if self._config else {}
        self._writes_baseline = bool(option.spanproof_write_baseline)
        baseline = option.spanproof_baseline
        self._options = DEFAULTS | {
            "fail_on": option.spanproof_fail_on,
            "baseline": baseline and config.invocation_params.dir / baseline,
            "checks": _load(option.spanproof_check, config.invocation_params.dir),
        }
        self._known: dict[tuple[int, ...], tuple[Sequence[pytest.Mark], Policy]] = {}

    def choose(self, marks: Sequence[pytest.Mark] = ()) -> Policy:
        """Return the policy for these markers, the closest first. Raises UsageError."""
        key = tuple(map(id, marks))
        if key not in self._known:  # the markers are kept, so that no id is used again
            self._known[key] = marks, self._make(self._merge(marks))
        return self._known[key][1]

    def _merge(self, marks: Sequence[pytest.Mark]) -> dict[str, Any]:
        merged = dict(self._options)
        for mark in reversed(marks):
            given = _read_marker(mark)
            if "checks" in given:
                given["checks"] = _load(given["checks"], self._root)
            for key in given.keys() & {"ignore", "checks"}:
                given[key] = [*merged[key], *given[key]]
            if given.get("baseline"):
                given["baseline"] = self._root / given["baseline"]
            merged |= given
        return merged | ({"baseline": False} if self._writes_baseline else {})

    def _make(self, arguments: dict[str, Any]) -> Policy:
        if _NAMELESS not in listed(arguments["only"] or self._table.get("only", ())):
            arguments["ignore"] = [*arguments["ignore"], _NAMELESS]
        plan = make_plan(self._config, limit=None, **arguments).adapt_to_development(self._root)
        thresholds = replace(plan.thresholds, needs_requests=False)
        return Policy(replace(plan, thresholds=thresholds), self._config)


def _read_marker(mark: pytest.Mark) -> dict[str, Any]:
    if mark.args:
        raise UsageError(
            "the marker takes only keyword arguments", 'write fail_on="note", or enabled=False'
        )
    given, names = dict(mark.kwargs), [*DEFAULTS, "enabled"]
    for key, value in mark.kwargs.items():
        if key not in names:
            hint = suggestion(key, names, f"choose from {', '.join(names)}")
            raise UsageError(f"the marker has no argument {key!r}", hint)
        if not _has_right_type(key, value):
            raise UsageError(f"the marker's {key} cannot be {value!r:.60}")
        if key == "ignore":
            given[key] = listed(value)
        elif key == "checks" and not isinstance(value, list | tuple):
            given[key] = [value]
    given.pop("enabled", None)
    return given


def _load(checks: Iterable[object], folder: Path) -> list[object]:
    """Names are resolved here, because the working directory may be a test's own later."""
    loaded = (load_checks(one, str(folder)) if isinstance(one, str) else [one] for one in checks)
    return list(chain.from_iterable(loaded))


def _has_right_type(key: str, value: object) -> bool:
    match key:
        case "only" | "ignore" | "trust" | "distrust":
            return isinstance(value, Iterable) and all(isinstance(one, str) for one in value)
        case "same_clock":
            return isinstance(value, Iterable)
        case "baseline":
            return value in (None, False) or isinstance(value, str | Path)
        case "threads":
            return isinstance(value, Threads)
        case "enabled":
            return isinstance(value, bool)
    return True  # `make_plan` checks the others


def _find_settings(root: Path) -> str | Literal[False]:
    """Return the file that `spanproof check` would use in pytest's root directory."""
    if (root / FILE).is_file():
        return str(root / FILE)
    for path in (folder / PYPROJECT for folder in (root, *root.parents)):
        with suppress(OSError, ValueError, TypeError):
            if "spanproof" in tomllib.loads(decode(path.read_bytes())).get("tool", {}):
                return str(path)
    return False

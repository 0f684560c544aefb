"""The entry point: declares the options, the marker and the fixture, and loads the rest on use.

Every run of pytest imports this, so it imports little else, and uses only what pytest 6 has.
"""

from __future__ import annotations

import argparse

# Before any conftest file: a forked child runs its fork hooks in the order of their registration,
# and that of an SDK 1.45 `TracerProvider` needs the lock that this module's hook resets.
import concurrent.futures.thread  # noqa: F401
from contextlib import AbstractContextManager, nullcontext
from typing import TYPE_CHECKING, Any, Final

import pytest

if TYPE_CHECKING:
    from spanproof.testing.checking import Checking
    from spanproof.testing.fixture import SpanFixture

NAME: Final = "spanproof"  # of the marker, the fixture, and the attribute of a test's report
DATABASES: Final = "spanproof_databases"  # another attribute of a test's report
HOLDING: Final = "spanproof-holding"  # the plugin that holds reports for a batch
_MARKER: Final = (
    "spanproof(fail_on=None, only=(), ignore=(), checks=(), enabled=True, ...): check the spans "
    "that the test makes, and fail it on a finding; most arguments are those of spanproof.check"
)


def _parse_seconds(text: str) -> float:
    try:
        seconds = float(text)
    except ValueError:
        seconds = -1
    if not 0 <= seconds <= 1e6:
        raise argparse.ArgumentTypeError(f"expected seconds from 0 to 1,000,000, not {text!r}")
    return seconds


def pytest_addoption(parser: pytest.Parser, pluginmanager: pytest.PytestPluginManager) -> None:
    _stop_rewriting(pluginmanager.rewrite_hook)
    add = parser.getgroup(NAME, "checks of OpenTelemetry spans (spanproof)").addoption
    add("--spanproof", action="store_true", help="check the spans of all tests, marked or not")
    add(
        "--spanproof-instrument",
        action="store_true",
        help="as --spanproof, and trace requests, queries and HTTP calls as `spanproof dev` does",
    )
    add(
        "--spanproof-batch",
        action="store_true",
        help="as --spanproof, but faster: check many tests at once, and report them afterwards",
    )
    add(
        "--spanproof-fail-on",
        choices=("error", "warning", "bug", "note", "never"),
        help="the lowest severity that fails a test; never: only report (default: warning, which "
        "bug names too)",
    )
    add("--spanproof-baseline", metavar="FILE", help="leave out the known findings in FILE")
    add(
        "--spanproof-write-baseline",
        metavar="FILE",
        help="check all tests, and write the findings to FILE instead of failing on them",
    )
    add(
        "--spanproof-check",
        action="append",
        default=[],
        metavar="NAME",
        help="also run this check of your own, MODULE:NAME or an entry point; may be repeated",
    )
    add(
        "--spanproof-hang",
        type=_parse_seconds,
        default=0,
        metavar="SECONDS",
        help="stop, explain and fail a test whose setup, call or teardown takes longer, not "
        "counting its waits for a processor (0: never)",
    )


def _stop_rewriting(hook: Any) -> None:
    """As in `spanproof/__init__.py`, for a process that imported spanproof before pytest."""
    getattr(hook, "_must_rewrite", set()).discard(NAME)


@pytest.hookimpl(tryfirst=True)
def pytest_load_initial_conftests(early_config: pytest.Config) -> None:
    """Only locks that are created later are traced, and conftest.py may import the program."""
    given = early_config.known_args_namespace
    _watch_for_hangs(early_config, getattr(given, "spanproof_hang", 0))
    if getattr(given, "spanproof_instrument", False):  # likewise for connections
        from spanproof.probe.libraries import install_hooks

        install_hooks()


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", _MARKER)
    config.option.spanproof |= config.option.spanproof_instrument or config.option.spanproof_batch
    _watch_for_hangs(config, config.option.spanproof_hang)  # if a conftest.py loaded this plugin
    if _has_check_options(config):
        with _load_quickly(config):
            from spanproof.testing.summary import Summary

        _require_wrappers()
        config.pluginmanager.register(Summary(config), "spanproof-summary")


def pytest_sessionstart(session: pytest.Session) -> None:
    """xdist's controller is registered by now, and starts its workers after this."""
    config = session.config
    if config.option.spanproof_batch and (
        controller := config.pluginmanager.get_plugin("dsession")
    ):
        from spanproof.testing.batches.workers import Workers

        config.pluginmanager.register(Workers(config, controller), "spanproof-workers")


def pytest_collection_finish(session: pytest.Session) -> None:
    """Begin before the first test, since any test may leave a thread behind."""
    config = session.config
    if config.option.collectonly or not session.items:
        return
    if _has_check_options(config) or any(map(is_requested, session.items)):
        with _load_quickly(config):
            checking = _start_checking(config)
        is_holding = config.pluginmanager.has_plugin(HOLDING)
        if config.option.spanproof_batch and not (is_holding or _find_obstacle(config)):
            from spanproof.testing.batches.holding import Holding

            config.pluginmanager.register(Holding(config, checking), HOLDING)


@pytest.hookimpl(trylast=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    if item.get_closest_marker(NAME):  # a fixture may have added it
        _start_checking(item.config)


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish(session: pytest.Session) -> None:
    terminal = session.config.pluginmanager.get_plugin("terminalreporter")
    failed = getattr(terminal, "stats", {}).get("failed", ())
    if any(hasattr(report, NAME) for report in failed):
        from spanproof.testing.repeats import shorten_repeats

        shorten_repeats(failed, prints_failures=session.config.option.tbstyle not in ("no", "line"))


@pytest.hookimpl(trylast=True)
def pytest_terminal_summary(terminalreporter: Any) -> None:
    """A line of text, since one of Python's warnings could fail the run."""
    reports = (report for own in terminalreporter.stats.values() for report in own)
    if surveys := [survey for report in reports if (survey := getattr(report, DATABASES, None))]:
        from spanproof.testing.databases import list_warnings

        for line in list_warnings(surveys):
            terminalreporter.line(line, yellow=True)
    config = terminalreporter.config
    if config.option.spanproof_batch and (obstacle := _find_obstacle(config)):
        terminalreporter.line(f"spanproof checked each test alone, because of {obstacle}")


@pytest.fixture(name=NAME)
def provide_spans(request: pytest.FixtureRequest) -> SpanFixture:
    """The spans that this test has made so far, their report, and assertions about them."""
    return _start_checking(request.config).make_fixture(request.node)


def is_requested(item: pytest.Item) -> bool:
    """Return whether the test has the marker or the fixture."""
    return NAME in getattr(item, "fixturenames", ()) or item.get_closest_marker(NAME) is not None


def _has_check_options(config: pytest.Config) -> bool:
    suffixes = ("", "_fail_on", "_baseline", "_write_baseline", "_check")
    return any(config.getoption(NAME + suffix) for suffix in suffixes)


def _load_quickly(config: pytest.Config) -> AbstractContextManager[None]:
    from spanproof.testing.batches.garbage import pause_collector

    return pause_collector() if config.option.spanproof_batch else nullcontext()


def _find_obstacle(config: pytest.Config) -> str:
    from spanproof.testing.batches.obstacles import find_obstacle

    return find_obstacle(config)


def _start_checking(config: pytest.Config) -> Checking:
    checking: Checking | None = config.pluginmanager.get_plugin("spanproof-checking")
    if checking is None:
        _require_wrappers()
        from spanproof.testing.checking import Checking

        config.pluginmanager.register(checking := Checking(config), "spanproof-checking")
    return checking


def _watch_for_hangs(config: pytest.Config, limit_s: float) -> None:
    if limit_s and not config.pluginmanager.has_plugin("spanproof-hangs"):
        _require_wrappers()
        from spanproof.testing.hangs.hooks import Hangs

        config.pluginmanager.register(Hangs(config, limit_s), "spanproof-hangs")


def _require_wrappers() -> None:
    try:
        pytest.hookimpl(wrapper=True)
        _ = pytest.Config
    except (TypeError, AttributeError):
        raise pytest.UsageError("spanproof needs pytest 7 and pluggy 1.2, or newer ones") from None

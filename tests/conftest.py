"""Options of the test suite; `--rewrite` renews transcripts and pages that run."""

from __future__ import annotations

import gc
import os
import signal
from collections.abc import Generator
from typing import Any

import pytest
from tests.support import properties, skipping, steady
from tests.support.databases import mysql_socket, postgres_folder, redis_socket  # noqa: F401
from tests.support.kernel_calls import EveryKernel
from tests.support.transcript import Rewriting

_KEY = pytest.StashKey[Rewriting]()
pytest_plugins = ["tests.support.kinds"]
collect_ignore = ["platforms"]  # for an installed wheel, on other systems


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--rewrite",
        action="store_true",
        help="write the answers into transcripts and pages; fails if that changed any",
    )
    parser.addoption("--random", action="store_true", help="many examples, from a new seed")
    parser.addoption("--every-kernel", action="store_true", help="fail unless each one is called")


def pytest_configure(config: pytest.Config) -> None:
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        # As in a shell's background job. Programs under test inherit it, and would never end.
        signal.signal(signal.SIGINT, signal.default_int_handler)
    if hasattr(signal, "SIGHUP") and signal.getsignal(signal.SIGHUP) is signal.SIG_IGN:
        # As under `nohup`. A handler keeps the tests alive too, but is not inherited.
        signal.signal(signal.SIGHUP, lambda _number, _frame: None)
    patch = pytest.MonkeyPatch()
    config.add_cleanup(patch.undo)
    properties.configure(patch, is_random=config.getoption("--random"))
    patch.setattr("asyncio.events.new_event_loop", steady.PatientLoop)
    patch.setenv("SPANPROOF_PROGRESS", "off")  # else a slow machine would say more than a fast one
    patch.setenv("OPENBLAS_NUM_THREADS", "1")  # idle threads spin in each process that tests start
    for name in [name for name in os.environ if name.startswith("OTEL_")]:
        patch.delenv(name)  # else the spans of tests would go to the developer's receiver
    if config.getoption("--every-kernel"):
        if not steady.INTERPRETED:
            raise pytest.UsageError("--every-kernel needs SPANPROOF_KERNELS=python")
        config.pluginmanager.register(EveryKernel(patch))
    config.stash[_KEY] = Rewriting(asked=config.getoption("--rewrite"))


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(
    collector: pytest.Collector,
) -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    """Start each worker at another folder, so that they share the compiling of a fresh clone."""
    report = yield
    if collector.nodeid == "tests" and (worker := getattr(collector.config, "workerinput", None)):
        nth = int(worker["workerid"].removeprefix("gw"))
        first = len(report.result) * nth // worker["workercount"]
        report.result = report.result[first:] + report.result[:first]
    return report


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if hasattr(config, "workerinput"):
        items.sort(key=lambda item: str(item.path))  # workers must agree on the order


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Thousands of tests and their data stay, and need not be searched for garbage."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.set_threshold(20_000)  # a test's spans and states are no garbage either, while it runs
        gc.enable()


@pytest.fixture(scope="session")
def rewriting(pytestconfig: pytest.Config) -> Rewriting:
    """Whether answers are renewed, and the count of those that were."""
    return pytestconfig.stash[_KEY]


def pytest_sessionfinish(session: pytest.Session) -> None:
    """A worker of pytest-xdist hands its counts to the process that prints them."""
    output = getattr(session.config, "workeroutput", None)
    if output is not None:
        done = session.config.stash[_KEY]
        output["rewritten"] = (done.n_filled, done.n_changed)


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node: Any) -> None:
    filled, changed = getattr(node, "workeroutput", {}).get("rewritten", (0, 0))
    done = node.config.stash[_KEY]
    done.n_filled += filled
    done.n_changed += changed


def pytest_terminal_summary(
    terminalreporter: pytest.TerminalReporter, config: pytest.Config
) -> None:
    skipping.report_skipped(terminalreporter)
    if config.getoption("--random"):
        seed = os.environ[properties.SEED]
        terminalreporter.line(f"To repeat these examples, set {properties.SEED}={seed}")
    done = config.stash[_KEY]
    if done.asked:
        terminalreporter.section("rewritten")
        terminalreporter.line(
            f"answers filled: {done.n_filled}, changed: {done.n_changed} (read the diff)"
        )

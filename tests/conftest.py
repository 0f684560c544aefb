"""Options and markers of the test suite; `--rewrite` renews transcripts and pages that run."""

from __future__ import annotations

import signal
from typing import Any

import pytest
from tests import steady
from tests.transcript import Rewriting

_KEY = pytest.StashKey[Rewriting]()
# Modules whose tests run programs, threads and tasks, with no kernels but those that others test
# as well, so that one run of them is enough.
LIVE = frozenset(
    f"test_{name}.py"
    for name in (
        "actor_judge", "actor_pages", "actors", "channel_pages", "channels",
        "channels_model", "channels_spans", "docs", "handing", "instrument", "locks",
        "locks_asyncio", "meta", "parallel", "pi", "recorder", "recorder_process",
        "recorder_sending", "self_reference", "shared_memory", "stores", "supervisor",
        "thread_examples", "transcripts", "vector_clock",
        "add_a_check", "imports", "recording", "released",
    )
)  # fmt: skip


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--rewrite",
        action="store_true",
        help="write the answers into transcripts and pages; fails if that changed any",
    )
    parser.addoption("--random", action="store_true", help="property-based tests draw new examples")


def pytest_configure(config: pytest.Config) -> None:
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        # As in a shell's background job. Programs under test inherit it, and would never end.
        signal.signal(signal.SIGINT, signal.default_int_handler)
    config.addinivalue_line("markers", "compiled: too slow where kernels are interpreted")
    config.addinivalue_line("markers", "live: runs programs, and no kernel that others do not")
    patch = pytest.MonkeyPatch()
    config.add_cleanup(patch.undo)
    steady.examples(patch, random=config.getoption("--random"))
    patch.setattr("asyncio.events.new_event_loop", steady.PatientLoop)
    config.stash[_KEY] = Rewriting(asked=config.getoption("--rewrite"))


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if item.path.name in LIVE:
            item.add_marker("live")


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
    done = config.stash[_KEY]
    if done.asked:
        terminalreporter.section("rewritten")
        terminalreporter.line(
            f"answers filled: {done.n_filled}, changed: {done.n_changed} (read the diff)"
        )

"""The hooks that run tests without reporting them, and report them in order once they are checked.

Sources: pytest 9.2, `_pytest.runner.pytest_runtest_protocol`, which this replaces as plugins for
reruns do; pytest-xdist 3.9, `xdist.remote.WorkerInteractor`.
"""

from __future__ import annotations

import sys
from collections import defaultdict, deque
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

import pytest
from _pytest.runner import runtestprotocol

from spanproof.report.model import Report
from spanproof.runtime.system import getpid, monotonic
from spanproof.testing.batches.garbage import pause_collector
from spanproof.testing.batches.obstacles import is_run_by_other_plugin
from spanproof.testing.batches.screen import can_screen, screen
from spanproof.testing.checking import Checking, Pending, Wrapper
from spanproof.testing.plugin import NAME

TESTS_MAX: Final = 200
SPANS_MAX: Final = 20_000
SECONDS_MAX: Final = 10.0


@dataclass(eq=False)
class _Held:
    """A test with the reports that are not logged yet."""

    item: pytest.Item
    index: int | None  # by which xdist knows it
    begun_s: float = field(default_factory=monotonic)
    reports: list[pytest.TestReport] = field(default_factory=list)
    pending: Pending | None = None
    is_called: bool = False  # just now


class Holding:
    """A plugin for the process that runs the tests."""

    def __init__(self, config: pytest.Config, checking: Checking) -> None:
        self._config, self._checking, self._pid = config, checking, getpid()
        self._held: deque[_Held] = deque()
        self._running: _Held | None = None
        self._n_spans = 0
        # execnet sends the module's source to the worker, so the class cannot be imported.
        plugins = config.pluginmanager.get_plugins()
        self._worker: Any = next(
            (plugin for plugin in plugins if type(plugin).__name__ == "WorkerInteractor"), None
        )
        checking.defer = self._defer

    @pytest.hookimpl(wrapper=True, trylast=True)
    def pytest_runtestloop(self) -> Wrapper:
        """Also report after Ctrl-C and `pytest.exit`, before any plugin writes its results."""
        try:
            return (yield)
        finally:
            self.flush()

    @pytest.hookimpl(wrapper=True, tryfirst=True, specname="pytest_runtest_protocol")
    def pytest_flush_between_tests(self, item: pytest.Item) -> Wrapper:
        """This is outside the other wrappers, so that it counts for no test's timeout."""
        if not self._can_hold(item):
            self.flush()
        result = yield
        if self._held and self._is_due():
            self.flush()
        return result

    def pytest_runtest_protocol(
        self, item: pytest.Item, nextitem: pytest.Item | None
    ) -> bool | None:
        if not self._can_hold(item):
            return None
        self._running = test = _Held(item, getattr(self._worker, "item_index", None))
        self._held.append(test)
        if self._worker:  # the controller must know what is lost in a crash (workers.py)
            item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
        try:
            test.reports = runtestprotocol(item, log=False, nextitem=nextitem)
        finally:
            self._running = None
            self._checking.end_test()
        return True

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_call(self) -> Wrapper:
        if not (test := self._running):
            return (yield)
        test.is_called = True
        try:
            return (yield)
        finally:
            test.is_called = False

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_makereport(self) -> Wrapper:
        """Keep the reports so far, in case the test is interrupted. A subtest logs its own."""
        report = yield
        if self._running and not self._running.is_called:
            self._running.reports.append(report)
        return report

    def flush(self) -> None:
        """Check and report the held tests. If this is interrupted, the next call does the rest."""
        if not self._held or getpid() != self._pid:  # a test's forked child has a copy of them
            return
        with _use_real_files():
            screened = self._screen()
            while self._held:
                self._settle(self._held[0], screened.get(self._held[0]))
                self._log(self._held[0])
                self._held.popleft()
        self._n_spans = 0

    def _can_hold(self, item: pytest.Item) -> bool:
        given = getattr(self._config, "workerinput", None)
        if given and not (given.get("spanproof_may_hold") and hasattr(self._worker, "item_index")):
            return False
        return not is_run_by_other_plugin(item)

    def _defer(self, item: pytest.Item, pending: Pending) -> bool:
        """Return whether the check is left for later. `xfail` must see a failure being raised."""
        is_urgent = NAME in getattr(item, "fixturenames", ()) or item.get_closest_marker("xfail")
        if not self._running or is_urgent or pending.losses or not can_screen(pending.policy):
            return False
        self._running.pending = pending
        self._n_spans += len(pending.spans)
        return True

    def _is_due(self) -> bool:
        return (
            not self._n_spans  # no test waits for a check
            or self._n_spans >= SPANS_MAX
            or len(self._held) >= TESTS_MAX
            or monotonic() - self._held[0].begun_s >= SECONDS_MAX
            or any(report.failed for report in self._held[-1].reports)
        )

    @pause_collector()
    def _screen(self) -> dict[_Held, Report]:
        by_policy: dict[int, list[tuple[_Held, Pending]]] = defaultdict(list)
        for test in self._held:
            if test.pending:
                by_policy[id(test.pending.policy)].append((test, test.pending))
        can_fail, screened = not self._config.option.spanproof_write_baseline, {}
        for group in by_policy.values():
            tests, checks = zip(*group, strict=True)
            with suppress(Exception):  # the single checks show which test causes it
                reports = screen(checks[0].policy, [one.spans for one in checks], can_fail=can_fail)
                screened.update({tests[n]: report for n, report in reports.items()})
        return screened

    def _settle(self, test: _Held, screened: Report | None) -> None:
        """Give the report of the call what it would have had from a check during the call."""
        report = next((one for one in test.reports if one.when == "call"), None)
        if not (test.pending and report):
            return
        conclude = partial(self._conclude, test.pending, screened, report)
        call = pytest.CallInfo.from_call(conclude, "call", reraise=KeyboardInterrupt)
        if call.excinfo and not report.failed:
            call.excinfo.value.__suppress_context__ = True  # such as Ctrl-C
            report.longrepr = pytest.TestReport.from_item_and_call(test.item, call).longrepr
            report.outcome = "failed"
        test.pending = None

    def _conclude(
        self, pending: Pending, screened: Report | None, report: pytest.TestReport
    ) -> None:
        outcome, failure = self._checking.conclude(pending, screened)
        setattr(report, NAME, outcome)
        if failure:
            pytest.fail(failure, pytrace=False)

    def _log(self, test: _Held) -> None:
        """A worker asserts that each report is of the test at its `item_index`."""
        item, hook = test.item, test.item.ihook
        with pytest.MonkeyPatch.context() as patch:
            if self._worker:
                patch.setattr(self._worker, "item_index", test.index)
            else:
                hook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
            while test.reports:
                hook.pytest_runtest_logreport(report=test.reports.pop(0))
            hook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)


@contextmanager
def _use_real_files() -> Iterator[None]:
    """A later test's pyfakefs may still be active, and would hide the comments in the source.

    Source: `pyfakefs.pytest_plugin`, which pauses it in the same way while a report is logged.
    """
    module = sys.modules.get("pyfakefs.fake_filesystem_unittest")
    patcher = module and getattr(module.Patcher, "PATCHER", None)
    if module and patcher and getattr(patcher, "is_patching", True):
        with module.Pause(patcher):
            yield
    else:
        yield

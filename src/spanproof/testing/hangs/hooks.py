"""The hooks that time each phase of a test, and report one that was stopped as a failure."""

from __future__ import annotations

import faulthandler
import os
import sys
from collections.abc import Generator
from contextlib import suppress
from typing import Any, Final

import pytest

from spanproof.runtime.system import monotonic
from spanproof.testing.hangs.ending import end_process, guard_exit
from spanproof.testing.hangs.evidence import Evidence, Witness
from spanproof.testing.hangs.explanation import explain
from spanproof.testing.hangs.watchdog import Phase, Watchdog
from spanproof.testing.plugin import HOLDING

Wrapper = Generator[None, Any, Any]

_LAST_RESORT_S: Final = 60  # past the limit
_EXIT_S: Final = 1.0  # for threads to end, after a hang
_UNSTOPPABLE: Final = "it could not be interrupted, so this process of pytest ends here"


class Hangs:
    """A plugin that traces the process from its creation on."""

    def __init__(self, config: pytest.Config, limit_s: float) -> None:
        self._config, self._limit_s = config, limit_s
        self._witness = Witness()
        self._phase: Phase | None = None  # until it is reported
        self._session: pytest.Session | None = None
        self._stderr: int | None = None  # for `faulthandler`
        self._has_hung = self._is_debugged = self._is_armed = False
        self._watchdog = Watchdog(self._witness, limit_s, self._set_last_resort, self._give_up)
        config.add_cleanup(self._close)

    def pytest_sessionstart(self, session: pytest.Session) -> None:
        """`faulthandler` has only one timer, and pytest's own setting comes first."""
        self._session = session
        with suppress(ValueError, OSError, AttributeError):  # no such setting, or no descriptor
            if not float(self._config.getini("faulthandler_timeout") or 0):
                self._stderr = os.dup(sys.stderr.fileno())

    @pytest.hookimpl(wrapper=True, trylast=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> Wrapper:
        self._witness.forget()
        self._is_debugged = False
        return (yield from self._watch(Phase(item, "setup")))

    @pytest.hookimpl(wrapper=True, trylast=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Wrapper:
        return (yield from self._watch(Phase(item, "call")))

    @pytest.hookimpl(wrapper=True, trylast=True)
    def pytest_runtest_teardown(self, item: pytest.Item) -> Wrapper:
        return (yield from self._watch(Phase(item, "teardown")))

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_makereport(self) -> Wrapper:
        """The test fails, even if it caught the interrupt or is expected to fail."""
        phase, self._phase = self._phase, None
        if phase:
            self._disarm()  # the interrupt may have come just before the first attempt
        report = yield
        if phase and phase.evidence:
            self._has_hung = True
            self._fail(report, self._explain(phase))
        return report

    def pytest_enter_pdb(self) -> None:
        self._is_debugged = True
        self._disarm()

    def _watch(self, phase: Phase) -> Wrapper:
        __tracebackhide__ = True
        if not self._is_debugged:
            self._watchdog.arm(phase)
            self._is_armed = True
            self._set_last_resort(self._limit_s)
        try:
            return (yield)
        finally:
            self._phase = phase
            self._disarm()
            if not self._is_debugged and phase.has_exceeded(self._limit_s):
                phase.evidence = phase.evidence or Evidence({}, [], [])

    def _set_last_resort(self, left_s: float) -> None:
        """For C code that neither handles signals nor lets us run. It counts the wall clock."""
        if self._stderr is not None:
            faulthandler.dump_traceback_later(left_s + _LAST_RESORT_S, file=self._stderr, exit=True)
            if not self._is_armed:  # the test's thread has just ended the phase
                faulthandler.cancel_dump_traceback_later()

    def _disarm(self) -> None:
        self._is_armed = False
        self._watchdog.disarm()
        if self._stderr is not None:
            faulthandler.cancel_dump_traceback_later()

    def _explain(self, phase: Phase) -> str:
        assert phase.evidence
        return explain(phase.evidence, phase.name, self._limit_s, self._config.rootpath)

    def _fail(self, report: pytest.TestReport, text: str) -> None:
        call = pytest.CallInfo.from_call(lambda: pytest.fail(text, pytrace=False), "call")
        assert call.excinfo
        report.outcome, report.longrepr = "failed", call.excinfo.getrepr(style="value")
        vars(report).pop("wasxfail", None)

    def _give_up(self, phase: Phase) -> None:
        """Report the test from the watchdog's thread, and exit. xdist then starts a new worker."""
        item, status = phase.item, pytest.ExitCode.TESTS_FAILED
        try:
            self._watchdog.disarm()
            if capture := self._config.pluginmanager.get_plugin("capturemanager"):
                capture.suspend()
            if holding := self._config.pluginmanager.get_plugin(HOLDING):
                with suppress(Exception):  # the test's mocks are still in place
                    holding.flush()
            when: Any = phase.name
            report = pytest.TestReport(item.nodeid, item.location, {}, "failed", None, when)
            report.duration = monotonic() - phase.begun_s
            self._fail(report, f"{self._explain(phase)}\n\n{_UNSTOPPABLE}")
            item.ihook.pytest_runtest_logreport(report=report)
            if not hasattr(self._config, "workerinput"):
                item.session._setupstate.stack.clear()  # noqa: SLF001 - the test still uses its fixtures
                item.session.shouldfail = f"stopping: {item.nodeid} could not be interrupted"
                self._config.hook.pytest_sessionfinish(session=item.session, exitstatus=status)
        finally:
            end_process(status)

    def _close(self) -> None:
        self._disarm()
        self._watchdog.close()
        self._witness.close()
        if self._stderr is not None:
            os.close(self._stderr)
        if self._session is not None:
            guard_exit(int(self._session.exitstatus), _EXIT_S if self._has_hung else self._limit_s)

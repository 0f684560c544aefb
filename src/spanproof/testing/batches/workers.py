"""The hooks with which xdist's controller recovers the tests that its workers hold.

A worker announces each test when it starts, and finishes it when it reports it. If the worker
crashes in between, the test runs again, or else fails: it must not vanish from the results.

Source: pytest-xdist 3.9, `xdist.dsession.DSession`. It takes events from its `queue`, and passes
each to its method `worker_<event>`. No hook says in which worker a test starts.
"""

from __future__ import annotations

from collections.abc import Generator
from contextlib import suppress
from queue import Empty
from typing import Any, Final

import pytest

from spanproof.findings.durations import plural
from spanproof.guards.stopwatch import Stopwatch, read_family

_PATIENCE_S: Final = 10.0  # for workers to report after Ctrl-C, in their own time
_LOOK_EVERY_S: Final = 0.5
_LOST: Final = "spanproof: unknown: the test ran, but its worker crashed before reporting it"


class Workers:
    """A plugin for the controller. Without the methods that it needs, the workers hold nothing."""

    def __init__(self, config: pytest.Config, controller: Any) -> None:
        self._config, self._controller = config, controller
        self._open: dict[tuple[Any, str], Any] = {}  # locations, by worker and test
        self._lost: dict[str, tuple[Any, Any]] = {}  # workers and locations, by test
        self._gone: set[Any] = set()  # workers
        self._crashed: set[Any] = set()
        needed = "worker_logstart", "worker_logfinish", "worker_testreport", "queue"
        self._can_recover = all(hasattr(controller, name) for name in needed)
        if self._can_recover:
            self._start, controller.worker_logstart = controller.worker_logstart, self._note_start
            self._end, controller.worker_logfinish = controller.worker_logfinish, self._note_end

    def pytest_configure_node(self, node: Any) -> None:
        node.workerinput["spanproof_may_hold"] = self._can_recover

    @pytest.hookimpl(tryfirst=True)
    def pytest_handlecrashitem(self, crashitem: str, report: Any, sched: Any) -> None:
        self._open.pop((report.node, crashitem), None)  # xdist reports that one
        for node, test in reversed([key for key in self._open if key[0] is report.node]):
            self._lost[test] = node, self._open.pop((node, test))
            with suppress(NotImplementedError):  # only `--dist load` and `worksteal` have it
                sched.mark_test_pending(test)

    @pytest.hookimpl(wrapper=True, trylast=True)
    def pytest_runtestloop(self) -> Generator[None, Any, Any]:
        try:
            return (yield)
        except KeyboardInterrupt:
            self._receive_rest()
            raise
        finally:
            self._fail_lost()

    def pytest_testnodedown(self, node: Any) -> None:
        """Only a worker that finishes its session sends a `workeroutput`."""
        self._gone.add(node)
        if not hasattr(node, "workeroutput"):
            self._crashed.add(node)

    def pytest_terminal_summary(self, terminalreporter: Any) -> None:
        if self._open:
            tests = plural(len(self._open), "test")
            terminalreporter.line(f"warning: spanproof got no result of {tests} that had started")

    def _note_start(self, node: Any, nodeid: str, location: Any) -> None:
        self._open[node, nodeid] = location
        self._lost.pop(nodeid, None)
        self._start(node=node, nodeid=nodeid, location=location)

    def _note_end(self, node: Any, nodeid: str, location: Any) -> None:
        self._open.pop((node, nodeid), None)
        self._end(node=node, nodeid=nodeid, location=location)

    def _receive_rest(self) -> None:
        """Ctrl-C also reaches the workers, which then report. xdist would no longer listen."""
        stopwatch = Stopwatch(read_family)
        while self._is_waiting() and stopwatch.read() < _PATIENCE_S:
            with suppress(Empty):
                self._receive_event(*self._controller.queue.get(timeout=_LOOK_EVERY_S))
                while not self._controller.queue.empty():  # reading the stopwatch takes longer
                    self._receive_event(*self._controller.queue.get_nowait())

    def _receive_event(self, event: str, arguments: dict[str, Any]) -> None:
        if event in ("logstart", "testreport", "logfinish"):
            getattr(self._controller, f"worker_{event}")(**arguments)
        elif event in ("workerfinished", "errordown"):
            self._gone.add(arguments["node"])

    def _is_waiting(self) -> bool:
        has_events = self._can_recover and not self._controller.queue.empty()
        return has_events or any(node not in self._gone for node, _test in self._open)

    def _fail_lost(self) -> None:
        """A worker that crashes after its last test has no `crashitem`, so its tests are open."""
        for node, test in [key for key in self._open if key[0] in self._crashed]:
            self._lost[test] = node, self._open.pop((node, test))
        for test, (node, location) in self._lost.items():
            report = pytest.TestReport(test, location, {}, "failed", _LOST, "call", node=node)
            self._config.hook.pytest_runtest_logreport(report=report)

"""`--every-kernel`: an interpreted run fails unless its tests called each kernel.

It keeps the marker `kernels` honest, which chooses the tests that CI runs a second and third time.
"""

from __future__ import annotations

from importlib import import_module

import pytest

from spanproof.kernels import _jit, _library


class EveryKernel:
    def __init__(self, patch: pytest.MonkeyPatch) -> None:
        self.uncalled: set[str] = set()
        declare = _jit.kernel
        patch.setattr(_jit, "kernel", lambda types: lambda f: declare(types)(self._watched(f)))
        for module in _library.modules():
            import_module(f"spanproof.kernels.{module}")

    def _watched(self, function):
        name = f"{function.__module__}.{function.__name__}"
        self.uncalled.add(name)

        def call(*arguments):
            self.uncalled.discard(name)
            return function(*arguments)

        return call

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node) -> None:
        self.uncalled &= set(getattr(node, "workeroutput", {}).get("uncalled", self.uncalled))

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if hasattr(session.config, "workeroutput"):
            session.config.workeroutput["uncalled"] = sorted(self.uncalled)
        elif self.uncalled:
            session.exitstatus = pytest.ExitCode.TESTS_FAILED

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        for name in sorted(self.uncalled):
            terminalreporter.line(f"FAILED no test that is marked `kernels` calls {name}")

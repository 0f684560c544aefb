"""The hooks that collect the outcomes of all tests, print a summary, and write the baseline."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Final

import pytest

from spanproof.errors import SpanproofError, UsageError
from spanproof.findings import Severity, Verdict
from spanproof.findings.durations import plural
from spanproof.findings.faults import NamedFinding, name_tests
from spanproof.findings.lists import keep_first
from spanproof.findings.printable import printable
from spanproof.recording.output import written
from spanproof.report.known import baseline_of, refuse_other_file, refuse_partial
from spanproof.report.unmatched import describe_unmatched
from spanproof.testing.outcomes import TEST_FAILED, Outcome
from spanproof.testing.plugin import NAME
from spanproof.testing.policy import Policies

_LINES_MAX: Final = 20  # of findings, and of reasons; `-v` lists all
_NO_TRACING: Final = "add --spanproof-instrument, or instrument the application for its tests"
_NO_CALLS: Final = "run tests that make requests or queries, or leave out --spanproof-instrument"


class Summary:
    """A plugin for the process that prints. In a worker of xdist it does nothing."""

    def __init__(self, config: pytest.Config) -> None:
        self._config, self._is_worker = config, hasattr(config, "workerinput")
        name = config.option.spanproof_write_baseline
        self._target = str(config.invocation_params.dir / name) if name else ""
        self._outcomes: dict[str, Outcome] = {}  # by test
        self._n_errors = 0  # of fixtures, collection and workers
        self._n_skipped = 0
        self._baseline_lines: list[str] = []

    @pytest.hookimpl(tryfirst=True)
    def pytest_sessionstart(self) -> None:
        """Refuse wrong options and settings before any test runs."""
        if self._is_worker:
            return
        try:
            Policies(self._config).choose()
            if self._target:
                refuse_other_file(self._target)
        except SpanproofError as error:
            text = str(error).replace("spanproof check --write", "pytest --spanproof-write")
            raise pytest.UsageError(f"spanproof: {text}") from None

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        self._n_errors += report.failed

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._n_skipped += report.skipped
        if outcome := getattr(report, NAME, None):
            self._outcomes[report.nodeid] = outcome
            self._n_errors += report.failed and outcome["verdict"] in ("not checked", "unknown")
        else:
            self._n_errors += report.failed and report.when != "teardown"

    def pytest_sessionfinish(self, session: pytest.Session, exitstatus: int) -> None:
        if self._is_worker:
            return
        if not self._target:
            if exitstatus == pytest.ExitCode.OK and self._is_unknown():
                session.exitstatus = Verdict.UNKNOWN.exit_status
            return
        name = self._config.option.spanproof_write_baseline
        try:
            has_run = exitstatus in (pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED)
            n = self._write_baseline(is_whole=has_run and not session.shouldfail)
        except SpanproofError as error:
            self._baseline_lines = [f"did not write {name}: {error}"]
            session.exitstatus = exitstatus or pytest.ExitCode.USAGE_ERROR
            return
        self._baseline_lines = [f"wrote {name}: {plural(n, 'known finding')}"]
        if self._n_errors:
            tests = plural(self._n_errors, "failed test")
            self._baseline_lines.append(f"warning: the baseline may lack the findings of {tests}")

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        if self._config.option.collectonly:
            return
        terminalreporter.section(NAME)
        if self._is_unknown() and not self._target:
            remedy = _NO_CALLS if self._config.option.spanproof_instrument else _NO_TRACING
            terminalreporter.line(
                f"unknown: nothing was traced, so this run does not pass; {remedy}", red=True
            )
        for line in (*self._list_lines(), *self._list_unmatched(), *self._baseline_lines):
            terminalreporter.line(line)

    def _is_unknown(self) -> bool:
        """Whether all tests were to be checked, and none was. A marker may exempt each of them."""
        option = self._config.option
        has_tests = bool(self._outcomes or self._n_skipped) and not option.setuponly
        is_traced = any(outcome["n_spans"] for outcome in self._outcomes.values())
        return bool(option.spanproof and has_tests and not (is_traced or self._n_errors))

    def _write_baseline(self, *, is_whole: bool) -> int:
        if not is_whole:
            raise UsageError("the tests did not run to their end")
        if not any(outcome["n_spans"] for outcome in self._outcomes.values()):
            raise UsageError("no test was checked")
        if self._n_errors:
            refuse_partial(self._target, f"{plural(self._n_errors, 'test')} failed")
        text, n = baseline_of(
            NamedFinding(
                code=code,
                severity=Severity[severity.upper()],
                key=identity,
                message="",
                trace_id="",
                spans=(),
                evidence={},
            )
            for severity, code, identity in self._group_findings()
        )
        with written(self._target) as file:
            file.write(text.encode())
        return n

    def _group_findings(self) -> dict[tuple[str, ...], list[str]]:
        """Return the tests of each finding, the worst finding first."""
        tests: dict[tuple[str, ...], list[str]] = {}
        for test, outcome in sorted(self._outcomes.items()):
            for finding in dict.fromkeys(map(tuple, outcome["findings"])):
                tests.setdefault(finding, []).append(test)
        return dict(sorted(tests.items(), key=lambda one: (-Severity[one[0][0].upper()], one[0])))

    def _list_findings(self) -> Iterator[str]:
        """A line for each bug of the failed tests, and then for each finding of the others."""
        bugs: dict[str, dict[str, str]] = {}  # the summary of each, by test
        for test, outcome in sorted(self._outcomes.items()):
            for one in outcome.get("explanations", ()):
                bugs.setdefault(one["bug"], {})[test] = one["summary"]
        for own in bugs.values():
            yield f"{next(iter(own.values()))}; in {name_tests([*own])}"
        for (severity, code, identity), tests in self._group_findings().items():
            if others := [test for test in tests if not self._outcomes[test].get("explanations")]:
                names = printable(" ".join(identity.split()))
                yield f"{severity} {code}: {names}; in {name_tests(others)}"

    def _list_lines(self) -> Iterator[str]:
        outcomes = self._outcomes.values()
        n = Counter(outcome["verdict"] for outcome in outcomes)
        verdicts = ("failed", "unknown", "passed", "not checked")
        names = {"failed": "with findings"} if self._target else {}
        counts = ", ".join(f"{n[one]:,} {names.get(one, one)}" for one in verdicts if n[one])
        n_spans = sum(outcome["n_spans"] for outcome in outcomes)
        if counts:
            yield f"{plural(len(outcomes), 'test')}, {plural(n_spans, 'span')}: {counts}"
        elif self._config.option.spanproof or self._target:
            yield "no test was checked"
        else:
            yield "no test was checked; mark tests with @pytest.mark.spanproof, or add --spanproof"
        yield from self._shorten(self._list_findings())
        reasons: dict[str, list[str]] = {}
        for test, outcome in sorted(self._outcomes.items()):
            if outcome["reason"] not in ("", TEST_FAILED):
                reasons.setdefault(outcome["reason"], []).append(test)
        yield from self._shorten(
            f"not checked: {name_tests(tests)}: {printable(reason, 1000)}"
            for reason, tests in reasons.items()
        )
        if shared := sorted(test for test, one in self._outcomes.items() if one["n_foreign"]):
            spans = plural(sum(outcome["n_foreign"] for outcome in outcomes), "span")
            yield (
                f"not checked: {spans} of threads or tasks that an earlier test started, "
                f"during {name_tests(shared)}; start shared ones in a fixture of a wider scope"
            )
        if n_known := sum(outcome["n_known"] for outcome in outcomes):
            yield f"in the baseline: {plural(n_known, 'finding')}"
        if n_accepted := sum(outcome["n_accepted"] for outcome in outcomes):
            yield f"ignored by a comment: {plural(n_accepted, 'finding')}"
        if n_later := sum(outcome["n_later"] for outcome in outcomes):
            yield (
                f"newer than the baseline, so not failing: {plural(n_later, 'finding')}; "
                "renew it with --spanproof-write-baseline FILE"
            )

    def _list_unmatched(self) -> Iterator[str]:
        """A line for the entries of an old baseline that no test has matched."""
        by_test = [one["unmatched"] for one in self._outcomes.values() if "unmatched" in one]
        if by_test and (unmatched := set(by_test[0]).intersection(*by_test)):
            yield describe_unmatched(len(unmatched), "pytest --spanproof-write-baseline FILE")

    def _shorten(self, lines: Iterator[str]) -> list[str]:
        every = list(lines)
        if self._config.option.verbose > 0:
            return every
        return keep_first(every, _LINES_MAX, "… {:,} more: -v lists them")

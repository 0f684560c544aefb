"""The hooks that capture each test's spans, check them, and fail the test."""

from __future__ import annotations

from collections.abc import Callable, Generator, Sequence
from contextlib import nullcontext, suppress
from functools import cached_property, partial
from typing import Any, NamedTuple

import pytest
from opentelemetry.trace import SpanContext

from spanproof.errors import SpanproofError
from spanproof.findings import Verdict
from spanproof.report.model import Report
from spanproof.testing.blind_spots import explain_absence, is_tracing_off, list_losses
from spanproof.testing.capture import Capture, Capturing
from spanproof.testing.completion import complete_traces
from spanproof.testing.databases import survey_databases
from spanproof.testing.fixture import SpanFixture
from spanproof.testing.messages import describe_report, list_explanations
from spanproof.testing.outcomes import TEST_FAILED, Outcome, leave_unchecked
from spanproof.testing.ownership import SHARED
from spanproof.testing.plugin import DATABASES, NAME, is_requested
from spanproof.testing.policy import Policies, Policy
from spanproof.testing.spans import CapturedSpan

Wrapper = Generator[None, Any, Any]


class Pending(NamedTuple):
    """All that the check of one test needs. The numbers are those of its `Outcome`."""

    policy: Policy
    spans: Sequence[CapturedSpan]
    losses: Sequence[str]
    n_spans: int
    n_foreign: int


class Checking:
    """A plugin for the process that runs the tests. `defer` may take a test's check over."""

    def __init__(self, config: pytest.Config) -> None:
        self._config = config
        self._writes_baseline = bool(config.option.spanproof_write_baseline)
        self._checks_all = config.option.spanproof or self._writes_baseline
        self.defer: Callable[[pytest.Item, Pending], bool] = lambda _item, _pending: False
        self._outcome: Outcome | None = None
        self._capturing = Capturing(instruments=config.option.spanproof_instrument)
        config.add_cleanup(self._capturing.close)
        self._load_checks()

    def make_fixture(self, item: pytest.Item) -> SpanFixture:
        """Return the fixture's value for the running test."""
        item.addfinalizer(self._end_call)
        self._capturing.begin().needs_own_calls = True
        choose_policy = partial(self._choose_policy, item)
        return SpanFixture(self._capturing.keep_spans(), choose_policy, self._config.rootpath)

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> Wrapper:
        self._capturing.end()
        self._capturing.begin().is_called = False
        if self._is_checked(item) or NAME in getattr(item, "fixturenames", ()):
            self._capturing.keep_spans()
        return (yield)

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_fixture_setup(self, request: pytest.FixtureRequest) -> Wrapper:
        capture, ownership = self._capturing.begin(), self._capturing.ownership
        capture.n_fixtures += 1
        try:
            with nullcontext() if request.scope == "function" else ownership.work_for(SHARED):
                return (yield)
        finally:
            capture.n_fixtures -= 1

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Wrapper:
        capture = (
            self._capturing.keep_spans() if self._is_checked(item) else self._capturing.begin()
        )
        capture.clear()
        capture.is_called, capture.needs_own_calls = True, self._needs_own_calls(item)
        try:
            result = yield
            capture.wait_for_servers()
        finally:
            capture.is_called = False
            self._outcome = leave_unchecked(TEST_FAILED) if self._is_checked(item) else None
        # `unittest` keeps a failure or a skip for the report (`_pytest.unittest`).
        if not getattr(item, "_excinfo", None) and (failure := self._check(item, capture)):
            pytest.fail(failure, pytrace=False)
        return result

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self) -> Wrapper:
        report = yield
        if self._outcome:
            setattr(report, NAME, self._outcome)
            capture = self._capturing.current
            if capture and not self._config.option.spanproof_instrument:
                setattr(report, DATABASES, survey_databases(capture.copy_spans))
            self._outcome = None
        return report

    def pytest_runtest_logfinish(self) -> None:
        self.end_test()

    def end_test(self) -> None:
        """Stop capturing for the running test, if there is one."""
        self._capturing.end()

    def _end_call(self) -> None:
        """For a test that asked for the fixture while it ran, before these hooks existed."""
        self._capturing.begin().is_called = False

    def _needs_own_calls(self, item: pytest.Item) -> bool:
        """Only the fixture and a user's checks get them. Most queries of a suite are such calls."""
        option = self._config.option
        return not option.spanproof_batch or bool(option.spanproof_check) or is_requested(item)

    def _is_checked(self, item: pytest.Item) -> bool:
        mark = item.get_closest_marker(NAME)
        return self._checks_all if mark is None else mark.kwargs.get("enabled") is not False

    def _check(self, item: pytest.Item, capture: Capture) -> str:
        """Set the outcome, and return why the test fails, or ""."""
        if not self._is_checked(item):
            return ""
        try:
            policy = self._choose_policy(item)
            if not capture.started:
                self._outcome = leave_unchecked(f"no spans: {explain_absence(capture)}")
                fails = item.get_closest_marker(NAME) or is_tracing_off(capture)
                return _describe_absence(capture) if fails else ""
        except SpanproofError as error:
            self._outcome, failure = _describe_error(error)
            return failure
        spans, losses = complete_traces(capture, policy), list_losses(capture)
        pending = Pending(policy, spans, losses, len(capture.started), capture.n_foreign)
        if self.defer(item, pending):
            return ""
        self._outcome, failure = self.conclude(pending)
        return failure

    def conclude(self, pending: Pending, screened: Report | None = None) -> tuple[Outcome, str]:
        """Return the outcome, and why the test fails, or "". A batch may have its report."""
        policy, spans = pending.policy, pending.spans
        try:
            report = policy.check(spans, pending.losses) if screened is None else screened
        except SpanproofError as error:
            return _describe_error(error)
        outcome = make_outcome(pending, report)
        is_decided = all(result.verdict is not Verdict.UNKNOWN for result in report.checks)
        if self._writes_baseline and not is_decided:
            outcome["verdict"] = Verdict.UNKNOWN.word
        elif report.verdict is Verdict.HOLDS or self._writes_baseline:
            return outcome, ""
        outcome["explanations"] = list_explanations(report, spans, self._config.rootpath)
        return outcome, describe_report(report, spans, self._config.rootpath)

    @cached_property
    def _policies(self) -> Policies:
        return Policies(self._config)

    def _choose_policy(self, item: pytest.Item) -> Policy:
        return self._policies.choose(list(item.iter_markers(NAME)))

    def _load_checks(self) -> None:
        """Read the settings and import the checks now: a test may replace the file system."""
        context = SpanContext(1, 1, is_remote=False)
        span = CapturedSpan(name="-", context=context, start_time=1, end_time=2, resource=None)
        with suppress(SpanproofError):  # each test that is checked reports it
            self._policies.choose().check([span])


def make_outcome(pending: Pending, report: Report) -> Outcome:
    """Return what the summary needs of a test's report."""
    outcome = Outcome(
        verdict=report.verdict.word,
        reason="",
        n_spans=pending.n_spans,
        n_foreign=pending.n_foreign,
        n_known=sum(report.known.values()),
        n_accepted=len(report.accepted),
        n_later=sum(
            finding.impact.is_later or finding.code in pending.policy.plan.known.later_codes
            for finding in report.findings
        ),
        findings=[
            [one.severity.label, one.code, one.key]
            for finding in report.findings
            for one in finding.series or (finding,)
            if finding.needs_baseline_entry
        ],
    )
    if pending.policy.plan.known.is_old:
        outcome["unmatched"] = [*report.unmatched]
    return outcome


def _describe_error(error: SpanproofError) -> tuple[Outcome, str]:
    return leave_unchecked(str(error).partition("\n")[0]), f"spanproof: {error}"


def _describe_absence(capture: Capture) -> str:
    return (
        f"spanproof: unknown: the test made no spans\n{explain_absence(capture)}\n"
        "  help: if it is not meant to make any, use @pytest.mark.spanproof(enabled=False)"
    )

"""Which findings fail a build under each value of `--fail-on`."""

import pytest

from spanproof import Harm, Severity, UsageError
from spanproof.report.gate import Gate

FINDINGS = {
    "deadlock": ("deadlock.actual", Severity.ERROR, Harm.ERROR),
    "storm": ("pattern.retry_storm", Severity.WARNING, Harm.DAMAGE),
    "token-in-url": ("convention.credentials", Severity.NOTE, Harm.DAMAGE),
    "outage": ("status.origin", Severity.NOTE, Harm.FAILURE),
    "loop": ("pattern.n_plus_one", Severity.NOTE, Harm.TIME_LOST),
    "handled-error": ("status.origin", Severity.NOTE, Harm.HYGIENE),
    "secret-in-statement": ("convention.credentials", Severity.NOTE, Harm.HYGIENE),
    "404": ("status.origin", Severity.NOTE, Harm.MINOR),
}
FAILING = {
    "error": {"deadlock"},
    "warning": {"deadlock", "storm"},
    "bug": {"deadlock", "storm", "token-in-url", "outage", "loop", "handled-error"},
    "note": set(FINDINGS),
}


def decide(gate):
    """Return the findings that fail, and whether the report lists the minor ones."""
    return {name for name, finding in FINDINGS.items() if gate.stops(*finding)}, gate.counts_minor


def test_by_default_only_errors_fail():
    assert decide(Gate()) == ({"deadlock"}, False)


@pytest.mark.parametrize("fail_on", FAILING)
def test_bug_goes_by_harm_and_the_other_values_by_severity(fail_on):
    assert decide(Gate.of(fail_on, frozenset())) == (FAILING[fail_on], fail_on == "note")


@pytest.mark.parametrize("severity", Severity)
def test_a_severity_means_the_same_as_its_name(severity):
    name = severity.name.lower()
    assert decide(Gate.of(severity, frozenset())) == (FAILING[name], name == "note")


@pytest.mark.parametrize("fail_on", FAILING)
def test_a_code_that_is_newer_than_the_baseline_fails_under_no_value(fail_on):
    gate = Gate.of(fail_on, frozenset({"deadlock.actual", "pattern.n_plus_one"}))
    assert decide(gate) == (FAILING[fail_on] - {"deadlock", "loop"}, fail_on == "note")


@pytest.mark.parametrize("fail_on", ["bugs", "Error", ""])
def test_another_value_is_refused_with_the_choices(fail_on):
    with pytest.raises(UsageError, match=rf"(?s)cannot be '{fail_on}'.*error, warning, bug, note"):
        Gate.of(fail_on, frozenset())

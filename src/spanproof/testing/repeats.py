"""Explains a bug once on the terminal, however many tests it fails.

This runs when the session ends, so JUnit and other reports keep each test's whole message.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

import pytest

from spanproof.findings.faults import describe_tests
from spanproof.findings.printable import printable
from spanproof.testing.outcomes import Explanation
from spanproof.testing.plugin import NAME


def shorten_repeats(failed: Sequence[pytest.TestReport], *, prints_failures: bool) -> None:
    """The reports are in the order in which they are printed."""
    explained = [(report, _list_explanations(report)) for report in failed]
    tests: dict[str, dict[str, None]] = {}  # by bug
    for report, explanations in explained:
        for one in explanations:
            tests.setdefault(one["bug"], {})[report.nodeid] = None
    for report, explanations in explained:
        text = whole = report.longreprtext if explanations else ""
        for one in explanations:
            first, *others = tests[one["bug"]]
            if first != report.nodeid:
                heading = one["text"].partition("\n")[0]
                text = text.replace(
                    one["text"], f"{heading}\n  explained above, for {printable(first)}"
                )
            elif others:
                text = text.replace(
                    one["text"], f"{one['text']}\n  {describe_tests([first, *others])}"
                )
        if text != whole:
            call = pytest.CallInfo.from_call(partial(pytest.fail, text, pytrace=False), "call")
            assert call.excinfo
            report.longrepr = call.excinfo.getrepr(style="value")
        # In CI, pytest's short summary would print the whole message a second time.
        if (
            explanations
            and prints_failures
            and (crash := getattr(report.longrepr, "reprcrash", None))
        ):
            crash.message = crash.message.partition("\n")[0]


def _list_explanations(report: pytest.TestReport) -> list[Explanation]:
    """Another plugin may have replaced the message."""
    explanations = getattr(report, NAME, {}).get("explanations", ())
    return [one for one in explanations if one["text"] in report.longreprtext]

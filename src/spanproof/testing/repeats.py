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
    loads: dict[str, dict[str, set[str]]] = {}  # by bug and test
    for report, explanations in explained:
        for one in explanations:
            loads.setdefault(one["bug"], {}).setdefault(report.nodeid, set()).update(one["loads"])
    for report, explanations in explained:
        text = whole = report.longreprtext if explanations else ""
        for one in explanations:
            text = text.replace(one["text"], _revise(one["text"], report.nodeid, loads[one["bug"]]))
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


def _revise(paragraph: str, test: str, loads: dict[str, set[str]]) -> str:
    """A bug is explained again only for a test that needs more of its fix than any before."""
    first = next(other for other, own in loads.items() if own >= loads[test])
    if first != test:
        return paragraph.partition("\n")[0] + f"\n  explained above, for {printable(first)}"
    return f"{paragraph}\n  {describe_tests([*loads])}" if len(loads) > 1 else paragraph


def _list_explanations(report: pytest.TestReport) -> list[Explanation]:
    """Another plugin may have replaced the message."""
    explanations = getattr(report, NAME, {}).get("explanations", ())
    return [one for one in explanations if one["text"] in report.longreprtext]

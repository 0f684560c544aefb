"""What the check of one test gave, as plain data that xdist can send with the test's report."""

from __future__ import annotations

from typing import Final, NotRequired, TypedDict

TEST_FAILED: Final = "the test itself failed, or was skipped"


class Explanation(TypedDict):
    """A paragraph of a test's failure."""

    bug: str  # the same in all tests that need a fix at the same place
    loads: list[str]  # the relations that this test needs of that fix
    summary: str
    text: str


class Outcome(TypedDict):
    """`findings` has the severity, code and identity of each unexplained series."""

    verdict: str  # "passed", "failed", "unknown" or "not checked"
    reason: str  # why it was not checked
    n_spans: int
    n_foreign: int  # spans that started meanwhile, but belong to an earlier test
    n_known: int  # findings that are in the baseline
    n_accepted: int  # findings that a comment accepts
    n_later: int  # findings that no rule made when the baseline was written
    findings: list[list[str]]
    unmatched: NotRequired[list[str]]  # the entries of an old baseline that it has no finding for
    explanations: NotRequired[list[Explanation]]


def leave_unchecked(reason: str) -> Outcome:
    """Return the outcome of a test that was not checked."""
    return Outcome(
        verdict="not checked",
        reason=reason,
        n_spans=0,
        n_foreign=0,
        n_known=0,
        n_accepted=0,
        n_later=0,
        findings=[],
    )

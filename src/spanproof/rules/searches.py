"""A rule about requests: its searches, and the findings that it makes of their results.

A search within traces is a function of a recording. It tallies each part, and the tallies add up.
A search across traces takes steps of its own (cases.py).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from spanproof.errors import LimitError
from spanproof.findings import Finding
from spanproof.findings.verdicts import total
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect, together
from spanproof.rules.tallies import Tally, Total, join_routes, merge_tallies
from spanproof.vocabulary.thresholds import Threshold, Thresholds

Within = Callable[[Recording], Tally]


class Across(NamedTuple):
    """`search` returns what it found, and counts for `covered`. `subject` names that in words."""

    subject: str
    search: Callable[[], Steps[tuple[Any, dict[str, int]]]]


class Rule(NamedTuple):
    """`list_findings` is given the result of each search under its name.

    The result of a search that was skipped is empty.
    """

    searches: Mapping[str, Within | Across]
    list_findings: Callable[[Mapping[str, Any], Thresholds], Iterable[Finding]]
    thresholds: Sequence[Threshold[Any]] = ()


class Result(NamedTuple):
    """`lacking` says which searches did not finish, and why."""

    findings: list[Finding]
    found: dict[str, Any]
    covered: dict[str, int]
    lacking: str


def describe_each(
    describe: Callable[[Total], Finding],
) -> Callable[[Mapping[str, Tally], Thresholds], Iterable[Finding]]:
    """The usual `list_findings`: one for each key of each tally, with all routes that have it."""
    return lambda tallies, _limits: (
        finding for tally in tallies.values() for finding in join_routes(tally, describe)
    )


def apply_rule(rule: Rule, limits: Thresholds) -> Steps[Result]:
    answers = yield from together(map(_search, rule.searches.values()))
    results, covered, reasons = zip(*answers, strict=True)
    found = dict(zip(rule.searches, results, strict=True))
    findings = list(rule.list_findings(found, limits))
    return Result(findings, found, total(covered), "; ".join(filter(None, reasons)))


def _search(search: Within | Across) -> Steps[tuple[Any, dict[str, int], str]]:
    if not isinstance(search, Across):
        return (yield from collect(search, merge_tallies)), {}, ""
    try:
        return *(yield from search.search()), ""
    except LimitError as error:
        return {}, {}, f"the search for {search.subject} was skipped: {error.found} ({error.hint})"

"""Revisions of rules: an upgrade must not fail a build whose baseline is older than a rule.

A rule gets a new revision when it begins to find more than the last release did. It gives that
number to the added findings (`Impact.revision`), and leaves all others at 1. A baseline records the
revisions that wrote it. A finding with a higher one is shown, but fails nothing until the baseline
is written again. So a baseline from before the last release excuses what one of that release does.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from typing import Final

from spanproof.findings import Finding, Judgement
from spanproof.findings.races import BY_HARM
from spanproof.report.gate import Gate

REVISIONS: Final = {
    # These have grown since the last release, by the findings that each comment names.
    "convention.unknown_service": 2,  # spans without any name
    "lock.starvation": 2,  # beside a thousand longer waits
    "pattern.call_in_transaction": 3,  # JDBC in an ORM's transaction
    "pattern.duplicate_query": 4,  # Brave's statements
    "pattern.missing_index": 4,  # an OR across levels of partitions
    "pattern.n_plus_one": 6,  # small fixtures of tests, Spring's runners, Brave's statements
    "pattern.pool_timeout": 3,  # transactions that never end, JDBC in an ORM's transaction
    "pattern.sent_before_commit": 3,  # JDBC in an ORM's transaction
    "pattern.slow_query": 4,  # Brave's statements
    "propagation.lost": 3,  # many tasks that follow one request
    # A double-checked variable whose value is completed after it was stored.
    "race.happens_before": 3,
    "race.predictable": 3,
    "race.schedulable": 3,
    "race.sync_preserving": 3,
    # Races behind a released lock, on further keys of a cache, and of notifications.
    **dict.fromkeys(BY_HARM, 3),
    # These mark no finding. Baselines hold their numbers, so a rule that grows counts on from here.
    "consistency.session": 2,
    "convention.credentials": 2,
    "pattern.abandoned_work": 2,
    "pattern.backlog": 3,
    "pattern.blocked_server": 3,
    "pattern.database_deadlock": 2,
    "pattern.many_attempts": 2,
    "pattern.poison_message": 2,
    "pattern.processed_twice": 3,
    "pattern.queue": 3,
    "pattern.retry_storm": 2,
    "propagation.leaked": 3,
    "race.lockset": 2,
    "raft.no_leader": 2,
    "skew.explained": 2,
    "status.origin": 4,
}
"""The current revision of each rule that has ever grown. All others have 1."""

_NOTICE: Final = (
    "The rule did not find this when the baseline was written, so it does not fail the check."
)


def find_outdated(recorded: Mapping[str, int]) -> dict[str, int]:
    """Return a baseline's revision of each rule that has grown since."""
    return {code: old for code, now in REVISIONS.items() if (old := recorded.get(code, 1)) < now}


def mark_later(
    judgement: Judgement, outdated: Mapping[str, int], was_unseen: Callable[[Finding], bool]
) -> Judgement:
    """Mark the findings that the baseline's revisions or probes could not make, and list them last.

    A finding that joins several series is later only if each of them is. Those that the baseline
    knows must have been taken out.
    """

    def is_later(series: Finding) -> bool:
        first = series.impact.revision
        return first > outdated.get(series.code, first) or was_unseen(series)

    def mark(finding: Finding) -> Finding:
        if not all(map(is_later, finding.series or (finding,))):
            return finding
        impact = finding.impact._replace(is_later=True)
        return replace(finding, impact=impact, details=(_NOTICE, *finding.details))

    findings = sorted(map(mark, judgement.findings), key=lambda finding: finding.impact.is_later)
    return replace(judgement, findings=tuple(findings))


def spare_later(gate: Gate, judgements: Iterable[Judgement]) -> Gate:
    """Return a gate that also lets a code pass if only its later findings would fail it."""
    later, failing = set(), set()
    for finding in (finding for each in judgements for finding in each.findings):
        if finding.impact.is_later:
            later.add(finding.code)
        elif gate.stops(finding.code, finding.severity):
            failing.add(finding.code)
    return gate._replace(later_codes=gate.later_codes | (later - failing))

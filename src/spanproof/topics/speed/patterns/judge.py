"""Patterns: where do requests lose time? Notes and warnings, never a verdict.

Every rule compares only durations, and times of one process, so clock offsets do not matter.
"""

from __future__ import annotations

from spanproof.findings import Judgement
from spanproof.order.tallies import Tally
from spanproof.recording import Recording
from spanproof.recording.cases import Across, Found, apply_rules
from spanproof.recording.steps import Steps
from spanproof.topics.speed.patterns import abandoned, gaps, queues, repeats, retries, serial
from spanproof.topics.speed.patterns.scene import Scene
from spanproof.topics.speed.patterns.sentences import findings_of
from spanproof.vocabulary.thresholds import Thresholds


def analyse(limit: int | None) -> Steps[Judgement]:
    """A finding for each group of requests, the costliest first; at most `limit` of a code."""
    found, _limits = yield from search()
    findings = findings_of(found.tallies)
    return Judgement.of("pattern", findings, limit, covered=found.covered, lacking=found.lacking)


def search() -> Steps[tuple[Found, Thresholds]]:
    """The tally of each rule."""
    return apply_rules(_tally_traces, [Across("queue", "queues", queues.search_queues)])


def _tally_traces(part: Recording) -> dict[str, Tally]:
    scene = Scene(part.requests, part.thresholds)
    attempts = retries.find_attempts(scene.requests)
    return {
        "retries": retries.tally_storms(scene, attempts),
        "abandoned": abandoned.tally_abandoned(scene, attempts),
        "repeats": repeats.tally_repeats(scene),
        "pool": queues.tally_pools(scene),
        "gap inside": gaps.tally_inside(scene, part.find_cut),
        "gap between": gaps.tally_between(scene),
        "serial": serial.tally_serial(scene),
    }

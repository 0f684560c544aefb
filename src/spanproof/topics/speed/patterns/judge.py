"""Patterns: where do requests lose time? Notes and warnings, never a verdict.

Every rule compares only durations, and times of one process, so clock offsets do not matter.
"""

from __future__ import annotations

from spanproof.findings import Judgement
from spanproof.order.tallies import Tally
from spanproof.recording import Recording
from spanproof.topics.speed.patterns import abandoned, gaps, queues, repeats, retries, serial
from spanproof.topics.speed.patterns.scene import Scene
from spanproof.topics.speed.patterns.sentences import findings_of


def judge(recording: Recording, *, limit: int | None = None) -> Judgement:
    """A finding for each group of requests, the costliest first; at most `limit` of a code."""
    findings = findings_of(tallies(recording))
    covered = recording.requests.coverage() | ({"selected_traces": 1} if recording.trace else {})
    return Judgement.of("pattern", findings, limit, covered=covered)


def tallies(recording: Recording) -> dict[str, Tally]:
    """By rule. All but "queue" look at one trace at a time, and so add up over parts."""
    scene = Scene(recording.requests, recording.thresholds)
    attempts = retries.find_attempts(scene.requests)
    return {
        "retries": retries.tally_storms(scene, attempts),
        "abandoned": abandoned.tally_abandoned(scene, attempts),
        "repeats": repeats.tally_repeats(scene),
        "queue": queues.tally_queues(scene),
        "pool": queues.tally_pools(scene),
        "gap inside": gaps.tally_inside(scene),
        "gap between": gaps.tally_between(scene),
        "serial": serial.tally_serial(scene),
    }

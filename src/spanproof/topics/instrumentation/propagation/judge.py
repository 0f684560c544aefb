"""Propagation: is each request one trace, and each trace one request? Warnings, never a verdict.

Only a context lost between two services compares their clocks; all else holds for any offsets.
"""

from __future__ import annotations

from spanproof.findings import Judgement
from spanproof.order.tallies import Tally
from spanproof.recording import Recording
from spanproof.topics.instrumentation.propagation import leaks, losses, orphans
from spanproof.topics.instrumentation.propagation.sentences import findings_of


def judge(recording: Recording, *, limit: int | None = None) -> Judgement:
    """A finding for each place where context is lost, and for each service that leaks it."""
    found, n_crowded = _search(recording)
    covered = recording.requests.coverage() | ({"crowded_roots": n_crowded} if n_crowded else {})
    covered |= {"selected_traces": 1} if recording.trace else {}
    findings = findings_of(found, recording.thresholds)
    return Judgement.of("propagation", findings, limit, covered=covered)


def tallies(recording: Recording) -> dict[str, Tally]:
    """By the evidence's `how`. Leaks are found in one trace at a time, and add up over parts."""
    return _search(recording)[0]


def _search(recording: Recording) -> tuple[dict[str, Tally], int]:
    """The tallies, and how many roots have too many possible callers to tell."""
    requests, limits = recording.requests, recording.thresholds
    adopted = leaks.find_adopted(requests)
    at_calls, n_crowded = losses.tally_at_calls(requests, limits)
    return {
        "process": orphans.tally_in_process(requests, limits),
        "call": at_calls,
        "message": losses.tally_at_messages(requests),
        "ended": leaks.tally_ended(requests, adopted, limits),
        "clients": leaks.tally_clients(requests, adopted),
        "chain": leaks.tally_chains(requests, limits),
    }, n_crowded

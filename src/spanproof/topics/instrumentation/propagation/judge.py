"""Propagation: is each request one trace, and each trace one request? Warnings, never a verdict.

Only a context lost between two services compares their clocks; all else holds for any offsets.
"""

from __future__ import annotations

from typing import Final

from spanproof.findings import Judgement
from spanproof.order.tallies import Tally
from spanproof.recording import Recording
from spanproof.recording.cases import Across, Found, apply_rules
from spanproof.recording.steps import Steps
from spanproof.topics.instrumentation.propagation import leaks, losses, messages, orphans
from spanproof.topics.instrumentation.propagation.sentences import findings_of
from spanproof.vocabulary.thresholds import Thresholds

_LOSSES: Final = (
    Across("process", "context lost within a process", orphans.search_processes),
    Across("call", "context lost between services", losses.search_calls),
    Across("message", "context lost in messages", messages.search_messages),
)


def analyse(limit: int | None) -> Steps[Judgement]:
    """A finding for each place where context is lost, and for each service that leaks it."""
    (tallies, covered, lacking), limits = yield from search()
    findings = findings_of(tallies, limits)
    return Judgement.of("propagation", findings, limit, covered=covered, lacking=lacking)


def search() -> Steps[tuple[Found, Thresholds]]:
    """A tally for each value of the evidence's `how`."""
    return apply_rules(_tally_leaks, _LOSSES)


def _tally_leaks(part: Recording) -> dict[str, Tally]:
    requests, limits = part.requests, part.thresholds
    adopted = leaks.find_adopted(requests)
    return {
        "ended": leaks.tally_ended(requests, adopted, limits),
        "clients": leaks.tally_clients(requests, adopted),
        "chain": leaks.tally_chains(requests, limits),
    }

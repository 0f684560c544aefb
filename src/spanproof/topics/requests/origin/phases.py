"""Errors outside any request that belong to the start or to the end of a server, and are minor.

A migration probes for its table, a client calls a server that is not up yet, and a subscription is
cancelled by the shutdown. Only all parts together show when a process began and ended
(calls/lifetimes.py). The errors are joined into findings before they are made minor, so that their
identities do not depend on that.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from itertools import chain
from typing import Final

from spanproof.calls.lifetimes import Lifetimes, is_at_end, is_at_start, waits_for_callees
from spanproof.calls.reasons import TIMEOUT, is_cancellation, without_particulars
from spanproof.findings import Harm
from spanproof.recording.steps import Steps
from spanproof.rules.starts import search_lifetimes
from spanproof.topics.requests.origin.causes import Cluster, is_status_only
from spanproof.topics.requests.origin.outcomes import Outcome
from spanproof.topics.requests.origin.search import Failure, Origin, Origins

_READ_MAX: Final = 1000  # characters of a message
_SHUT_DOWN: Final = re.compile(
    r"(?i)shut(?:ting)?[ _-]?down|\bInterruptedException\b|\bAbortError\b"
    r"|\b(?:server|client|pool|database|consumer) (?:is |has been |was )?(?:already )?closed"
    r"|\bclosed (?:pool|network connection)"
)


def find_phases(found: Origins) -> Steps[Origins]:
    """Return the origins, with the `phase` of those that belong to a start or to an end."""
    suspects = [one for one in found.values() if one.outside and one.worst.harm != Harm.MINOR]
    if not suspects:
        return found
    lives = yield from search_lifetimes([one.outside for one in found.values()])
    phases = {key: _choose_phase(one, lives) for key, one in found.items()}
    others: dict[str, list[Origin]] = defaultdict(list)
    for origin in (one for key, one in found.items() if phases[key] is None):
        others[origin.failure.service].append(origin)
    # Clients cancel requests at any time, so that matters to an end only if it does harm.
    recurring = {
        (service, phase): "\n".join(
            _name_error(one.failure)
            for one in own
            if phase is Outcome.AT_START or one.worst.harm != Harm.MINOR
        )
        for service, own in others.items()
        for phase in (Outcome.AT_START, Outcome.AT_END)
    }
    return found | {
        one.key: one._replace(phase=phase)
        for one in suspects
        if (phase := phases[one.key]) is not None
        # A request's error may wrap the same one in further words.
        and _name_error(one.failure) not in recurring.get((one.failure.service, phase), "")
    }


def _choose_phase(origin: Origin, lives: Lifetimes) -> Outcome | None:
    if not (origin.outside and origin.outside.keys() <= lives.keys()):
        return None
    pairs = [(work, lives[process]) for process, work in origin.outside.items()]
    # If half of the requests fail, in whatever words, the start may have left the server broken.
    if all(is_at_start(work, life) and 2 * life.n_failed < life.n_requests for work, life in pairs):
        return Outcome.AT_START
    # A task that fails for that reason has lost its work, but a lone call may be a mere probe.
    is_early = origin.is_lone and bool(origin.failure.reason)
    if is_early and all(waits_for_callees(*pair) for pair in pairs):
        return Outcome.AT_START
    if _says_stopped(origin.failure.message) and all(is_at_end(*pair) for pair in pairs):
        return Outcome.AT_END
    return None


def _says_stopped(message: str) -> bool:
    text = message[:_READ_MAX]
    return is_cancellation(text) or bool(_SHUT_DOWN.search(text) and not TIMEOUT.search(text))


def _name_error(failure: Failure) -> str:
    """A message that is empty or a mere status is the same error only in the same place."""
    if is_status_only(failure.message):
        return f"<{failure.callee or failure.operation}>"
    return without_particulars(failure.message[:_READ_MAX])


def excuse_phases(cluster: Cluster) -> Cluster:
    """Return the cluster as a minor one, if all its harm is done at a start or at an end."""
    origins = chain(*cluster.causes, *cluster.echoes)
    if any(one.phase is None and one.worst.harm != Harm.MINOR for one in origins):
        return cluster
    return Cluster(*([[*map(_lower, cause)] for cause in causes] for causes in cluster))


def _lower(origin: Origin) -> Origin:
    if origin.phase is None:
        return origin
    return origin._replace(
        worst=origin.worst._replace(harm=origin.phase.harm, outcome=origin.phase),
        n_by_harm=Counter({int(origin.phase.harm): origin.n_spans}),
    )

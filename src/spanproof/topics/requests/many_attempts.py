"""Many attempts: one span makes the same call very often, each time after a failure.

    POST /ask    ━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━
      POST /chat  ✗ ✗  ✗    ✗ ✗  ✗    ✗ ✗  ✗

Usually several layers retry, and only the innermost makes spans.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.arrays import Mask
from spanproof.calls.accounts import ON_EXPIRED, describe_expired
from spanproof.calls.database_errors import INTEGRITY, are_errors_of
from spanproof.calls.endings import count_expired
from spanproof.calls.failing import find_retried
from spanproof.calls.keys import may_be_probes
from spanproof.calls.operation import Operation
from spanproof.calls.outgoing import LONG_POLL_NS
from spanproof.calls.requests import Requests
from spanproof.findings import Finding
from spanproof.findings.durations import roughly
from spanproof.recording import Recording
from spanproof.rules.searches import Rule, describe_each
from spanproof.rules.tallies import (
    Example,
    Tally,
    Total,
    describe_outgoing,
    number_operations,
    tally,
)
from spanproof.table.grouping import Groups
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.wording import name_place
from spanproof.vocabulary.habits import LONG_POLL
from spanproof.vocabulary.thresholds import Threshold

ATTEMPTS: Final = Threshold("many-attempts", 20, "attempts of one call under one span", 2)


def tally_attempts(part: Recording) -> Tally:
    """By service, key and route. A case is a run; its cost, the time after the first attempt."""
    requests, least = part.requests, part.thresholds[ATTEMPTS]
    if requests.n_children.max(initial=0) < least:
        return {}
    runs = requests.remember(find_retried)
    runs = runs.keep((runs.sizes >= least) & requests.is_call[runs.first])
    if not len(runs):
        return {}
    # Waiting for a server to start, and polling for news, repeat by design.
    runs = runs.keep(~may_be_probes(requests, runs.first) & ~_are_polls(requests, runs))
    # Inserts that skip duplicates look alike, but each has another row.
    runs = runs.keep(~are_errors_of(INTEGRITY, requests, runs.first))
    first, last = runs.first, runs.last

    def describe(case: int) -> Example:
        facts = {
            "attempts": int(runs.sizes[case]),
            "run_ns": int(requests.end[last[case]] - requests.start[first[case]]),
        }
        if n_expired := count_expired(requests, runs.members(case)):
            facts["expired_attempts"] = n_expired
        return describe_outgoing(Operation(requests, first[case]), runs.members(case), facts)

    return tally(
        requests,
        first,
        (number_operations(requests, first),),
        describe,
        marked=(first, last),
        sizes=(runs.sizes,),
        n_spans=runs.sizes,
        cost_ns=requests.end[last] - requests.end[first],
        located=first,
    )


def _are_polls(requests: Requests, runs: Groups) -> Mask:
    path = requests.attributes.read_paths(runs.first)
    is_named = path.matches(lambda text: LONG_POLL.search(f"GET {text}"))
    is_named |= requests.attributes.name.take(runs.first).matches(LONG_POLL.search)
    return np.asarray(is_named & (runs.median(requests.duration[runs.rows]) >= LONG_POLL_NS))


def _describe(total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    message = (
        f"{facts['attempts']:,} attempts for one call: {name_place(total)} tries {facts['call']} "
        f"for {roughly(facts['run_ns'])}{f' (seen {n:,} times)' * (n > 1)}"
    )
    finding = total.finding(
        CODES, "pattern.many_attempts", message, {"runs": n}, is_of_worst_case=True
    )
    if n_expired := facts.get("expired_attempts"):
        details = (*finding.details, f"{describe_expired(n_expired)}.")
        return replace(finding, details=details, advice=ON_EXPIRED)
    return finding


RULE: Final = Rule({"runs": tally_attempts}, describe_each(_describe), (ATTEMPTS,))

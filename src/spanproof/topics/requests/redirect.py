"""Redirects: nearly every call to an endpoint gets 301, 307 or 308, and is sent again.

    GET /v1/stock   ━━━ 301            GET /stock       ━━━━━━━━ 200
    GET /stock          ━━━━ 200         SERVER /stock   ━━ 307
                                         SERVER /stock/      ━━━ 200

Some clients make one span for both requests; then only the server's spans show the redirect. 302
and 303 belong to logins and forms, and do not count.
"""

from __future__ import annotations

from collections import Counter
from typing import Final

import numpy as np

from spanproof.arrays import Int32, is_among, is_in, without
from spanproof.calls.keys import Basis
from spanproof.calls.operation import Operation
from spanproof.calls.outgoing import find_calls
from spanproof.calls.pauses import measure_pauses
from spanproof.calls.requests import Requests
from spanproof.findings import Finding
from spanproof.findings.durations import roughly
from spanproof.recording import Recording
from spanproof.rules.searches import Rule, describe_each
from spanproof.rules.shares import Key, count_calls, keep_usual
from spanproof.rules.tallies import (
    Example,
    Tally,
    Total,
    describe_outgoing,
    number_operations,
    tally,
)
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.wording import name_place
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS, Threshold, Thresholds

CALLS: Final = Threshold("redirect-calls", 5, "calls to one endpoint that are redirected", 1)
SHARE: Final = Threshold("redirect-share", 0.8, "their share of all calls to it", most=1)
DELAY: Final = Threshold("redirect-ms", 100.0, "maximum time until the next call")

_REDIRECTS: Final = (301, 307, 308)


def tally_redirects(part: Recording) -> Tally:
    """By service, key and route. A case is a call; its cost, the span that has the redirect."""
    requests, status = part.requests, part.requests.attributes.http_status
    if not (moved := _find_moved(requests)).size:
        return {}
    answers = moved[requests.of_kind(SpanKind.SERVER)[moved] & (requests.parent[moved] >= 0)]
    answers = answers[status[requests.parent[answers]] // 100 == 2]
    calls, keys = find_calls(requests, np.append(moved, requests.parent[answers]))
    calls = calls[keys.basis == Basis.URL]
    first, then = _find_followed(requests, calls, moved, part.thresholds)
    answers = answers[mask_of(calls, len(requests))[requests.parent[answers]]]
    answers = requests.by_start(Groups.by(answers, requests.parent[answers])).first
    rows, redirects = np.append(first, requests.parent[answers]), np.append(first, answers)

    def describe(case: int) -> Example:
        call, facts = Operation(requests, rows[case]), {"status": int(status[redirects[case]])}
        shown, roles = (call.row, redirects[case]), ("", "", "redirects")
        target = {}
        if case < then.size:
            shown, roles = (call.row, then[case]), ("", "redirected", "sent again")
            target = {"target": Operation(requests, then[case]).label}
        return describe_outgoing(call, shown, facts | target)._replace(roles=roles)

    cost, operation = requests.duration[redirects], number_operations(requests, rows)
    return tally(requests, rows, (operation,), describe, sizes=(cost,), cost_ns=cost, located=rows)


def _find_moved(requests: Requests) -> Int32:
    status = requests.attributes.http_status
    rows = rows_where(requests.ordinary & (status // 100 == 3))
    return rows[is_among(status[rows], _REDIRECTS)]


def _find_followed(
    requests: Requests, calls: Int32, moved: Int32, limits: Thresholds
) -> tuple[Int32, Int32]:
    """(the redirected ones of these calls that another one follows, that one)."""
    in_request = requests.by_start(Groups.by(calls, requests.entry[calls]))
    rows, start = in_request.rows, requests.start[in_request.rows]
    places = rows_where(mask_of(moved, len(requests))[rows])
    own, end = in_request.number[places], requests.end[rows[places]]
    # A client may follow before it has read the redirect's body, and so ended its span.
    after = np.minimum(in_request.search(start, own, end - MS), in_request.bounds[own + 1] - 1)
    after = np.maximum(after, places + 1)
    chosen = after < in_request.bounds[own + 1]
    pauses = measure_pauses(requests, rows[places[chosen]], rows[after[chosen]])
    chosen[chosen] = pauses <= limits[DELAY] * MS
    return rows[places[chosen]], rows[after[chosen]]


def _count_calls(part: Recording, _wanted: frozenset[Key]) -> Counter[Key]:
    """Without those that follow a redirect: with another scheme or port, they have the same key."""
    requests = part.requests
    http = rows_where(requests.is_call & requests.attributes.method.present)
    (calls, keys), moved = find_calls(requests, http), _find_moved(requests)
    then = _find_followed(requests, calls[keys.basis == Basis.URL], moved, part.thresholds)[1]
    places = rows_where(~is_in(calls, without(then, moved)))
    return count_calls(requests, calls[places], keys.take(places))


def _is_usual(n_moved: int, n_all: int, limits: Thresholds) -> bool:
    return n_moved >= max(limits[CALLS], limits[SHARE] * n_all)


def _describe(total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    message = (
        f"{n:,} calls get a redirect ({facts['status']}) and are sent again: {name_place(total)} "
        f"calls {facts['call']}; this costs {roughly(total.cost_ns)}"
    )
    details = (f"The next call is {facts['target']}.",) if "target" in facts else ()
    return total.finding(CODES, "pattern.redirect", message, {"calls": n}, details=details)


RULE: Final = Rule(
    {"calls": keep_usual("redirects", tally_redirects, _count_calls, _is_usual)},
    describe_each(_describe),
    (CALLS, SHARE, DELAY),
)

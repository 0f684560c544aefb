"""Errors that nearly every request handles, so that a fallback hides a feature that is broken.

One such error is minor. Only all parts together show that it is the rule, so a further pass counts
the requests of its routes, from the first that has it to the last.
"""

from __future__ import annotations

from collections import Counter
from functools import partial
from operator import add
from typing import Final

import numpy as np

from spanproof.calls.rates import RequestCounter
from spanproof.calls.routes import name_requests
from spanproof.findings import Harm
from spanproof.findings.rates import Entered, Route
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect
from spanproof.table.grouping import Groups
from spanproof.topics.requests.origin.outcomes import Outcome
from spanproof.topics.requests.origin.search import Origin, Origins

_REQUESTS_MIN: Final = 10
_PERIOD_MIN_NS: Final = 5 * 10**9  # a shorter burst is a hiccup
_SHARE_MIN: Final = 0.8

_Periods = dict[tuple[str, ...], tuple[int, int, set[str]]]  # with its routes, by origin


def raise_constant_errors(found: Origins) -> Steps[Origins]:
    """Return the origins, of which these are no longer minor."""
    periods = {
        key: (
            one.earliest.start_ns,
            max(one.last_ns, one.earliest.start_ns + _PERIOD_MIN_NS),
            {route for _harm, (_receiver, route) in one.requests},
        )
        for key, one in found.items()
        if one.worst.harm == Harm.MINOR and one.requests.total() >= _REQUESTS_MIN
    }
    if not periods:
        return found
    n_all = yield from collect(partial(_count_requests, periods), add)
    for key in periods:
        counts = ((n, n_all[key, route]) for (_harm, route), n in found[key].requests.items())
        if sum(n for n, whole in counts if n > 1 and n >= _SHARE_MIN * whole) >= _REQUESTS_MIN:
            found[key] = _raise(found[key])
    return found


def _count_requests(periods: _Periods, part: Recording) -> Counter[tuple[tuple[str, ...], Route]]:
    requests = part.requests
    entries = requests.list_entries()
    counter, start, end = RequestCounter(requests, entries), requests.start, requests.end
    counts = Counter[tuple[tuple[str, ...], Route]]()
    names = name_requests(requests, entries)
    alike = Groups.by(np.arange(entries.size), names.codes)
    number = {name: nth for nth, name in enumerate(names.take(alike.first).to_list())}
    for key, (first, last, routes) in periods.items():
        own = [alike.members(number[route]) for route in routes if route in number]
        places = np.concatenate([entries[:0], *own])
        places = places[(end[entries[places]] >= first) & (start[entries[places]] <= last)]
        counts.update({(key, route): n for route, n in counter.count(places).items()})
    return counts


def _raise(origin: Origin) -> Origin:
    harm = Outcome.CONSTANT.harm
    requests = Counter({(int(harm), route): n for (_harm, route), n in origin.requests.items()})
    entered = dict.fromkeys(origin.entered, Entered()) | {harm: origin.entered[Harm.MINOR]}
    return origin._replace(
        worst=origin.worst._replace(harm=harm, outcome=Outcome.CONSTANT),
        n_by_harm=Counter({int(harm): origin.n_spans}),
        requests=requests,
        entered=entered,
    )

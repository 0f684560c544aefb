"""Origins of errors: the deepest spans that report one.

    SERVER POST /order      ━━━━━━━━━━━━━ ✗
    └ CLIENT GET /cart        ━━━━━━━━━ ✗       the origin: connection refused

Calls that did not reach one callee are one finding, whoever called; other errors are one for each
caller, callee and message, or line that raised them. What became of them decides their harm
(outcomes.py, phases.py). signs.py finds the failures that no status shows, search.py finds the
origins, causes.py joins and assesses them, and describing.py words the findings.
O(spans + attributes).
"""

from __future__ import annotations

from collections import Counter
from functools import partial
from itertools import count
from operator import or_
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, is_among
from spanproof.calls.errors import Logged, find_logged, merge_logged, read_callees
from spanproof.calls.leaks import are_leaked
from spanproof.calls.reasons import is_address
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect, together
from spanproof.rules.searches import Across, Rule
from spanproof.table.grouping import Groups, rows_where
from spanproof.topics.requests.origin.caught import list_logged
from spanproof.topics.requests.origin.constant import raise_constant_errors
from spanproof.topics.requests.origin.describing import list_findings
from spanproof.topics.requests.origin.phases import find_phases
from spanproof.topics.requests.origin.search import (
    Failure,
    Origins,
    add_origins,
    find_above,
    find_failures,
    list_origins,
)
from spanproof.topics.requests.origin.signs import (
    OF_CONSUMERS,
    OF_REQUESTS,
    Survey,
    are_failures,
    find_signs,
    survey_signs,
)
from spanproof.topics.requests.origin.unanswered import Link, find_unanswered, search_limits
from spanproof.vocabulary.otlp import SpanKind

_HOPS_MAX: Final = 3  # links between parts that are followed with a pass each


class _Digest(NamedTuple):
    """`reached` has the positions of spans of other parts with a failure below them here."""

    origins: Origins
    reached: set[int]


def search_origins() -> Steps[tuple[Origins, dict[str, int]]]:
    logged, limited, survey = yield from together(
        [collect(_find_logged, merge_logged), search_limits(), survey_signs()]
    )
    seeds: set[int] = set()
    for n_passes in count(1):  # more than once only if a failing request was called through a link
        digest = yield from collect(
            partial(_digest, np.array(sorted(seeds), np.int64), logged, limited, survey), _merge
        )
        if digest.reached <= seeds:
            break
        seeds |= digest.reached
        if n_passes == _HOPS_MAX:
            from spanproof.topics.requests.origin.chains import follow_chains

            seeds = yield from follow_chains(seeds)
    named = yield from _name_addresses(digest.origins)
    named = yield from raise_constant_errors(named)
    named = yield from find_phases(named)
    return named, {"origins": sum(one.n_spans for one in named.values())}


def _find_logged(part: Recording) -> Logged:
    return find_logged(part.logs, part.linked.call_attributes) if len(part.logs) else {}


def _digest(
    seeds: Int64, logged: Logged, limited: frozenset[Link], survey: Survey, part: Recording
) -> _Digest:
    linked, n = part.linked, len(part.spans)
    failed = np.append(find_failures(part.requests), np.zeros(len(linked.spans) - n, np.bool_))
    if limited:
        failed[find_unanswered(part.requests, limited, failed[:n])] = True
    signs = find_signs(part.requests, survey, logged)
    failed[:n] |= are_failures(signs)
    if survey.caught.constant:  # the message of a span that fails by itself is in its identity
        logging = is_among(signs, OF_CONSUMERS) & ~part.call_attributes.failed
        logged = logged | list_logged(survey.caught, part.positions[logging].tolist())
    rows = part.find_rows(seeds)
    leaked = rows_where(part.requests.remember(are_leaked)) if failed.any() else None
    above = find_above(linked.identity, failed, rows[rows >= 0], leaked)
    # An error that a handler ignores may lead to its panic, but must not hide that.
    origins = rows_where((failed & ~above)[:n] | is_among(signs, OF_REQUESTS))
    return _Digest(
        add_origins({}, list_origins(part.requests, failed[:n], signs, origins, logged)),
        set(linked.positions[n:][above[n:]].tolist()),
    )


def _merge(first: _Digest, second: _Digest) -> _Digest:
    first.reached.update(second.reached)
    return _Digest(add_origins(first.origins, second.origins.values()), first.reached)


def _name_addresses(found: Origins) -> Steps[Origins]:
    """With the service in place of an address at which it, and no other, answered calls."""
    callees = (origin.failure.callee for origin in found.values())
    addresses = frozenset(filter(is_address, callees))
    if not addresses:
        return found
    answered = yield from collect(partial(_find_services, addresses), or_)
    n_services = Counter(address for address, _service in answered)
    names = {address: service for address, service in answered if n_services[address] == 1}

    def rename(failure: Failure) -> Failure:
        return failure._replace(callee=names.get(failure.callee, failure.callee))

    renamed = (
        one._replace(failure=rename(one.failure), after=frozenset(map(rename, one.after)))
        for one in found.values()
    )
    return add_origins({}, renamed)


def _find_services(addresses: frozenset[str], part: Recording) -> set[tuple[str, str]]:
    """(address, service) wherever one answered a call to these addresses."""
    requests, parent = part.requests, part.identity.parent
    servers = rows_where((requests.kind == SpanKind.SERVER) & (parent >= 0))
    callees = read_callees(requests.attributes, parent[servers])
    places = rows_where(callees.matches(addresses.__contains__))
    pairs = Groups.by(places, callees.codes[places], requests.service.codes[servers[places]])
    return {(callees.at(at), requests.service.at(servers[at])) for at in pairs.first.tolist()}


RULE: Final = Rule({"origins": Across("the origins of errors", search_origins)}, list_findings)

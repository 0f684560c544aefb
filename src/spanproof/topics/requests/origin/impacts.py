"""How much some origins harm, and how many requests suffer that.

causes.py defines the terms.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from operator import add

from spanproof.findings import Harm
from spanproof.findings.harm import RARE_CASES, Impact
from spanproof.findings.rates import Entered, Members, Route, is_root, unite_counts
from spanproof.topics.requests.origin.outcomes import Outcome
from spanproof.topics.requests.origin.search import Origin, RequestsByHarm
from spanproof.vocabulary.thresholds import Thresholds


def find_worst(origins: list[Origin]) -> Origin:
    """Return the origin of the earliest error among those with the worst harm."""
    return min(origins, key=lambda origin: origin.worst)


def find_worst_harm(origins: list[Origin]) -> Harm:
    return find_worst(origins).worst.harm


def measure_impact(origins: list[Origin], limits: Thresholds) -> Impact:
    """Return the harm of the worst of these errors, and the requests that suffer that harm."""
    harm = find_worst_harm(origins)
    harmed_requests = _count_requests((origin.requests for origin in origins), harm)
    return Impact(
        harm,
        requests=tuple(sorted(harmed_requests.items())),
        entered=_list_user_requests(origins, harm, harmed_requests),
        rare_below=_find_rare_limit(origins, limits),
        is_background=all(
            origin.worst.outcome is Outcome.LOST_WORK
            for origin in origins
            if origin.worst.harm is harm
        ),
    )


def _list_user_requests(origins: list[Origin], harm: Harm, harmed: Counter[Route]) -> Entered:
    """Return the users' requests that lead to the `harmed` ones, for the rate in the report.

    If a user calls a gateway, and that calls a shop which handles the error, then the shop's
    request is harmed, and the gateway's is the user's.
    """
    if not harmed:
        return Entered()
    if harm is not Harm.FAILURE:
        return Entered.unite(origin.entered[harm] for origin in origins)
    if lost := [(route, Members(n)) for route, n in harmed.items() if is_root(route)]:
        return Entered.add(
            [lost]
        )  # users' own requests fail, so the ones that survive do not count
    return Entered.add(origin.entered[harm] for origin in origins)


def _count_requests(by_origin: Iterable[RequestsByHarm], harm: Harm) -> Counter[Route]:
    """Return how many requests of each route suffer this harm from any of the origins."""
    if harm is Harm.MINOR:
        return Counter()  # none suffers; they were counted only to find constant errors
    harmed = (
        {route: n for (their_harm, route), n in counts.items() if their_harm == harm}
        for counts in by_origin
    )
    # A failed request counts for one origin, but one that succeeds may have handled several.
    return unite_counts(harmed, add if harm is Harm.FAILURE else max)


def _find_rare_limit(origins: list[Origin], limits: Thresholds) -> int:
    """Return the number of errors below which the finding is rare, and so minor; or 0 for never.

    The report compares it with all errors of the finding, if there are enough requests to tell.
    Only those with the worst harm should count, so the milder ones are added to the limit.
    """
    worst = find_worst(origins).worst
    n_milder = count_milder(origins, worst.harm)
    if worst.outcome is Outcome.UNKNOWN:
        return 0  # the span of its request is missing, so that may have failed
    if worst.outcome is Outcome.IN_DOUBT:
        return 0  # nobody has handled it, and one panic is a bug
    if worst.harm is Harm.HYGIENE:
        return limits[RARE_CASES] + n_milder  # a few handled errors are normal
    if worst.harm is Harm.FAILURE and all(origin.is_lone for origin in origins):
        # These calls are outside any request, so no user saw them fail. A single one is excused.
        return min(2, limits[RARE_CASES]) + n_milder
    return 0


def count_milder(origins: list[Origin], harm: Harm) -> int:
    """Return how many errors do less than this harm, which is their worst."""
    return sum(origin.n_by_harm.total() - origin.n_by_harm[harm] for origin in origins)

"""One finding for each task or query that loses its context, whichever routes start it."""

from __future__ import annotations

from enum import IntEnum
from typing import Final

from spanproof.rules.tallies import Tally, Total, add_tallies

_CONTROL: Final = frozenset({"begin", "control"})  # values of the fact `query`


class Doubt(IntEnum):
    """How a root is tied to the request whose context it has lost, the surest first."""

    INSIDE = 0  # it starts within the request
    FOLLOWS = 1  # it only follows the requests of a route (followers.py)
    CROWDED = 2  # it follows, and is one of very many roots of that request


def join_roots(found: Tally) -> Tally:
    """Of totals by service, root and route. The routes become the `partners` of their sum."""
    whole = _add_routes(found)
    by_service: dict[str, list[Total]] = {}
    for total in whole.values():
        by_service.setdefault(total.worst.key[0], []).append(total)
    return {
        name: _name_companions(total, by_service[name[0]])
        for name, total in whole.items()
        if not any(_is_part_of(total, other) for other in by_service[name[0]])
    }


def _add_routes(found: Tally) -> Tally:
    """The example of each sum is from the route with the most cases."""
    totals = sorted(map(_drop_route, found.values()), key=lambda one: (one.n_cases, one.rank))
    commonest = {total.worst.name: total for total in totals}
    return {
        name: total._replace(worst=commonest[name].worst, rank=commonest[name].rank)
        for name, total in add_tallies({one.worst.name: one} for one in totals).items()
    }


def _drop_route(total: Total) -> Total:
    """Also makes the fact `source` the place of the finding."""
    *key, route = total.worst.key
    facts = dict(total.worst.facts)
    source = facts.pop("source")
    worst = total.worst._replace(key=tuple(key), facts=facts, source=source)
    return total._replace(worst=worst, partners=frozenset({route}))


def _is_part_of(total: Total, other: Total) -> bool:
    """Whether the fix of the other finding also fixes this one."""
    own, others = total.worst.facts, other.worst.facts
    kind, other_kind = own.get("query"), others.get("query")
    # A transaction has two ends, and in some routes only one of them lies within the request.
    if kind in _CONTROL and other_kind == "begin" and total.partners & other.partners:
        return _rank(total) < _rank(other)
    if total is other or not total.partners <= other.partners:
        return False
    # A transaction is lost with its statements.
    if kind in _CONTROL and other_kind == "statement":
        return True
    # A driver may have several spans with one statement, and a task is known by the name of its
    # only call whenever that fills it.
    is_same = own["operation"] == others["operation"] and total.source == other.source
    is_alike = is_same or kind == other_kind == "control"
    return (is_alike and _rank(total) < _rank(other)) or _accompanies(total, other)


def _accompanies(total: Total, other: Total) -> bool:
    """Whether both are queries of one task that has no span, as far as the spans tell."""
    are_queries = all(
        one.worst.facts.get("query") == "statement" and not one.worst.facts["is_task"]
        for one in (total, other)
    )
    # What lies within its request stays a finding, and so does what has a line of its own.
    is_vague = total.doubt > Doubt.INSIDE and total.source is None
    has_same_routes = total.partners == other.partners
    return are_queries and is_vague and has_same_routes and _rank(total) < _rank(other)


def _name_companions(total: Total, totals: list[Total]) -> Total:
    facts = total.worst.facts
    names = {one.worst.facts["operation"] for one in totals if _accompanies(one, total)}
    facts = {key: value for key, value in facts.items() if key != "is_task"}
    if names := names - {facts["operation"]}:
        facts["also_lost"] = sorted(names)
    return total._replace(worst=total.worst._replace(facts=facts))


def _rank(total: Total) -> tuple[int, bool, int, int, tuple[str, ...]]:
    """Of two findings for one fault, the higher stays: first of all, the surer one."""
    begins = total.worst.facts.get("query") == "begin"
    return -total.doubt, begins, len(total.partners), total.n_cases, total.worst.key

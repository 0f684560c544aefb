"""The search of the rules that read what connections a request took from its pools."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import PurePath
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np

from spanproof.calls.operation import Operation
from spanproof.calls.routes import name_requests
from spanproof.findings.frames import parse_place
from spanproof.recording import Recording
from spanproof.rules.tallies import Example, Tally, tally
from spanproof.table.grouping import rows_where
from spanproof.topics.requests.wording import name_holder
from spanproof.vocabulary.thresholds import MS

if TYPE_CHECKING:
    from spanproof.calls.checkouts import Checkout


class Misuse(NamedTuple):
    """`place` is the `file:line` to fix. `holder` is where it took the connection that it keeps.

    Only `place` is moved past funnels, since other requests must not change the `name` or `holder`.
    """

    place: str
    name: str
    facts: dict[str, Any]
    holder: str = ""
    cost_ns: int = 0


SkipFunnels = Callable[[str, str], str]
"""From a place and its stack to the place to fix."""


def name_function(place: str, function: str) -> str:
    """An edit moves lines, so a finding is known by its file and function."""
    return f"{PurePath(place.rpartition(':')[0]).name} {function}"


def _drop_delay(checkout: Checkout, lost_ns: int) -> Checkout:
    """A response that waited for a processor may have done so after the connection's return."""
    from msgspec.structs import replace  # only the probe's spans need it

    return replace(checkout, after_ms=max(checkout.after_ms - lost_ns // MS, 0))


def tally_checkouts(
    part: Recording, field: str, judge: Callable[[Checkout, SkipFunnels], Misuse | None]
) -> Tally:
    """By service, function and route. A case is a request. Only those with the field are read."""
    requests = part.requests
    if not requests.attributes.has_checkouts:
        return {}
    from spanproof.calls.checkouts import decode_checkouts

    texts = requests.attributes.checkouts
    cases: dict[tuple[int, str], tuple[Misuse, Checkout]] = {}
    for row in rows_where(texts.may_contain([f'"{field}"'.encode()]) & requests.timed).tolist():
        lost_ns = int(requests.delays.time_spans(np.array([row])).lost[0])
        for checkout in decode_checkouts(texts.at(row)):
            if misuse := judge(_drop_delay(checkout, lost_ns), requests.attributes.skip_funnels):
                cases.setdefault((row, misuse.name), (misuse, checkout))
    if not cases:
        return {}
    rows, names = np.array([row for row, _name in cases], np.int32), [name for _row, name in cases]
    found = [*cases.values()]

    def describe(case: int) -> Example:
        request, (misuse, checkout) = Operation(requests, rows[case]), found[case]
        facts = {"service": request.service, "operation": request.request}
        return Example(
            (request.service, names[case]),
            [request.row],
            facts | {"library": checkout.library, "capacity": checkout.capacity} | misuse.facts,
            route=request.request,
            source=parse_place(misuse.place),
            operations=frozenset({name_holder(request.service, request.request, misuse.holder)}),
        )

    numbers = np.unique(names, return_inverse=True)[1]
    keys = requests.service.codes[rows], numbers, name_requests(requests, rows).codes
    ms, cost = np.array([(checkout.ms, misuse.cost_ns) for misuse, checkout in found]).T
    return tally(requests, rows, keys, describe, sizes=(ms,), cost_ns=cost)

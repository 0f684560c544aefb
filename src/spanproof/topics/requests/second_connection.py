"""A second connection: a request holds one, and waits for another from the same pool.

    GET /greeting    ━━━━━━━━━━━━━━━━━━━━
      connection 1     ━━━━━━━━━━━━━━━━━
      connection 2           ━━━━━

If as many such requests run as the pool has connections, each can get its first, and none its
second. A pool without a limit makes nobody wait.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final

from spanproof.findings import Finding
from spanproof.findings.durations import plural
from spanproof.findings.frames import label_place, parse_callers
from spanproof.rules.searches import Rule
from spanproof.rules.tallies import Tally, Total, join_names, join_routes
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.pooling import Misuse, SkipFunnels, name_function, tally_checkouts
from spanproof.topics.requests.wording import join_route_names, name_place
from spanproof.vocabulary.thresholds import Thresholds

if TYPE_CHECKING:
    from spanproof.calls.checkouts import Checkout


def _judge(checkout: Checkout, skip_funnels: SkipFunnels) -> Misuse | None:
    if not (checkout.within and checkout.capacity):
        return None
    first = skip_funnels(checkout.within, checkout.within_stack)
    place = skip_funnels(checkout.place, checkout.stack)
    if first == place:
        first, place = _find_fork(checkout.within_stack, checkout.stack) or (first, place)
    facts = {
        "first_at": first,
        "first_in": name_function(checkout.within, checkout.within_function),
        "second_at": place,
    }
    return Misuse(place, name_function(checkout.place, checkout.function), facts, checkout.within)


def _find_fork(first: str, second: str) -> tuple[str, str] | None:
    """Return the innermost places in which two stacks differ, if one helper takes both."""
    places = ([str(frame.place) for frame in parse_callers(stack)] for stack in (first, second))
    return next(((a, b) for a, b in zip(*places, strict=False) if a != b), None)


def _describe(total: Total) -> Finding:
    facts = total.worst.facts
    first = "session" if facts["library"] == "sqlalchemy" else "connection"
    return total.finding(
        CODES,
        "pattern.second_connection",
        f"{name_place(total)} holds a database connection and takes a second one from the same "
        f"pool; {plural(facts['capacity'], 'such request')} at once can deadlock",
        {"requests": total.n_cases},
        details=(f"It takes the first one at {facts['first_at']}",),
        advice=f"pass the first {first} on to this code, or close it before; if this code must "
        "commit by itself, give it a pool of its own",
        frames=label_place(facts["first_at"], "takes the first connection")
        + label_place(total.source, "takes the second"),
    )


def list_pairs(found: Mapping[str, Tally], _limits: Thresholds) -> Iterator[Finding]:
    """Pairs that share their first or their second function are one finding, with one fix.

    A login may keep the first connection in every route, or one helper may take every second one.
    """
    groups: list[tuple[set[str], Tally]] = []
    for name, total in found["requests"].items():
        ends, totals = {*_name_ends(total)}, {name: total}
        for other in [group for group in groups if group[0] & ends]:
            groups.remove(other)
            ends, totals = ends | other[0], other[1] | totals
        groups.append((ends, totals))
    for _ends, totals in groups:
        [finding] = join_routes(totals, _describe, n_names=1)
        details = [*finding.details]
        for end in ("first", "second"):
            places = {total.worst.facts[f"{end}_at"] for total in totals.values()}
            if others := sorted(places - {finding.evidence[f"{end}_at"]}):
                details.append(f"The {end} one is also taken at {join_route_names(others, 3)}")
        # The server meets the pairs one by one, and joins findings that share either identity.
        first, second = _name_ends(max(totals.values(), key=lambda total: total.rank))
        yield replace(
            finding,
            details=tuple(details),
            series=finding.series or (finding,),
            identity=second,
            common_identity=first,
        )


def _name_ends(total: Total) -> tuple[str, str]:
    service, second = total.worst.key
    first = total.worst.facts["first_in"]
    return join_names((service, "first", first)), join_names((service, "second", second))


RULE: Final = Rule({"requests": partial(tally_checkouts, field="within", judge=_judge)}, list_pairs)

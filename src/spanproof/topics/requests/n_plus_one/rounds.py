"""Which of several nested loops makes a series long. `probe/rounds.py` records their rounds."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from typing import Any, Final

from spanproof.arrays import Int32
from spanproof.calls.requests import Requests
from spanproof.table.grouping import Groups
from spanproof.topics.requests.n_plus_one.limits import CALLS

_OUTER: Final = ("spanproof.loop.outer",)
_NEW_ROUNDS: Final = ("spanproof.loop.new_rounds",)
_RESOLVER: Final = ("spanproof.loop.resolver",)
_LOOPS_MAX: Final = 4  # of one series


def describe_nesting(requests: Requests, calls: Int32, row: int) -> dict[str, Any]:
    """Return the facts about the loops around the innermost one of the call in this row.

    `outer_loop` is the one with which the count grows, as a place, "resolver" or "serializer".
    """
    outer = requests.attributes.texts(_OUTER)
    if not (loops := outer.at(row).splitlines()):
        return {}
    n_new = requests.attributes.counts(_NEW_ROUNDS)[calls[outer.codes[calls] == outer.codes[row]]]
    # The first call begins a round of each loop.
    n_rounds = [1 + int((n_new[1:] > depth).sum()) for depth in range(len(loops))]
    loop = ["", *loops][choose_loop([n_new.size, *n_rounds])]
    facts = {"outer_loop": loop, "is_nested": n_rounds[0] > 1}
    return facts | {"in_graphql": loop == "resolver"} if "resolver" in loops else facts


def choose_loop(n_rounds: Sequence[int]) -> int:
    """Return the index of the outermost long loop, or else of the longest.

    `n_rounds` counts all rounds of each in the request, from the inside out. A fix before the
    outermost one serves those within it too.
    """
    lengths = [min(own / outer, CALLS.default) for own, outer in pairwise([*n_rounds, 1])]
    return max(range(len(lengths)), key=lambda depth: (lengths[depth], depth))


def name_loop(facts: dict[str, Any]) -> str:
    """Return the place of the loop with which the count grows, or "" if it is a library's."""
    loop: str = facts.get("outer_loop") or facts.get("loop", "")
    return loop if ":" in loop else ""


def locate_loops(requests: Requests, calls: Int32) -> list[str]:
    """Return the place of each loop or resolver that makes enough of these calls, longest first.

    Several loops may use one helper, and each of them needs its own fix.
    """
    attributes, places = requests.attributes, []
    alike = Groups.by(calls, attributes.number_stacks(calls))
    for nth in (-alike.sizes).argsort(kind="stable")[:_LOOPS_MAX].tolist():
        if (own := alike.members(nth)).size < CALLS.default:
            break
        row = int(own[0])
        facts = {"loop": attributes.read_loop(row)[0], **describe_nesting(requests, own, row)}
        resolver = attributes.texts(_RESOLVER).at(row) if facts.get("in_graphql") else ""
        places += [name_loop(facts) or resolver, *attributes.read_lines_in_loops(own, row)[-1:]]
    return [*dict.fromkeys(filter(None, places))]

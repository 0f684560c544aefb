"""The connections that one request has taken from pools. `calls/checkouts.py` defines the JSON."""

from __future__ import annotations

from typing import Any, Final

from .origins import encode_json
from .places import Place
from .system import read_clock

CHECKOUTS: Final = "spanproof.db.checkouts"
_KINDS_MAX: Final = 20  # of checkouts in one request
_TEXT_MAX: Final = 16_000
_CALLERS_MAX: Final = 5


class Checkout:
    """One use of a connection. It keeps no object of the program.

    `facts` go into the JSON as they are, and `stack` only where a finding may need it. `runner` has
    the ids of its thread, and of its task or 0.
    """

    def __init__(self, facts: dict[str, Any], stack: str, runner: tuple[int, int]) -> None:
        self.facts, self.stack, self.runner = facts, stack, runner
        self.start, self.end = read_clock(), 0
        # What the request held of the same pool at the start, and whether this context took that.
        self.earlier: list[tuple[Checkout, bool]] = []
        self.is_handed_on = False  # a thread has taken it, and another context returned it

    def count_ms(self) -> int:
        return ((self.end or read_clock()) - self.start) // 10**6

    def find_outer(self) -> Checkout | None:
        """Return the checkout that was kept while its holder waited for this one.

        Tasks side by side wait for nobody, and nobody waits for a task that outlasts its starter.
        FastAPI runs each plain dependency in a thread, which hands its connection on.
        """
        for other, is_inherited in self.earlier:
            is_enclosed = self.end > 0 and (not other.end or self.end <= other.end)
            # Greenlets share a thread, and have no task.
            if other.runner == self.runner and (is_inherited or self.runner[1]):
                return other
            if other.is_handed_on and self.is_handed_on:
                return other
            if is_enclosed and (is_inherited or other.is_handed_on):
                return other
        return None


class Checkouts:
    """Those of one request. Any of its threads may add one."""

    def __init__(self) -> None:
        self.open: dict[Checkout, None] = {}
        self.n_chunks = 0  # of its response
        self._ended: dict[object, Checkout] = {}  # of equal ones, as in a loop, only the longest

    def close(self, checkout: Checkout) -> None:
        self.open.pop(checkout, None)
        facts, outer = checkout.facts, [one.facts["place"] for one, _ in checkout.earlier]
        kind = facts["place"], min(facts.get("chunks", 0), 2), *facts, *outer
        if checkout.count_ms() > self._ended.setdefault(kind, checkout).count_ms():
            self._ended[kind] = checkout
        if self._ended[kind] is not checkout:
            checkout.earlier = []  # overlapping ones would make an endless chain

    def describe(self, end_ns: int) -> str:
        """`end_ns` is that of the response, or 0. Of too many, those with the fewest facts go."""
        records = []
        for checkout in (*self._ended.copy().values(), *self.open.copy()):
            records.append(
                {**checkout.facts, "ms": checkout.count_ms(), "is_in_stream": self.n_chunks > 1}
            )
            if outer := checkout.find_outer():
                records[-1].update(
                    within=outer.facts["place"],
                    within_function=outer.facts["function"],
                    within_stack=outer.stack,
                )
            if outer or "chunks" in checkout.facts:
                records[-1]["stack"] = checkout.stack
            if checkout.end and "chunks" in checkout.facts:
                records[-1]["after_ms"] = max((end_ns or read_clock()) - checkout.end, 0) // 10**6
        records = sorted(records, key=len, reverse=True)[:_KINDS_MAX]
        while len(text := encode_json(records)) > _TEXT_MAX:
            records.pop()
        return text


def write_place(place: Place) -> str:
    return f"{place.path}:{place.line}" if place.path else ""


def write_stack(place: Place, callers: str) -> str:
    """Return a line `file:line function` for the place, and for each of its nearest callers."""
    own = f"{write_place(place)} {place.function}"
    return "\n".join([own, *callers.splitlines()[:_CALLERS_MAX]]) if place.path else ""

"""Anomalies in words: each step of a cycle with the reason why its order is known.

Refuses to decide anything. Transactions are T and their row, with their session where they have
one; long lists are shown by their end.
"""

from __future__ import annotations

from typing import Any, Final

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.history import NOTHING, Access, Outcome
from spanproof.history.building import value_of
from spanproof.topics.stores.versions.cycles import Cycle, Step
from spanproof.topics.stores.versions.dependencies import RT, RW, SO, WR, WW
from spanproof.topics.stores.versions.observed import Fault, Versions

KINDS: Final = {WW: "ww", WR: "wr", RW: "rw", SO: "session", RT: "real time"}
_SHOWN: Final = 6  # elements of a list
_LONG: Final = 60  # letters of a value
_STEPS: Final = 8  # of a cycle
_CASES: Final = 2


class Teller:
    """Says what operations did."""

    def __init__(self, versions: Versions) -> None:
        self._versions = versions
        self._history = versions.history
        self._reads: dict[int, tuple[Int64, Int64, Int32]] = {}

    def name(self, row: int) -> str:
        """T3, or T3 (session 5)."""
        session = int(self._history.session[row])
        return f"T{row}" if session < 0 else f"T{row} (session {self._history.sessions[session]})"

    def owner(self, operation: int) -> int:
        """The row of an operation's transaction."""
        return int(self._versions.owner[operation])

    def key(self, operation: int) -> str:
        """Which key it is about."""
        return _word(self._history.keys[int(self._history.key[operation])])

    def key_in_text(self, operation: int) -> str:
        """The same for a sentence, in which a bare number would look like a value."""
        key = self.key(operation)
        return f"key {key}" if key.isdecimal() else key

    def value(self, operation: int) -> str:
        """What it read or wrote."""
        h, code = self._history, int(self._history.value[operation])
        if not self.is_list(operation):
            return _word(value_of(h.values, code))
        items = h.items[h.lists[code] : h.lists[code + 1]].tolist()
        words = [_word(value_of(h.values, item)) for item in items[-_SHOWN:]]
        return f"[{' '.join(['…'] * (len(items) > _SHOWN) + words)}]"

    def is_list(self, operation: int) -> bool:
        """Whether it read a list."""
        return bool(self._history.f[operation] == Access.READ_LIST)

    def who(self, operation: int) -> str:
        """T3 (session 5) read x = [1 2]."""
        return f"{self.name(self.owner(operation))} {self.did(operation)}"

    def did(self, operation: int) -> str:
        """read x = [1 2]; appended 3 to x; wrote 3 to x."""
        key, value = self.key_in_text(operation), self.value(operation)
        verb = ("read", "wrote", "appended", "read")[int(self._history.f[operation])]
        return f"{verb} {key} = {value}" if verb == "read" else f"{verb} {value} to {key}"

    def thin_air(self, fault: Fault) -> str:
        """A value without a writer; `other` is the place of a list's element among all items."""
        value = self.value(fault.accused)
        if self.is_list(fault.accused):
            value = _word(value_of(self._history.values, int(self._history.items[fault.other])))
        return f"{self.who(fault.accused)}, but no transaction wrote {value}"

    def step(self, step: Step) -> str:
        """Why one transaction comes before another."""
        a, b = self.name(step.source), f"T{step.target}"
        if step.kind == SO:
            return f"{a} came before {b} in that session"
        if step.kind == RT:
            return f"{a} had returned before {b} began"
        if step.kind == WR:
            return f"{a} {self.did(step.shown)}, which {b} read"
        known = self._witness(step) if step.kind == WW else -1
        why = f", since T{self.owner(known)} read {self.value(known)}" if known >= 0 else ""
        return f"{a} {self.did(step.shown)}, and {b} {self.did(step.by)} after that{why}"

    def cycles(self, cycles: list[Cycle]) -> str:
        """Why a graph has no order; with several cycles, whichever way unread appends stand."""
        if len(cycles) == 1:
            return self._cycle(cycles[0])
        told = ". Or ".join(map(self._cycle, cycles[:_CASES]))
        more = f", and {len(cycles) - _CASES} more cases" * (len(cycles) > _CASES)
        return f"no read shows which append came first. Either {told}{more}"

    def _cycle(self, cycle: Cycle) -> str:
        end = (
            "each must come before the other"
            if len(cycle.steps) == 2
            else "these dependencies form a cycle"
        )
        told = [self.step(step) for step in cycle.steps[:_STEPS]]
        told += [f"{len(cycle.steps) - _STEPS} more steps"] * (len(cycle.steps) > _STEPS)
        return f"{'; '.join(told)}: {end}"

    def rows(self, cycles: list[Cycle]) -> tuple[int, ...]:
        """The cycles' transactions, and those whose reads show the order of two appends."""
        steps = [step for cycle in cycles for step in cycle.steps]
        shown = [step.source for step in steps]
        shown += [self.owner(read) for step in steps if (read := self._witness(step)) >= 0]
        return tuple(dict.fromkeys(shown))

    def _witness(self, step: Step) -> int:
        """The read that shows the order of two appends, or −1; one of their own if there is one.

        It is the shortest that has the second append, or the first if nobody read the second.
        """
        if step.kind not in {WW, RW} or not self._versions.total:
            return -1
        h = self._history
        reads, size, longest = self._reads_of(int(h.key[step.by]))
        for append in (step.by, step.shown)[: 1 + (step.kind == WW)]:
            place = np.flatnonzero(longest == h.value[append])
            if place.size:
                found = reads[np.searchsorted(size, place[0], "right") :]
                own = np.isin(self._versions.owner[found], (step.source, step.target))
                return int(found[np.argmax(own)])
        return -1

    def _reads_of(self, key: int) -> tuple[Int64, Int64, Int32]:
        """Committed reads of a list by their length, their lengths, and what the longest shows."""
        if key not in self._reads:
            h = self._history
            reads = np.flatnonzero(
                (h.key == key) & (h.f == Access.READ_LIST) & (h.value != NOTHING)
            )
            reads = reads[h.outcome[self._versions.owner[reads]] == Outcome.OK]
            size = h.lists[h.value[reads] + 1] - h.lists[h.value[reads]]
            order = np.argsort(size, kind="stable")
            reads, size = reads[order], size[order]
            low = int(h.lists[h.value[reads[-1]]]) if reads.size else 0
            longest = h.items[low : low + int(size[-1])] if reads.size else h.items[:0]
            self._reads[key] = reads, size, longest
        return self._reads[key]

    def evidence(self, cycles: list[Cycle]) -> dict[str, Any]:
        """The same as data: a cycle, or one for each case."""
        told = [self._steps(cycle) for cycle in cycles]
        return {"cycle": told[0]} if len(told) == 1 else {"cases": told}

    def _steps(self, cycle: Cycle) -> list[dict[str, Any]]:
        return [
            {
                "before": step.source,
                "after": step.target,
                "kind": KINDS[step.kind],
                **({"key": self.key(step.by)} if step.by >= 0 else {}),
                "why": self.step(step),
            }
            for step in cycle.steps
        ]


def _word(value: Any) -> str:
    text = "nil" if value is None else str(value)
    return text if len(text) <= _LONG else f"{text[:_LONG]}…"

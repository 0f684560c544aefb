"""One endless trace, judged event by event.

The monitor keeps the configurations (cut, nodes) that have used up some chain, since only those
can take that chain's next event. It forgets the events below all of their cuts, the causal
watermark. So its memory is bounded as long as each chain keeps hearing of the others.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import lru_cache
from operator import le
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.errors import TraceError, suggestion
from spanproof.findings.verdicts import Verdict
from spanproof.kernels.conform_search import FREE
from spanproof.topics.processes.conformance.outcomes import Outcome
from spanproof.topics.processes.conformance.posets import Case, poset_of
from spanproof.topics.processes.conformance.results import THE_END, Event, Judged
from spanproof.topics.processes.conformance.specification import Specification
from spanproof.topics.processes.lts.bounds import BoundError, Bounds

Vector = tuple[int, ...]
Configuration = tuple[Vector, Vector]
_SWEEP_EVERY: Final = 1024  # configurations
_LINE: Final = 'write {"chain": "a", "event": "get.1", "after": {"b": 3}}'


class _Refusal(NamedTuple):
    depth: int
    event: Event
    nodes: Vector


class Monitor:
    """EXISTS and FORALL of the events so far. They arrive after their causes."""

    def __init__(self, spec: Specification, chains: object, bounds: Bounds) -> None:
        if not isinstance(chains, list):
            raise TraceError('"chains" is not a list', hint='write "chains": ["a", "b"]')
        self._spec, self._bounds = spec, bounds
        self._chains = {name: c for c, name in enumerate(dict.fromkeys(map(str, chains)))}
        self._lengths = [0] * len(self._chains)
        self._events: dict[tuple[int, int], tuple[Event, Vector]] = {}  # by chain and place
        self._whole = [(tuple(self._lengths), tuple(spec.initial.tolist()))]
        self._waiting = {c: list(self._whole) for c in self._chains.values()}
        self._first: _Refusal | None = None
        self._deepest: _Refusal | None = None
        self._after = lru_cache(1 << 16)(self._step)
        self._due, self._bound = _SWEEP_EVERY, ""

    @property
    def size(self) -> int:
        """The configurations and events in memory."""
        return sum(map(len, self._waiting.values())) + len(self._events)

    @property
    def settled(self) -> bool:
        """Whether no further event can change the verdicts."""
        return bool(self._bound) or not (self._whole or any(self._waiting.values()))

    def add(self, told: dict[str, Any]) -> None:
        """Take one line of the stream. Raises TraceError."""
        c, event, past = self._read(told)
        self._events[c, self._lengths[c]] = event, past
        self._lengths[c] += 1
        waiting, self._waiting[c], self._whole = self._waiting[c], [], []
        if told.get("last"):
            del self._waiting[c]
        try:
            self._spread([new for old in waiting for new in self._moves(old, [c])])
        except BoundError as error:
            self._bound = str(error)

    def _read(self, told: dict[str, Any]) -> tuple[int, Event, Vector]:
        chain, event, after = str(told.get("chain")), told.get("event", ""), told.get("after", {})
        if not (isinstance(after, dict) and isinstance(event, str) and (event or after)):
            raise TraceError("this line is not an event", hint=_LINE)
        for name, count in [(chain, 0), *after.items()]:
            if name not in self._chains:
                hint = suggestion(name, self._chains, 'list it in the first line, under "chains"')
                raise TraceError(f"unknown chain {name!r}", hint=hint)
            if not isinstance(count, int) or count > self._lengths[self._chains[name]]:
                raise TraceError(f"event {count!r} of {name!r} has not arrived", hint=_LINE)
        if (c := self._chains[chain]) not in self._waiting:
            raise TraceError(f"the chain {chain!r} has already sent its last event")
        past = tuple(after.get(name, 0) for name in self._chains)
        return c, Event(f"{chain}:{self._lengths[c] + 1}", event, chain), past

    def _spread(self, found: list[Configuration]) -> None:
        """Find all configurations that contain the newest event, from the first ones."""
        queue, seen, lengths = list(dict.fromkeys(found)), set(found), tuple(self._lengths)
        for configuration in queue:
            cut = configuration[0]
            self._whole += [configuration] * (cut == lengths)
            for c, waiting in self._waiting.items():
                if cut[c] == lengths[c]:
                    waiting.append(configuration)
            for new in self._moves(configuration, [c for c, n in enumerate(lengths) if cut[c] < n]):
                if new not in seen:
                    seen.add(new)
                    queue.append(new)
            if len(queue) > self._bounds.limit(terms=True):
                self._bounds.check("following the stream", len(queue), terms=True)
        self._due -= len(queue) + 1
        if self._due < 0:
            self._forget()

    def _moves(self, configuration: Configuration, chains: list[int]) -> Iterator[Configuration]:
        cut = configuration[0]
        for c in chains:
            event, past = self._events[c, cut[c]]
            if all(map(le, past, cut)) and (after := self._take(configuration, event)):
                yield (*cut[:c], cut[c] + 1, *cut[c + 1 :]), after

    def _take(self, configuration: Configuration, event: Event) -> Vector:
        """The nodes after an event; none if it is refused, which is noted."""
        cut, nodes = configuration
        if not (after := self._after(nodes, event.event)):
            refusal = _Refusal(sum(cut), event, nodes)
            self._first = min(self._first or refusal, refusal)
            self._deepest = max(self._deepest or refusal, refusal)
        return after

    def _step(self, nodes: Vector, event: str) -> Vector:
        word = np.array([self._spec.number(event) if event else FREE], np.int32)
        allowed, after = self._spec.follow(word, np.array(nodes, np.int32))
        return tuple(after.tolist()) if allowed else ()

    def _forget(self) -> None:
        cuts = [cut for waiting in self._waiting.values() for cut, _ in waiting]
        watermark = list(map(min, zip(self._lengths, *cuts, strict=True)))
        self._events = {(c, k): e for (c, k), e in self._events.items() if k >= watermark[c]}
        self._due = max(_SWEEP_EVERY, self.size // 4)
        self._bounds.check("following the stream", self.size, terms=True)

    def judged(self, name: int | str) -> Judged:
        """The verdicts if the stream ends here. Of the evidence, only the refused event is left."""
        whole, n = self._whole, sum(self._lengths)
        if self._bound or not n:
            outcome = Outcome(reason=self._bound or "the stream has no events")
            return Judged(Case(name, None, (), ()), outcome, self._spec, n)
        if self._spec.observation.complete:
            whole = [each for each in whole if self._take(each, THE_END)]
        holds, violated = Verdict.HOLDS, Verdict.VIOLATED
        if (refusal := self._first if whole else self._deepest) is None:
            return Judged(Case(name, None, (), ()), Outcome(holds, holds, holds), self._spec, n)
        depth, event, nodes = refusal
        case = Case(name, poset_of([event.event], [0], []), [event.id], [event.process])
        outcome = Outcome(holds, violated, holds) if whole else Outcome(violated, violated)
        outcome = outcome._replace(blocked=[0], offered=self._spec.offered(np.array(nodes)))
        return Judged(case, outcome, self._spec, n - 1, depth)

"""Logical clocks as values: vector clocks (Fidge, Mattern) and Lamport's.

Decides what happened before what, by counts alone. Refuses to know who sends to whom, and
when. A vector clock maps nodes to counts; a node it does not name has count 0, so that
clocks of different sets of nodes compare. Two clocks are equal, or one is less, or they are
concurrent: never two of these.

Source: Lamport 1978; Fidge 1988; Mattern 1989, "Virtual Time and Global States", 4.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Self

from spanproof.errors import LimitError, TraceError, UsageError
from spanproof.vocabulary import clock_text
from spanproof.vocabulary.clock_text import BAGGAGE_KEY, COUNT_MAX, MEMBER_BYTES_MAX, NODES_MAX


class VectorClock:
    """An immutable map from node to count. `VectorClock({"web": 3, "db": 1})`.

    Zeros equal absence. `a < b` is "a happened before b", a strict partial order; `a <= b`
    adds equality. Iterating gives the nodes, sorted. Raises UsageError for names or counts
    that are none (1 to 1,024 characters; 0 to 2⁶³ − 1), LimitError above 10,000 nodes.
    Every operation costs O(nodes).
    """

    __slots__ = ("_counts", "_hash")

    _counts: dict[str, int]
    _hash: int | None

    def __init__(self, counts: Mapping[str, int] | None = None) -> None:
        try:
            self._counts = clock_text.checked(list((counts or {}).items()))
        except LimitError:
            raise
        except TraceError as error:  # the caller's mistake, not an input's
            raise UsageError(error.found, error.hint) from None
        self._hash = None

    @classmethod
    def _of(cls, counts: dict[str, int]) -> Self:
        """Of counts that were checked before; they are kept, not copied."""
        clock = cls.__new__(cls)
        clock._counts, clock._hash = counts, None  # noqa: SLF001 - its own class
        return clock

    def tick(self, node: str) -> Self:
        """The clock after one more event of a node. Greater than before, in that entry alone.

        Raises LimitError for a count that would pass 2⁶³ − 1, or one node too many.
        """
        count = self._counts.get(node)
        if count is None:
            return self.merge(type(self)({node: 1}))
        if count >= COUNT_MAX:
            raise LimitError(f"the count of node {node!r} is at its end", "", "use another name")
        return self._of({**self._counts, node: count + 1})

    def merge(self, other: VectorClock) -> Self:
        """The least clock that is not less than either: of each node the greater count."""
        more = {n: c for n, c in other._counts.items() if c > self._counts.get(n, 0)}
        if not more:
            return self
        merged = {**self._counts, **more}
        if len(merged) > NODES_MAX:
            raise LimitError(
                f"a vector clock of {len(merged):,} nodes", "", f"at most {NODES_MAX:,} are kept"
            )
        return self._of(merged)

    def happens_before(self, other: VectorClock) -> bool:
        """Whether no count is greater than the other's and one is less."""
        return self < other

    def concurrent(self, other: VectorClock) -> bool:
        """Whether each has a count greater than the other's. Equal clocks are not."""
        return not self <= other and not other <= self

    def __getitem__(self, node: str) -> int:
        """The node's count, 0 where the clock does not name it."""
        return self._counts.get(node, 0)

    def __iter__(self) -> Iterator[str]:
        return iter(sorted(self._counts))

    def __len__(self) -> int:
        return len(self._counts)

    def __contains__(self, node: object) -> bool:
        return node in self._counts

    def counts(self) -> dict[str, int]:
        """A copy of the counts, nodes sorted, without zeros."""
        return {node: self._counts[node] for node in self}

    def __le__(self, other: object) -> bool:
        if not isinstance(other, VectorClock):
            return NotImplemented
        theirs = other._counts
        return all(count <= theirs.get(node, 0) for node, count in self._counts.items())

    def __lt__(self, other: object) -> bool:
        if not isinstance(other, VectorClock):
            return NotImplemented
        return self <= other and self._counts != other._counts

    def __ge__(self, other: object) -> bool:
        return other <= self if isinstance(other, VectorClock) else NotImplemented

    def __gt__(self, other: object) -> bool:
        return other < self if isinstance(other, VectorClock) else NotImplemented

    def __eq__(self, other: object) -> bool:
        return self._counts == other._counts if isinstance(other, VectorClock) else NotImplemented

    def __hash__(self) -> int:
        if self._hash is None:
            self._hash = hash(frozenset(self._counts.items()))
        return self._hash

    def __reduce__(self) -> tuple[type[Self], tuple[dict[str, int]]]:
        return type(self), (self.counts(),)

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self.counts()!r})"

    def to_json(self) -> str:
        """The canonical JSON, keys sorted: the value of the attribute `vector_clock`."""
        return clock_text.clock_json(self._counts)

    @classmethod
    def from_json(cls, text: str | bytes) -> Self:
        """The clock of a JSON object. Raises TraceError for anything else, LimitError."""
        return cls._of(clock_text.clock_of_json(text))

    def to_baggage(self) -> str | None:
        """The value of the baggage member `spanproof-vc`, percent-encoded for the header.

        None where the member would be longer than 4,096 bytes: such a clock does not travel.
        """
        if len(self) * 2 > MEMBER_BYTES_MAX:  # a huge clock is not spelt out to be thrown away
            return None
        value = clock_text.baggage_value(self._counts)
        return value if len(BAGGAGE_KEY) + 1 + len(value) <= MEMBER_BYTES_MAX else None

    @classmethod
    def from_baggage(cls, value: str) -> Self:
        """The clock of such a value. Raises TraceError for anything else, LimitError."""
        return cls._of(clock_text.clock_of_baggage(value))


@dataclass(frozen=True, slots=True, order=True)
class LamportClock:
    """An immutable count; `LamportClock(time)` with time from 0 to 2⁶³ − 1.

    If an event happened before another, its time is less; the converse does not hold.
    """

    time: int = 0

    def __post_init__(self) -> None:
        if type(self.time) is not int or not 0 <= self.time <= COUNT_MAX:
            raise UsageError(
                f"{self.time!r} is not a time of a Lamport clock",
                "a whole number from 0 to 2^63 - 1",
            )

    def tick(self) -> Self:
        """The clock after one more event (rule IR1)."""
        if self.time >= COUNT_MAX:
            raise LimitError("the Lamport clock is at its end")
        return type(self)(self.time + 1)

    def merge(self, other: LamportClock) -> Self:
        """The later of two clocks."""
        return type(self)(max(self.time, other.time))

    def receive(self, other: LamportClock) -> Self:
        """The clock after receiving a message sent at that time (rule IR2)."""
        return self.merge(other).tick()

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


class BaseVectorClock:  # noqa: PLW1641 - only the immutable clock has a hash
    """What the immutable vector clock shares with that of the framework, which changes in place."""

    __slots__ = ("_counts",)

    _counts: dict[str, int]  # replaced but never changed, so clocks can share it

    def __init__(self, counts: Mapping[str, int] | None = None) -> None:
        try:
            self._counts = clock_text.checked(list((counts or {}).items()))
        except LimitError:
            raise
        except TraceError as error:  # the caller's mistake, not an input's
            raise UsageError(error.found, error.hint) from None

    @classmethod
    def _of(cls, counts: dict[str, int]) -> Self:
        """Of counts that were checked before; they are kept, not copied."""
        clock = cls.__new__(cls)
        clock._counts = counts  # noqa: SLF001 - its own class
        return clock

    def _count_event(self, node: str) -> dict[str, int]:
        """Return the counts after one more event of `node`."""
        count = self._counts.get(node)
        if count is None:
            return self._merge_counts(BaseVectorClock({node: 1}))
        if count >= COUNT_MAX:
            raise LimitError(f"the count of node {node!r} is at its end", "", "use another name")
        return {**self._counts, node: count + 1}

    def _merge_counts(self, other: BaseVectorClock) -> dict[str, int]:
        """Return the greater of the two counts for each node."""
        more = {n: c for n, c in other._counts.items() if c > self._counts.get(n, 0)}
        merged = {**self._counts, **more} if more else self._counts
        if len(merged) > NODES_MAX:
            raise LimitError(
                f"a vector clock of {len(merged):,} nodes", "", f"at most {NODES_MAX:,} are kept"
            )
        return merged

    def happens_before(self, other: BaseVectorClock) -> bool:
        """Return whether no count is greater than in `other`, and at least one is less."""
        return self < other

    def concurrent(self, other: BaseVectorClock) -> bool:
        """Return whether neither clock happens before the other. Equal clocks give False."""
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
        """Return the non-zero counts as a new dict, sorted by node."""
        return {node: self._counts[node] for node in self}

    def __le__(self, other: object) -> bool:
        if not isinstance(other, BaseVectorClock):
            return NotImplemented
        theirs = other._counts
        return all(count <= theirs.get(node, 0) for node, count in self._counts.items())

    def __lt__(self, other: object) -> bool:
        if not isinstance(other, BaseVectorClock):
            return NotImplemented
        return self <= other and self._counts != other._counts

    def __ge__(self, other: object) -> bool:
        return other <= self if isinstance(other, BaseVectorClock) else NotImplemented

    def __gt__(self, other: object) -> bool:
        return other < self if isinstance(other, BaseVectorClock) else NotImplemented

    def __eq__(self, other: object) -> bool:
        return (
            self._counts == other._counts if isinstance(other, BaseVectorClock) else NotImplemented
        )

    def __reduce__(self) -> tuple[type[Self], tuple[dict[str, int]]]:
        return type(self), (self.counts(),)

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self.counts()!r})"

    def to_json(self) -> str:
        """Return canonical JSON with sorted keys, as stored in the `vector_clock` attribute."""
        return clock_text.clock_json(self._counts)

    @classmethod
    def from_json(cls, text: str | bytes) -> Self:
        """Parse a clock from a JSON object.

        Raises TraceError if the text is not a valid clock, and LimitError if it is too large.
        """
        return cls._of(clock_text.clock_of_json(text))

    def to_baggage(self) -> str | None:
        """Return the percent-encoded value of the baggage member `spanproof-vc`.

        Returns None if the member would be longer than 4,096 bytes. Such a clock is not sent.
        """
        if len(self) * 2 > MEMBER_BYTES_MAX:  # a huge clock is not spelt out to be thrown away
            return None
        value = clock_text.baggage_value(self._counts)
        return value if len(BAGGAGE_KEY) + 1 + len(value) <= MEMBER_BYTES_MAX else None

    @classmethod
    def from_baggage(cls, value: str) -> Self:
        """Parse a clock from a value that `to_baggage` returned.

        Raises TraceError if the value is not a valid clock, and LimitError if it is too large.
        """
        return cls._of(clock_text.clock_of_baggage(value))


class VectorClock(BaseVectorClock):
    """An immutable map from node names to counts, such as `VectorClock({"web": 3, "db": 1})`.

    A count of 0 is the same as an absent node. `a < b` means "a happened before b", which is a
    strict partial order, and `a <= b` also allows equality. Iteration yields the nodes in sorted
    order. Every operation costs O(nodes). `tick` and `merge` return a new clock.

    Raises UsageError unless each name has 1 to 1,024 characters and each count is an integer from 0
    to 2⁶³ − 1. Raises LimitError for more than 10,000 nodes.
    """

    __slots__ = ()

    def tick(self, node: str) -> Self:
        """Return a new clock in which the count of `node` is one higher.

        Raises LimitError if the count would exceed 2⁶³ − 1, or if there would be too many nodes.
        """
        return self._of(self._count_event(node))

    def merge(self, other: BaseVectorClock) -> Self:
        """Return a clock that has the greater of the two counts for each node."""
        return self._of(self._merge_counts(other))

    def __hash__(self) -> int:
        return hash(frozenset(self._counts.items()))


@dataclass(frozen=True, slots=True, order=True)
class LamportClock:
    """An immutable Lamport clock, whose `time` is an integer from 0 to 2⁶³ − 1.

    If one event happened before another, its time is less. The converse does not hold.
    """

    time: int = 0

    def __post_init__(self) -> None:
        if type(self.time) is not int or not 0 <= self.time <= COUNT_MAX:
            raise UsageError(
                f"{self.time!r} is not a time of a Lamport clock",
                "a whole number from 0 to 2^63 - 1",
            )

    def tick(self) -> Self:
        """Return the clock after one more event (Lamport's rule IR1)."""
        if self.time >= COUNT_MAX:
            raise LimitError("the Lamport clock is at its end")
        return type(self)(self.time + 1)

    def merge(self, other: LamportClock) -> Self:
        """Return the later of the two clocks."""
        return type(self)(max(self.time, other.time))

    def receive(self, other: LamportClock) -> Self:
        """Return the clock after receiving a message sent at time `other` (Lamport's rule IR2)."""
        return self.merge(other).tick()

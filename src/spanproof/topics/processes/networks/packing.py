"""Formats, components and rules as the tables that `kernels.network_states` reads."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.kernels import network_states as kernel
from spanproof.topics.processes.lts.bounds import BoundError
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.labels import TAU
from spanproof.topics.processes.networks.rules import Part, Vector

_LAZY_BITS: Final = 24  # a lazy component's field holds the number of its state among those of all
FORMATS_MAX: Final = 1 << kernel.FORMAT_BITS
_entry_of: Final[Callable[[int, int, Int64], int]] = kernel.entry_of

PackedRule = tuple[Sequence[Part], str, int]  # its parts, its label, and its jump or 0


class Column:
    """An array that grows at its end. `data` has spare room beyond `size`."""

    __slots__ = ("data", "size")

    def __init__(self, dtype: type[np.integer[Any]] = np.int32) -> None:
        self.data, self.size = np.zeros(64, dtype), 0

    def extend(self, values: Sequence[int] | np.ndarray[Any, Any]) -> int:
        """Returns where the values begin."""
        begin, self.size = self.size, self.size + len(values)
        if self.size > len(self.data):
            self.data = np.concatenate([self.data[:begin], np.zeros(self.size, self.data.dtype)])
        self.data[begin : self.size] = values
        return begin


class Layout(NamedTuple):
    """A format in the tables. `labels` has each component's labels, with their numbers."""

    number: int
    fields_at: int
    fields: list[tuple[int, int, int, int]]  # word, shift, mask and first state
    labels: list[dict[str, int]]

    def pack(self, vector: Iterable[int]) -> list[int]:
        words = [self.number] + [0] * self.fields[-1][0]
        for (word, shift, _, _), state in zip(self.fields, vector, strict=True):
            words[word] |= int(state) << shift
        return words

    def unpack(self, words: Sequence[int] | Int64) -> Vector:
        return tuple(int(words[word]) >> shift & mask for word, shift, mask, _ in self.fields)


class Offer(NamedTuple):
    """The transitions of a lazy state, sorted by label. Many states can share one."""

    label: Int32
    target: Int32  # −1 − the place that each had before sorting
    leading: Int32


class Packing:
    """`tables` for the kernel, the `labels` of the whole, and states as `width` words.

    A component is an `Lts`, or lazy: its states and transitions are added as they are needed.
    """

    def __init__(self) -> None:
        self.labels, self.width = {TAU: 0}, 1
        self.layouts: list[Layout] = []
        self.n_components = 1  # of the largest format
        self._spans, self._label, self._target, self._leading = (Column() for _ in range(4))
        self._owner, self._filed, self._rules, self._parts = (Column() for _ in range(4))
        self._formats, self._fields, self._jumps = Column(), Column(np.int64), Column(np.int64)
        self._jumps.extend([0])  # so that 0 is no jump
        self._trie, self._n_edges = np.zeros(64, np.int64), 0
        self._cost: list[float] = []  # of filing under each label: how often a state has it
        self._may_lead: list[bool] = []

    @property
    def tables(self) -> tuple[Int32 | Int64, ...]:
        """Valid until something is added."""
        return (
            self._spans.data, self._label.data, self._target.data, self._leading.data,
            self._owner.data, self._filed.data, self._rules.data, self._parts.data,
            self._formats.data, self._fields.data, self._jumps.data, self._trie,
        )  # fmt: skip

    @property
    def n_states(self) -> int:
        """Of all components."""
        return self._spans.size // kernel.SPAN

    def add_format(
        self, components: Sequence[Lts | None], rules: Iterable[PackedRule], reshape: int = 0
    ) -> Layout:
        """None is a lazy component, and the rules are all those that need none.

        `reshape` is the jump to take when a lazy component enters a nested state.
        """
        fields, word, shift, base = [], 0, kernel.FORMAT_BITS, self.n_states
        for lts in components:
            bits = (lts.n_states - 1).bit_length() if lts else _LAZY_BITS
            if shift + bits > kernel.WORD_BITS:  # no field straddles two words
                word, shift = word + 1, 0
            fields.append((word, shift, (1 << bits) - 1, base if lts else 0))
            shift, base = shift + bits, base + (lts.n_states if lts else 0)
        fields_at = self._fields.extend([number for field in fields for number in field])
        layout = Layout(len(self.layouts), fields_at, fields, [{} for _ in components])
        self.layouts.append(layout)
        self.width = max(self.width, word + 1)
        self.n_components = max(self.n_components, len(fields))
        self._formats.extend([fields_at, len(fields), reshape])
        self._add_systems(layout, components, rules)
        return layout

    def _add_systems(
        self, layout: Layout, components: Sequence[Lts | None], rules: Iterable[PackedRule]
    ) -> None:
        systems = {place: lts for place, lts in enumerate(components) if lts}
        joined, first = _side_by_side(list(systems.values())), self._owner.size
        sizes = [lts.n_states for lts in systems.values() for _ in lts.labels]
        frequency = (np.bincount(joined.label, minlength=len(sizes)) / sizes).tolist()
        for place, lts in systems.items():
            begin = self._owner.size - first
            self._add_labels(layout, place, lts.labels, frequency[begin : begin + len(lts.labels)])
        begin = self._parts.size
        self._file(layout, rules)
        leads = self._filed.data[first : self._owner.size] >= 0
        if len(systems) < len(components):  # labels without a rule may get one with a lazy partner
            in_rules = self._parts.data[begin : self._parts.size] - first
            leads |= np.bincount(in_rules, minlength=len(leads)) == 0
        self._may_lead[first:] = leads.tolist()
        rows, leading = self._label.size, np.flatnonzero(leads[joined.label])
        led = leading.searchsorted(joined.offsets) + self._leading.extend(leading + rows)
        self._label.extend(joined.label + first)
        self._target.extend(joined.target + self.n_states)
        offsets = joined.offsets + rows
        self._spans.extend(np.stack([offsets[:-1], offsets[1:], led[:-1], led[1:]], 1).ravel())

    def _add_labels(
        self, layout: Layout, place: int, labels: Sequence[str], cost: Sequence[float]
    ) -> None:
        first = self._owner.extend([place] * len(labels))
        layout.labels[place].update(zip(labels, range(first, self._owner.size), strict=True))
        self._filed.extend([-1] * len(labels))
        self._cost += cost
        self._may_lead += [True] * len(labels)

    def _file(self, layout: Layout, rules: Iterable[PackedRule]) -> None:
        """File each rule that can fire under its rarest part, among those that may lead."""
        filed, cost, may_lead = self._filed.data, self._cost, self._may_lead
        rows: list[int] = []
        parts: list[int] = []
        for named, label, jump in rules:
            mine = [
                layout.labels[place][name] for place, name in named if name in layout.labels[place]
            ]
            if len(mine) == len(named) and all(map(cost.__getitem__, mine)):
                if len(mine) > 1:
                    mine.sort(key=lambda part: (not may_lead[part], cost[part]))
                result = self.labels.setdefault(label, len(self.labels))
                begin = self._parts.size + len(parts)
                following, filed[mine[0]] = filed[mine[0]], self._rules.size + len(rows)
                rows += result, begin, begin + len(mine), following, jump
                parts += mine
        self._rules.extend(rows)
        self._parts.extend(parts)

    def add_labels(
        self, layout: Layout, place: int, labels: Sequence[str], rules: Iterable[PackedRule]
    ) -> None:
        """New labels of a lazy component, and the rules that they complete."""
        first = self._owner.size
        self._add_labels(
            layout, place, labels, [len(layout.labels[place]) + len(labels)] * len(labels)
        )
        self._file(layout, rules)
        self._may_lead[first:] = (self._filed.data[first : self._owner.size] >= 0).tolist()

    def add_state(self, *, nested: bool = False) -> int:
        """A state of a lazy component. Raises BoundError."""
        if self.n_states >> _LAZY_BITS:
            raise BoundError(f"the components have more than {1 << _LAZY_BITS:,} states")
        rows = kernel.NESTED if nested else kernel.UNEXPANDED
        return self._spans.extend((rows, 0, 0, 0)) // kernel.SPAN

    def sort_offer(self, layout: Layout, place: int, labels: Sequence[str]) -> Offer:
        """Of a state of a lazy component that has a transition for each of these known labels."""
        label = np.array([layout.labels[place][name] for name in labels], np.int32)
        order = label.argsort(kind="stable").astype(np.int32)
        leading = np.flatnonzero(self._filed.data[label[order]] >= 0).astype(np.int32)
        return Offer(label[order], -1 - order, leading)

    def expand(self, state: int, offer: Offer) -> None:
        """Give a lazy state its transitions, without their targets."""
        rows = self._label.extend(offer.label)
        self._target.extend(offer.target)
        leads, span = self._leading.extend(offer.leading + rows), state * kernel.SPAN
        self._spans.data[span : span + kernel.SPAN] = (
            rows,
            self._label.size,
            leads,
            self._leading.size,
        )

    def find_gap(self, row: int) -> int | None:
        """The place of a transition among its state's labels, if it has no target yet."""
        target = int(self._target.data[row])
        return -1 - target if target < 0 else None

    def set_target(self, row: int, state: int) -> None:
        self._target.data[row] = state

    def add_jump(self, deciding: Sequence[int]) -> int:
        """A change of format that depends on the states of the `deciding` components alone."""
        return self._jumps.extend([len(deciding), *deciding])

    def add_transfer(
        self,
        key: Sequence[int],
        words: Sequence[int],
        layouts: tuple[Layout, Layout],
        copies: Sequence[tuple[int, int]],
    ) -> None:
        """`key` is a jump and the states that decide it. It leads to `words`, into which
        components are copied from their place in the first layout to their place in the second.
        """
        old, new = (layout.fields_at for layout in layouts)
        pairs = [f for c, d in copies for f in (old + c * kernel.FIELD, new + d * kernel.FIELD)]
        node = 0
        for value in key[:-1]:
            known = int(self._trie[_entry_of(node, value, self._trie) + 1])
            node = known or self._add_edge(node, value, self._jumps.extend([0]))
        self._add_edge(node, key[-1], self._jumps.extend([len(words), len(copies), *words, *pairs]))

    def _add_edge(self, node: int, value: int, child: int) -> int:
        self._n_edges += 1
        edges = [[(node << 31 | value) + 1, child]]
        if 4 * self._n_edges > len(self._trie):
            edges += [edge for edge in self._trie.reshape(-1, 2).tolist() if edge[0]]
            self._trie = np.zeros(4 * len(self._trie), np.int64)
        for edge in edges:
            at = _entry_of(*divmod(edge[0] - 1, 1 << 31), self._trie)
            self._trie[at : at + 2] = edge
        return child


def _side_by_side(components: Sequence[Lts]) -> Lts:
    """One system in which each component has states and label numbers of its own."""
    labels: list[str] = []
    nothing = np.zeros(0, np.int32)
    offsets, label, target = [np.zeros(1, np.int32)], [nothing], [nothing]
    n = m = 0
    for component in components:
        offsets.append(component.offsets[1:] + m)
        label.append(component.label + len(labels))
        target.append(component.target + n)
        labels += component.labels
        n, m = n + component.n_states, m + component.n_transitions
    join = np.concatenate
    return Lts(tuple(labels), join(offsets), join(label), join(target)).tidy()

"""The packed search of a process: formats and lazy components, built as the kernel meets them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final, NamedTuple

from spanproof.kernels.network_states import EXPAND, FOLLOW
from spanproof.topics.processes.csp import terms as t
from spanproof.topics.processes.csp.formats import (
    Edits,
    Format,
    Hole,
    Rule,
    Shapes,
    Tally,
    is_lazy,
    is_network,
)
from spanproof.topics.processes.csp.growth import Growth, Stops
from spanproof.topics.processes.csp.machines import At, Restart, Space, unchanged
from spanproof.topics.processes.csp.offers import Offers
from spanproof.topics.processes.csp.semantics import Semantics, Transition
from spanproof.topics.processes.csp.structure import bottom_up, operands, rebuilt
from spanproof.topics.processes.csp.terms import OMEGA, Term
from spanproof.topics.processes.lts.bounds import BoundError, Bounds
from spanproof.topics.processes.lts.labels import TICK
from spanproof.topics.processes.networks.packing import (
    FORMATS_MAX,
    Layout,
    Offer,
    PackedRule,
)
from spanproof.topics.processes.networks.rules import Vector
from spanproof.topics.processes.networks.search import PackedSearch
from spanproof.topics.processes.refinement.prefixes import PATIENCE, Unfolding

_STATES_PER_FORMAT: Final = 64  # with fewer, interpreting them is faster than building a format
_DEPTH_PER_FORMAT: Final = 8  # a deep format counts once more for so many nested operators
_STATES_PER_TERM: Final = 16  # with fewer, most of the time goes into evaluation
_CHECK_EVERY: Final = 1024  # states of lazy components


class Toolkit(NamedTuple):
    """What all searches of one compiler share."""

    semantics: Semantics
    offers: Offers
    shapes: Shapes
    bounds: Bounds


class Strategy(NamedTuple):
    """How to search.

    - `n_formats`: so many are free, and more if they have enough states. With none, the outermost
      network is the only format, and whatever runs in its components is interpreted.
    - `n_terms`: if not 0, the states of lazy components at which to give up.
    - `exact`: have exactly one state for each of the semantics.
    - `reduce`: replaces a process that starts by an equivalent one.
    - `watch`: is given the number of states before each instalment, and may raise Restart.
    - `stops`: when to give up on a process that is shown to be infinite.
    """

    n_formats: int = 0
    n_terms: int = 0
    exact: bool = False
    reduce: Callable[[Term], Term] = unchanged
    watch: Callable[[int], object] = int
    stops: Stops | None = None


class _Packed:
    """A format, where it is in the tables, and its jumps."""

    layout: Layout

    def __init__(self, form: Format) -> None:
        self.format = form
        self.jumps: dict[Edits, int] = {}
        self.lazy = {c: _Lazy(self, c) for c, lts in enumerate(form.components) if not lts}


class _Lazy:
    """A lazy component of one format."""

    def __init__(self, owner: _Packed, place: int) -> None:
        self.owner, self.place = owner, place
        self.numbers: dict[Term, int] = {}
        self.offers: dict[tuple[str, ...], Offer] = {}


class TermSearch(PackedSearch):
    """Raises Restart, at once or while it grows, if the strategy does not suit the process."""

    def __init__(self, kit: Toolkit, state: Term, name: str, strategy: Strategy) -> None:
        super().__init__(name, kit.bounds)
        self._kit, self._strategy, self._name = kit, strategy, name
        self._opens = kit.shapes.is_compound if strategy.n_formats else is_network
        self._by_tree: dict[Term, _Packed] = {}
        self._formats: list[_Packed] = []
        self._spent = 0  # of the formats that the strategy allows
        self._jumps: dict[int, tuple[Edits, list[int]]] = {}
        self._transfers: set[tuple[int, ...]] = set()
        self._terms: dict[int, tuple[_Lazy, Term]] = {}  # by the number of each lazy state
        self._taken: dict[Term, list[int]] = {}  # the transitions of each that were evaluated
        first, words, _ = self._pack(state)
        self._start(words)
        if first.lazy:  # as for the interpreter, since a state may cost as much
            self.first_instalment = Unfolding.first_instalment

    @property
    def space(self) -> Space:
        return Space(self, self._term, self._find_moves if self._strategy.n_formats else None)

    @property
    def patience(self) -> int:
        is_interpreted = _STATES_PER_TERM * len(self._terms) > self.n_states
        instalment = (Unfolding if is_interpreted else PackedSearch).first_instalment
        return self._bounds.states or PATIENCE * instalment

    def grow(self, n_events: int | None = None) -> None:
        try:
            self._strategy.watch(self.n_states)
            stops = self._strategy.stops if n_events is None else None
            with Growth(self, self._term, self._name).instalment(len(self._terms), stops=stops):
                super().grow(n_events)
        except Restart as restart:
            restart.system = self
            raise

    def _answer(self, requests: list[list[int]]) -> None:
        for kind, subject, *details in requests:
            if kind == EXPAND:
                self._expand_lazy(subject)
            elif kind == FOLLOW:
                self._add_target(subject, details[0])
            else:
                self._add_transfer(subject, details)

    def _expand_lazy(self, number: int) -> None:
        lazy, state = self._terms[number]
        labels = self._kit.offers.labels(state)
        if (offer := lazy.offers.get(labels)) is None:
            packed, place, layout = lazy.owner, lazy.place, lazy.owner.layout
            if new := [a for a in dict.fromkeys(labels) if a not in layout.labels[place]]:
                try:
                    rules = packed.format.add_labels(place, new)
                except BoundError:
                    raise Restart from None
                self._packing.add_labels(layout, place, new, self._pack_rules(packed, rules))
            offer = lazy.offers[labels] = self._packing.sort_offer(layout, place, labels)
        self._packing.expand(number, offer)

    def _add_target(self, row: int, source: int) -> None:
        if (index := self._packing.find_gap(row)) is not None:
            lazy, state = self._terms[source]
            target = self._kit.offers.transition(state, index).target
            self._packing.set_target(row, self._number(lazy, target))
            self._taken.setdefault(state, []).append(index)

    def _number(self, lazy: _Lazy, state: Term) -> int:
        if (number := lazy.numbers.get(state)) is None:
            self._check_terms(len(self._terms) + 1)
            nested = bool(self._strategy.n_formats) and self._opens(state)
            filling = self._strategy.reduce(state) if nested else state
            number = lazy.numbers[state] = self._packing.add_state(nested=nested)
            self._terms[number] = lazy, filling
        return number

    def _check_terms(self, n_terms: int) -> None:
        if n_terms == self._strategy.n_terms:
            raise Restart
        if n_terms % _CHECK_EVERY == 0:
            self._bounds.check(self._activity, self.n_states)
            if not self._bounds.states and n_terms > self._bounds.limit(terms=True):
                self._bounds.check(self._activity, n_terms, terms=True)

    def _add_transfer(self, jump: int, words: list[int]) -> None:
        self._bounds.check(self._activity, self.n_states)
        layout, vector = self.unpack(words)
        edits, deciding = self._jumps[jump]
        if (key := (jump, *[vector[place] for place in deciding])) not in self._transfers:
            edited = self._edit(self._formats[layout.number].format.tree, dict(edits), vector)
            after, words, copies = self._pack(edited)
            self._packing.add_transfer(key, words, (layout, after.layout), copies)
            self._transfers.add(key)

    def _edit(self, node: Term, edits: dict[Term, Term | int | None], vector: Vector) -> Term:
        """The tree after the edits, with the terms of its lazy components in their holes."""
        if isinstance(edit := edits.get(node), Term):
            return self._strategy.reduce(self._kit.semantics.reach(edit))
        if edit is not None:
            return self._edit(operands(node)[edit], edits, vector)
        if is_lazy(node):
            return self._terms[vector[node.place]][1]
        parts = []
        for operand in operands(node):
            parts.append(self._edit(operand, edits, vector))  # noqa: PERF401 - one frame a level
        return self._kit.shapes.states.made(rebuilt(node, parts)) if parts else node

    def _pack(self, state: Term) -> tuple[_Packed, list[int], list[tuple[int, int]]]:
        """Its format, its words, and the old and new place of each hole that it still has."""
        try:
            tree, contents = self._kit.shapes.split(state, self._opens)
            packed = self._by_tree.get(tree) or self._add_format(tree, contents)
        except BoundError:
            raise Restart from None
        vector, copies = [0] * len(packed.format.components), []
        for place, content in enumerate(contents):
            if place in packed.lazy:
                vector[place] = self._number(packed.lazy[place], content)
            elif isinstance(content, At):
                vector[place] = content.state
            elif isinstance(content, Hole | Tally) and content.place >= 0:
                copies.append((content.place, place))
        return packed, packed.layout.pack(vector), copies

    def _add_format(self, tree: Term, contents: list[Term]) -> _Packed:
        strategy = self._strategy
        allowed = strategy.n_formats + self.n_states // _STATES_PER_FORMAT
        if self._spent > min(allowed, FORMATS_MAX - 1):
            raise Restart
        self._spent += 1 + tree.depth // _DEPTH_PER_FORMAT
        packed = _Packed(
            Format(tree, len(contents), forgets=strategy.exact and strategy.n_formats > 0)
        )
        rules, reshape = self._pack_rules(packed, packed.format.rules), self._jump(packed, ())
        packed.layout = self._packing.add_format(packed.format.components, rules, reshape)
        self._by_tree[tree] = packed
        self._formats.append(packed)
        return packed

    def _pack_rules(self, packed: _Packed, rules: Sequence[Rule]) -> list[PackedRule]:
        return [(parts, a, self._jump(packed, edits) if edits else 0) for parts, a, edits in rules]

    def _jump(self, packed: _Packed, edits: Edits) -> int:
        if edits not in packed.jumps:
            deciding = packed.format.find_lazy(edits)
            packed.jumps[edits] = jump = self._packing.add_jump(deciding)
            self._jumps[jump] = edits, deciding
        return packed.jumps[edits]

    def _term(self, number: int) -> Term:
        layout, vector = self.unpack(self.words_of(number))
        return self._fill(self._formats[layout.number].format.tree, vector)

    def _fill(self, node: Term, vector: Vector) -> Term:
        if isinstance(node, Hole):
            state = vector[node.place]
            return node.machine.at(state) if node.machine else self._terms[state][1]
        parts, ended = [], False
        for operand in operands(node):
            if isinstance(operand, Tally):
                ended = vector[operand.place] > operand.n
            else:
                parts.append(self._fill(operand, vector))
        if ended or (isinstance(node, t.Hide | t.Rename) and parts[0] is OMEGA):
            return OMEGA
        return self._kit.shapes.states.made(rebuilt(node, parts))

    def _find_moves(self, state: Term, label: str) -> list[Transition]:
        """The transitions of an expanded state with a label, derived by the semantics.

        Of a lazy component, only those count that its context has allowed somewhere.
        """
        semantics, offers = self._kit.semantics, self._kit.offers

        def derive(node: Term, below: list[list[Transition]]) -> list[Transition]:
            if below or isinstance(node, At):
                return semantics.derive(node, below)
            return [offers.transition(node, i) for i in sorted(set(self._taken.get(node, ())))]

        moves = bottom_up(
            state, lambda node: operands(node) if self._opens(node) else (), derive, {}
        )
        return [m._replace(target=self._follow(state, m)) for m in moves if m.label == label]

    def _follow(self, state: Term, move: Transition) -> Term:
        """The target of a transition, with the processes that start in it reduced."""
        semantics, reduce = self._kit.semantics, self._strategy.reduce
        if isinstance(state, At):
            return move.target
        if not (move.premises and self._opens(state)):
            return reduce(move.target)
        parts = list(operands(state))
        if not isinstance(state, t.Parallel):
            [(place, premise)] = move.premises
            if premise.label == TICK or (type(state) is t.Throw and premise.label in state.events):
                return reduce(move.target)
            reached = Transition(premise.label, self._follow(parts[place], premise))
            return semantics.lift(state, place, reached)[0][1]
        for place, premise in move.premises:
            parts[place] = self._follow(parts[place], premise)
        return semantics.states.made(rebuilt(state, parts))

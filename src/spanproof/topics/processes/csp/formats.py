r"""A state as a format and its components, and the rules of a format.

A format is the tree of operators that run above a state's networks and machines, with a hole for
each component. Parallel, hiding and renaming keep a format. `;`, `[]`, `[>`, `/\` and `[| |>` have
rules that edit it. The rules give exactly the transitions of the operational semantics
(supercombinators: Gibson-Robinson, Armstrong, Boulgakov and Roscoe, FDR3, TACAS 2014).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import cache
from itertools import count
from typing import Final, NamedTuple, TypeAlias, TypeGuard

from spanproof.topics.processes.csp import terms as t
from spanproof.topics.processes.csp.machines import At, Machine
from spanproof.topics.processes.csp.states import States, check_width
from spanproof.topics.processes.csp.structure import bottom_up, is_guarded, operands, rebuilt
from spanproof.topics.processes.csp.synchronisation import together
from spanproof.topics.processes.csp.terms import OMEGA, Term, term
from spanproof.topics.processes.lts.bounds import BoundError
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.labels import TAU, TICK
from spanproof.topics.processes.networks.rules import Part

_ENDED: Final = "ended"
_EDITABLE_MAX: Final = 2_048  # operators in one format, which has a copy of each shared operand

# What becomes of some operators: a process that starts, the place of the one operand that stays,
# or None if only the operands have to be looked at again.
Edits: TypeAlias = tuple[tuple[Term, Term | int | None], ...]


@term
class Hole(Term):
    """The place of a component: a machine, or else a term that is explored lazily."""

    place: int
    machine: Machine | None = None


@term
class Tally(Term):
    """The last part of a parallel operator in a format. It counts the `n` others as they end."""

    place: int
    n: int


class Rule(NamedTuple):
    """If each of `parts` can do its label, all do, the whole does `label`, and `edits` apply."""

    parts: tuple[Part, ...]
    label: str
    edits: Edits = ()


def is_network(state: Term) -> bool:
    """Whether it is a parallel operator or a machine, perhaps hidden or renamed."""
    while isinstance(state, t.Hide | t.Rename):
        state = state.process
    return isinstance(state, t.Parallel | At)


class Shapes:
    """Splits the states that `states` makes."""

    def __init__(self, states: States) -> None:
        self.states = states
        self._compound: dict[Term, bool] = {}

    def is_compound(self, state: Term) -> bool:
        """Whether a network runs in it. Chasing and priority see every τ, so they do not count."""
        if is_guarded(state):
            return False
        return bottom_up(state, _above_networks, _has_network, self._compound)

    def split(self, state: Term, opens: Callable[[Term], bool]) -> tuple[Term, list[Term]]:
        """The tree of the operators that `opens` selects, and what fills each of its holes.

        The state may have holes and tallies of another tree. Raises BoundError.
        """
        self.states.check_depth(state)
        contents: list[Term] = []
        editable = count(1)

        def descend(node: Term) -> tuple[Term, bool]:
            """Its tree, and whether that may terminate."""
            if isinstance(node, At | Hole | Tally) or not opens(node):
                contents.append(node)
                check_width(len(contents), "components")
                if isinstance(node, Tally):
                    return Tally(len(contents) - 1, node.n), True
                machine = node.machine if isinstance(node, At | Hole) else None
                return Hole(len(contents) - 1, machine), not machine or TICK in machine.lts.ids
            is_static = isinstance(node, t.Parallel | t.Hide | t.Rename)
            if not is_static and next(editable) > _EDITABLE_MAX:
                raise BoundError(f"more than {_EDITABLE_MAX:,} operators run above networks")
            parts, ending = [], True
            for operand in operands(node):  # not a comprehension: one stack frame for each level
                part, ends = descend(operand)
                parts.append(part)
                ending &= ends
            if isinstance(node, t.Parallel) and ending and not isinstance(parts[-1], Tally):
                parts.append(descend(Tally(-1, len(parts)))[0])
            return self.states.made(rebuilt(node, parts)), ending or not is_static

        return descend(state)[0], contents


def _above_networks(state: Term) -> Sequence[Term]:
    return () if isinstance(state, t.Parallel | t.Compressed | t.Urgent) else operands(state)


def _has_network(state: Term, below: list[bool]) -> bool:
    return any(below) or isinstance(state, t.Parallel | At | Hole)


class Format:
    """The `components` of a tree, None for the lazy ones, and the `rules` that need none of those.

    With `forgets`, a parallel operator that terminates is edited out, so that no two formats
    stand for one term. Raises BoundError.
    """

    def __init__(self, tree: Term, n_holes: int, *, forgets: bool = False) -> None:
        self.tree, self._forgets, self._n_rules = tree, forgets, 0
        self.components: list[Lts | None] = [None] * n_holes
        self._lazy: dict[int, Term] = {}
        self._parents: dict[Term, tuple[Term, int]] = {}
        self._offered: dict[Term, list[dict[str, list[Rule]]]] = {}  # by each part of a parallel
        self._first: dict[Term, list[list[Rule]]] = {}  # the same, until it is needed by label
        self.rules = self._derive(tree)

    def add_labels(self, place: int, labels: Sequence[str]) -> list[Rule]:
        """The rules that these new labels of a lazy component complete. Raises BoundError."""
        node, rules = self._lazy[place], [Rule(((place, label),), label) for label in labels]
        while rules and node in self._parents:
            node, index = self._parents[node]
            if isinstance(node, t.Parallel):
                rules = self._synchronise_new(node, index, rules)
            else:
                rules = _lift(node, index, rules)
        self._n_rules += len(rules)
        check_width(self._n_rules, "rules")
        return rules

    def find_lazy(self, edits: Edits) -> list[int]:
        """The places of the lazy components that outlast the edits."""
        found, edited, stack = [], dict(edits), [self.tree]
        while stack:
            if isinstance(edit := edited.get(node := stack.pop()), int):
                stack.append(operands(node)[edit])
            elif edit is None:
                stack += operands(node)
                if is_lazy(node):
                    found.append(node.place)
        return found

    def _derive(self, node: Term) -> list[Rule]:
        if isinstance(node, Tally):
            self.components[node.place] = _counter(node.n)
            return [Rule(((node.place, TICK),), TICK)]
        if isinstance(node, Hole):
            if not node.machine:
                self._lazy[node.place] = node
                return []
            self.components[node.place] = lts = node.machine.lts
            return [Rule(((node.place, label),), label) for label in lts.labels]
        below = []
        for index, operand in enumerate(operands(node)):  # one stack frame for each level
            self._parents[operand] = node, index
            below.append(self._derive(operand))
        if isinstance(node, t.Parallel):
            rules = below.pop() if isinstance(node.parts[-1], Tally) else []
            if self._forgets:
                rules = [rule._replace(edits=((node, OMEGA),)) for rule in rules]
            self._first[node] = below
            rules += _synchronise(node, below)
        else:
            rules = [rule for index, own in enumerate(below) for rule in _lift(node, index, own)]
        if isinstance(node, t.Timeout):  # its τ is that of a component with one state
            rules.append(Rule(((len(self.components), TAU),), TAU, ((node, node.then),)))
            self.components.append(Lts.listed([(0, TAU, 0)]))
        check_width(len(rules), "rules")
        return rules

    def _synchronise_new(self, node: t.Parallel, index: int, new: list[Rule]) -> list[Rule]:
        """What new rules of one part give, alone and with the known rules of the others."""
        if node not in self._offered:
            self._offered[node] = [_by_label({}, own) for own in self._first.pop(node)]
        offered, wanted = self._offered[node], _partners(node, new)
        below = [[rule for label in wanted for rule in own.get(label, ())] for own in offered]
        below[index] = new
        _by_label(offered[index], new)
        return list(_synchronise(node, below, index))


def _by_label(known: dict[str, list[Rule]], rules: list[Rule]) -> dict[str, list[Rule]]:
    for rule in rules:
        known.setdefault(rule.label, []).append(rule)
    return known


def _partners(node: t.Parallel, rules: list[Rule]) -> list[str]:
    """The events of other parts that these rules may happen with."""
    events = dict.fromkeys([rule.label for rule in rules if rule.label not in (TAU, TICK)])
    if isinstance(node.sync, t.Links):
        links = node.sync.relation.images
        linked = [b for a in events for b in links.get(a, ())]
        if not node.sync.relation.range.isdisjoint(events):
            linked += [a for a, images in links.items() if not events.keys().isdisjoint(images)]
        return list(dict.fromkeys(linked))
    if isinstance(node.sync, t.Shared):
        return [event for event in events if event in node.sync.events]
    return list(events)


def _synchronise(
    node: t.Parallel, below: list[list[Rule]], needed: int | None = None
) -> Iterator[Rule]:
    """The rules of a parallel operator, or only those in which one part is `needed`."""
    tally = node.parts[-1]
    for label, team in together(node.sync, below):
        if needed is not None and needed not in [index for index, _ in team]:
            continue
        parts, _, edits = rule = team[0][1]
        for _, other in team[1:]:
            parts, edits = parts + other.parts, edits + other.edits
        if rule.label == TICK and isinstance(tally, Tally):
            parts += ((tally.place, _ENDED),)
        yield Rule(parts, label, edits)


def _lift(node: Term, index: int, rules: list[Rule]) -> list[Rule]:
    """What an operator other than parallel makes of the rules of one operand."""
    if isinstance(node, t.Rename):
        rules = [
            Rule(p, new, edits) for p, old, edits in rules for new in node.relation.renamed(old)
        ]
    return [_lift_one(node, index, rule) for rule in rules]


def _lift_one(node: Term, index: int, rule: Rule) -> Rule:
    parts, label, edits = rule
    match node:
        case t.External(options) if label == TAU and is_lazy(options[index]):
            edits = ((node, None),)  # it may become several options, or none
        case _ if label == TAU:
            return rule
        case t.Sequential() if label == TICK:
            label, edits = TAU, ((node, node.then),)
        case _ if label == TICK:
            if edits or not isinstance(node, t.Hide | t.Rename):
                edits = ((node, OMEGA),)
        case t.Hide() if label in node.events:
            label = TAU
        case t.Throw() if label in node.events:
            edits = ((node, node.then),)
        case t.External() | t.Timeout():
            edits += ((node, index),)
        case t.Interrupt() if index:
            edits += ((node, index),)
    return Rule(parts, label, edits)


def is_lazy(node: Term) -> TypeGuard[Hole]:
    """Whether it is the hole of a lazy component."""
    return isinstance(node, Hole) and not node.machine


@cache
def _counter(n: int) -> Lts:
    return Lts.listed([(i, _ENDED if i < n else TICK, i + 1) for i in range(n + 1)])

"""`Protocol`: all that a world must know to run one, as a value."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from spanproof.protocols.node import Node, Request, Settings
from spanproof.vocabulary.consensus import Kind

Nodes = Sequence[Any]
"""The nodes that are up."""
Maker = Callable[[int, tuple[int, ...], Settings], Node]


class View(NamedTuple):
    """What a workload sees: `asked` are the requests so far, `draw(n)` a number below n."""

    nodes: Nodes
    asked: Sequence[Request]
    draw: Callable[[int], int]

    def one_of(self, things: Sequence[Any]) -> Any:
        return things[self.draw(len(things))]


class Mutant(NamedTuple):
    """A planted bug: it is caught when a property of `breaks` fails.

    `settings`, `faults`, `n_nodes` and `strategy` give it the room that it needs to show.
    """

    node: Maker
    what: str
    breaks: tuple[str, ...]
    settings: Mapping[str, Any] = {}
    faults: str = "random"
    n_nodes: int = 3
    strategy: str = "random"


class Space(NamedTuple):
    """What `explore` walks, and asks of each state's nodes.

    settings    those that differ from the defaults
    requests    ids → (node, request); each may arrive once, at any time
    epoch       a node's term or round, which is bounded; `epochs`, `messages` and `depth` are the
                default bounds
    symmetric   ids → those that may be exchanged
    network     "unordered": each message arrives at most once; "duplicating": any number of times
    remember    (memory, node, request, result) → memory, for each output; properties then get the
                memory as a second argument
    """

    always: Mapping[str, Callable[..., bool]] = {}
    sometimes: Mapping[str, Callable[..., bool]] = {}
    eventually: Mapping[str, Callable[..., bool]] = {}
    settings: Mapping[str, Any] = {}
    requests: Callable[[tuple[int, ...]], Iterable[tuple[int, Request]]] = lambda _ids: ()
    epoch: Callable[[Any], int] | None = None
    epochs: int = 0
    messages: int = 0
    depth: int = 0
    symmetric: Callable[[tuple[int, ...]], tuple[int, ...]] = lambda _ids: ()
    network: str = "unordered"
    remember: Callable[[Any, int, Request, Any], Hashable] | None = None


@dataclass(frozen=True, kw_only=True)
class Protocol:
    """A name and a node's class; the rest buys workloads, liveness, guidance and exploration.

    settings   name → the values that a run draws from; the first is the default
    fits       whether drawn settings go together
    tolerates  settings → the faults that random runs may inject beyond the network's, of "crash",
               "stop" (for good, a minority), "jump" (of a clock), "drift", "deaf" (a node that
               receives nothing, on the calm network too)
    ids        `--nodes` → the ids of all nodes
    request    view → (node, request): the workload
    last       view → (node, request) or None: what is asked on the calm network until it settles
    settled    nodes → something that stays the same once all is done, None before
    correct    nodes → those of which the end is asked
    leads      whether a node takes itself for the leader
    shapes     nodes → abstractions of their state; guided search seeks those that are rare
    recorded   the kinds of event that it notes whenever they occur
    assumes    settings → what its safety rests on beyond the fault model, a sentence each
    """

    name: str
    node: Maker
    settings: Mapping[str, tuple[Any, ...]] = field(default_factory=dict)
    fits: Callable[[Settings], bool] = lambda _settings: True
    tolerates: Callable[[Settings], Iterable[str]] = lambda _settings: ("crash", "jump", "drift")
    ids: Callable[[int], tuple[int, ...]] = lambda n: tuple(range(1, n + 1))
    request: Callable[[View], tuple[int, Request] | None] = lambda _view: None
    last: Callable[[View], tuple[int, Request] | None] = lambda _view: None
    settled: Callable[[Nodes], Hashable] | None = None
    correct: Callable[[Nodes], Nodes] = lambda nodes: nodes
    leads: Callable[[Any], bool] = lambda _node: False
    shapes: Callable[[Nodes], Iterable[Hashable]] = lambda _nodes: ()
    recorded: Iterable[int] = ()
    assumes: Callable[[Settings], Iterable[str]] = lambda _settings: ()
    mutants: Mapping[str, Mutant] = field(default_factory=dict)
    space: Space = field(default_factory=Space)

    @property
    def declared(self) -> frozenset[Kind]:
        return frozenset(map(Kind, self.recorded))


def ranks(numbers: Iterable[int]) -> dict[int, int]:
    """Each number's place among them: what a shape keeps of terms and ballots."""
    return {number: rank for rank, number in enumerate(sorted(set(numbers)))}

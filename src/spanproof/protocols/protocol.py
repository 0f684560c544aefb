"""`Protocol`: all that a world must know to run one, as a value."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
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
        """One of these, drawn by chance."""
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


class Use(Enum):
    """What a message is to a node in some state."""

    NOW = auto()
    LATER = auto()  # the node would only keep it
    NEVER = auto()  # it changes nothing, now or later


class Binary(NamedTuple):
    """What `run flp` must know of a protocol whose nodes take ("propose", 0 or 1) and decide.

    decision   a node's, or None
    proposers  ids → those that have an input
    node       in place of the protocol's own; `settings`: those that differ from the defaults
    round      a node's round, from 1. It never falls, and the node makes no number below it
    fields     attributes and fields that hold such numbers: `stride` × round + anything less; 0 is
               none. The rules may only compare them, count on, and tell rounds apart modulo
               `period(nodes)`
    use        (node, message) → `Use`

    `io.random(2)` is a coin, which the adversary flips.
    """

    decision: Callable[[Any], int | None] = lambda node: node.decision
    proposers: Callable[[tuple[int, ...]], tuple[int, ...]] = lambda ids: ids
    node: Maker | None = None
    settings: Mapping[str, Any] = {}
    round: Callable[[Any], int] = lambda _node: 0
    fields: tuple[str, ...] = ()
    stride: int = 1
    period: Callable[[int], int] = lambda _n_nodes: 1
    use: Callable[[Any, Any], Use] = lambda _node, _message: Use.NOW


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

    Of a store, whose requests are those of `store.py`:
    serves      which of them it takes
    level       (settings, nodes) → what it promises: "linearizable" or "eventual"
    last_reads  view → (node, request), for each read that is made once it has settled
    server      the node's class → one that any client may ask, if it is not that already
    in_service  the settings of `spanproof node` that differ from the defaults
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
    binary: Binary | None = None
    serves: tuple[str, ...] = ()
    level: Callable[[Settings, int], str] = lambda _settings, _n_nodes: "linearizable"
    last_reads: Callable[[View], Iterable[tuple[int, Request]]] = lambda _view: ()
    server: Callable[[Any], Maker] = lambda node: node
    in_service: Mapping[str, Any] = field(default_factory=dict)

    @property
    def declared(self) -> frozenset[Kind]:
        """`recorded`, as kinds of event."""
        return frozenset(map(Kind, self.recorded))


def ranks(numbers: Iterable[int]) -> dict[int, int]:
    """Each number's place among them: what a shape keeps of terms and ballots."""
    return {number: rank for rank, number in enumerate(sorted(set(numbers)))}

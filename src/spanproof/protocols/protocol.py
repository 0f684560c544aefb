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
    """The information from which a workload chooses its next request.

    `nodes` are the running nodes, `asked` are the requests so far, and `draw(n)` returns a random
    integer below n.
    """

    nodes: Nodes
    asked: Sequence[Request]
    draw: Callable[[int], int]

    def one_of(self, things: Sequence[Any]) -> Any:
        """Return a random element of `things`."""
        return things[self.draw(len(things))]


class Mutant(NamedTuple):
    """A variant of a protocol with a deliberate bug.

    `node` creates the faulty node, and `what` describes the bug. The bug counts as caught when one
    of the properties in `breaks` fails. `settings`, `faults`, `n_nodes` and `strategy` set up runs
    in which it can occur.
    """

    node: Maker
    what: str
    breaks: tuple[str, ...]
    settings: Mapping[str, Any] = {}
    faults: str = "random"
    n_nodes: int = 3
    strategy: str = "random"


class Space(NamedTuple):
    """The state space that `explore` searches, and the properties that it checks.

    A property is a named function of the nodes in a state.

    - `always`, `sometimes`, `eventually`: the properties that must hold in every state, in at least
      one state, and at some point of every fair run.
    - `settings`: the settings that differ from the defaults.
    - `requests`: `requests(ids)` returns `(node, request)` pairs. Each may arrive once, at any
      time.
    - `epoch`: `epoch(node)` returns the node's term or round, which the search bounds.
    - `epochs`, `messages`, `depth`: the default bounds.
    - `symmetric`: `symmetric(ids)` returns the ids of the nodes that are interchangeable.
    - `network`: with "unordered", each message arrives at most once. With "duplicating", it may
      arrive any number of times.
    - `remember`: `remember(memory, node, request, result)` is called for each output, and returns
      the new memory. If it is set, properties receive the memory as a second argument.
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
    """Whether a node in its current state can use a message.

    - `NOW`: the node acts on it.
    - `LATER`: the node would only store it.
    - `NEVER`: it has no effect, now or later.
    """

    NOW = auto()
    LATER = auto()  # the node would only keep it
    NEVER = auto()  # it changes nothing, now or later


class Binary(NamedTuple):
    """The description of a binary consensus protocol that `spanproof run flp` needs.

    The nodes receive the request `("propose", 0)` or `("propose", 1)`, and decide on a value.
    `io.random(2)` is a coin whose result the adversary chooses.

    - `decision`: `decision(node)` returns the node's decision, or None.
    - `proposers`: `proposers(ids)` returns the ids of the nodes that get an input.
    - `node`: a node class to use instead of the protocol's own.
    - `settings`: the settings that differ from the defaults.
    - `round`: `round(node)` returns the node's round, starting at 1. It must never decrease, and
      the node must not generate numbers of an earlier round.
    - `fields`: the names of the attributes and message fields that contain round numbers. Such a
      number is `stride` × round plus a remainder below `stride`, and 0 means none. The protocol may
      only compare these numbers, increment them, and distinguish rounds modulo `period(n_nodes)`.
    - `use`: `use(node, message)` returns a `Use`.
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
    """The definition of a protocol, as the simulator and the node runtime need it.

    Only `name` and `node`, the node class, are required. The other fields enable workloads,
    liveness checks, guided search and exploration.

    - `settings`: maps each setting to the values that a run chooses from. The first is the default.
    - `fits`: `fits(settings)` returns whether the chosen settings are compatible.
    - `tolerates`: `tolerates(settings)` returns the faults that random runs may inject besides
      network faults. They are "crash", "stop" (a minority stops permanently), "jump" (of a clock),
      "drift", and "deaf" (a node receives nothing, even after network faults have ended).
    - `ids`: `ids(n)` returns the ids of all nodes for `--nodes n`.
    - `request`: the workload. `request(view)` returns the next `(node, request)`.
    - `last`: `last(view)` returns a `(node, request)` or None. It is the workload after network
      faults have ended, until the system settles.
    - `settled`: `settled(nodes)` returns None while work remains, and then a value that stays the
      same.
    - `correct`: `correct(nodes)` returns the nodes that are required to settle.
    - `leads`: `leads(node)` returns whether the node considers itself the leader.
    - `shapes`: `shapes(nodes)` returns abstractions of their state. Guided search looks for rare
      ones.
    - `recorded`: the kinds of event that the nodes record every time they occur.
    - `assumes`: `assumes(settings)` returns a sentence for each assumption that safety needs beyond
      the fault model.

    These fields apply to a store, whose requests are defined in `store.py`:

    - `serves`: the kinds of request that the store accepts.
    - `level`: `level(settings, n_nodes)` returns the promised consistency level, "linearizable" or
      "eventual".
    - `last_reads`: `last_reads(view)` returns a `(node, request)` for each read to make after the
      store has settled.
    - `server`: `server(node_class)` returns a node class that accepts requests from any client, if
      the original class does not.
    - `in_service`: the settings for `spanproof node` that differ from the defaults.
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
        """`recorded` as a set of `Kind` values."""
        return frozenset(map(Kind, self.recorded))


def ranks(numbers: Iterable[int]) -> dict[int, int]:
    """Each number's place among them: what a shape keeps of terms and ballots."""
    return {number: rank for rank, number in enumerate(sorted(set(numbers)))}

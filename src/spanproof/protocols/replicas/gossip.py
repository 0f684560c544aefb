"""`Replica`: versioned cells on disk, and anti-entropy that brings each to every node.

Of two cells in one place the higher version wins, so merging is commutative, associative and
idempotent. A node passes on whatever was new to it until each peer has confirmed it (Demers et al.
1987; in deltas, as Almeida, Shoker & Baquero 2018).
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Sequence
from itertools import islice
from typing import Any, Final, NamedTuple

from spanproof.protocols import store
from spanproof.protocols.node import TIMEOUT_NS, Effects, Node, Request, Settings
from spanproof.protocols.protocol import Nodes, Protocol, Space, View

GOSSIP: Final = "gossip"
_PERIOD_NS: Final = TIMEOUT_NS // 3
_CELLS_MAX: Final = 1024  # in one message
_RECORDS_SPARE: Final = 1024  # on disk, beyond twice the cells
Place = tuple[Any, Any]


class Cell(NamedTuple):
    """A key's value, or one `part` of it."""

    key: Any
    part: Any
    version: tuple[Any, ...]
    value: Any


class Gossip(NamedTuple):
    cells: tuple[Cell, ...]


class Receipt(NamedTuple):
    versions: tuple[tuple[Any, Any, tuple[Any, ...]], ...]


class Replica(Node):
    def __init__(self, id: int, cluster: tuple[int, ...], settings: Settings) -> None:  # noqa: A002
        super().__init__(id, cluster, settings)
        self.data: dict[Any, dict[Any, Cell]] = {}
        self.news: dict[int, dict[Place, Cell]] = {node: {} for node in cluster if node != id}
        self.n_outdated = 0  # records on disk
        self.n_cells = 0

    def cell(self, key: Any, part: Any = None) -> Cell:
        """One that nobody wrote has the version (0,) and the value 0."""
        return self.data.get(key, {}).get(part) or Cell(key, part, (0,), 0)

    def cells(self) -> Iterator[Cell]:
        return (cell for parts in self.data.values() for cell in parts.values())

    def on_recover(self, io: Effects, records: Sequence[Any]) -> None:
        for cell in records:
            self._hold(io, cell, self.id)

    def merge(self, io: Effects, cell: Cell, source: int) -> None:
        """Keep a newer cell, and pass it on to all but `source`, which must have it on disk."""
        if cell.version > self.cell(cell.key, cell.part).version:
            self._hold(io, cell, source)
            io.persist(cell)
            if self.n_outdated > self.n_cells + _RECORDS_SPARE:
                self.n_outdated = 0
                io.rewrite(list(self.cells()))

    def _hold(self, io: Effects, cell: Cell, source: int) -> None:
        parts = self.data.setdefault(cell.key, {})
        if cell.part in parts:
            self.n_outdated += 1
        else:
            self.n_cells += 1
        parts[cell.part] = cell
        if not any(self.news.values()):
            io.set_timer(GOSSIP, _PERIOD_NS)
        for node, news in self.news.items():
            if node != source:
                news[cell.key, cell.part] = cell

    def write(self, io: Effects, cell: Cell) -> None:
        """An update of this node's own: the others hear of it at once."""
        self.merge(io, cell, self.id)
        for node in self.news:
            io.send(node, Gossip((cell,)))

    def on_timer(self, io: Effects, _name: str) -> None:
        for node, news in self.news.items():
            if news:
                io.send(node, Gossip(tuple(islice(news.values(), _CELLS_MAX))))
                io.set_timer(GOSSIP, _PERIOD_NS)

    def on_Gossip(self, io: Effects, source: int, gossip: Gossip) -> None:
        for cell in gossip.cells:
            self.merge(io, cell, source)
        io.send(source, Receipt(tuple(cell[:3] for cell in gossip.cells)))

    def on_Receipt(self, _io: Effects, source: int, receipt: Receipt) -> None:
        news = self.news.get(source, {})
        for key, part, version in receipt.versions:
            if (key, part) in news and news[key, part].version <= version:
                del news[key, part]


def _request(view: View) -> tuple[int, Request]:
    n = len(view.asked) + 1
    asked = store.put(view) if view.draw(2) else ("get", n, n, view.one_of(store.KEYS))
    return view.one_of(view.nodes).id, asked


def last_reads(view: View) -> Iterable[tuple[int, Request]]:
    """Every node is asked for every key that was written."""
    updates = (asked for asked in view.asked if asked[0] in store.READ_AFTER)
    wanted = dict.fromkeys((store.READ_AFTER[asked[0]], asked[3]) for asked in updates)
    return [(n.id, (read, store.LAST, int(n.id), key)) for n in view.nodes for read, key in wanted]


def _settled(nodes: Nodes) -> Hashable:
    states = {frozenset(cell[:3] for cell in node.cells()) for node in nodes}
    return states.pop() if len(states) == 1 else None


def _shape(nodes: Nodes) -> Hashable:
    versions = sorted({node.cell("x").version for node in nodes})
    return tuple(sorted((versions.index(n.cell("x").version), any(n.news.values())) for n in nodes))


def _converge(nodes: Nodes) -> bool:
    """Whoever has the same versions has the same values."""
    cells = {cell for node in nodes for cell in node.cells()}
    return len(cells) == len({cell[:3] for cell in cells})


REPLICATED: Final = Protocol(
    name="",
    node=Replica,
    request=_request,
    settled=_settled,
    last_reads=last_reads,
    shapes=lambda nodes: [_shape(nodes)],
    level=lambda _settings, _n_nodes: "eventual",
    serves=("put", "get"),
    space=Space(
        always={"replicas.same_values": _converge},
        sometimes={"all hold a write": lambda nodes: all(node.data for node in nodes)},
        requests=lambda ids: [(node, ("put", int(node), 1, "x", int(node))) for node in ids[:2]],
        messages=1,
        depth=10,
    ),
)

"""Stores that answer at once, whoever they can reach: last-writer-wins, and CRDTs."""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final

from spanproof.protocols import store
from spanproof.protocols.node import Effects, Request
from spanproof.protocols.protocol import Mutant, View
from spanproof.protocols.replicas.gossip import REPLICATED, Cell, Replica


class LastWriterWins(Replica):
    """The write with the highest time stamp stays (Johnson & Thomas 1975). Clocks differ, so that
    may be the earlier one. A write does replace what its own node held."""

    def on_request(self, io: Effects, request: Request) -> None:
        held = self.cell(request[3])
        if request[0] == "put":
            stamp = max(io.now, held.version[0] + 1)
            self.write(io, Cell(held.key, None, (stamp, self.id), request[4]))
        io.output(request, held.value if request[0] == "get" else None)


class Crdt(Replica):
    """A multi-value register, a PN-counter and a grow-only set under every key (Shapiro, Preguiça,
    Baquero & Zawirski 2011). "get" answers the greatest of the values that "siblings" answers."""

    def on_request(self, io: Effects, request: Request) -> None:
        what, _client, _number, key, *argument = request
        result: Any = None
        match what:
            case "put":  # its version vector covers every write that this node has seen
                seen = tuple(self.cell(("register", key), node).version[0] for node in self.cluster)
                self._advance(io, ("register", key), (seen, argument[0]))
            case "add":
                total = self.cell(("counter", key), self.id).value + argument[0]
                self._advance(io, ("counter", key), total)
            case "insert":
                self.write(io, Cell(("set", key), argument[0], (1,), None))
            case "get":
                result = max(self._siblings(key), default=0)
            case "siblings":
                result = self._siblings(key)
            case "count":
                result = sum(cell.value for cell in self.data.get(("counter", key), {}).values())
            case "members":
                result = tuple(sorted(self.data.get(("set", key), ())))
            case _:
                raise ValueError(f"unknown request {request!r:.80}")
        io.output(request, result)

    def _advance(self, io: Effects, key: Any, value: Any) -> None:
        """Each node writes a part of its own."""
        self.write(io, Cell(key, self.id, (self.cell(key, self.id).version[0] + 1,), value))

    def _siblings(self, key: Any) -> tuple[Any, ...]:
        """The values of the writes that no other write has seen."""
        cells = self.data.get(("register", key), {}).values()
        seen = map(max, zip(*(cell.value[0] for cell in cells), strict=True))
        covered = dict(zip(self.cluster, seen, strict=False))
        return tuple(sorted(c.value[1] for c in cells if c.version[0] > covered[c.part]))


class _MergeAdds(Crdt):
    def merge(self, io: Effects, cell: Cell, source: int) -> None:
        held = self.cell(cell.key, cell.part)
        if cell.key[0] == "counter" and cell.version == held.version:
            self.data[cell.key][cell.part] = held._replace(value=held.value + cell.value)
        super().merge(io, cell, source)


def _request(view: View) -> tuple[int, Request]:
    n, what = len(view.asked) + 1, view.one_of(tuple(store.READ_AFTER))
    head = (n, n, view.one_of(store.KEYS))
    update = (what, *head, view.draw(9) - 3 if what == "add" else n)
    return view.one_of(view.nodes).id, update if view.draw(3) else (store.READ_AFTER[what], *head)


LWW: Final = replace(REPLICATED, name="lww", node=LastWriterWins)
CRDT: Final = replace(
    REPLICATED,
    name="crdt",
    node=Crdt,
    request=_request,
    serves=(*store.READ_AFTER, *store.READ_AFTER.values(), "siblings"),
    space=REPLICATED.space._replace(
        requests=lambda ids: [(node, ("add", int(node), 1, "x", 1)) for node in ids[:2]]
    ),
    mutants={
        "merge-not-idempotent": Mutant(
            _MergeAdds,
            "a counter update that arrives twice is added twice",
            ("consistency.convergence",),
        )
    },
)

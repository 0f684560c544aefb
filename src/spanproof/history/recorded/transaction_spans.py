"""Transactions that one span tells whole: `spanproof.history.transaction`."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.history.operations import Outcome
from spanproof.history.recorded.answer import Recorded, left
from spanproof.history.recorded.cells import Pool
from spanproof.history.recorded.mapping import Mapping, source
from spanproof.history.recorded.outcomes import ends
from spanproof.history.recorded.places import Places
from spanproof.history.recorded.selection import NOT_SELECTED
from spanproof.history.recorded.sessions import left_alone, sessions
from spanproof.history.transaction_building import ACCESS, Transaction, transactions_of
from spanproof.vocabulary import operations as names

Operations = list[tuple[str, Any, Any]]


OperationLists = tuple[Int32, list[Operations | None]]
"""(int32[spans]: which of the lists of operations each span has, or −1; those lists)"""


def told_whole(places: Places) -> OperationLists:
    """What the spans say of transactions; None for what is no list of operations. A loop."""
    pool = Pool("exact")
    codes, values = pool.distinct(places.cells(source(f"attr:{names.TRANSACTION}"), pool))
    return codes, list(map(_operations, values))


def whole(places: Places, mapping: Mapping, chosen: Mask, told: OperationLists) -> Recorded:
    """The transactions of these spans, by session and start. O(n log n), a loop over them."""
    codes, ops = told
    read = np.array([op is not None for op in ops] + [False], np.bool_)[codes]
    rows = np.flatnonzero(chosen & read)
    start = places.start[rows]
    end = np.maximum(start, places.end[rows])
    outcome = ends(places, mapping, chosen).outcome[rows]
    asked = sessions(places, mapping, rows, start, end)
    who = left_alone(asked.process, np.flatnonzero(outcome == Outcome.INFO), start, asked.names)
    order = np.lexsort((rows, start, who.process))
    place = np.empty_like(order)
    place[order] = np.arange(order.size)
    texts, process = [*who.names.to_pylist(), None], who.process.tolist()
    first = NotImplemented if mapping.initial == () else mapping.initial
    timed = bool(start.any())
    found = [
        Transaction(
            ops[codes[rows[i]]] or (),
            texts[process[i]],
            int(start[i]) if timed else None,
            None if outcome[i] == Outcome.INFO else int(end[i]),
            Outcome(outcome[i]).name.lower(),
            int(rows[i]),
        )
        for i in order.tolist()
    ]
    history = transactions_of(
        mapping.object, found, initial=first, complete=mapping.complete, repeats=False
    )
    return Recorded(
        name=mapping.name,
        history=replace(history, unique=mapping.unique),
        spans=len(places),
        left_out=left(
            {
                NOT_SELECTED: np.flatnonzero(~chosen),
                "without readable operations": np.flatnonzero(chosen & ~read),
            }
        ),
        overlaps=place[asked.overlaps],
        level=mapping.level,
        clock=mapping.clock,
        widen_ns=mapping.widen_ns,
    )


def _operations(value: Any) -> Operations | None:
    """(function, key, value or `...`) of each; None if it is something else."""
    if not isinstance(value, tuple):
        return None
    found = []
    for op in value:
        if not isinstance(op, tuple) or len(op) not in (2, 3) or op[0] not in ACCESS:
            return None
        found.append((op[0], op[1], op[2] if len(op) == 3 else ...))
    return found

"""From spans to transactions. An operation that failed in one that committed is no part of it."""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.findings.durations import plural
from spanproof.history.operations import Outcome
from spanproof.history.recorded.answer import Recorded
from spanproof.history.recorded.groups import Groups, find_cut, groups
from spanproof.history.recorded.mapping import Mapping
from spanproof.history.recorded.places import Places
from spanproof.history.recorded.requests import Asked, Gathered, gathered
from spanproof.history.recorded.sessions import Sessions, left_alone, sessions
from spanproof.history.transaction_building import Transaction, transactions_of
from spanproof.vocabulary.windows import NO_EDGES, Edges

_WORDS: Final = {outcome: outcome.name.lower() for outcome in Outcome}


def transactions(places: Places, mapping: Mapping, edges: Edges = NO_EDGES) -> Recorded:
    """The transactions that the spans tell, by session and start. O(n log n) for n spans."""
    found = gathered(places, mapping)
    asked = found.asked.keep(np.flatnonzero(found.asked.outcome != Outcome.FAIL))
    whole, lacking = groups(places, mapping, asked), found.lacking
    if any(edges) and (cut := find_cut(places, mapping, asked, whole, edges)).any():
        asked = asked.keep(np.flatnonzero(~cut[whole.of]))
        whole = groups(places, mapping, asked)
        lacking += (f"{plural(int(cut.sum()), 'transaction')} may lie partly outside the window",)
    who = sessions(places, mapping, whole.row, whole.begin, whole.end)
    unknown = np.flatnonzero(whole.outcome == Outcome.INFO)
    alone = left_alone(who.process, unknown, whole.begin, who.names)
    order = np.lexsort((whole.row, whole.begin, alone.process))
    place = np.empty_like(order)
    place[order] = np.arange(order.size)
    told = _written(found, asked, whole, alone, order)
    complete = mapping.complete and not found.lacking
    history = transactions_of(
        mapping.object, told, initial=mapping.initial, complete=complete, repeats=False
    )
    return Recorded(
        name=mapping.name,
        history=replace(history, unique=mapping.unique),
        spans=len(places),
        left_out=found.left_out,
        notes=found.notes,
        lacking=lacking,
        overlaps=place[who.overlaps],
        level=mapping.level,
        clock=mapping.clock,
        widen_ns=mapping.widen_ns,
    )


def _written(
    found: Gathered, asked: Asked, whole: Groups, who: Sessions, order: Int64
) -> list[Transaction]:
    """Each transaction with its operations in their order."""
    codes, values = found.pool.distinct(asked.values.arg.or_else(lambda: asked.values.ret))
    ops: list[list[tuple[str, str, Any]]] = [[] for _ in range(whole.row.size)]
    columns = (whole.of, asked.f, asked.key, codes)
    for group, f, key, code in zip(*(column.tolist() for column in columns), strict=True):
        ops[group].append((found.functions[f], found.keys[key], values[code]))
    names, process = [*who.names.to_pylist(), None], who.process.tolist()
    begin, end, row = (column.tolist() for column in (whole.begin, whole.end, whole.row))
    outcome = [Outcome(code) for code in whole.outcome.tolist()]
    return [
        Transaction(
            ops[i],
            names[process[i]],
            begin[i],
            None if outcome[i] is Outcome.INFO else end[i],
            _WORDS[outcome[i]],
            row[i],
        )
        for i in order.tolist()
    ]

"""From spans to operations on single objects, as columns."""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof import arrays
from spanproof.arrays import Int64, Mask
from spanproof.execution.numbering import distinct
from spanproof.history.building import EMPTY_WORD, assumed_first
from spanproof.history.operations import EMPTY, NEVER, NIL, NOTHING, Assumed, History, Outcome
from spanproof.history.recorded.answer import Recorded
from spanproof.history.recorded.cells import YES, Pool
from spanproof.history.recorded.mapping import Mapping, source
from spanproof.history.recorded.places import Places
from spanproof.history.recorded.requests import Gathered, gathered
from spanproof.history.recorded.selection import returns
from spanproof.history.recorded.sessions import Sessions, left_alone, sessions
from spanproof.table import views
from spanproof.table.identity import MISSING
from spanproof.vocabulary import operations as names
from spanproof.vocabulary.concurrency import SPANS_DROPPED
from spanproof.vocabulary.consistency import CONTAINERS, OBJECTS

_HEARD: Final = source(f"attr:{names.HEARD}")


def operations(places: Places, mapping: Mapping) -> Recorded:
    """The operations that the spans tell, by their start; what was left out is counted.

    O(n log n) for n spans with their attributes, without a loop over either.
    """
    found = gathered(places, mapping)
    asked = found.asked
    who = sessions(places, mapping, asked.row, asked.begin, asked.end)
    return Recorded(
        name=mapping.name,
        history=_history(places, mapping, found, who),
        spans=len(places),
        left_out=found.left_out,
        notes=found.notes,
        lacking=found.lacking,
        overlaps=who.overlaps,
        level=mapping.level,
        clock=mapping.clock,
        widen_ns=mapping.widen_ns,
    )


def _history(places: Places, mapping: Mapping, found: Gathered, who: Sessions) -> History:
    asked, pool, functions = found.asked, found.pool, found.functions
    known, container = OBJECTS.get(mapping.object), mapping.object in CONTAINERS
    first = mapping.initial if mapping.initial is not ... else known.initial if known else None
    (arg, new, ret, initial), values = pool.coded(*asked.values, pool.cells([first]))
    answers = np.array([returns(mapping.object, f) != "" for f in functions], np.bool_)[asked.f]
    outcome = asked.outcome.copy()
    # It had its effect; but with which answer, nobody knows.
    outcome[answers & (ret == NOTHING) & (outcome == Outcome.OK)] = Outcome.INFO
    ret[(outcome != Outcome.OK) | ~answers] = NOTHING
    if container:
        empty = [code for code, value in enumerate(values) if value == EMPTY_WORD]
        ret[np.isin(ret, [NIL, *(empty if mapping.exact else [])])] = EMPTY
    unknown = outcome == Outcome.INFO
    who = left_alone(who.process, np.flatnonzero(unknown), asked.begin, who.names)
    used, key = distinct(asked.key)
    return History(
        object=mapping.object,
        process=who.process,
        key=key.astype(np.int32),
        f=asked.f.astype(np.uint8),
        arg=arg,
        new=new,
        ret=ret,
        invoke=asked.begin,
        returned=np.where(unknown, NEVER, asked.end),
        outcome=outcome,
        values=values,
        functions=functions,
        initial=NOTHING if container else int(initial[0]),
        assumed=mapping.assumed | assumed_first(mapping.initial) | _assume_recorded(places),
        processes=who.names,
        keys=views.strings(found.keys[code] for code in used.tolist()),
        row=asked.row.astype(np.int64),
        complete=mapping.complete and not found.lacking,
        unique=mapping.unique,
        settling=mapping.settling_ns,
        heard=_heard(places, asked.row),
    )


def find_losses(places: Places) -> Mask:
    """The spans whose parent is missing, or that say that spans were dropped."""
    name, texts = places.table.codes("spans", "name")
    dropped = (name >= 0) & (name == views.code_of(texts, SPANS_DROPPED))
    lossy: Mask = places.holds(()) & (dropped | (places.identity.parent == MISSING))
    return lossy


def _assume_recorded(places: Places) -> set[Assumed]:
    """What is taken not to be missing: less, where parents are missing or spans were dropped."""
    lossy = find_losses(places).any()
    return {Assumed.NO_REPEATS} if lossy else {Assumed.NO_REPEATS, Assumed.NO_GAPS}


def _heard(places: Places, rows: Int64) -> Int64:
    """int64[·, 2]: operations that link to all updates their replica had received, and those."""
    told = places.cells(_HEARD, Pool("exact")).kind == YES
    owner, target = places.table.numbers("links", "parent_id"), places.identity.target
    kept = told[owner] & (target >= 0)
    place = np.full(len(places), -1, np.int64)
    place[rows] = np.arange(rows.size)
    pairs = place[np.stack([owner[kept], target[kept]], axis=1)]
    return arrays.distinct(pairs[(pairs >= 0).all(axis=1)], axis=0)

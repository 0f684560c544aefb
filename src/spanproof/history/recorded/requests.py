"""What every span asked, of what, and how it ended: the part that histories of single operations
and of transactions share.

Decides what is left out because the data does not say it: an answer that was not recorded is no
answer of nil, and an object that was changed in an unknown way cannot be judged.
"""

from __future__ import annotations

from typing import Final, NamedTuple, Self

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Bytes, Int32, Int64, Mask, distinct
from spanproof.history.operations import Outcome
from spanproof.history.recorded.answer import Left, left
from spanproof.history.recorded.calls import Calls, calls, named_by_another
from spanproof.history.recorded.cells import Pool
from spanproof.history.recorded.mapping import Mapping
from spanproof.history.recorded.outcomes import Ends, ends
from spanproof.history.recorded.places import Places
from spanproof.history.recorded.selection import returns, selected
from spanproof.history.recorded.values import BARE, OBSERVING, Values, pool_of, values
from spanproof.vocabulary.consistency import BY_ONE, OBJECTS

TRIES: Final = "parts of a call that another span records"
_NO_KEY: Final = "without a key"
NO_ANSWERS: Final = "no span records an answer"
VALUES: Final = "values"


class Asked(NamedTuple):
    """One entry an operation, by their start; times are Unix nanoseconds, as spans have them.

    row  the span that knows the answer; key: place among `Gathered.keys`
    """

    row: Int64
    key: Int32
    f: npt.NDArray[np.int16]
    outcome: Bytes
    begin: Int64
    end: Int64
    values: Values

    def keep(self, rows: npt.NDArray[np.generic]) -> Self:
        """These alone, in this order."""
        columns = {name: column[rows] for name, column in self._asdict().items() if name != VALUES}
        return type(self)(**columns, values=self.values.at(rows))


class Gathered(NamedTuple):
    """The operations, what their numbers mean, and what became of the other spans."""

    asked: Asked
    functions: tuple[str, ...]
    keys: list[str]
    pool: Pool
    left_out: dict[str, Left]
    notes: dict[str, int]
    lacking: tuple[str, ...]


def gathered(places: Places, mapping: Mapping) -> Gathered:
    """Every operation that can be judged. O(n log n) for n spans, without a loop over them."""
    found = selected(places, mapping)
    functions, left_out = found.functions, found.left_out
    keys, texts = np.zeros(len(places), np.int32), [""]
    if mapping.key:
        keys, texts = places.first_name(mapping.key)
    rows = found.rows & (keys >= 0)
    parts = named_by_another(places, found.rows & ~rows, rows, found.f)
    left_out[_NO_KEY] = np.flatnonzero(found.rows & ~rows & ~parts)
    done = ends(places, mapping, rows)
    alike = keys.astype(np.int64) * len(functions) + found.f
    grouped = calls(places, mapping, rows, alike, done.outcome)
    left_out[TRIES] = _without(rows | parts, grouped.speaks, grouped.again)
    pool = pool_of(mapping)
    told = values(places, mapping, pool, functions, found.f)
    observes, bare = (_of(functions, wanted) for wanted in (OBSERVING, BARE | {*BY_ONE}))
    asked = _asked(grouped, (found.f, keys), done, told, observes, places)

    mute = observes[asked.f] & (~asked.values.ret.there | (asked.outcome != Outcome.OK))
    left_out["reads without a recorded answer"] = asked.row[mute]
    blind = ~bare[asked.f] & ~asked.values.arg.there & (asked.outcome != Outcome.FAIL)
    blind &= ~mute & (mapping.object in OBJECTS)  # a user's functions may need no argument
    strange = distinct(keys[found.strange])
    unknown = np.isin(asked.key, np.concatenate([asked.key[blind], strange]))
    nameless = left_out[_NO_KEY]
    if (strange.size and (mapping.strict == "all" or strange[0] < 0)) or (
        mapping.strict and not observes[found.f[nameless]].all()
    ):  # it may have been any of them
        unknown[:] = True
    left_out["on objects that were changed in an unknown way"] = asked.row[unknown & ~mute]
    kept = np.flatnonzero(~mute & ~unknown)
    answers = np.array([returns(mapping.object, name) != "" for name in functions], np.bool_)
    unsaid = answers[asked.f] & (asked.outcome == Outcome.OK) & ~asked.values.ret.there
    silent = mapping.object in OBJECTS and unsaid.any() and not asked.values.ret.there.any()
    return Gathered(
        asked.keep(kept[np.lexsort((asked.row[kept], asked.begin[kept]))]),
        functions,
        texts,
        pool,
        left(left_out),
        found.notes | done.unlisted,
        _lacking(int(blind.sum() + found.strange.sum()), left_out[_NO_KEY].size)
        + (NO_ANSWERS,) * bool(silent),
    )


def _without(rows: Mask, *told: Int64) -> Int64:
    """The other rows."""
    others = rows.copy()
    for each in told:
        others[each] = False
    return np.flatnonzero(others)


def _of(functions: tuple[str, ...], wanted: frozenset[str]) -> Mask:
    """bool[functions]: which are among these."""
    return np.array([name in wanted for name in functions], np.bool_)


def _lacking(n_blind: int, n_nameless: int) -> tuple[str, ...]:
    """Why nothing can be said to hold."""
    told = (
        (n_blind, "does not record the value written", "do not record the value written"),
        (n_nameless, "does not record its key", "do not record their keys"),
    )
    return tuple(
        f"{n:,} {'operation' if n == 1 else 'operations'} {one if n == 1 else many}"
        for n, one, many in told
        if n
    )


def _asked(
    grouped: Calls,
    what: tuple[npt.NDArray[np.int16], Int32],
    done: Ends,
    told: Values,
    observes: Mask,
    places: Places,
) -> Asked:
    """The calls, then those of their tries that may have had an effect of their own."""
    f, keys = what
    first, last, speaks = grouped.first, grouped.last, grouped.speaks
    arg, new = (c.at(first).or_else(lambda c=c: c.at(last)) for c in told[:2])  # type: ignore[misc] # mypy cannot infer a lambda with a default
    ret = told.ret.at(speaks).or_else(lambda: told.ret.at(last))
    again = grouped.again[~observes[f[grouped.again]]]
    start = places.start[again]
    row = np.concatenate([speaks, again])
    outcome = done.outcome[row]
    outcome[speaks.size :] = Outcome.INFO
    return Asked(
        row=row,
        key=keys[row],
        f=f[row],
        outcome=outcome,
        begin=np.concatenate([grouped.begin, start]),
        end=np.concatenate([grouped.end, start]),
        values=Values(
            *(
                whole.followed_by(part)
                for whole, part in zip((arg, new, ret), told.at(again), strict=True)
            )
        ),
    )

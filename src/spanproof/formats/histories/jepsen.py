"""Jepsen's, Knossos's and Elle's histories: events → operations or transactions.

Decides what :value means for each object. How arguments and answers are stored, by object:

    bank            read: a tuple of (account, balance), sorted; transfer: the pairs of its map,
                    (("amount", 5), ("from", 1), ("to", 2))
    set, comments   read: a tuple of elements, sorted if the file has a set
    counter         add: what is added; read: the number
    multi-register  txn: a tuple of ("r" | "w", key, value), with what was read where that is known,
                    else nil

A failed `cas` says nothing in a history of Knossos (it did not happen), but in a log of Jepsen's
that the register held something else (`failed_cas`): as Porcupine reads it. Operations on
independent keys, [key value], are known by their reads, which otherwise are invoked with nil.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Bytes, Int32, Int64, Mask
from spanproof.errors import TraceError
from spanproof.formats.histories import elle
from spanproof.formats.histories.events import FAIL, INVOKE, OK, Calls, Events, calls_of
from spanproof.formats.histories.functions import functions_of, kind_of
from spanproof.formats.histories.notation import Tokens
from spanproof.history import EMPTY, FALSE, NIL, NOTHING, TRUE, History, Outcome, Transactions
from spanproof.history.building import Coder, Names
from spanproof.vocabulary.consistency import CONTAINERS, OBJECTS

OUTCOMES: Final = np.array([Outcome.INFO, Outcome.OK, Outcome.FAIL, Outcome.INFO], np.uint8)
"""By what the events say."""
OBSERVED: Final = "not-equal"
"""The :error of a failed `cas` that saw another value: ours, others write it as any failure."""
OF_ELEMENTS: Final = {"counter": "set", "register": "comments"}
"""What has the same functions, and answers with all that was added or written."""
_FIRST: Final = {"register": None, "cas-register": None, "kv": ""}
"""What such files find at first, where ours find something else."""


class _Said(NamedTuple):
    """Each operation's function, and the tokens of its values; −1 where there are none."""

    events: Events
    kind: str
    functions: list[str]
    f: Bytes
    key: Int64
    asked: Int64
    told: Int64  # of those that are known to have taken effect

    def does(self, *names: str) -> Mask:
        """Where the function is one of these."""
        return np.array([name in names for name in self.functions], bool)[self.f]

    def returns(self, what: str) -> Mask:
        """Where the function returns such a thing."""
        known = OBJECTS[self.kind].functions if self.kind in OBJECTS else {}
        return self.does(*(f for f in self.functions if known.get(f, "value") == what))


def history(
    events: Events, kind: str | None, initial: Any, *, failed_cas: bool = False
) -> History | Transactions:
    """The history that the events tell; `kind` None: what its functions are most likely about.

    Raises TraceError. O(tokens).
    """
    calls, names, tokens = calls_of(events), Names(), events.tokens
    f = tokens.coded(events.f[calls.asked], names.codes)
    spelled = names.told()
    kind = kind or _kind(events, spelled)
    if kind in elle.KINDS:
        return elle.transactions(events, calls, kind, initial)
    functions = list(OBJECTS[kind].functions) if kind in OBJECTS else spelled
    own = functions_of(
        kind, spelled, lambda i: tokens.place(int(events.event[calls.asked[f == i][0]]))
    )
    number = [functions.index(name) for name in [*own, functions[-1]]]  # the last: without :f
    said = _Said(
        events, kind, functions, np.array(number, np.uint8)[f],
        key=events.key[calls.asked],
        asked=events.value[calls.asked],
        told=np.where(calls.outcome == OK, events.value[calls.answered], -1),
    )  # fmt: skip
    lonely = events.type[calls.asked] != INVOKE  # only its answer is in the file
    said.asked[lonely & said.returns("value")] = -1
    return _operations(_split(said, lonely), calls, initial, failed_cas=failed_cas)


def _operations(said: _Said, calls: Calls, initial: Any, *, failed_cas: bool) -> History:
    coder, processes, keys, tokens = Coder(), Names(), Names(), said.events.tokens
    arg, new = _arguments(said, coder)
    ret, outcome = _answers(said, coder), OUTCOMES[calls.outcome]
    seen = said.does("cas") & (calls.outcome == FAIL)
    if seen.any():
        answer, error = said.events.value[calls.answered], said.events.error[calls.answered]
        if failed_cas:
            seen &= tokens.pairs(answer)[0] >= 0  # not :timed-out
        else:
            seen &= [told == OBSERVED for told in tokens.plain(np.where(seen, error, -1))]
        ret[seen], outcome[seen] = FALSE, Outcome.OK
    key, unnamed = np.zeros(said.key.size, np.int32), said.key < 0
    if not unnamed.all():
        key = tokens.coded(said.key, keys.codes)
    if unnamed.any():
        key[unnamed] = keys.code(None)
    first = _FIRST.get(said.kind, ...) if initial is ... else initial
    if first is ... and said.kind in OBJECTS:
        first = OBJECTS[said.kind].initial
    return History(
        object=said.kind,
        process=np.array(processes.codes(calls.clients()), np.int32),
        key=key,
        f=said.f,
        arg=arg,
        new=new,
        ret=ret,
        invoke=calls.invoke,
        returned=calls.returned,
        outcome=outcome,
        initial=NOTHING if said.kind in CONTAINERS else coder.code(None if first is ... else first),
        values=coder.array(),
        functions=tuple(said.functions),
        processes=processes.array(),
        keys=keys.array(),
        row=tokens.lines(said.events.event[calls.asked]),
    )


def _arguments(said: _Said, coder: Coder) -> tuple[Int32, Int32]:
    """(arguments, what a cas writes)."""
    tokens, asked, cas = said.events.tokens, said.asked, said.does("cas")
    new = np.full(asked.size, NOTHING, np.int32)
    if said.kind == "multi-register":
        whole = np.where(said.told < 0, asked, said.told)
        return np.array(coder.codes(_atomic(tokens, whole)), np.int32), new
    if cas.any():
        expected, written = tokens.pairs(asked[cas])
        if (expected < 0).any():
            wrong = max(int(asked[cas][np.argmin(expected)]), 0)
            raise TraceError("[expected new] should stand here", tokens.place(wrong))
        asked = asked.copy()
        asked[cas], new[cas] = expected, tokens.coded(written, coder.codes)
    arg = tokens.coded(asked, coder.codes)
    arg[(arg == NIL) & ~said.does("write", "put", "cas")] = NOTHING
    return arg, new


def _answers(said: _Said, coder: Coder) -> Int32:
    """A flag is told by the outcome of a cas, and else not at all if :value is none."""
    cas, ok = said.does("cas"), said.told >= 0
    ret = said.events.tokens.coded(np.where(said.returns("") | cas, -1, said.told), coder.codes)
    ret[said.returns("flag") & (ret != TRUE) & (ret != FALSE)] = NOTHING
    ret[(cas | (said.does("try_acquire") & (ret == NOTHING))) & ok] = TRUE
    if said.kind in CONTAINERS:
        ret[ret == NIL] = EMPTY
    return ret


def _atomic(tokens: Tokens, whole: Int64) -> Iterator[Any]:
    """Of each `txn` its operations, ("r" | "w", key, value)."""
    for token, operations in zip(whole.tolist(), tokens.plain(whole), strict=True):
        if not isinstance(operations, tuple) or not all(
            isinstance(op, tuple) and len(op) == 3 and op[0] in elle.ACCESS for op in operations
        ):
            place = tokens.place(token) if token >= 0 else ""
            raise TraceError("this is no list of reads and writes", place, elle.SHAPE)
        yield tuple((op[0][0], *op[1:]) for op in operations)


def _split(said: _Said, lonely: Mask) -> _Said:
    """The same on independent keys, if all values are pairs of a key and a value."""
    tokens = said.events.tokens
    if not tokens.are_vectors(said.asked[said.does("read") & ~lonely]).any():
        return said
    (key, value), (other, told) = tokens.pairs(said.asked), tokens.pairs(said.told)
    if ((key < 0) & (said.asked >= 0)).any() or ((other < 0) & (said.told >= 0)).any():
        return said
    return said._replace(key=np.where(key < 0, other, key), asked=value, told=told)


def _kind(events: Events, functions: list[str]) -> str:
    """What the functions are about; transactions by what stands in them."""
    if set(functions) - {"txn"}:
        kind = kind_of(functions) or "register"
        return OF_ELEMENTS[kind] if kind in OF_ELEMENTS and _elements(events) else kind
    inner = elle.names(events.tokens, events.value)
    if "append" in inner:
        return "list-append"
    return "rw-register" if inner <= {"r", "w"} else "multi-register"


def _elements(events: Events) -> bool:
    """Are several values answered, where each was asked for alone? What is added is an element."""
    asked, told = (
        any(isinstance(value, tuple) for value in events.tokens.plain(events.value[of_type]))
        for of_type in (events.type == INVOKE, events.type == OK)
    )
    return told and not asked

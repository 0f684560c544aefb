"""Jepsen's, Knossos's and Elle's histories: events → operations or transactions.

Decides what :value means for each object. How arguments and answers are stored, by object:

    bank            read: a tuple of (account, balance), sorted, or of balances; transfer: the pairs
                    of its map, (("amount", 5), ("from", 1), ("to", 2))
    set, comments   read: a tuple of elements, sorted if the file has a set
    broadcast       read: a tuple of messages; with `:final? true` it is a final-read
    echo            the :echo of the reply, where the answer is its whole body, as Maelstrom's is
    counter         add: what is added; read: the number
    integer         incr, decr: the amount, or nil for 1
    multi-register  txn: a tuple of ("r" | "w", key, value), with what was read where that is known,
                    else nil

A failed `cas` says nothing (it did not happen), but in an old log of Jepsen's that the register
held something else (`failed_cas`): as Porcupine reads it.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Bytes, Int32, Int64, Mask
from spanproof.errors import TraceError
from spanproof.findings.printable import shell_line
from spanproof.formats.histories import elle, jepsen_kafka
from spanproof.formats.histories.events import (
    FAIL,
    INVOKE,
    OK,
    Calls,
    Events,
    calls_of,
    find_nodes,
    of_clients,
)
from spanproof.formats.histories.functions import functions_of, guessed, own_name
from spanproof.formats.histories.jepsen_drains import DRAIN, drained
from spanproof.formats.histories.jepsen_objects import by_key, object_of
from spanproof.formats.histories.notation import Tokens
from spanproof.formats.histories.remarks import UNCHECKED_RESULT
from spanproof.history import (
    EMPTY,
    FALSE,
    NIL,
    NOTHING,
    TRUE,
    Access,
    History,
    Outcome,
    Transactions,
)
from spanproof.history.building import Coder, Names, assumed_first, history_of
from spanproof.history.operations import Assumed
from spanproof.vocabulary.consistency import BY_ONE, CONTAINERS, OBJECTS

OUTCOMES: Final = np.array([Outcome.INFO, Outcome.OK, Outcome.FAIL, Outcome.INFO], np.uint8)
"""By what the events say."""
OBSERVED: Final = "not-equal"
"""The :error of a failed `cas` that saw another value: ours, others write it as any failure."""
_LONG_FORK: Final = "this looks like Jepsen's long-fork test: --object long-fork checks only that"
_DRAINED: Final = {
    "queue": ("enq", "deq"), "stack": ("push", "pop"), "priority-queue": ("insert", "poll"),
}  # fmt: skip
"""What adds an element, and what a drain does again and again."""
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
    empty: Mask  # the last removal of a drain

    def does(self, *names: str) -> Mask:
        """Where the function is one of these."""
        return np.array([name in names for name in self.functions], bool)[self.f]

    def returns(self, what: str) -> Mask:
        """Where the function returns such a thing."""
        known = OBJECTS[self.kind].functions if self.kind in OBJECTS else {}
        return self.does(*(f for f in self.functions if known.get(f, "value") == what))


def history(
    events: Events,
    kind: str | None,
    initial: Any,
    *,
    skip: Collection[str] = (),
    failed_cas: bool = False,
) -> History | Transactions:
    """The history that the events tell; `kind` None: what they are most likely about.

    `skip`: functions to leave out. Raises TraceError. O(tokens).
    """
    events = of_clients(events)
    if skip:
        events = events.without(events.does(*skip), "because of --skip")
    return events.remarks.onto(_history(events, kind, initial, failed_cas=failed_cas))


def _history(
    events: Events, kind: str | None, initial: Any, *, failed_cas: bool
) -> History | Transactions:
    if kind in {None, "log"} and jepsen_kafka.looks_like(events):
        return guessed(jepsen_kafka.history(events), kind)
    events, names = by_key(events), Names()
    events.tokens.coded(events.f, names.codes)
    spelled = names.told()
    about = kind or object_of(events, spelled)
    if about is None:
        return replace(history_of("register", []), strange=tuple(spelled))
    if about in elle.KINDS:
        _expect_transactions(events)
        units = guessed(elle.transactions(events, calls_of(events), about, initial), kind)
        if kind or about != "rw-register" or not elle.is_long_fork(units):
            return units
        if not (units.f == Access.WRITE).any():  # of which no isolation level can hold
            return replace(units, object="long-fork")
        events.remarks.notes.append(_LONG_FORK)
        return units
    if about in {"register", "cas-register"} and kind:
        _expect_no_transactions(events, about)
    said, calls = _said(events, about, spelled, is_guess=not kind)
    found = _operations(said, calls, initial, failed_cas=failed_cas)
    return guessed(found, kind)


def _expect_transactions(events: Events) -> None:
    """Raise TraceError for an operation that is something else, by its name and by its value."""
    tokens = events.tokens
    named = Names()
    tokens.coded(events.f[elle.are_transactions(tokens, events.value)], named.codes)
    other = ~events.does("txn", *elle.ACCESS, *named.told()) & (events.f >= 0)
    if other.any():
        at = int(other.argmax())
        (name,) = tokens.plain(events.f[at : at + 1])
        hint = (
            f"{elle.SHAPE}; if the function changes nothing, ignore it with --skip "
            f"{shell_line(str(name))}"
        )
        raise TraceError(
            f"{name!r} is not a transaction", tokens.place(int(events.event[at])), hint
        )


def _expect_no_transactions(events: Events, kind: str) -> None:
    lists = events.event[elle.are_transactions(events.tokens, events.value)]
    if lists.size:
        place, hint = events.tokens.place(int(lists[0])), "omit --object"
        raise TraceError(f"this is a transaction, not an operation on a {kind}", place, hint)


def _said(events: Events, kind: str, spelled: list[str], *, is_guess: bool) -> tuple[_Said, Calls]:
    """The calls, with the functions of this kind of object."""
    tokens, names, same = events.tokens, Names(), dict[str, str]()
    if kind in _DRAINED and DRAIN in spelled:
        put, same[DRAIN] = _DRAINED[kind]
        puts = events.does(*(name for name in spelled if own_name(kind, name) == put))
        calls, told, empty = drained(events, puts)
    else:
        calls = calls_of(events)
        told = np.where(calls.outcome == OK, events.value[calls.answered], -1)
        empty = np.zeros(told.size, bool)
    if kind == "multi-register":
        same = dict.fromkeys(elle.ACCESS, "txn")
    if kind == "set":
        same = {"broadcast": "add"}
    f = tokens.coded(_either(events.f, calls), names.codes)
    functions = list(OBJECTS[kind].functions) if kind in OBJECTS else names.told()
    own = functions_of(
        kind,
        [same.get(name, name) for name in names.told()],
        lambda i: tokens.place(int(events.event[calls.asked[f == i][0]])),
        is_guess=is_guess,
        skippable=True,
    )
    number = [functions.index(name) for name in [*own, *functions[-1:]]]  # the last: without :f
    if len(functions) != 1 and (f < 0).any():
        place = tokens.place(int(events.event[calls.asked[f < 0][0]]))
        raise TraceError("an operation without a function", place, "name it with :f")
    key = events.key[calls.asked]
    said = _Said(
        events, kind, functions, np.array(number, np.uint8)[f],
        key=np.where((key < 0) & (calls.outcome == OK), events.key[calls.answered], key),
        asked=events.value[calls.asked], told=told, empty=empty,
    )  # fmt: skip
    lonely = events.type[calls.asked] != INVOKE  # only its answer is in the file
    said.asked[lonely & said.returns("value")] = -1
    late = (said.asked < 0) & (calls.outcome == OK) & (said.returns("") | said.does("cas"))
    late &= ~said.does(*BY_ONE)  # their completion may hold the result, not the amount
    said.asked[late] = told[late]
    if kind == "broadcast":
        final = tokens.spell(tokens.member(events.event, "final?"), ("true",))
        final = final[calls.asked] | (final[calls.answered] & (calls.answered >= 0))
        said.f[final & said.does("read")] = functions.index("final-read")
    if kind == "echo":  # what was sent may have an :echo of its own
        inner = tokens.member(told, "echo")
        whole = np.flatnonzero(inner >= 0)
        pairs = zip(tokens.plain(told[whole]), tokens.plain(said.asked[whole]), strict=True)
        whole = whole[np.array([answer != sent for answer, sent in pairs], bool)]
        told[whole] = inner[whole]
    return said, calls


def _either(column: Int64, calls: Calls) -> Int64:
    """Of each call, the field of its invocation, else that of its completion."""
    asked = column[calls.asked]
    return np.where((asked < 0) & (calls.answered >= 0), column[calls.answered], asked)


def _remark_on(said: _Said, calls: Calls, ret: Int32) -> None:
    """Name what the judges have to take as unknown, and what contradicts itself."""
    events, tokens = said.events, said.events.tokens
    if said.kind in OBJECTS:
        answers = (said.returns("value") | said.does("contains")) & (calls.outcome == OK)
        rows = calls.answered[answers & (ret == NOTHING)]
        events.remark(rows, "answer", "without a usable value", lacking=True)
        rows = calls.asked[said.does("write", "put") & (said.asked < 0) & (calls.outcome != FAIL)]
        events.remark(rows, "write", "without a value", lacking=True)
    if said.kind == "integer":
        events.remark(calls.answered[_find_results(said)], "result", UNCHECKED_RESULT, lacking=True)
    named = said.key >= 0
    if named.any():
        rows = calls.asked[~named & (calls.outcome == OK)]
        events.remark(rows, "operation", "without a key, unlike the others", lacking=True)
    rows = np.flatnonzero(said.does("write", "put") & (said.asked >= 0) & (said.told >= 0))
    asked, told = said.asked[rows], said.told[rows]
    other = (tokens.kind[asked] == 0) & (tokens.kind[told] == 0)  # integers
    other &= tokens.value[asked] != tokens.value[told]
    what = "whose completion and invocation have different values"
    events.remark(calls.answered[rows[other]], "write", what, lacking=True)


def _find_results(said: _Said) -> Int64:
    """The increments and decrements whose completion has another value than their amount."""
    rows, plain = np.flatnonzero(said.does(*BY_ONE) & (said.told >= 0)), said.events.tokens.plain
    pairs = zip(plain(said.told[rows]), plain(said.asked[rows]), strict=True)
    return rows[np.array([told not in (None, asked) for told, asked in pairs], bool)]


def _operations(said: _Said, calls: Calls, initial: Any, *, failed_cas: bool) -> History:
    coder, processes, keys, tokens = Coder(), Names(), Names(), said.events.tokens
    arg, new = _arguments(said, coder)
    ret, outcome = _answers(said, calls.outcome == OK, coder), OUTCOMES[calls.outcome]
    _remark_on(said, calls, ret)
    seen = said.does("cas") & (calls.outcome == FAIL)
    if seen.any():
        answer, error = said.events.value[calls.answered], said.events.error[calls.answered]
        if failed_cas:
            seen &= tokens.pairs(answer)[0] >= 0  # not :timed-out
        else:
            seen &= tokens.spell(error, (OBSERVED,))
        ret[seen], outcome[seen] = FALSE, Outcome.OK
    assumed = set(assumed_first(initial))
    assumed |= {Assumed.FAILED_CAS} if failed_cas and seen.any() else set()
    assumed |= {Assumed.EMPTY} if (ret[~said.empty] == EMPTY).any() else set()
    assumed |= {Assumed.DRAIN} if said.empty.any() else set()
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
        assumed=frozenset(assumed),
        servers=find_nodes(said.events, calls),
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
        flat = (expected < 0) & (said.key[cas] == asked[cas] + 1)  # [key old new]
        _key, expected[flat], written[flat] = tokens.triples(asked[cas][flat])
        if (expected < 0).any():
            wrong = max(int(asked[cas][np.argmin(expected)]), 0)
            raise TraceError("a cas needs the value [expected new]", tokens.place(wrong))
        asked = asked.copy()
        asked[cas], new[cas] = expected, tokens.coded(written, coder.codes)
    arg = tokens.coded(asked, coder.codes)
    arg[(arg == NIL) & ~said.does("write", "put", "cas")] = NOTHING
    return arg, new


def _answers(said: _Said, ok: Mask, coder: Coder) -> Int32:
    """A flag is told by the outcome of a cas, and else not at all if :value is none."""
    cas = said.does("cas")
    ret = said.events.tokens.coded(np.where(said.returns("") | cas, -1, said.told), coder.codes)
    ret[said.returns("flag") & (ret != TRUE) & (ret != FALSE)] = NOTHING
    ret[(cas | (said.does("try_acquire") & (ret == NOTHING))) & ok] = TRUE
    if said.kind in CONTAINERS:
        ret[(ret == NIL) | said.empty] = EMPTY
    return ret


def _atomic(tokens: Tokens, whole: Int64) -> Iterator[Any]:
    """Of each `txn` its operations, ("r" | "w", key, value)."""
    for token, operations in zip(whole.tolist(), tokens.plain(whole), strict=True):
        if not isinstance(operations, tuple) or not all(
            isinstance(op, tuple) and len(op) == 3 and op[0] in elle.ACCESS for op in operations
        ):
            place = tokens.place(token) if token >= 0 else ""
            raise TraceError("expected a list of reads and writes", place, elle.SHAPE)
        yield tuple((op[0][0], *op[1:]) for op in operations)

"""Jepsen's events, an invocation or a completion each → calls, one an operation.

Decides which completion belongs to which invocation, and that events happened in the order of the
file. Reads maps with :type :f :process :value (EDN or JSON, one behind the other or in a vector)
and the lines of Jepsen's log. Refuses to know what an operation does.
"""

from __future__ import annotations

from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.errors import TraceError
from spanproof.formats.histories.notation import Tokens
from spanproof.history import NEVER

INVOKE, OK, FAIL, INFO = range(4)
TYPES: Final = {"invoke": INVOKE, "ok": OK, "fail": FAIL, "info": INFO}
FIELDS: Final = ("type", "f", "process", "value", "time", "index", "key", "error", "tied")
_EVENT: Final = "an event is written {:type :invoke, :f :read, :process 0, :value nil}"


class Events(NamedTuple):
    """Events of clients, in their order: its own first token, and that of each field's value.

    Where a field is missing, its token is −1. `type` is one of TYPES.
    """

    tokens: Tokens
    event: Int64
    type: Int64
    f: Int64
    process: Int64
    value: Int64
    time: Int64
    order: Int64  # as the recorder counted
    key: Int64
    error: Int64
    tied: Int64  # ours: it is at the very moment of the event before it, not after it

    def does(self, *functions: str) -> Mask:
        """Where the function is one of these."""
        return self.tokens.spell(self.f, functions)

    def keep(self, rows: Mask) -> Events:
        """These events alone."""
        return Events(self.tokens, *(column[rows] for column in self[1:]))


class Calls(NamedTuple):
    """Operations by their invocation; without one, it began when it can have at the earliest.

    asked     int64[n]  the event that asked for it; without one, that which answered
    answered  int64[n]  the event that answered; −1
    outcome   int64[n]  OK, FAIL or INFO
    process   int64[n]  −1 where nobody can tell
    invoke    int64[n]  when it was asked for …
    returned  int64[n]  … and answered; NEVER where the outcome is not known
    """

    asked: Int64
    answered: Int64
    outcome: Int64
    process: Int64
    invoke: Int64
    returned: Int64

    def clients(self) -> list[Any]:
        """The process of each; `...` where nobody can tell."""
        return [... if process < 0 else process for process in self.process.tolist()]


def events_of(tokens: Tokens) -> Events:
    """Raises TraceError for a form that is no event."""
    from spanproof.kernels.notation import ATOM, KEY, MAP, VECTOR

    kind, depth = tokens.kind, tokens.depth
    level = int(len(tokens) > 0 and kind[0] != MAP)
    event = np.flatnonzero(depth == level)
    around = np.flatnonzero(depth < level)
    if (strange := np.append(event[kind[event] != MAP], around[kind[around] != VECTOR])).size:
        raise TraceError("this is no event", tokens.place(int(strange[0])), _EVENT)
    keys = np.flatnonzero((kind == KEY + ATOM) & (depth == level + 1))
    owner, named = np.searchsorted(event, keys) - 1, tokens.value[keys]
    found = {name: np.full(event.size, -1, np.int64) for name in FIELDS}
    for atom in set(named.tolist()):
        name = tokens.spelled(atom)
        if name in found:
            these = named == atom
            found[name][owner[these]] = keys[these] + 1
    type_ = _types(tokens, found.pop("type"))
    if (strange := event[type_ < 0]).size:
        raise TraceError("an event without a type", tokens.place(int(strange[0])), _EVENT)
    return _of_clients(Events(tokens, event, type_, *found.values()))


def logged(tokens: Tokens) -> Events:
    """Events of log lines, `… - PROCESS :TYPE :F VALUE`; all other words are passed over."""
    from spanproof.kernels.notation import ATOM

    single = np.flatnonzero(tokens.atoms[1::3] == 1).tolist()
    minus = [atom for atom in single if tokens.spelled(atom) == "-"]
    event = np.flatnonzero((tokens.value[:-4] == (minus or [-1])[0]) & (tokens.kind[:-4] == ATOM))
    type_ = _types(tokens, event + 2)
    event, type_ = event[type_ >= 0], type_[type_ >= 0]
    none = np.full(event.size, -1, np.int64)
    return _of_clients(Events(tokens, event, type_, event + 3, event + 1, event + 4, *[none] * 5))


def calls_of(events: Events, room: Int64 | int = 0) -> Calls:
    """Each completion with the last invocation of its process; without processes, of its like.

    `room`: how long after the event before it each event is, at least.
    """
    n = events.type.size
    process = np.where(events.process < 0, -1, events.tokens.value[events.process])
    group = process if (events.process >= 0).all() else _alike(events, process)
    order = np.argsort(group, kind="stable")
    follows = np.zeros(n, bool)
    follows[1:] = group[order[1:]] == group[order[:-1]]
    asks = events.type[order] == INVOKE
    ends = np.flatnonzero(follows[1:] & ~asks[1:] & asks[:-1]) + 1
    answered = np.full(n, -1, np.int64)
    answered[order[ends - 1]] = order[ends]
    before = np.arange(n)
    lonely = events.type == OK  # an answer to what was asked before the file begins
    lonely[order[ends]] = False
    if lonely.any():
        answered[lonely] = np.flatnonzero(lonely)
        before[order[1:]] = np.where(follows[1:], order[:-1], 0)
        before[order[:1]] = 0
    asked = np.flatnonzero((events.type == INVOKE) | lonely)
    answered = answered[asked]
    outcome = np.where(answered < 0, INFO, events.type[answered])
    begun = np.where(events.type[asked] == INVOKE, asked, before[asked])
    time = _times(events, room)
    returned = np.where(outcome == INFO, NEVER, time[answered])
    return Calls(asked, answered, outcome, process[asked], time[begun], returned)


def _types(tokens: Tokens, picked: Int64) -> Int64:
    """The type that each token names; −1 for none."""
    from spanproof.kernels.notation import ATOM

    atoms = np.where((picked >= 0) & (tokens.kind[picked] & 7 == ATOM), tokens.value[picked], -1)
    found = np.full(picked.size, -1, np.int64)
    for atom in set(atoms.tolist()) - {-1}:
        found[atoms == atom] = TYPES.get(tokens.spelled(atom), -1)
    return found


def _of_clients(events: Events) -> Events:
    """Those whose process is an integer, or not told: others disturb, or repair."""
    strange = (events.process >= 0) & (events.tokens.kind[events.process] & 7 != 0)
    return events.keep(~strange) if strange.any() else events


def _times(events: Events, room: Int64 | int) -> Int64:
    """Times in the order of the file: :time, else :index, moved on where it says otherwise.

    Intervals that touch overlap, so an invocation is put after the completion that it follows.
    """
    tokens, time = events.tokens, np.arange(events.type.size, dtype=np.int64)
    for column in (events.order, events.time):
        if column.size and (column >= 0).all() and not (tokens.kind[column] & 7).any():
            told = tokens.value[column]
            time = told if told.min() < told.max() or events.tied.max() >= 0 else time
    follows = np.zeros(time.size, bool)
    follows[1:] = (events.type[1:] == INVOKE) & (events.type[:-1] != INVOKE)
    follows[1:] |= time[1:] < time[:-1]
    least = np.cumsum(np.maximum(follows & (events.tied < 0), room))
    moved: Int64 = least + np.maximum.accumulate(time - least)
    return moved


def _alike(events: Events, process: Int64) -> Int64:
    """A group for each call without a process: a completion joins the last invocation like it."""
    group = process.copy()
    names, values = events.tokens.plain(events.f), events.tokens.plain(events.value)
    opened: dict[Any, list[int]] = {}
    after = int(process.max(initial=0)) + 1
    for i in np.flatnonzero(events.process < 0).tolist():
        like, plain = (names[i], _asked(values[i])), (names[i], None)
        if events.type[i] == INVOKE:
            group[i] = after + i
            opened.setdefault(like, []).append(i)
        else:
            waiting = opened.get(like) or opened.get(plain) or []
            group[i] = after + (waiting.pop() if waiting else i)
    return group


def _asked(value: Any) -> Any:
    """What a completion has in common with its invocation: all but the answers of reads."""
    if value is ...:
        return None
    if isinstance(value, tuple) and value and all(isinstance(v, tuple) and v for v in value):
        return tuple(op[:2] if op[0] in {"r", "read"} else op for op in value)
    return value

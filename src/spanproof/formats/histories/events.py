"""Jepsen's events, an invocation or a completion each → calls, one an operation.

Decides which completion belongs to which invocation, and that events happened in the order of the
file. Reads maps with :type :f :process :value (EDN or JSON, one behind the other or in a vector)
and the lines of Jepsen's log. A client is any process but the nemesis.
Refuses to know what an operation does.
"""

from __future__ import annotations

from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.errors import TraceError
from spanproof.formats.histories.notation import Tokens
from spanproof.formats.histories.remarks import COMPARED_MAX, Remarker, meant, some
from spanproof.history import NEVER, NOTHING
from spanproof.history.building import Names
from spanproof.history.operations import Servers

INVOKE, OK, FAIL, INFO = range(4)
TYPES: Final = {"invoke": INVOKE, "ok": OK, "fail": FAIL, "info": INFO}
FIELDS: Final = ("type", "f", "process", "value", "time", "index", "key", "error", "tied", "node")
NEMESIS: Final = "nemesis"
_JUDGED_BY: Final = ("f", "process", "value", "key", "error")
_EVENT: Final = "an event is written {:type :invoke, :f :read, :process 0, :value nil}"


class Events(NamedTuple):
    """Events in their order: its own first token, and that of each field's value.

    Where a field is missing, its token is −1. `type` is one of TYPES. `remarks` collects what
    is left out or guessed while they are read.
    """

    tokens: Tokens
    remarks: Remarker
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
    node: Int64  # the server, which some tests add

    def does(self, *functions: str) -> Mask:
        """Where the function is one of these."""
        return self.tokens.spell(self.f, functions)

    def keep(self, rows: Mask) -> Events:
        """These events alone."""
        return Events(self.tokens, self.remarks, *(column[rows] for column in self[2:]))

    def remark(self, rows: Int64, noun: str, what: str, *, lacking: bool = False) -> None:
        """Count these events, and name the line of the first."""
        if rows.size:
            first = self.tokens.place(int(self.event[rows.min()]))
            self.remarks.add(rows.size, noun, what, first, lacking=lacking)

    def without(self, rows: Mask, why: str) -> Events:
        """The other events; these are counted and named by their functions."""
        if not rows.any():
            return self
        f = self.f[rows & self.tokens.are_words(self.f)]
        atoms = dict.fromkeys(self.tokens.value[f].tolist())
        names = f": {some(map(self.tokens.spelled, atoms))}" if atoms else ""
        self.remarks.add(int(rows.sum()), "event", f"left out, {why}{names}")
        return self.keep(~rows)


class Calls(NamedTuple):
    """Operations by their invocation; without one, it began when it can have at the earliest.

    asked     int64[n]  the event that asked for it; without one, that which answered
    answered  int64[n]  the event that answered; −1
    outcome   int64[n]  OK, FAIL or INFO
    process   int32[n]  row of `names`; −1 where nobody can tell
    invoke    int64[n]  when it was asked for …
    returned  int64[n]  … and answered; NEVER where the outcome is not known
    """

    names: list[str]
    asked: Int64
    answered: Int64
    outcome: Int64
    process: Int32
    invoke: Int64
    returned: Int64

    def clients(self) -> list[Any]:
        """The process of each; `...` where nobody can tell."""
        return [... if process < 0 else self.names[process] for process in self.process.tolist()]

    def keep(self, rows: Int64) -> Calls:
        """These calls, in that order."""
        asked, answered, outcome, process, invoke, returned = self[1:]
        return Calls(
            self.names, asked[rows], answered[rows], outcome[rows], process[rows], invoke[rows],
            returned[rows],
        )  # fmt: skip


def events_of(tokens: Tokens) -> Events:
    """Raises TraceError for a form that is no event."""
    from spanproof.kernels.notation import ATOM, KEY, MAP, VECTOR

    kind, depth = tokens.kind, tokens.depth
    level = int(len(tokens) > 0 and kind[0] != MAP)
    event = np.flatnonzero(depth == level)
    around = np.flatnonzero(depth < level)
    if (strange := np.append(event[kind[event] != MAP], around[kind[around] != VECTOR])).size:
        raise TraceError("expected an event", tokens.place(int(strange[0])), _EVENT)
    keys = np.flatnonzero((kind == KEY + ATOM) & (depth == level + 1))
    owner, named = np.searchsorted(event, keys) - 1, tokens.value[keys]
    found = {name: np.full(event.size, -1, np.int64) for name in FIELDS}
    others: dict[int, str] = {}
    for atom in np.flatnonzero(np.bincount(named)).tolist():
        name = tokens.spelled(atom)
        if name not in found:
            others[atom] = name
            continue
        these = named == atom
        owners = owner[these]
        twice = found[name][owners] >= 0
        twice[1:] |= owners[1:] == owners[:-1]
        if twice.any():
            place = tokens.place(int(keys[these][twice][0]))
            raise TraceError(f"an event with :{name} twice", place, _EVENT)
        found[name][owners] = keys[these] + 1
    type_ = _types(tokens, found.pop("type"))
    if (strange := event[type_ < 0]).size:
        raise TraceError("an event without a type", tokens.place(int(strange[0])), _EVENT)
    events = Events(tokens, Remarker(), event, type_, *found.values())
    events.remarks.add_uncompared(len(others))
    for atom, name in list(others.items())[:COMPARED_MAX]:
        if right := meant(name, _JUDGED_BY):
            rows = owner[named == atom]
            what = f"with the unknown field {name!r:.40} and without {right!r}"
            events.remark(
                rows[found[right][rows] < 0], "event", what, lacking=right not in {"key", "error"}
            )
    return events


def logged(tokens: Tokens) -> Events:
    """Events of log lines, `… - PROCESS :TYPE :F VALUE`; all other words are passed over."""
    from spanproof.kernels.notation import ATOM

    single = np.flatnonzero(tokens.atoms[1::3] == 1).tolist()
    minus = [atom for atom in single if tokens.spelled(atom) == "-"]
    event = np.flatnonzero((tokens.value[:-4] == (minus or [-1])[0]) & (tokens.kind[:-4] == ATOM))
    type_ = _types(tokens, event + 2)
    event, type_ = event[type_ >= 0], type_[type_ >= 0]
    none = np.full(event.size, -1, np.int64)
    return Events(tokens, Remarker(), event, type_, event + 3, event + 1, event + 4, *[none] * 6)


def of_clients(events: Events) -> Events:
    """Without the nemesis, and without :info of a function that nobody invokes or completes.

    That is how a nemesis by another name, and a harness's own messages, appear.
    """
    tokens = events.tokens
    events = events.without(tokens.spell(events.process, (NEMESIS,)), "from the nemesis")
    infos = (events.type == INFO) & tokens.are_words(events.f)
    if infos.any():
        used = events.f[(events.type != INFO) & tokens.are_words(events.f)]
        infos &= ~np.isin(tokens.value[events.f], tokens.value[used])
        events = events.without(infos, "with a function that no client invokes")
    nameless = tokens.spell(events.process, ("nil", "null"))
    return events._replace(process=np.where(nameless, -1, events.process))


def calls_of(events: Events, room: Int64 | int = 0) -> Calls:
    """Each completion with the last invocation of its process; without processes, of its like.

    `room`: how long after the event before it each event is, at least.
    """
    n, names = events.type.size, Names()
    process = events.tokens.coded(events.process, names.codes)
    group = process if (events.process >= 0).all() else _alike(events, process)
    order = np.argsort(group, kind="stable")
    follows = np.zeros(n, bool)
    follows[1:] = group[order[1:]] == group[order[:-1]]
    asks = events.type[order] == INVOKE
    ends = np.flatnonzero(follows[1:] & ~asks[1:] & asks[:-1]) + 1
    answered = np.full(n, -1, np.int64)
    answered[order[ends - 1]] = order[ends]
    before = np.arange(n)
    lonely = events.type != INVOKE  # an answer to what was asked before the file begins
    lonely[order[ends]] = False
    if lonely.any():
        lonely = _with_own_value(events, lonely)
        answered[lonely] = np.flatnonzero(lonely)
        before[order[1:]] = np.where(follows[1:], order[:-1], 0)
        before[order[:1]] = 0
    asked = np.flatnonzero((events.type == INVOKE) | lonely)
    answered = answered[asked]
    outcome = np.where(answered < 0, INFO, events.type[answered])
    begun = np.where(events.type[asked] == INVOKE, asked, before[asked])
    time = _times(events, room)
    returned = np.where(outcome == INFO, NEVER, time[answered])
    calls = Calls(names.told(), asked, answered, outcome, process[asked], time[begun], returned)
    _remark_on(events, calls)
    return calls


def find_nodes(events: Events, calls: Calls) -> Servers:
    """Return the :node of each call: that of its completion, else that of its invocation."""
    node = np.where(calls.answered >= 0, events.node[calls.answered], -1)
    node = np.where(node < 0, events.node[calls.asked], node)
    if (node < 0).all():
        return Servers()
    node[events.tokens.spell(node, ("nil", "null"))] = -1
    names = Names()
    of = events.tokens.coded(node, names.codes)
    return Servers(of, tuple(names.told()))


def _with_own_value(events: Events, lonely: Mask) -> Mask:
    """Completions without an invocation that say enough to be an operation.

    One that did not succeed may hold an error or nil in place of what was asked for.
    """
    tokens = events.tokens
    mute = lonely & (events.type != OK) & ((events.value < 0) | tokens.are_words(events.value))
    what = "left out, without invocation or value"
    events.remark(np.flatnonzero(mute), "completion", what, lacking=True)
    return lonely & ~mute


def _remark_on(events: Events, calls: Calls) -> None:
    """Name the calls that are not one invocation and its completion.

    Only the last call of a process can be open in a whole file, since a process does one thing at a
    time, and logs :info if it gives up. Source: the README of jepsen-io/history.
    """
    lonely, ended = calls.asked == calls.answered, calls.answered >= 0
    what = "without an invocation: assumed to begin as early as possible"
    events.remark(calls.asked[lonely], "completion", what, lacking=True)
    nameless = calls.process == NOTHING
    is_last = nameless.copy()
    is_last[-1 - np.unique(calls.process[::-1], return_index=True)[1]] = True
    what = "without a completion: outcome unknown"
    events.remark(calls.asked[~ended & is_last], "invocation", what)
    what = "without a completion, although its process goes on"
    events.remark(calls.asked[~ended & ~is_last], "invocation", what, lacking=True)
    if not nameless.all():
        what = "without a process, unlike the others"
        events.remark(calls.asked[nameless], "operation", what, lacking=True)
    asked, answered = calls.asked[ended], calls.answered[ended]
    for field, column in (("function", events.f), ("key", events.key)):
        code = events.tokens.coded(column, Names().codes)
        other = (code[asked] != code[answered]) & (column[asked] >= 0) & (column[answered] >= 0)
        what = f"whose {field} differs from the invocation's"
        events.remark(answered[other], "completion", what, lacking=True)


def _types(tokens: Tokens, picked: Int64) -> Int64:
    """The type that each token names; −1 for none."""
    from spanproof.kernels.notation import ATOM

    atoms = np.where((picked >= 0) & (tokens.kind[picked] & 7 == ATOM), tokens.value[picked], -1)
    found = np.full(picked.size, -1, np.int64)
    for atom in set(atoms.tolist()) - {-1}:
        found[atoms == atom] = TYPES.get(tokens.spelled(atom), -1)
    return found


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


def _alike(events: Events, process: Int32) -> Int64:
    """A group for each call without a process: a completion joins the last invocation like it."""
    group = process.astype(np.int64)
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

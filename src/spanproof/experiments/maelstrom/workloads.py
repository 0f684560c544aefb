"""The ten workloads: what clients ask, and how an answer stands in a history. None judges."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import Counter, defaultdict
from collections.abc import Callable, Sequence
from itertools import count
from math import isqrt
from typing import Any, ClassVar, Final, NamedTuple

from msgspec import convert

from spanproof.simulation.streams import Stream
from spanproof.vocabulary.maelstrom import Body, Error

_CALLS_A_KEY: Final = 100  # of lin-kv: the search for an order grows with the open calls of a key


class Call(NamedTuple):
    """`result`: the body of its answer → what the history says. It raises KeyError or ValueError
    for a body that is none. `absent`: the error that is an answer, nil."""

    f: str
    arg: Any
    body: Body
    result: Callable[[Body], Any] = lambda _body: None
    key: Any = None
    absent: Error | None = None


class Sizes(NamedTuple):
    key_count: int = 4
    max_txn_length: int = 4
    max_writes_per_key: int = 16


def _field(name: str, kind: Any = Any) -> Callable[[Body], Any]:
    return lambda body: convert(body[name], kind)


class Workload(ABC):
    """`object` and `levels` are those of `spanproof consistency`."""

    object: ClassVar[str]
    levels: ClassVar[tuple[str, ...]]
    last_read: ClassVar[Call | None] = None  # of every node, once the faults are over

    def __init__(self, stream: Stream, sizes: Sizes) -> None:
        self._stream, self._sizes, self._numbers = stream, sizes, count(1)
        self._keys, self._n_uses = list(range(sizes.key_count)), Counter[int]()

    @abstractmethod
    def call(self, process: int) -> Call:
        """What a client asks next."""

    def watch(self, process: int) -> Call:
        """What every second client of a node asks."""
        return self.call(process)

    def _key(self, n_uses: int, most: int) -> int:
        """One of those in use; after `most` uses a new one takes its place."""
        key = self._keys[place := self._stream.below(len(self._keys))]
        self._n_uses[key] += n_uses
        if self._n_uses[key] >= most:
            self._keys[place] = max(self._keys) + 1
        return key


class Echo(Workload):
    object, levels = "echo", ("same-answer",)

    def call(self, _process: int) -> Call:
        text = f"Please echo {next(self._numbers)}"
        return Call("echo", text, {"type": "echo", "echo": text}, _field("echo"))


class UniqueIds(Workload):
    object, levels = "id-generator", ("unique",)

    def call(self, _process: int) -> Call:
        return Call("generate", None, {"type": "generate"}, _field("id"))


def _elements(name: str) -> Call:
    """Maelstrom's schemas take null for an empty list, as Go writes it."""
    listed = _field(name, list[int] | None)
    return Call("read", None, {"type": "read"}, lambda body: sorted(set(listed(body) or ())))


class GSet(Workload):
    object, levels = "set", ("eventual", "no-lost-no-unexpected")
    last_read: ClassVar[Call] = _elements("value")
    _adding: ClassVar[tuple[str, str]] = ("add", "element")

    def call(self, _process: int) -> Call:
        if self._stream.below(2):
            return self.last_read
        (kind, field), element = self._adding, next(self._numbers)
        return Call("add", element, {"type": kind, field: element})


class Broadcast(GSet):
    last_read, _adding = _elements("messages"), ("broadcast", "message")


class GCounter(Workload):
    object, levels = "counter", ("eventual", "final-sum")
    last_read: ClassVar[Call] = Call("read", None, {"type": "read"}, _field("value", int))
    _deltas: ClassVar[range] = range(5)

    def call(self, _process: int) -> Call:
        delta = self._stream.one_of(self._deltas)
        adding = Call("add", delta, {"type": "add", "delta": delta})
        return self._stream.one_of((self.last_read, adding))


class PnCounter(GCounter):
    _deltas = range(-5, 5)


class LinKv(Workload):
    object, levels = "cas-register", ("linearizable",)

    def __init__(self, stream: Stream, sizes: Sizes) -> None:
        super().__init__(stream, sizes)
        self._recent: defaultdict[int, list[int]] = defaultdict(list)

    def watch(self, _process: int) -> Call:
        """Reads go on at a node that is cut off, while its writers wait."""
        body = {"type": "read", "key": (key := self._key(1, _CALLS_A_KEY))}
        return Call("read", None, body, _field("value"), key, Error.KEY_DOES_NOT_EXIST)

    def call(self, process: int) -> Call:
        """No value is written twice, so that a stale read cannot pass for a fresh one."""
        if not (choice := self._stream.below(5)):
            return self.watch(process)
        key = self._key(1, _CALLS_A_KEY)
        recent, value = self._recent[key], next(self._numbers)
        expected, recent[:] = self._stream.one_of(recent or [0]), [*recent[-1:], value]
        if choice <= 2:
            return Call("write", value, {"type": "write", "key": key, "value": value}, key=key)
        body = {"type": "cas", "key": key, "from": expected, "to": value}
        return Call("cas", [expected, value], body, lambda _body: True, key)


class ListAppend(Workload):
    object, levels = "list-append", ("strict-serializable",)
    _update: ClassVar[str] = "append"
    _read: ClassVar[Any] = list[int] | None

    def call(self, _process: int) -> Call:
        steps = [self._step() for _ in range(1 + self._stream.below(self._sizes.max_txn_length))]

        def completed(body: Body) -> list[tuple[str, int, Any]]:
            done = convert(body["txn"], list[tuple[str, int, Any]])
            if [(f, key, None if f == "r" else value) for f, key, value in done] != steps:
                raise ValueError("it differs from the requested transaction")
            return [(f, key, convert(v, self._read) if f == "r" else v) for f, key, v in done]

        unanswered = [(f, key, ... if f == "r" else value) for f, key, value in steps]
        return Call("txn", unanswered, {"type": "txn", "txn": steps}, completed)

    def _step(self) -> tuple[str, int, int | None]:
        key = self._key(writes := self._stream.below(2), self._sizes.max_writes_per_key)
        return (self._update, key, self._n_uses[key]) if writes else ("r", key, None)


class RwRegister(ListAppend):
    object, _update, _read = "rw-register", "w", int | None


class Kafka(Workload):
    """A consumer asks for the committed offsets of some keys, polls on from there, and commits."""

    object, levels = "log", ("ordered-offsets",)

    def __init__(self, stream: Stream, sizes: Sizes) -> None:
        super().__init__(stream, sizes)
        self._next: dict[int, dict[str, int]] = {}  # by process: where it polls
        self._uncommitted: defaultdict[int, dict[str, int]] = defaultdict(dict)

    def call(self, process: int) -> Call:
        if offsets := self._uncommitted.pop(process, None):
            return Call("commit", offsets, {"type": "commit_offsets", "offsets": offsets})
        choice = self._stream.below(8)
        if choice < 4:
            key, message = str(self._key(1, self._sizes.max_writes_per_key)), next(self._numbers)
            body = {"type": "send", "key": key, "msg": message}
            return Call("send", [key, message], body, _field("offset", int))
        return (
            self._poll(process) if choice < 7 and process in self._next else self._assign(process)
        )

    def _assign(self, process: int) -> Call:
        keys = sorted({str(self._stream.one_of(self._keys)) for _ in self._keys})

        def assigned(body: Body) -> dict[str, int]:
            committed = convert(body["offsets"], dict[str, int])
            self._next[process] = {key: committed.get(key, 0) for key in keys}
            return committed

        return Call("committed", keys, {"type": "list_committed_offsets", "keys": keys}, assigned)

    def _poll(self, process: int) -> Call:
        starts = dict(self._next[process])

        def polled(body: Body) -> dict[str, list[tuple[int, Any]]]:
            lists = convert(body["msgs"], dict[str, list[tuple[int, Any]] | None])
            got = {key: pairs or [] for key, pairs in lists.items()}
            for key in starts:
                if got.get(key):
                    self._uncommitted[process][key] = last = max(offset for offset, _ in got[key])
                    self._next[process][key] = last + 1
            return got

        return Call("poll", starts, {"type": "poll", "offsets": starts}, polled)


WORKLOADS: Final[dict[str, type[Workload]]] = {
    "broadcast": Broadcast,
    "echo": Echo,
    "g-counter": GCounter,
    "g-set": GSet,
    "kafka": Kafka,
    "lin-kv": LinKv,
    "pn-counter": PnCounter,
    "txn-list-append": ListAppend,
    "txn-rw-register": RwRegister,
    "unique-ids": UniqueIds,
}


def topology(shape: str, names: Sequence[str]) -> dict[str, list[str]]:
    """Each node's neighbours in a "line", a "grid", "total", or a tree: "tree2" to "tree4"."""
    side, fan_out = isqrt(len(names) - 1) + 1, int(shape[4:] or 2) if shape[:4] == "tree" else 1

    def is_linked(a: int, b: int) -> bool:
        if shape == "grid":
            return b - a == side or (b - a == 1 and b % side > 0)
        return shape == "total" or (b - 1) // fan_out == a

    return {
        name: [other for b, other in enumerate(names) if a != b and is_linked(*sorted((a, b)))]
        for a, name in enumerate(names)
    }

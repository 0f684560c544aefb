"""Records what happens to the contents of one container, as accesses to memory locations.

Two appends do not race, nor do stores under different keys: each is one step in CPython (Python's
"Thread Safety Guarantees", library/threadsafety.html). But each races with a loop over the
container. One location cannot express that, since its writes would conflict with each other. So
each thread writes a location of its own, a *lane*, and reads the lanes of the opposite side:

    A appends   writes [size changed by A]
    B appends   writes [size changed by B]
    C loops     writes [size read by C], and reads both lanes above
    A appends   writes [size changed by A], and reads [size read by C]

Whichever of a change and a read comes second thus meets the first.
"""

from __future__ import annotations

import itertools
from _thread import RLock, get_ident
from collections import deque
from collections.abc import Callable, Hashable, Iterable
from typing import Any, Final

from spanproof.runtime import tasks
from spanproof.runtime.items.values import (
    hash_state,
    identify_key,
    is_other_container,
    is_safe,
    name_class,
)
from spanproof.runtime.memory import READ, WRITE, Location
from spanproof.runtime.recording import SpanWriter
from spanproof.vocabulary.items import (
    CHANGED_BY,
    ITEMS,
    MUTABLE_ITEMS,
    OTHER_CONTAINER,
    READ_BY,
    SIZE,
)

VALUES: Final = "values"  # what is stored under them
EVERY_KEY: Final = "keys"  # each lookup reads this, and `clear` changes it
_LANES_MAX: Final = 256  # of one side: the cost grows with the product of both sides


class _Lane:
    def __init__(self, location: Location) -> None:
        self.location = location
        self.n_writes = 0
        self.n_seen: dict[str, int] = {}  # `n_writes` when each task last read it


class Contents:
    """The locations of one container. It refers neither to the container nor to its items."""

    def __init__(
        self,
        label: str,
        writer: SpanWriter,
        note_gap: Callable[[str], None],
        adopt: Callable[[object, bool], bool],
    ) -> None:
        """`adopt` watches an item that is a container too, and returns whether it can."""
        self._adopt = adopt
        self._label, self._writer, self.note_gap = label, writer, note_gap
        self._lanes: dict[tuple[str, bool], dict[str, _Lane]] = {}
        self._keys: dict[Hashable, tuple[str, Location]] = {}
        self._numbers = itertools.count(1)
        self._lock = RLock()
        self._running: list[int] = []  # the thread of each operation under way
        self._state: int | None = None
        self.knows_state = True  # whether every change has happened within `run`
        self.knows_keys = True  # whether a lookup is certain to run no code of the program
        self.last_resize: tuple[str, int] = ("", 0)  # the task and its step

    def read(self, *aspects: str) -> None:
        """Record that the running task depends on these aspects."""
        for aspect in aspects:
            self._meet(aspect, changes=False)

    def change(self, *aspects: str) -> None:
        """Record that the running task changes these aspects in one step."""
        for aspect in aspects:
            self._meet(aspect, changes=True)
        if SIZE in aspects:
            self.last_resize = tasks.current().name, tasks.current().n_steps

    def _meet(self, aspect: str, *, changes: bool) -> None:
        thread, task = tasks.of_thread().name, tasks.current().name
        own = self._lanes.setdefault((aspect, changes), {})
        if thread not in own:
            if len(own) >= _LANES_MAX:
                self.note_gap(f"more than {_LANES_MAX} threads use it")
                return
            own[thread] = _Lane(
                self._locate(aspect + (CHANGED_BY if changes else READ_BY) + thread)
            )
        own[thread].location.record(WRITE)
        own[thread].n_writes += 1
        for other, lane in self._lanes.get((aspect, not changes), {}).copy().items():
            if other != thread and lane.n_seen.get(task, 0) != lane.n_writes:
                lane.n_seen[task] = lane.n_writes
                lane.location.record(READ)

    def _locate(self, part: str) -> Location:
        return Location(f"{self._label}{ITEMS}{part}", self._writer)

    def find_key(self, key: object) -> tuple[str, Location] | None:
        """Return the aspect of the key's presence, and the location of its value."""
        token = self._identify(key)
        if token is None:
            return None
        if token not in self._keys:
            aspect = f"key {next(self._numbers)}"  # the key itself may be a secret
            self._keys.setdefault(token, (aspect, self._locate(aspect)))
        return self._keys[token]

    def _identify(self, key: object) -> Hashable | None:
        if (token := identify_key(key)) is None:
            self.lose_track(f"its keys of type {name_type(key)} cannot be told apart")
        return token

    def lose_track(self, reason: str) -> None:
        """Note a gap after which the container may have any keys."""
        self.knows_keys = self.knows_state = False
        self.note_gap(reason)

    def check_values(self, values: Iterable[object], *, are_new: bool = False) -> None:
        """Watch those items that have contents of their own, or note a gap."""
        for value in values:
            is_class = issubclass(type(value), type)  # like a function, it counts as a constant
            if not (is_class or is_safe(value) or self._adopt(value, are_new)):
                reason = OTHER_CONTAINER if is_other_container(value) else MUTABLE_ITEMS
                self.note_gap(f"{reason}{name_type(value)}")
                return

    def check_all(self, container: Any) -> None:
        """Check every key and value."""
        is_dict = issubclass(type(container), dict)
        try:
            items = list(dict.keys(container) if is_dict else container)
            values = list(dict.values(container)) if is_dict else []
        except RuntimeError:
            self.lose_track("it changed while it was inspected")
            return
        if not issubclass(type(container), list | deque):
            all(map(self._identify, items))
        self.check_values(items + values)

    def check_state(self, container: Any) -> None:
        """Note a gap if the contents are not what the last recorded operation left."""
        with self._lock:
            if self._state is None:
                self._state = hash_state(container)
            is_expected = self._running or self._state == hash_state(container)
        if self.knows_state and not is_expected:
            self.lose_track("code that is not watched changed it before its use")

    def run(self, container: Any, action: Callable[[], Any]) -> Any:
        """Run an operation. No lock is held meanwhile, since it may call the program's code."""
        with self._lock:
            self._running.append(get_ident())
        try:
            return action()
        finally:
            with self._lock:
                self._state = hash_state(container)
                self._running.remove(get_ident())

    def enter_fork(self) -> None:
        """In a forked child: forget the other threads, which never finish what they have begun."""
        own = [thread for thread in self._running if thread == get_ident()]
        if own != self._running:
            self._state = None
        self._lock, self._running, self._lanes = RLock(), own, {}


def name_type(value: object) -> str:
    """Return the short name of its class."""
    return name_class(type(value)).rpartition(".")[2]

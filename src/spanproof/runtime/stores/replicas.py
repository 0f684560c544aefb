"""A register on a leader and two followers, in this process: what replication may do wrong.

Decides how it fails, and only then: without a fault every write is everywhere before it returns.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from threading import Lock
from time import sleep
from typing import Any, Final

from spanproof.errors import UsageError
from spanproof.runtime.stores.connection import Calls, Step

_N_FOLLOWERS: Final = 2
_BEHIND: Final = 8  # updates that a follower may lack
_ROUND_TRIP_S: Final = 2e-4  # as between machines, so that clients take turns
_SPLIT: Final = 100  # operations during which there are two leaders


class Replicas:
    """`lag`: followers apply updates late. `split`: for a while there are two leaders, and then
    the second one's state is thrown away."""

    system = "spanproof"

    def __init__(self, url: str, replica: str) -> None:
        if url or replica:
            raise UsageError(
                "these replicas run inside spanproof and have no URL", "omit --url and --replica"
            )
        self._lock = Lock()
        self._leader: dict[str, int] = {}
        self._followers: list[dict[str, int]] = [{} for _ in range(_N_FOLLOWERS)]
        self._late: list[deque[tuple[str, int]]] = [deque() for _ in range(_N_FOLLOWERS)]
        self._other: dict[str, int] = {}
        self._behind, self._apart, self._n_clients = 0, 0, 0

    def prepare(self) -> None:
        """There is nothing to remove."""

    def connect(self, calls: Calls) -> Client:
        self._n_clients += 1
        return Client(self, self._n_clients, calls)

    def fault(self, name: str, _number: int, /) -> None:
        """Begins the fault; `split` ends by itself."""
        with self._lock:
            if name == "lag":
                self._behind = _BEHIND
            elif not self._apart:
                self._other, self._apart = dict(self._leader), _SPLIT

    def close(self) -> None:
        """Nothing is left."""

    def state(self, client: int) -> dict[str, int]:
        """The leader as this client sees it; the lock is held."""
        self._apart = max(0, self._apart - 1)
        return self._other if self._apart and client % 2 else self._leader

    def read(self, client: int, key: str) -> int | None:
        with self._lock:
            state = self.state(client)
            if state is self._other or client % (_N_FOLLOWERS + 1) == 0:
                return state.get(key)
            return self._followers[client % (_N_FOLLOWERS + 1) - 1].get(key)

    def write(self, client: int, key: str, value: int, expected: int | None = None) -> bool:
        with self._lock:
            state = self.state(client)
            if expected is not None and state.get(key) != expected:
                return False
            state[key] = value
            if state is self._leader:
                self._replicate(key, value)
            return True

    def _replicate(self, key: str, value: int) -> None:
        for follower, late in zip(self._followers, self._late, strict=True):
            late.append((key, value))
            while len(late) > self._behind:
                follower.update([late.popleft()])


class Client:
    """One client of the replicas."""

    usable = True

    def __init__(self, store: Replicas, number: int, calls: Calls) -> None:
        self._store, self._number, self._calls = store, number, calls

    def read(self, key: str) -> int | None:
        with self._calls.call("GET", f"GET {key}"):
            sleep(_ROUND_TRIP_S)
            return self._store.read(self._number, key)

    def write(self, key: str, value: int) -> None:
        with self._calls.call("SET", f"SET {key} {value}"):
            sleep(_ROUND_TRIP_S)
            self._store.write(self._number, key, value)

    def cas(self, key: str, expected: int, new: int) -> bool:
        with self._calls.call("CAS", f"CAS {key} {expected} {new}"):
            sleep(_ROUND_TRIP_S)
            return self._store.write(self._number, key, new, expected)

    def transact(self, steps: Sequence[Step], _isolation: str, /) -> list[Any]:
        """It has no transactions."""
        raise NotImplementedError

    def close(self) -> None:
        """There is nothing to end."""

"""Notes who holds the locks and semaphores of `multiprocessing`, and those of its managers.

The kernel knows no owner of a semaphore, so this cannot be read later.
Source: `multiprocessing.synchronize` and `multiprocessing.managers`.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from contextlib import suppress
from functools import partial, wraps
from os import getpid
from pathlib import PurePath
from typing import Any, Final
from zlib import crc32

from spanproof.runtime import tasks
from spanproof.runtime.identity_map import IdentityMap
from spanproof.runtime.patching import Function, Patches
from spanproof.runtime.processes.notes import NOTES_MAX, call_in_forked_child, find_place, remember
from spanproof.runtime.tracebacks import transparent
from spanproof.vocabulary.interprocess import Holding, ProcessFact, Resource
from spanproof.vocabulary.standstill import Fact

ACQUIRES: Final = f"{__name__}.SharedLock.acquire"
RELEASES: Final = f"{__name__}.SharedLock.release"
_PERMITS_MAX: Final = 32  # a semaphore that counts items is never released by its taker
_RECURSIVE: Final = 0  # `synchronize.RECURSIVE_MUTEX`


class SharedLock:
    """This process's view of one lock or semaphore. Only the one that created it has its name."""

    def __init__(self, kind: Resource, key: object, name: str, *, is_recursive: bool) -> None:
        self.resource, self.name = kind.of(key), name
        self.is_mutex, self._is_recursive = kind is Resource.LOCK, is_recursive

    def acquire(self, how: Holding, function: Function, /, *args: Any, **options: Any) -> Any:
        """Call the real function, and note the holder."""
        hold = tasks.current().name, Holding.OWNED if self._is_recursive else how, find_place()
        if acquired := function(*args, **options):
            holds = _holds.get(self.resource)
            if holds is None or (self.is_mutex and not self._is_recursive):
                remember(_holds, self.resource, [hold])
            elif self.is_mutex or len(holds) < _PERMITS_MAX:
                holds.append(hold)
        return acquired

    def release(self, function: Function, /, *args: Any, **options: Any) -> Any:
        """Forget the holder before the next one can be noted."""
        try:
            if holds := _holds.get(self.resource):
                self._forget(holds)
        finally:  # even if Ctrl-C interrupts the lines above
            result = function(*args, **options)
        return result

    def _forget(self, holds: list[tuple[str, Holding, str]]) -> None:
        name = tasks.current().name
        own = [hold for hold in holds if hold[0] == name]
        with suppress(IndexError, ValueError):  # another thread has released it
            holds.remove((own if own or self._is_recursive else holds)[-1])


_numbers: Final = itertools.count(1)
_names: Final = itertools.count(1)
_locks: Final[IdentityMap[SharedLock]] = IdentityMap()
_holds: Final[dict[str, list[tuple[str, Holding, str]]]] = {}  # outlives the lock's object
call_in_forked_child(_holds.clear)

find_lock: Final = _locks.get


def list_holds() -> Iterator[Fact]:
    """List what the threads of this process hold."""
    for resource, holds in _holds.copy().items():
        for who, how, place in dict.fromkeys(holds[:]):
            yield Fact(ProcessFact.HOLDS, who, how.value, place, resource)


def list_names() -> Iterator[Fact]:
    """Name the locks by the lines that created them."""
    for _object, lock in _locks.items()[:NOTES_MAX]:
        if lock.name:
            yield Fact(ProcessFact.NAMED, detail=lock.name, object=lock.resource)


def patch_synchronize(module: Any, patches: Patches) -> None:
    """`acquire` and `release` are attributes of each lock, which `_make_methods` sets."""

    def observe(original: Function) -> Function:
        def make_methods(self: Any) -> None:
            original(self)
            with suppress(AttributeError, TypeError):  # a mock
                _observe(self, is_mutex=isinstance(self, module.Lock | module.RLock))

        return make_methods

    patches.wrap(module.SemLock, "_make_methods", observe)
    patches.wrap(module.SemLock, "__enter__", partial(_wrap_acquire, Holding.OWNED))
    patches.wrap(module.SemLock, "__exit__", _wrap_release)


def patch_managers(module: Any, patches: Patches) -> None:
    """A proxy stands for a lock in the manager's process."""

    def observe(original: Function) -> Function:
        def initialise(self: Any, /, *args: Any, **options: Any) -> None:
            original(self, *args, **options)
            if type(self) is module.AcquirerProxy:
                token = self._token
                kind = Resource.LOCK if token.typeid in ("Lock", "RLock") else Resource.PERMIT
                key = f"{crc32(ascii(token.address).encode())}.{token.id}"
                name = _make_name() if self._manager else ""
                _locks.set(self, SharedLock(kind, key, name, is_recursive=token.typeid == "RLock"))

        return initialise

    proxy = module.AcquirerProxy
    patches.wrap(proxy, "__init__", observe)
    patches.wrap(proxy, "acquire", partial(_wrap_acquire, Holding.TAKEN))
    patches.wrap(proxy, "__enter__", partial(_wrap_acquire, Holding.OWNED))
    patches.wrap(proxy, "release", _wrap_release)
    patches.wrap(proxy, "__exit__", _wrap_release)


def _observe(owner: Any, *, is_mutex: bool) -> None:
    real = owner._semlock
    # A semaphore without a name can only be inherited, and this note is inherited with it.
    key = real.name or f"{getpid()}.{next(_numbers)}"
    kind = Resource.LOCK if is_mutex else Resource.PERMIT
    lock = SharedLock(kind, key, _make_name(), is_recursive=real.kind == _RECURSIVE)
    _locks.set(owner, lock)
    acquire, release = owner.acquire, owner.release
    owner.acquire = transparent(wraps(acquire)(partial(lock.acquire, Holding.TAKEN, acquire)))
    owner.release = transparent(wraps(release)(partial(lock.release, release)))


def _make_name() -> str:
    place = find_place()
    return f"{PurePath(place).name}#{next(_names)}" if place else ""


def _wrap_acquire(how: Holding, original: Function) -> Function:
    def acquire(self: Any, /, *args: Any, **options: Any) -> Any:
        if lock := find_lock(self):
            return lock.acquire(how, original, self, *args, **options)
        return original(self, *args, **options)

    return acquire


def _wrap_release(original: Function) -> Function:
    def release(self: Any, /, *args: Any, **options: Any) -> Any:
        if lock := find_lock(self):
            return lock.release(original, self, *args, **options)
        return original(self, *args, **options)

    return release

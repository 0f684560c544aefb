"""Reads waits in the primitives, task groups and worker threads of Trio and anyio.

Sources: `_sync.py`, `_channel.py` and `_threads.py` of Trio 0.35; `_backends/`, `from_thread.py`
and `streams/memory.py` of anyio 4.
"""

# ruff: noqa: SLF001 - `statistics()` is not for other threads, and omits most of this

from __future__ import annotations

import sys
from dataclasses import dataclass, field
from functools import partial
from pathlib import PurePath
from types import ModuleType
from typing import Any, Final

from spanproof.runtime import tasks
from spanproof.runtime.identity_map import IdentityMap
from spanproof.runtime.import_hooks import Hook
from spanproof.runtime.libraries.holds import Hold, capture_hold, wait_for_holders
from spanproof.runtime.libraries.hooks import call_after
from spanproof.runtime.libraries.reading import Call, LibraryReader
from spanproof.runtime.libraries.scopes import ANYIO, has_deadline
from spanproof.runtime.libraries.trio_tasks import CORE, identify_current, observe_runs
from spanproof.runtime.patching import Patches
from spanproof.runtime.standstill import frames
from spanproof.runtime.standstill.futures import Wait, name_function
from spanproof.vocabulary.standstill import Doing, EndsBy

_ANYIO_TO_THREAD: Final = f"{ANYIO}.AsyncIOBackend.run_sync_in_worker_thread"
_TO_THREAD: Final = "trio._threads.to_thread_run_sync"
_ON_TRIO: Final = "anyio._backends._trio"
_PERMITS_MAX: Final = 10_000  # of one semaphore whose holders are kept


@dataclass(slots=True)
class _Permits:
    """Those taken from one semaphore. It is a signal once somebody else than a holder releases."""

    by_holder: dict[str, list[Hold]] = field(default_factory=dict)
    count: int = 0
    is_signal: bool = False


_lock_holds: Final[IdentityMap[Hold]] = IdentityMap()
_permits: Final[IdentityMap[_Permits]] = IdentityMap()


def _observe_primitives(lock: str, module: ModuleType, patches: Patches) -> None:
    call_after(module, f"{lock}.acquire", _note_lock, patches)
    call_after(module, "Semaphore.acquire", _note_permit, patches)
    call_after(module, "Semaphore.acquire_nowait", _note_permit_at_once, patches)
    call_after(module, "Semaphore.release", _note_release, patches)


def _note_lock(_result: None, lock: object) -> None:
    _lock_holds.set(lock, capture_hold())


def _note_permit(_result: None, semaphore: object) -> None:
    permits = _permits.setdefault(semaphore, _Permits())
    if not permits.is_signal:
        hold = capture_hold()
        permits.by_holder.setdefault(hold.holder, []).append(hold)
        permits.count += 1
        permits.is_signal = permits.count > _PERMITS_MAX


def _is_part_of_acquire() -> bool:
    caller = frames.skip_ours(sys._getframe(1))
    return caller is not None and frames.called(caller) in READERS


def _note_permit_at_once(result: None, semaphore: object) -> None:
    if not _is_part_of_acquire():
        _note_permit(result, semaphore)


def _note_release(_result: None, semaphore: object) -> None:
    if _is_part_of_acquire():  # it was cancelled
        return
    permits, name = _permits.setdefault(semaphore, _Permits()), identify_current().name
    holds = permits.by_holder.pop(name, [])
    permits.is_signal |= not holds
    permits.count -= 1
    if len(holds) > 1:
        permits.by_holder[name] = holds[:-1]


def _describe_lock(call: Call, lock: Any) -> Wait:
    owner = lock._owner if call.party.is_trio else lock._owner_task
    proc, hold = tasks.find(owner), _lock_holds.get(lock)
    on = call.scene.name_of(owner) or ([proc.name] if proc else [])
    ends_by = EndsBy.ALL if call.scene.name_of(owner) else EndsBy.ANYONE
    held_at = hold.place if hold and hold.holder in on else ""
    return Wait(Doing.LOCK, ends_by, call.name_object(), on, held_at)


def _read_fast_lock(call: Call) -> Wait | None:
    return _describe_lock(call, call["self"]._Lock__original) if call.is_in("park") else None


def _read_semaphore(call: Call) -> Wait:
    permits = _permits.get(call["self"])
    groups = list(permits.by_holder.values()) if permits and not permits.is_signal else []
    holds = [hold for group in groups for hold in group]
    return wait_for_holders(call.scene, Doing.SEMAPHORE, call.name_object(), holds)


def _read_limiter(call: Call) -> Wait:
    scene = call.scene
    borrowers = [
        scene.name_of(borrower)
        or scene.find_callers(_TO_THREAD, "placeholder", borrower)
        or scene.find_callers(_ANYIO_TO_THREAD, "borrower", borrower)
        for borrower in list(call["self"]._borrowers)
    ]
    on = sorted({name for names in borrowers for name in names})
    ends_by = EndsBy.ANY if on and all(borrowers) else EndsBy.ANYONE
    return Wait(Doing.SEMAPHORE, ends_by, call.name_object(), on, holds=[(n, "") for n in on])


def _read_signal(doing: Doing, call: Call) -> Wait:
    return Wait(doing, EndsBy.ANYONE, call.name_object())


def _read_condition(call: Call) -> Wait | None:
    if call.is_in("acquire"):
        return None
    # Trio moves a task that was notified to the queue of the condition's lock.
    if call.is_in("park") and call.party.task not in call["self"]._lot._parked:
        return _describe_lock(call, call["self"]._lock)
    return _read_signal(Doing.CONDITION, call)


def _read_nursery(call: Call) -> Wait:
    """A cancellation does not end this wait. It reaches the children, whose waits show it."""
    on = sorted(name for task in list(call["self"]._children) for name in call.scene.name_of(task))
    return Wait(Doing.JOIN, EndsBy.ALL if on else EndsBy.ANYONE, on=on, is_cancellable=False)


def _read_task_group(call: Call) -> Wait:
    return call.scene.all_of(list(call["self"]._tasks))._replace(is_cancellable=False)


def _read_handle(variable: str, call: Call) -> Wait | None:
    handle = call.variables.get(variable)
    on = call.scene.find_callers("anyio._core._tasks.TaskHandle._run_coro", "self", handle)
    return Wait(Doing.JOIN, EndsBy.ALL, on=on) if on else None


def _describe_job(doing: Doing, function: object, on: list[str]) -> Wait:
    return Wait(doing, EndsBy.ALL if on else EndsBy.OUTSIDE, name_function(function), on)


def _find_function(call: Call, otherwise: object) -> object:
    """Return the program's function, which anyio wraps before it calls Trio."""
    outer = (f for f in frames.machinery(call.party.stack) if frames.called(f).startswith(_ON_TRIO))
    return next((frames.read_variables(frame).get("func", otherwise) for frame in outer), otherwise)


def _read_trio_to_thread(call: Call) -> Wait | None:
    if not call.is_in("wait_task_rescheduled"):
        return None
    worker = f"{_TO_THREAD}.<locals>.worker_fn"
    on = call.scene.find_callers(worker, "task_register", call["task_register"])
    wait = _describe_job(Doing.JOB, _find_function(call, call["sync_fn"]), on)
    return wait._replace(is_cancellable=bool(call["abandon_on_cancel"]))


def _read_trio_from_thread(call: Call) -> Wait:
    scene, message, token = call.scene, call["message_to_trio"], call["trio_token"]
    if hasattr(message, "afn"):
        function = message.afn
        if on := scene.find_callers("trio._threads.Run.unprotected_afn", "self", message):
            return _describe_job(Doing.JOB, function, on)
    else:
        function = message.fn
    on = [party.name for party in scene.parties if getattr(party.runner, "trio_token", 0) is token]
    return _describe_job(Doing.LOOP_JOB, function, on)


def _read_anyio_to_thread(call: Call) -> Wait | None:
    if "worker" in call.variables:  # until anyio 4.16
        on = call.scene.name_of(call["worker"])
    elif "future" in call.variables:
        on = call.scene.find_callers(f"{ANYIO}.WorkerThread._run_job", "future", call["future"])
    else:
        return None
    return _describe_job(Doing.JOB, call["func"], on)


def _read_anyio_worker(call: Call) -> Wait | None:
    return None if "func" in call.variables or call.is_in("_run_job") else _IDLE


def _read_anyio_from_thread(call: Call) -> Wait:
    on = [party.name for party in call.scene.parties if party.loop is call["loop"]]
    return _describe_job(Doing.LOOP_JOB, call["func"], on)


def _read_process(call: Call) -> Wait:
    child = call["self"]
    first = child.args[0] if isinstance(child.args, list | tuple) else "sh"
    return Wait(Doing.PROCESS, object=PurePath(str(first)).name, pid=child.pid)


def _read_sleep(call: Call) -> Wait:
    return Wait(Doing.SLEEP, EndsBy.TIME if has_deadline(call.party.task) else EndsBy.OUTSIDE)


def _always(wait: Wait) -> LibraryReader:
    return lambda _call: wait


_IDLE: Final = Wait(Doing.IDLE, EndsBy.ANYONE)
_read_channel: Final = partial(_read_signal, Doing.CHANNEL)

HOOKS: Final[dict[str, Hook]] = {
    CORE: observe_runs,
    "trio._sync": partial(_observe_primitives, "_LockImpl"),
    ANYIO: partial(_observe_primitives, "Lock"),
}
READERS: Final[dict[str, LibraryReader]] = {
    "trio._sync._LockImpl.acquire": lambda call: _describe_lock(call, call["self"]),
    "trio._sync.Semaphore.acquire": _read_semaphore,
    "trio._sync.CapacityLimiter.acquire_on_behalf_of": _read_limiter,
    "trio._sync.Event.wait": partial(_read_signal, Doing.EVENT),
    "trio._sync.Condition.wait": _read_condition,
    "trio._channel.MemorySendChannel.send": _read_channel,
    "trio._channel.MemoryReceiveChannel.receive": _read_channel,
    f"{CORE}.Nursery._nested_child_finished": _read_nursery,
    _TO_THREAD: _read_trio_to_thread,
    "trio._threads._send_message_to_trio": _read_trio_from_thread,
    "trio._core._thread_cache.WorkerThread._work": lambda call: (
        None if call.is_in("_handle_job") else _IDLE
    ),
    "trio._timeouts.sleep_forever": _read_sleep,
    "trio._subprocess.Process.wait": _read_process,
    "trio._highlevel_socket.SocketListener.accept": _always(Wait(Doing.SOCKET, object="accept")),
    "trio._socket._SocketType._nonblocking_helper": _always(Wait(Doing.SOCKET)),
    "trio._unix_pipes.FdStream.receive_some": _always(Wait(Doing.PIPE_READ)),
    "trio._unix_pipes.FdStream.send_all": _always(Wait(Doing.PIPE_WRITE)),
    f"{_ON_TRIO}.Lock.acquire": _read_fast_lock,
    f"{_ON_TRIO}.Semaphore.acquire": lambda call: (
        _read_semaphore(call) if call.is_in("park") else None
    ),
    f"{_ON_TRIO}.TCPSocketListener.accept": _always(Wait(Doing.SOCKET, object="accept")),
    f"{ANYIO}.Lock.acquire": lambda call: _describe_lock(call, call["self"]),
    f"{ANYIO}.Semaphore.acquire": _read_semaphore,
    f"{ANYIO}.CapacityLimiter.acquire_on_behalf_of": _read_limiter,
    f"{ANYIO}.Event.wait": partial(_read_signal, Doing.EVENT),
    f"{ANYIO}.TaskGroup.__aexit__": _read_task_group,
    f"{ANYIO}.TaskGroup.start": partial(_read_handle, "handle"),
    _ANYIO_TO_THREAD: _read_anyio_to_thread,
    f"{ANYIO}.AsyncIOBackend.run_sync_from_thread": _read_anyio_from_thread,
    f"{ANYIO}.WorkerThread.run": _read_anyio_worker,
    f"{ANYIO}.SocketStream.receive": _always(Wait(Doing.SOCKET, object="receive")),
    f"{ANYIO}.SocketStream.send": _always(Wait(Doing.SOCKET, object="send")),
    f"{ANYIO}.TCPSocketListener.accept": _always(Wait(Doing.SOCKET, object="accept")),
    "anyio._core._tasks.TaskHandle.wait": partial(_read_handle, "self"),
    "anyio._core._tasks.TaskHandle.__await__": partial(_read_handle, "self"),
    "anyio._core._synchronization.Condition.wait": _read_condition,
    "anyio.streams.memory.MemoryObjectSendStream.send": _read_channel,
    "anyio.streams.memory.MemoryObjectReceiveStream.receive": _read_channel,
    "anyio.from_thread.BlockingPortal.sleep_until_stopped": _always(_IDLE),
}

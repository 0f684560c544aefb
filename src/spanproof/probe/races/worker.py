"""The life of a worker: it confines itself, installs the hooks, and calls its function."""

from __future__ import annotations

import _socket
import asyncio
import faulthandler
import fcntl
import inspect
import os
import posix
import random
import signal
import struct
import sys
import tempfile
import threading
import traceback
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from functools import partial
from typing import Any, Final, NamedTuple

from ..import_hooks import ImportWatcher
from .answers import read_error, read_result
from .copies.folder import describe_full_disk
from .gate import Gate
from .heap import Heap
from .hooks import (
    caches,
    clocks,
    django,
    effects,
    files,
    frameworks,
    instances,
    locks,
    network,
    postgres,
    sqlalchemy,
    threads,
)
from .mocks import Attributes, set_attributes
from .model import Answer, NotReplayedError, Start
from .processes import Channel, Mailbox, read_file
from .sandbox.confining import confine
from .sandbox.inheritance import replace_descriptors
from .sandbox.system_calls import end_with_parent
from .sandbox.trial import explain
from .warming import Loaded, connect_early

STACK_SIGNAL: Final = signal.SIGUSR2  # the thread that gets it writes its stack, and all end
_HOOKS: Final = {
    library: hook
    for module in (
        *(caches, django, effects, frameworks, locks),
        *(network, postgres, sqlalchemy, threads),
    )
    for library, hook in module.HOOKS.items()
}


Hook = Callable[[Any, Gate], None]


class Setting(NamedTuple):
    """What all workers of a replay have in common."""

    heap: Heap
    locks: list[Any]
    mocks: Attributes
    aliases: list[tuple[dict[str, Any], str]]  # of functions for files
    folder: str
    scratch: str
    trap: int  # takes the place of every inherited socket
    connections: set[int]  # for `connect_early`; the first workers fill it
    is_warm: bool = False
    has_test_objects: bool = True  # which `instances` keeps current
    is_kept: bool = False  # whether a worker stays for further runs, if it can
    needs_thread: bool = False  # the forking one is within a request, with its session and context
    hooks: Mapping[str, Hook] = {}  # further ones, which do what a test leaves to its mocks

    def name_stack_file(self, process: int) -> str:
        return f"{self.folder}/stack-{process}"


def work(
    name: str, function: Callable[[], object], channel: Channel, mailbox: Mailbox, setting: Setting
) -> None:
    """It calls the function whenever the supervisor replies with a `Start`."""
    gate = Gate(name, channel, mailbox, setting.scratch, setting.locks)
    loaded = None if setting.is_warm else Loaded.begin()
    with _report_errors(gate):
        _enter_sandbox(gate, channel, setting)
        stack_file = os.open(setting.name_stack_file(os.getpid()), os.O_WRONLY | os.O_CREAT, 0o600)
        faulthandler.register(STACK_SIGNAL, stack_file, all_threads=False, chain=True)
        tempfile.tempdir = os.environ["TMPDIR"] = f"{setting.scratch}/temporary"
        for hooks in (_HOOKS, setting.hooks):
            ImportWatcher(hooks, partial(_install_hook, hooks, gate)).start()
        threads.restart(setting.heap)
        connect_early(setting.heap, setting.connections)
        serve = partial(_serve, function, gate, setting, loaded)
        if setting.needs_thread:
            gate.locks.idle.add(threading.get_ident())
            thread = threading.Thread(target=serve, daemon=False)
            thread.start()
            thread.join()
        else:
            serve()


def _install_hook(hooks: Mapping[str, Hook], gate: Gate, library: str, module: Any) -> None:
    hooks[library](module, gate)


@contextmanager
def _report_errors(gate: Gate) -> Iterator[None]:
    try:
        yield
    except NotReplayedError as error:
        gate.send("refusal", error)
    except Exception:  # noqa: BLE001 - the program shows it
        gate.send("refusal", describe_own_failure())


def _serve(
    function: Callable[[], object], gate: Gate, setting: Setting, loaded: Loaded | None
) -> None:
    with _report_errors(gate):
        start = gate.ask("ready", threading.get_native_id())  # another run may have been going on
        files.redirect_files(gate, setting.folder, setting.aliases)
        set_attributes(setting.mocks)
        if start.shift_ns:
            clocks.shift_clock(gate)
        own_threads, own_files = set(threading.enumerate()), _list_open_files()
        while True:
            _begin_run(gate, setting, start)
            answer = _call(start.function or function, gate)
            has_ended = threads.finish(set(threading.enumerate()) - own_threads)
            for doubt in gate.doubts.values():
                gate.end(doubt)
            if loaded:
                gate.send("loaded", loaded.list_later(), gate.connections)
            # What it has left behind would belong to the data of this run, or hold up the other.
            can_go_on = setting.is_kept and has_ended and not gate.locks.list_held()
            if not (can_go_on := can_go_on and _list_open_files() <= own_files):
                _release_locks(gate)
            start = gate.ask("answer", answer, gate.effects, can_go_on)


def _begin_run(gate: Gate, setting: Setting, start: Start) -> None:
    gate.begin_run(start.shift_ns)
    random.seed(f"{gate.name} {start.seed}")
    if numpy := sys.modules.get("numpy.random"):
        numpy.seed(random.getrandbits(32))
    gate.before_request += [partial(sqlalchemy.end_reading, setting.heap, gate)]
    if start.is_request:  # not yet, so that its URL and its data stay the same
        gate.before_request += [partial(instances.refresh, setting.heap, start.changes)]
    else:
        instances.refresh(setting.heap, start.changes)


def _list_open_files() -> set[str]:
    """Return those that have a path, unlike sockets and pipes. A log does not count."""
    paths = set()
    for descriptor in posix.listdir("/proc/self/fd"):
        with suppress(OSError):  # that of the listing itself is closed
            path = posix.readlink(f"/proc/self/fd/{descriptor}")
            if path.startswith("/") and not path.startswith("/dev/") and not _is_log(descriptor):
                paths.add(path)
    return paths


def _is_log(descriptor: str) -> bool:
    """Return whether it can only append, and holds no lock. Source: proc_pid_fdinfo(5)."""
    flags = fcntl.fcntl(int(descriptor), fcntl.F_GETFL) & (os.O_ACCMODE | os.O_APPEND)
    is_locked = b"\nlock:" in read_file(f"/proc/self/fdinfo/{descriptor}")
    return flags == os.O_WRONLY | os.O_APPEND and not is_locked


def describe_own_failure() -> NotReplayedError:
    """Call it while the error is being handled."""
    failure = NotReplayedError(
        "spanproof failed", "please report this", traceback=traceback.format_exc()
    )
    return describe_full_disk(sys.exc_info()[1]) or failure


def _enter_sandbox(gate: Gate, channel: Channel, setting: Setting) -> None:
    send = partial(channel.socket.sendmsg, [b"."])
    try:
        end_with_parent()
        replace_descriptors({*gate.descriptors, setting.trap}, setting.trap)
        listener = confine(setting.folder, channel.descriptor)
    except OSError as error:
        send()
        raise explain(error) from None
    send([(_socket.SOL_SOCKET, _socket.SCM_RIGHTS, struct.pack("i", listener))])
    os.close(listener)


def _release_locks(gate: Gate) -> None:
    """Close all connections and files, so that the other worker need not wait for our end."""
    for descriptor in map(int, posix.listdir("/proc/self/fd")):
        if descriptor not in gate.descriptors:
            posix.closerange(descriptor, descriptor + 1)


def _call(function: Callable[[], object], gate: Gate) -> Answer:
    answer = _read_answer(function, gate)._replace(has_request=gate.has_request)
    if full := describe_full_disk(gate.crash):
        raise full
    if gate.crash and answer.is_failure:
        return answer._replace(error=read_error(gate.crash).error)
    return answer


def call_function(function: Callable[[], object]) -> object:
    """Return its result, for which an asynchronous one gets a loop of its own."""

    async def wait(work: Awaitable[object]) -> object:
        result = await work
        await threads.finish_tasks()
        return result

    if not inspect.isawaitable(result := function()):
        return result
    asyncio.set_event_loop(loop := asyncio.SelectorEventLoop())
    return loop.run_until_complete(wait(result))


def _read_answer(function: Callable[[], object], gate: Gate) -> Answer:
    try:
        result = call_function(function)
    except BaseException as error:  # noqa: BLE001 - it is the function's answer
        if full := describe_full_disk(error):
            raise full from None
        return read_error(error)
    return read_result(result, has_request=gate.has_request)

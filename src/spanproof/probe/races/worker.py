"""The life of a worker: it confines itself, installs the hooks, and calls one function."""

from __future__ import annotations

import _socket
import asyncio
import faulthandler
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
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any, Final, NamedTuple

from ..import_hooks import ImportWatcher
from .answers import read_error, read_result
from .copies.folder import describe_full_disk
from .gate import Gate
from .heap import Heap
from .hooks import (
    caches,
    django,
    effects,
    files,
    frameworks,
    instances,
    postgres,
    sqlalchemy,
    threads,
)
from .mocks import Attributes, set_attributes
from .model import Answer, NotReplayedError
from .processes import Channel
from .sandbox.confining import confine
from .sandbox.inheritance import replace_descriptors
from .sandbox.system_calls import end_with_parent
from .warming import connect_early, list_loaded

STACK_SIGNAL: Final = signal.SIGUSR2  # the thread that gets it writes its stack, and all end
_HOOKS: Final = {
    library: hook
    for module in (caches, django, effects, frameworks, postgres, sqlalchemy, threads)
    for library, hook in module.HOOKS.items()
}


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

    def name_stack_file(self, process: int) -> str:
        return f"{self.folder}/stack-{process}"


def work(name: str, function: Callable[[], object], channel: Channel, setting: Setting) -> None:
    """The function begins with the reply to "ready"."""
    gate = Gate(name, channel, setting.scratch, setting.locks)
    last_module = next(reversed(sys.modules))
    try:
        _enter_sandbox(channel, setting)
        stack_file = os.open(setting.name_stack_file(os.getpid()), os.O_WRONLY | os.O_CREAT, 0o600)
        faulthandler.register(STACK_SIGNAL, stack_file, all_threads=False, chain=True)
        tempfile.tempdir = os.environ["TMPDIR"] = f"{setting.scratch}/temporary"
        ImportWatcher(_HOOKS, lambda module, loaded: _HOOKS[module](loaded, gate)).start()
        threads.restart(setting.heap)
        connect_early(setting.heap, setting.connections)
        seed, changes, is_request = gate.ask("ready")  # until now, another run may be going on
        files.redirect_files(gate, setting.folder, setting.aliases)
        set_attributes(setting.mocks)
        random.seed(f"{name} {seed}")
        if numpy := sys.modules.get("numpy.random"):
            numpy.seed(random.getrandbits(32))
        gate.before_request += [partial(sqlalchemy.end_reading, setting.heap, gate)]
        if is_request:  # not yet, so that its URL and its data stay the same
            gate.before_request += [partial(instances.refresh, setting.heap, changes)]
        else:
            instances.refresh(setting.heap, changes)
        before = set(threading.enumerate())
        answer = _call(function, gate)._replace(has_request=gate.has_request)
        if full := describe_full_disk(gate.crash):
            raise full  # noqa: TRY301 - as any refusal
        if gate.crash and answer.is_failure:
            answer = answer._replace(error=read_error(gate.crash).error)
        threads.finish(set(threading.enumerate()) - before)
        if not setting.is_warm:
            gate.send("loaded", list_loaded(last_module), gate.connections)
        _release_locks(channel)
        gate.ask("answer", answer, gate.effects)
    except NotReplayedError as error:
        gate.send("refusal", error)
    except Exception:  # noqa: BLE001 - the program shows it
        gate.send("refusal", describe_own_failure())


def describe_own_failure() -> NotReplayedError:
    """Call it while the error is being handled."""
    failure = NotReplayedError(
        "spanproof failed", "please report this", traceback=traceback.format_exc()
    )
    return describe_full_disk(sys.exc_info()[1]) or failure


def _enter_sandbox(channel: Channel, setting: Setting) -> None:
    send = partial(channel.socket.sendmsg, [b"."])
    try:
        end_with_parent()
        replace_descriptors({channel.descriptor, setting.trap}, setting.trap)
        listener = confine(setting.folder, channel.descriptor)
    except OSError as error:
        send()
        raise NotReplayedError(
            f"this system cannot confine a replay ({error.strerror})",
            test_hint=(
                "run the test on Linux 5.7 or later, where seccomp's user notifications are allowed"
            ),
        ) from None
    send([(_socket.SOL_SOCKET, _socket.SCM_RIGHTS, struct.pack("i", listener))])
    os.close(listener)


def _release_locks(channel: Channel) -> None:
    """Close all connections and files, so that the other worker need not wait for our end."""
    for descriptor in map(int, posix.listdir("/proc/self/fd")):
        if descriptor != channel.descriptor:
            posix.closerange(descriptor, descriptor + 1)


def _call(function: Callable[[], object], gate: Gate) -> Answer:
    async def wait(work: Awaitable[object]) -> object:
        result = await work
        await threads.finish_tasks()
        return result

    try:
        result = function()
        if inspect.isawaitable(result):
            asyncio.set_event_loop(loop := asyncio.SelectorEventLoop())
            result = loop.run_until_complete(wait(result))
    except BaseException as error:  # noqa: BLE001 - it is the function's answer
        if full := describe_full_disk(error):
            raise full from None
        return read_error(error)
    return read_result(result, has_request=gate.has_request)

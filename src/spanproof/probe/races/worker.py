"""The life of a worker: it confines itself, installs the hooks, and calls one function."""

from __future__ import annotations

import _socket
import asyncio
import faulthandler
import inspect
import os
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
from .gate import Gate
from .heap import Heap
from .hooks import caches, crashes, django, effects, files, instances, sqlalchemy, threads
from .model import Answer, NotReplayedError
from .processes import Channel
from .sandbox.confining import confine
from .sandbox.inheritance import replace_descriptors
from .sandbox.system_calls import end_with_parent

STACK_SIGNAL: Final = signal.SIGUSR2  # the thread that gets it writes its stack, and all end
_HOOKS: Final = {
    library: hook
    for module in (caches, crashes, django, effects, sqlalchemy, threads)
    for library, hook in module.HOOKS.items()
}


class Setting(NamedTuple):
    """What all workers of a replay have in common."""

    heap: Heap
    locks: list[Any]
    folder: str
    scratch: str
    trap: int  # takes the place of every inherited socket

    def name_stack_file(self, worker: str) -> str:
        return f"{self.scratch}/stack-{worker}"


def work(
    name: str, function: Callable[[], object], seed: int, channel: Channel, setting: Setting
) -> None:
    """The first message says that it is confined. The function begins with the reply."""
    gate = Gate(name, channel, setting.scratch, setting.locks)
    try:
        _enter_sandbox(channel, setting)
        stack_file = os.open(setting.name_stack_file(name), os.O_WRONLY | os.O_CREAT, 0o600)
        faulthandler.register(STACK_SIGNAL, stack_file, all_threads=False, chain=True)
        tempfile.tempdir = os.environ["TMPDIR"] = f"{setting.scratch}/temporary"
        random.seed(f"{name} {seed}")
        if numpy := sys.modules.get("numpy.random"):
            numpy.seed(random.getrandbits(32))
        ImportWatcher(_HOOKS, lambda module, loaded: _HOOKS[module](loaded, gate)).start()
        files.redirect_files(gate, setting.folder)
        threads.restart(setting.heap)
        changes, is_request = gate.ask("ready")
        instances.reload_outdated(setting.heap, changes, is_request=is_request)
        before = set(threading.enumerate())
        answer = _call(function)
        if gate.crash and answer.is_failure:
            answer = answer._replace(details=read_error(gate.crash).details)
        threads.finish(set(threading.enumerate()) - before)
        gate.ask("answer", answer, gate.effects)
    except NotReplayedError as error:
        gate.send("refusal", error)
    except Exception:  # noqa: BLE001 - the program shows it
        gate.send("refusal", describe_own_failure())


def describe_own_failure() -> NotReplayedError:
    return NotReplayedError("spanproof failed", "please report this", traceback.format_exc())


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
            "run the test on Linux 5.7 or later, where seccomp's user notifications are allowed",
        ) from None
    send([(_socket.SOL_SOCKET, _socket.SCM_RIGHTS, struct.pack("i", listener))])
    os.close(listener)


def _call(function: Callable[[], object]) -> Answer:
    async def wait(work: Awaitable[object]) -> object:
        return await work

    try:
        result = function()
        if inspect.isawaitable(result):
            asyncio.set_event_loop(loop := asyncio.SelectorEventLoop())
            result = loop.run_until_complete(wait(result))
    except BaseException as error:  # noqa: BLE001 - it is the function's answer
        return read_error(error)
    return read_result(result)

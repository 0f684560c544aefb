"""Adds to a standstill what concerns other processes: waits, holders, facts and a census."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import cached_property
from os import getpid, getppid
from time import time_ns
from typing import Any, Final

from opentelemetry.context import Context
from opentelemetry.trace import Tracer

from spanproof.runtime.import_hooks import Hook, call_after_import
from spanproof.runtime.patching import Patches
from spanproof.runtime.processes import (
    census,
    databases,
    files,
    forks,
    kernel,
    lifecycle,
    locks,
    pipes,
)
from spanproof.runtime.processes.waits import StackReader
from spanproof.runtime.standstill import frames
from spanproof.runtime.standstill.futures import Scene, Wait
from spanproof.runtime.standstill.movement import State
from spanproof.runtime.standstill.parties import Party
from spanproof.runtime.system import sleep
from spanproof.vocabulary import interprocess as names
from spanproof.vocabulary.standstill import FACT, Doing, EndsBy, Fact

_HOOKS: Final[dict[str, Hook]] = {
    "fcntl": files.patch_fcntl,
    "multiprocessing.connection": pipes.patch_connection,
    "multiprocessing.managers": locks.patch_managers,
    "multiprocessing.popen_fork": lifecycle.patch_popen,
    "multiprocessing.popen_forkserver": lifecycle.patch_popen,
    "multiprocessing.process": lifecycle.patch_process,
    "multiprocessing.queues": pipes.patch_queues,
    "multiprocessing.synchronize": locks.patch_synchronize,
    "sqlite3": databases.patch_sqlite,
}
_RETRIES, _RETRY_S = 20, 0.005
_MOVED: Final = (AttributeError, LookupError, OSError, RuntimeError, TypeError, ValueError)


def observe_processes(patches: Patches) -> None:
    """Note what a later survey needs, until `patches` are undone."""
    census.find_root()
    forks.watch_forks()
    call_after_import(_HOOKS, patches)


def is_child() -> bool:
    """Whether another process of the program has started this one."""
    return census.find_root() != getpid()


def write_last_facts(tracer: Tracer) -> None:
    """Record what a child leaves behind that may block the others."""
    facts = [*locks.list_holds(), *lifecycle.list_errors(), *pipes.list_dropped()]
    if facts and is_child():
        attributes = {names.ROOT_PID: census.find_root()}
        span = tracer.start_span(names.LAST_FACTS, Context(), attributes=attributes)
        for fact in facts:
            span.add_event(FACT, fact.to_attributes())
        span.end()


class Survey:
    """One look beyond this process. It replaces those of `waits` that it knows more about."""

    def __init__(self, scene: Scene, quiet: Mapping[str, State], waits: dict[str, Wait]) -> None:
        self._scene, self._waits = scene, waits
        self._databases = databases.Databases()
        self._explanations: list[Fact] = []
        self._calls = _read_calls([party for party in scene.parties if party.name in quiet])
        has_gil = getattr(sys, "_is_gil_enabled", lambda: True)()
        for party in scene.parties:
            state = quiet.get(party.name)
            if party.stack and (state is State.STANDS or (state and has_gil)):
                with suppress(*_MOVED):
                    waits[party.name] = self._read(party)

    @cached_property
    def is_shared(self) -> bool:
        """Whether other processes matter, so that the result can change while this one sleeps."""
        needs = any(wait.needs for wait in self._waits.values())
        return needs or is_child() or bool(kernel.list_children(getpid()))

    @property
    def fingerprint(self) -> object:
        """Differs between two surveys if the later one is worth writing."""
        retries = any(wait.retries_since_ns for wait in self._waits.values())
        sleeps = {name: call.sleep for name, call in self._calls.items()}
        needs = {name: tuple(wait.needs) for name, wait in self._waits.items()}
        return sleeps, needs, self._census[1:], self._facts, getppid(), retries and time_ns()

    def describe_process(self) -> dict[str, int]:
        """Return the attributes of the span."""
        census_ns = {names.CENSUS_NS: self._census[0]} if self._census[1] else {}
        return {names.ROOT_PID: census.find_root(), **census_ns}

    def describe_party(self, party: Party) -> dict[str, Any]:
        """Return the attributes of its event. A task sleeps as long as its thread does."""
        wait, call = self._waits[party.name], self._calls.get((party.host or party).name)
        return {
            names.NEEDS: list(wait.needs),
            names.SLEEP: self.is_shared and call and call.sleep,
            names.RETRIES_NS: wait.retries_since_ns,
        }

    def list_events(self) -> Iterator[tuple[str, Mapping[str, Any]]]:
        """List the names and attributes of the span's further events."""
        yield from ((names.PROCESS, process.to_attributes()) for process in self._census[1])
        yield from ((FACT, fact.to_attributes()) for fact in self._facts)

    def _read(self, party: Party) -> Wait:
        wait = self._waits[party.name]
        call = kernel.Call()
        if not party.is_suspended and not party.guest:
            call = self._calls.get((party.host or party).name, call)
        if wait.doing in (Doing.SLEEP, Doing.RUNS) and (found := files.read_retries(party)):
            return found
        sleeps_in_c = call.name == "sleep" and wait.doing in (Doing.CALL, Doing.RUNS)
        if sleeps_in_c and (found := self._databases.read_wait(party)):
            return found
        if (
            wait.object == "original"
            and wait.doing is Doing.CALL
            and (caller := frames.skip_ours(party.stack[0]))
        ):
            wait = wait._replace(
                object=frames.callee(caller) or "a call"
            )  # not our wrapper's name for it
        reader = StackReader(self._scene, party, call, wait)
        found = reader.read()
        if (
            party.name not in self._scene.stand
            and not found.needs
            and found.doing is not Doing.IDLE
        ):
            return wait
        self._explanations += (fact._replace(concerns=(party.name,)) for fact in reader.facts)
        return found

    @cached_property
    def _census(self) -> tuple[int, list[census.Process], list[Fact]]:
        """A child that needs nobody leaves the census to those who wait for it."""
        waits = any(wait.needs and wait.doing is not Doing.IDLE for wait in self._waits.values())
        if not waits and (is_child() or not self.is_shared):
            return 0, [], []
        return time_ns(), *census.take_census()

    @cached_property
    def _facts(self) -> list[Fact]:
        if not self.is_shared:
            return [*self._explanations, *lifecycle.list_facts()]  # children may have died
        _time_ns, processes, of_kernel = self._census
        needs = {need for wait in self._waits.values() for need in wait.needs}
        local = [
            party
            for party in self._scene.standing
            if self._waits[party.name].ends_by in (EndsBy.ANYONE, EndsBy.TIME)
            and self._waits[party.name].doing not in (Doing.IDLE, Doing.LOOP, Doing.SLEEP)
        ]
        facts = [*self._explanations, *of_kernel, *lifecycle.list_errors()]
        for source in (
            lifecycle.list_facts(),
            locks.list_names() if processes or not is_child() else (),
            locks.list_holds(),
            files.list_holds(),
            files.list_outsiders(needs if processes else (), {one.pid for one in processes}),
            self._databases.list_holds(),
            pipes.list_pairs(),
            pipes.list_dropped(),
            forks.list_lost_threads(local, self._scene.parties),
        ):
            with suppress(*_MOVED):
                facts += source
        return facts


def _read_calls(parties: list[Party]) -> dict[str, kernel.Call]:
    """Read the system call of each thread that is still in the frame where it was found."""
    threads = [party for party in parties if party.thread and party.stack]
    calls = list(map(_read_call, threads))
    # Only ids are kept: this function's own frame would make a reference cycle.
    innermost = set(map(id, sys._current_frames().values()))
    pairs = zip(threads, calls, strict=True)
    return {party.name: call for party, call in pairs if id(party.stack[0]) in innermost}


def _read_call(party: Party) -> kernel.Call:
    """SQLite wakes up to try its lock, and on a busy machine it then waits for a processor."""
    for _ in range(_RETRIES if databases.is_in_statement(party) else 0):
        if (call := kernel.read_call(getpid(), _find_thread_id(party))).name == "sleep":
            return call
        sleep(_RETRY_S)
    return kernel.read_call(getpid(), _find_thread_id(party))


def _find_thread_id(party: Party) -> int:
    """After a fork, the `native_id` of the main thread may still be that of the parent."""
    is_main = party.thread is sys.modules["threading"].main_thread()
    return getpid() if is_main else getattr(party.thread, "native_id", 0)

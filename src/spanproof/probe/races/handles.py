"""The supervisor's side of a worker: it starts it, answers it, and knows what it is doing."""

from __future__ import annotations

import _socket
import linecache
import os
import re
import signal
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final, NamedTuple

from .access import find_tables
from .copies.base import Route
from .copies.collection import Copies
from .gate import MOCK_IT, WAITS_FOR_DATAGRAM, make_refusal
from .model import (
    POSTGRESQL,
    READ,
    SQLITE,
    WRITE,
    Access,
    Answer,
    Effect,
    Frame,
    Leeway,
    NotReplayedError,
    Start,
    Step,
    Store,
)
from .obstacles import describe_hidden_memory, describe_killed
from .processes import Channel, Mailbox, fork, kill, read_file
from .sandbox.supervising import ForbiddenError, Guard, HeldCall
from .sandbox.system_calls import call_kernel
from .steps import choose_place, cut_stack, is_mocked, list_callers, read_sql
from .stopwatch import is_asleep
from .worker import STACK_SIGNAL, Setting, work

_FRAME: Final = r'File "(.*)", line (\d+) in (.*)'  # as faulthandler writes it
_USE_THE_ORM: Final = "only connections that Django or SQLAlchemy open themselves reach the copy"
_NO_ATTACH: Final = (
    f"{_USE_THE_ORM}, and a database that SQLite's ATTACH adds has none; "
    "give it an engine or an alias of its own"
)
_SQLITE_FILE: Final = r"\.(db|sqlite)3?(-journal|-wal|-shm)?$"
_STACK_SECONDS_MAX: Final = 30  # a worker ends as soon as it has written its stack
_RECEIVING_SECONDS_MAX: Final = 0.1  # of silence, before we look what it waits for
_FREE_STEPS_MAX: Final = 30  # between two of its questions, by which we see limits and give way
_DRIVERS: Final = r"/(psycopg2?|asyncpg|pg8000|aiosqlite)/"

_State = tuple[set[int], set[int], bool]  # a worker's `locks`, `just_taken` and `is_repeating`


class _Origin(NamedTuple):
    """The fields of a `Step` that come from its stack."""

    place: Frame
    is_mocked: bool
    callers: tuple[Frame, ...]


def _opens_sqlite(path: str, stack: tuple[Frame, ...]) -> bool:
    """Whether a refused file is a database. To open it here would drop this process's locks."""
    lines = (linecache.getline(file, line) for file, line, _function in stack)
    return bool(path and (re.search(_SQLITE_FILE, path) or any("ATTACH " in one for one in lines)))


class Handle:
    """A worker that `is_kept` has answered, holds no lock, and waits for another run."""

    def __init__(self, name: str, setting: Setting, copies: Copies) -> None:
        self.name, self._setting, self._copies = name, setting, copies
        self.is_at_gate = self.is_kept = False
        self.process = self._thread = 0  # the thread calls the function
        self._guard: Guard | None = None
        self._routes: dict[str, Route] = {}  # by name
        self._origins: dict[int, _Origin] = {}  # by the number of a stack
        self._described: dict[int, Step] = {}  # by the number that the worker has given each
        self.prepare([], Start())

    def prepare(self, steps: list[Step], order: Start) -> None:
        """Make it ready for a run. `steps` is the log of that, which both workers share."""
        self.steps, self.order = steps, order
        self.is_at_gate |= self.is_kept
        self.has_begun = self.is_kept = False
        self.next_step: Step | None = None
        self.locks: set[int] = set()  # in memory, as of its latest step
        self.just_taken: set[int] = set()  # those of them that it has taken for `next_step`
        self.is_repeating = False  # whether it has come to `next_step` by a loop
        self.running: set[int] = set()  # its steps that have not ended, by their place in the log
        self.sleeps: list[HeldCall] = []  # SQLite's, while it waits for a lock
        self.idle_seconds = self._silent_seconds = 0.0
        self.unasked: list[Step] = []  # that it has taken freely, and the scheduler has not seen
        self._has_leeway = False
        self.answer: Answer | None = None
        self.effects: list[Effect] = []
        self.report: Any = None  # of a hook, for `Stage.inspect`

    def start(self, function: Callable[[], object]) -> None:
        self._channel, theirs = Channel.make_pair()
        self._mailbox, mailbox = Mailbox.make_pair()
        self.process = fork(lambda: work(self.name, function, theirs, mailbox, self._setting))
        theirs.close()
        mailbox.close()

    def stop(self) -> int:
        """End it, if it still runs. Return its exit status."""
        if not self.process:
            return 0
        process, self.process = self.process, 0
        status = kill(process)
        self._channel.close()
        self._mailbox.close()
        if self._guard:
            self._guard.close()
        return status

    def list_readers(self) -> dict[int, Callable[[], None]]:
        """By descriptor, what to call when it has input."""
        if self.answer:
            return {}
        if not self._guard:
            return {self._channel.descriptor: self._take_listener}
        return {self._guard.listener: self._decide, self._channel.descriptor: self._read}

    def release(self, leeway: Leeway) -> None:
        """Let it pass the gate."""
        if not self.next_step:
            self._reply(self.order)
        else:
            n_max = 0 if self._setting.has_test_objects else _FREE_STEPS_MAX  # for `has_written`
            leeway = Leeway(min(leeway.n_steps, n_max), leeway.has_rival)
            self._has_leeway = bool(leeway.n_steps)
            self._reply((len(self.steps), self.next_step.action, leeway))
            self._log(self.next_step)
        self.is_at_gate, self.has_begun, self.next_step = False, True, None

    def withdraw_leeway(self) -> None:
        """Make it ask for its next step, unless it is just about to note that one."""
        if self._has_leeway:
            self._has_leeway = False
            self._mailbox.offer()

    def read_notes(self) -> bool:
        """Learn which steps it has taken and ended without asking. Return whether there are any."""
        notes = self._mailbox.take() if self.process else []
        for kind, *values in notes:
            self._take_message(kind, values)
        return bool(notes)

    def wake(self) -> None:
        while self._guard and self.sleeps:
            self._guard.answer(self.sleeps.pop())

    def may_wait_in_postgres(self) -> bool:
        """A cursor in the server takes its locks while it is read, which is outside any step."""
        return self._uses(POSTGRESQL) and bool(self.running or self.idle_seconds)

    def note_silence(self, seconds: float) -> None:
        """It has been quiet for so long. End the replay if it waits for a datagram."""
        if self.running or self.is_at_gate or self.answer or not self._guard or self._guard.permits:
            return  # it has something else to wait for
        self._silent_seconds += seconds
        if self._silent_seconds >= _RECEIVING_SECONDS_MAX:
            self._silent_seconds = 0
            if is_asleep(self.process) and (thread := self._guard.find_receiver()):
                stack = self.interrupt(thread)
                raise make_refusal(self.name, WAITS_FOR_DATAGRAM, stack, test_hint=MOCK_IT)

    def interrupt(self, thread: int = 0) -> tuple[Frame, ...]:
        """End it, and return the stack of this thread, or of the one that calls its function."""
        with suppress(OSError):
            thread = thread or self._thread or self.process
            call_kernel("tgkill", self.process, thread, STACK_SIGNAL)
            self._channel.wait_until_closed(_STACK_SECONDS_MAX)
            text = read_file(self._setting.name_stack_file(self.process)).decode("unicode_escape")
            return cut_stack((path, int(n), name) for path, n, name in re.findall(_FRAME, text))
        return ()

    def _take_listener(self) -> None:
        passed = self._channel.socket.recvmsg(1, _socket.CMSG_SPACE(4))[1]
        if not passed:
            self._read()  # it raises the reason
        listener = int.from_bytes(passed[0][2], "little")
        os.set_inheritable(listener, False)
        try:
            self._guard = Guard(listener, self.process, self._setting.folder)
        except PermissionError:
            raise describe_hidden_memory() from None

    def _decide(self) -> None:
        assert self._guard
        if not (held := self._guard.receive()):
            return
        if held.call.kind == "sleep" and self._uses(SQLITE):
            self.sleeps.append(held)  # so its time limit does not run while the other one works
            return
        try:
            self._guard.answer(held)
        except ForbiddenError as error:
            stack = self.interrupt(held.thread)
            if _opens_sqlite(error.path, stack):
                raise make_refusal(self.name, str(error), stack, _NO_ATTACH) from None
            if any(re.search(_DRIVERS, path) for path, _line, _function in stack):
                raise make_refusal(self.name, str(error), stack, _USE_THE_ORM) from None
            raise make_refusal(self.name, str(error), stack, test_hint=MOCK_IT) from None

    def _read(self) -> None:
        try:
            kind, *values = self._channel.receive()
        except EOFError:
            status = self.stop()
            if status == -signal.SIGSYS and not self._guard:
                raise describe_killed() from None
            cause = signal.strsignal(-status) if status < 0 else f"exit status {status}"
            raise NotReplayedError(f"the process of {self.name} ended ({cause})") from None
        self.read_notes()  # which came before
        self._take_message(kind, values)

    def _take_message(self, kind: str, values: list[Any]) -> None:
        self.idle_seconds = self._silent_seconds = 0
        if kind == "refusal":
            raise values[0]
        if kind == "ready":
            self.is_at_gate, self._thread = True, values[0]
        elif kind == "step":
            self._take_step(*values)
        elif kind == "loaded":
            values[0].load()
            self._setting.connections.update(values[1])
        elif kind == "done":
            self._end_step(*values)
        elif kind == "connect":
            self._connect(*values)
        elif kind == "connected" and self._guard and values[0]:
            self._guard.permits.remove(values[0])
        elif kind == "report":
            self.report = values[0]
        elif kind == "answer":
            self._take_answer(*values)

    def _take_step(
        self, number: int, description: tuple[Any, ...] | None, state: _State | None
    ) -> None:
        """A step has a `description` the first time, and a `state` if the worker asks for it."""
        if description:
            kind, *what, takes_lock, stack = description
            describe: Any = (
                self._describe_command if kind == "command" else self._describe_statement
            )
            described = describe(*what, self._find_origin(*stack))
            self._described[number] = described._replace(takes_lock=takes_lock)
        step = self._described[number]
        if state is None:
            self.unasked.append(step)
            self.locks = set()  # or it would have asked, if there is a rival
            self._log(step)
        else:
            self.is_at_gate, self.next_step = True, step
            self.locks, self.just_taken, self.is_repeating = state

    def _end_step(self, place: int, error: str, n_steps: int) -> None:
        self.running.discard(place)
        if error or n_steps:
            self.steps[place] = self.steps[place]._replace(error=error, loaded_before=n_steps)

    def _log(self, step: Step) -> None:
        self.running.add(len(self.steps))
        self.steps.append(step)

    def _take_answer(self, answer: Answer, effects: list[Effect], can_go_on: bool) -> None:
        """Its end frees the locks that it has left behind."""
        self.answer, self.effects, self.locks = answer, effects, set()
        self.sleeps.clear()
        self.is_kept = can_go_on and not self._copies.has_locks(self.process)
        if not self.is_kept:
            os.kill(self.process, signal.SIGKILL)

    def _find_origin(self, number: int, stack: tuple[Frame, ...] | None) -> _Origin:
        if stack is not None:
            self._origins[number] = _Origin(
                choose_place(stack), is_mocked(stack), list_callers(stack)
            )
        return self._origins[number]

    def _describe_statement(
        self,
        copy: str,
        orm: str,
        sql: str,
        is_in_transaction: bool,
        has_begun: bool,
        origin: _Origin,
    ) -> Step:
        route = self._routes[copy]
        statement = read_sql(sql, route)
        return Step(
            self.name,
            route.system,
            orm,
            *statement,
            *origin.place,
            is_in_transaction,
            origin.is_mocked,
            callers=origin.callers,
            has_begun=has_begun,
            access=find_tables(statement, route.foreign_keys),
        )

    def _describe_command(
        self,
        system: str,
        verb: str,
        keys: tuple[str, ...],
        access: Access | None,
        is_read: bool,
        origin: _Origin,
    ) -> Step:
        """Or an outside call. The pattern of a key counts as a table, and so does an address."""
        what = system, "", READ if is_read else WRITE, verb, keys, verb
        step = Step(self.name, *what, *origin.place, is_in_transaction=False, access=access)
        return step._replace(callers=origin.callers)

    def _uses(self, system: str) -> bool:
        return any(route.system == system for route in self._routes.values())

    def _connect(self, system: str, driver: str, parameters: Any) -> None:
        route = self._copies.find_route(Store(system, driver, parameters))
        self._routes[route.name] = route
        if self._guard and route.address:
            self._guard.permits.append(route.address)
        self._reply(route)

    def _reply(self, value: object) -> None:
        with suppress(EOFError):  # the next read says why it has ended
            self._channel.send(value)

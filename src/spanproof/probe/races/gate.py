"""A worker's side of the conversation with its supervisor. All hooks go through it."""

from __future__ import annotations

import os
import threading
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from functools import wraps
from typing import Any, Final, NoReturn

from .answers import read_line
from .copies.base import Route
from .copies.folder import describe_full_disk
from .held_locks import Locks
from .model import CACHE, HTTP, LOCK, WRITE, Access, Effect, Frame, Leeway, NotReplayedError
from .processes import Channel, Mailbox
from .reasons import LEAVES_REPLAY
from .steps import Stacks, choose_place, name_error, read_stack

MOCK_IT: Final = "replace that call by a mock in this test; nothing may leave a replay"
WAITS_FOR_DATAGRAM: Final = "waits for an answer to a datagram, which a replay does not send"


class Gate:
    """`locks` are the program's locks in memory. Each step says which of them are held."""

    def __init__(
        self, name: str, channel: Channel, mailbox: Mailbox, scratch: str, locks: list[Any]
    ) -> None:
        self.name, self.scratch = name, scratch
        self.has_temporary_role = False
        self.connections: set[int] = set()  # for `warming.connect_early`
        self.before_run: list[Callable[[], None]] = []  # by which hooks forget the last one
        self.before_step: list[Callable[[], None]] = []
        self.locks = Locks(locks)
        self.descriptors = channel.descriptor, mailbox.descriptor
        self._channel, self._mailbox = channel, mailbox
        self._stacks, self._talking = Stacks(), threading.RLock()
        self._numbers: dict[object, int] = {}  # of the different steps that it has described
        self.begin_run(0)

    def begin_run(self, shift_ns: int) -> None:
        self.shift_ns = shift_ns  # of the wall clock
        self.effects: list[Effect] = []
        self.doubts: dict[str, NotReplayedError] = {}  # raised at the end, unless a hook drops them
        self.crash: BaseException | None = None  # behind a 500
        self.has_request = self.has_written = False
        self.n_steps, self._leeway = 0, Leeway()
        self._stacks.forget_visits()
        self.locks.pop_just_taken()
        # Steps, by their place in the log: its last, and the one that loaded what it now saves.
        self.last_step: int | None = None
        self.loading_step: int | None = None
        self.before_request: list[Callable[[], None]] = []  # called once, if there is one
        for forget in self.before_run:
            forget()

    def send(self, *message: object) -> None:
        with self._talking:
            self._channel.send(message)

    def ask(self, *message: object) -> Any:
        with self._talking:
            return self._channel.ask(*message)

    def refuse(
        self, deed: str, hint: str = "", *, test_hint: str = MOCK_IT, kind: str = LEAVES_REPLAY
    ) -> NoReturn:
        """End the replay for what the function does. A `hint` takes the place of `test_hint`."""
        self.end(
            make_refusal(self.name, deed, read_stack(), hint, "" if hint else test_hint, kind=kind)
        )

    def end(self, reason: NotReplayedError) -> NoReturn:
        """End the replay. Raising it would not do, since the application could catch that."""
        self.ask("refusal", reason)
        os._exit(1)

    @contextmanager
    def connect(self, system: str, driver: str, parameters: object) -> Iterator[Route]:
        """Only within it does the kernel allow a connection to the copy's server."""
        route = self.ask("connect", system, driver, parameters)
        self.has_temporary_role |= bool(route.login)
        try:
            yield route
        finally:
            self.send("connected", route.address)

    def run_statement(
        self,
        route: Route | None,
        orm: str,
        statement: str,
        *,
        is_in_transaction: bool,
        has_begun: bool = False,
    ) -> AbstractContextManager[None]:
        """Wait for this worker's turn. Without a route, the connection is not to a copy."""
        if route is None:
            self.refuse(
                f"uses a connection that {orm} has not opened itself",
                "give the database by its settings or its URL, without a `creator`",
            )
        return self._run("statement", route.name, orm, statement, is_in_transaction, has_begun)

    def run_command(
        self, verb: str, keys: tuple[str, ...], access: Access | None, *, is_read: bool
    ) -> AbstractContextManager[None]:
        """The same for a cache."""
        return self._run("command", CACHE, verb, keys, access, is_read)

    def run_call(self, method: str, address: str, *, is_read: bool) -> AbstractContextManager[None]:
        """The same for an outside call. Its answer is fixed, so it depends on no other step."""
        return self._run("command", HTTP, method, (address,), Access(), is_read)

    def _begin_step(self, what: tuple[object, ...]) -> int:
        """Return its place in the log. Each step and each stack is described only once."""
        with self._talking:
            stack, just_taken = self._stacks.read(), self.locks.pop_just_taken()
            what = *what, bool(just_taken)
            is_again, n_known = self._stacks.visit(stack[0]), len(self._numbers)
            known = self._numbers.setdefault((what, stack[0]), n_known)
            step = "step", known, (*what, stack) if known == n_known else None
            if self._may_go_on(is_again=is_again) and self._mailbox.offer(*step, None):
                assert self.last_step is not None  # the leeway has come with a step
                n_free, has_rival = self._leeway
                number, self._leeway = self.last_step + 1, Leeway(n_free - 1, has_rival)
            else:
                state = self.locks.list_held(), just_taken, is_again
                number, action, self._leeway = self.ask(*step, state)
                self.has_written |= action in (WRITE, LOCK)
            self.n_steps, self.last_step = self.n_steps + 1, number
            return number

    def _may_go_on(self, *, is_again: bool) -> bool:
        """Return whether it can take its next step without asking."""
        if not self._leeway.n_steps:
            return False
        if not self._leeway.has_rival:
            return True
        if is_again:  # it may be polling for the other's lock
            return False
        if self.locks.list_held():  # the other may hold its own copy of that lock
            return False
        return not self._mailbox.take()  # the supervisor has not withdrawn the leeway

    def _end_step(self, *message: object) -> None:
        with self._talking:
            if not self._mailbox.offer(*message):
                self.send(*message)

    @contextmanager
    def _run(self, *what: object) -> Iterator[None]:
        """The supervisor makes a `Step` of it, since its caches outlast a run."""
        for note in self.before_step:
            note()
        number, error = self._begin_step(what), ""
        try:
            yield
        except Exception as raised:
            if full := describe_full_disk(raised):
                self.end(full)
            error = name_error(raised)
            raise
        finally:
            loaded_before = 0 if self.loading_step is None else number - self.loading_step
            self._end_step("done", number, error, max(loaded_before, 0))


def make_refusal(
    worker: str,
    deed: str,
    stack: tuple[Frame, ...],
    hint: str = "",
    test_hint: str = "",
    *,
    kind: str = LEAVES_REPLAY,
) -> NotReplayedError:
    path, line, _function = choose_place(stack)
    lines = (read_line(path, line),) if path else ()
    return NotReplayedError(
        deed, hint, test_hint=test_hint, kind=kind, workers=(worker,), lines=lines
    )


def replace(owner: Any, *names: str) -> Callable[[Callable[..., Any]], None]:
    """Return a decorator for a function that gets the original, and then the arguments."""

    def wrap(original: Callable[..., Any], hook: Callable[..., Any]) -> Callable[..., Any]:
        return wraps(original)(lambda *args, **kwargs: hook(original, *args, **kwargs))

    def install(hook: Callable[..., Any]) -> None:
        for name in names:
            if hasattr(owner, name):
                setattr(owner, name, wrap(getattr(owner, name), hook))

    return install

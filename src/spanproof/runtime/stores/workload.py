"""Clients that ask a store for random things at once, and record what they were told.

Decides what is asked and how an answer is recorded. Refuses to judge it.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from random import Random
from threading import Event, Lock, Thread
from typing import Any, Final

from opentelemetry.trace import Span, Status, StatusCode, Tracer

from spanproof.errors import UsageError
from spanproof.runtime.stores.connection import (
    Calls,
    Connection,
    LostError,
    RefusedError,
    Step,
    Store,
)
from spanproof.vocabulary import operations as names

_APPENDS_MAX: Final = 40  # of one list: then another is used, so that lists stay short
_STEPS_MAX: Final = 4
_FAULT_EVERY_S: Final = 0.05


@dataclass(kw_only=True)
class Workload:
    """What `run` does. `object`: "register", "transactions" or "list-append".

    `operations`: of all clients together; what is asked depends on `seed` alone, what is answered
    on the store. `level`: what the store promises, which is recorded.
    """

    store: Store
    object: str
    isolation: str
    level: str
    clients: int = 8
    operations: int = 2000
    keys: int = 4
    faults: Sequence[str] = ()
    seed: int = 0
    progress: Callable[[str], None] = lambda _what: None
    _lock: Lock = field(default_factory=Lock)
    _done: int = 0
    _stopped: Event = field(default_factory=Event)
    _errors: list[BaseException] = field(default_factory=list)

    def run(self, tracer: Tracer) -> None:
        """Ask for all of it, and return when all clients have ended. Raises what a client raised;
        KeyboardInterrupt ends them after what they are doing."""
        self.store.prepare()
        threads = [
            Thread(
                target=self._guarded, args=(self._client, number, tracer), name=f"client-{number}"
            )
            for number in range(self.clients)
        ]
        nemesis = Thread(target=self._guarded, args=(self._nemesis,))
        try:
            if self.faults:  # clients may be done before another thread has its turn
                self.store.fault(self.faults[0], 0)
            for thread in threads:
                thread.start()
            nemesis.start()
            for thread in threads:
                thread.join()
        finally:
            self._stopped.set()
            for thread in [*threads, nemesis]:
                if thread.ident is not None:
                    thread.join()
            self.store.close()
        if self._errors:
            raise self._errors[0]

    def _guarded(self, work: Callable[..., None], *values: Any) -> None:
        try:
            work(*values)
        except BaseException as error:  # noqa: BLE001 - raised by `run`
            self._errors.append(error)
            self._stopped.set()

    def _nemesis(self) -> None:
        """Harm from the first operation on, and again and again."""
        number = 0
        while self.faults:
            self.store.fault(self.faults[number % len(self.faults)], number)
            number += 1
            if self._stopped.wait(_FAULT_EVERY_S):
                return

    # -- one client

    def _client(self, number: int, tracer: Tracer) -> None:
        calls = Calls(tracer, self.store.system)
        asker = Asker(self, number, tracer)
        connection = self.store.connect(calls)
        try:
            for _ in range(number, self.operations, self.clients):
                if self._stopped.is_set():
                    return
                if asker.ask(connection) and connection.usable:
                    continue
                connection.close()  # a new connection is a new session
                connection = self.store.connect(calls)
                asker.session += 1
        finally:
            connection.close()

    def count(self) -> None:
        """Tells of every five hundredth operation."""
        with self._lock:
            self._done += 1
            if self._done % 500 == 0:
                self.progress(f"{self._done:,} of {self.operations:,} operations")


class Asker:
    """What one client asks next, and what it records of the answer."""

    def __init__(self, workload: Workload, number: int, tracer: Tracer) -> None:
        self._workload, self._number, self._tracer = workload, number, tracer
        self._random = Random(f"{workload.seed} {number}")  # noqa: S311 - to be repeated
        self._seen: dict[str, int] = {}
        self._written = 0
        self.session = 0

    def ask(self, connection: Connection) -> bool:
        """One operation; False if the connection was lost."""
        name = self._workload.object
        ask = self._single if name == "register" else self._transaction
        with self._tracer.start_as_current_span(name) as span:
            if name != "list-append":
                span.set_attribute(names.INITIAL, None)
            span.set_attributes(
                {
                    names.OBJECT: "cas-register" if name == "register" else name,
                    names.SESSION: f"client-{self._number}.{self.session}",
                    names.LEVEL: self._workload.level,
                    names.COMPLETE: True,
                }
            )
            try:
                ask(span, connection)
            except (RefusedError, LostError) as error:
                failed(span, error)
                if isinstance(error, LostError):
                    return False
        self._workload.count()
        return True

    def _single(self, span: Span, connection: Connection) -> None:
        key, chance = f"key-{self._below(self._workload.keys)}", self._random.random()
        span.set_attribute(names.KEY, key)
        expected = self._seen.get(key)
        if chance < 0.5:
            span.set_attribute(names.FUNCTION, "read")
            held = connection.read(key)
            span.set_attribute(names.RESULT, held)
            if held is not None:
                self._seen[key] = held
        elif chance < 0.8 or expected is None:
            value = self._value()
            span.set_attributes({names.FUNCTION: "write", names.ARGUMENT: value})
            connection.write(key, value)
        else:
            value = self._value()
            span.set_attributes({names.FUNCTION: "cas", names.ARGUMENT: [expected, value]})
            span.set_attribute(names.RESULT, connection.cas(key, expected, value))

    def _transaction(self, span: Span, connection: Connection) -> None:
        steps = [self._step() for _ in range(1 + self._below(_STEPS_MAX))]
        tell(span, steps, [...] * len(steps))  # should nobody ever answer
        answers = connection.transact(steps, self._workload.isolation)
        tell(span, steps, answers)

    def _step(self) -> Step:
        lists = self._workload.object == "list-append"
        number = self._below(self._workload.keys)
        if lists:
            number += self._workload.keys * (self._written // _APPENDS_MAX)
        key = f"key-{number}"
        if self._random.random() < 0.5:
            return Step("list" if lists else "r", key)
        return Step("append" if lists else "w", key, self._value())

    def _below(self, n: int) -> int:
        return int(self._random.random() * n)

    def _value(self) -> int:
        """One that no other client writes, and none is 0."""
        self._written += 1
        return self._written * self._workload.clients + self._number


def tell(span: Span, steps: Sequence[Step], answers: Sequence[Any]) -> None:
    """Record a transaction with its answers; `...`: not known."""
    told = [
        ["r" if step.f == "list" else step.f, step.key, *([] if answer is ... else [answer])]
        if step.f in {"r", "list"}
        else [step.f, step.key, step.value]
        for step, answer in zip(steps, answers, strict=True)
    ]
    span.set_attribute(names.TRANSACTION, told)  # type: ignore[arg-type] # OTLP has nested lists


def failed(span: Span, error: RefusedError | LostError) -> None:
    """Record that an operation had no effect, or that nobody knows."""
    span.set_attribute(names.OUTCOME, "fail" if isinstance(error, RefusedError) else "info")
    span.set_status(Status(StatusCode.ERROR, str(error).strip().split("\n")[0]))


def checked(clients: int, operations: int, keys: int) -> None:
    """Raises UsageError for a workload that is none, or too much for one process."""
    for what, n, most in (
        ("clients", clients, 500),
        ("operations", operations, 10_000_000),
        ("keys", keys, 100_000),
    ):
        if not 1 <= n <= most:
            raise UsageError(f"{n:,} {what}", f"choose a number from 1 to {most:,}")

"""What a store and a connection to it can do, and what went wrong.

Refuses to know SQL and threads.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from typing import Any, Final, NamedTuple, Protocol

from opentelemetry.trace import SpanKind, Status, StatusCode, Tracer

TABLE: Final = "spanproof_workload"


class RefusedError(Exception):
    """The store refused the operation, which definitely had no effect."""


class LostError(Exception):
    """The outcome of the operation is unknown, and the connection is no longer usable."""


class Step(NamedTuple):
    """An operation of a transaction: "r", "w", "append" or "list", which reads one."""

    f: str
    key: str
    value: int = 0


class Connection(Protocol):
    """One client's. Each method raises RefusedError or LostError."""

    @property
    def usable(self) -> bool:
        """Whether anything can still be asked."""

    def read(self, key: str) -> int | None:
        """What the register holds; None if nobody wrote it."""

    def write(self, key: str, value: int) -> None:
        """Replaces what the register holds."""

    def cas(self, key: str, expected: int, new: int) -> bool:
        """Writes `new` if the register holds `expected`."""

    def transact(self, steps: Sequence[Step], isolation: str, /) -> list[Any]:
        """All steps in one transaction, with an answer for each."""

    def close(self) -> None:
        """Ends it, whatever state it is in."""


class Store(Protocol):
    """A store that is there; made with its URL, and that of a replica to read from."""

    system: str

    def prepare(self) -> None:
        """Removes what an earlier workload left. Raises UsageError if the store cannot be had."""

    def connect(self, calls: Calls) -> Connection:
        """A new connection, whose calls are traced."""

    def fault(self, name: str, number: int, /) -> None:
        """Does harm once; `number` rises by one from time to time."""

    def close(self) -> None:
        """Removes what this workload left."""


class Calls:
    """Spans of calls to a database, as OpenTelemetry's conventions have them."""

    def __init__(self, tracer: Tracer, system: str, address: str = "", port: int = 0) -> None:
        self._tracer = tracer
        self._always: dict[str, Any] = {"db.system.name": system}
        if address:
            self._always |= {"server.address": address, "server.port": port}

    def call(self, name: str, text: str, target: str = "") -> AbstractContextManager[None]:
        """A span around one call; what is raised within it is its error."""
        return self._call(name, text, target)

    @contextmanager
    def _call(self, name: str, text: str, target: str) -> Iterator[None]:
        attributes = {**self._always, "db.operation.name": name, "db.query.text": text}
        if target:
            attributes["db.collection.name"] = target
        with self._tracer.start_as_current_span(
            f"{name} {target}".strip(),
            kind=SpanKind.CLIENT,
            attributes=attributes,
            record_exception=False,
            set_status_on_exception=False,
        ) as span:
            try:
                yield
            except Exception as error:
                code = getattr(error, "sqlstate", None) or getattr(error, "sqlite_errorname", None)
                if code:
                    span.set_attribute("db.response.status_code", code)
                span.set_attribute("error.type", code or type(error).__qualname__)
                span.set_status(Status(StatusCode.ERROR, str(error).strip().split("\n")[0]))
                raise

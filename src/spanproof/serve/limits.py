"""What senders may take of the server: bytes, connections and time."""

from __future__ import annotations

import threading
from dataclasses import dataclass
from typing import Self

from spanproof.serve.replies import Reason, RefusalError


@dataclass(frozen=True, slots=True)
class Limits:
    """The limits of both doors.

    - `max_request_bytes`: of one request, as sent and also unpacked.
    - `max_memory_bytes`: of all requests under way. A request that is alone may exceed it.
    - `max_connections`: of the HTTP door, and of each address of the gRPC door.
    - `header_seconds`: for a handshake, and for the headers of a request.
    - `body_seconds`: for the body of a request.
    - `idle_seconds`: between two requests on a connection.
    """

    max_request_bytes: int = 64 << 20
    max_memory_bytes: int = 256 << 20
    max_connections: int = 400
    header_seconds: float = 10
    body_seconds: float = 60
    idle_seconds: float = 120

    def check_size(self, size: int, state: str = "") -> None:
        """Raise RefusalError if a request of that size is too large."""
        if size > self.max_request_bytes:
            raise RefusalError(
                Reason.TOO_LARGE,
                f"the request has more than {self.max_request_bytes:,} bytes{state}; "
                "send smaller batches",
            )


class MemoryBudget:
    """The bytes that requests under way hold, in all threads."""

    def __init__(self, max_bytes: int) -> None:
        self.used = 0
        self._max_bytes = max_bytes
        self._lock = threading.Lock()

    def take(self, size: int, *, held: int) -> None:
        """Add to the bytes that one request has `held` so far, or raise RefusalError."""
        with self._lock:
            if self.used + size > self._max_bytes and self.used > held:
                raise RefusalError(Reason.OVERLOADED, "too many bytes are being received at once")
            self.used += size

    def give_back(self, size: int) -> None:
        with self._lock:
            self.used -= size


class Reservation:
    """One request's part of the budget, until the `with` block ends.

    It grows as bytes arrive, so that announcing a large body takes nothing from other senders.
    """

    def __init__(self, budget: MemoryBudget) -> None:
        self._budget = budget
        self._held = 0

    def grow(self, size: int) -> None:
        """Raise RefusalError if the budget does not have that many more bytes."""
        self._budget.take(size, held=self._held)
        self._held += size

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._budget.give_back(self._held)
        self._held = 0

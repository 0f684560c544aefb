"""OTLP without I/O: the body of a request → a record for the store, and the answer.

A request is unpacked, turned into protobuf and validated, but not decoded. It is acknowledged
only when the store has it. Sockets, headers and credentials are the doors' concern.
"""

from __future__ import annotations

import threading
from collections import Counter
from collections.abc import Callable, Hashable
from concurrent.futures import Executor, Future
from copy import deepcopy
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final, TypeAlias

from spanproof.errors import TraceError, locate
from spanproof.formats.otlp.outline import Outline, read_outline
from spanproof.serve.batches import (
    Batch,
    read_json,
    read_protobuf,
    repair_protobuf,
)
from spanproof.serve.limits import Limits, MemoryBudget, Reservation
from spanproof.serve.masking import mask_request
from spanproof.serve.replies import NDJSON, PROTOBUF, Reason, RefusalError, Success
from spanproof.serve.unpacking import unpack

__all__ = ["Append", "Counts", "Limits", "Receiver", "Reply"]

Append: TypeAlias = Callable[[str, bytes, Outline], Future[None]]
"""Stores a request without blocking. The future is done when the request is on disk."""
Reply: TypeAlias = Success | RefusalError

_REPORTED_ELSEWHERE: Final = (Reason.INTERNAL, Reason.NOT_STORED)
_OVERHEAD_BYTES: Final = 16 << 10  # of a request's objects, so that tiny ones are bounded too
_REPAIR_COPIES: Final = 2  # of a request: its items, and the result
_SUCCESS: Final = Success()


@dataclass(frozen=True, slots=True)
class Counts:
    """Items stored (`received`) and `rejected` by signal, and requests `refused` by reason.

    `repaired` counts values, as `Batch.repaired` does.
    """

    received: Counter[str] = field(default_factory=Counter)
    rejected: Counter[str] = field(default_factory=Counter)
    refused: Counter[str] = field(default_factory=Counter)
    repaired: Counter[str] = field(default_factory=Counter)


class Receiver:
    """The protocol that both doors share; any thread may call it.

    `notify` gets a line for the user at the first refusal or repair of each kind, and the first
    time that each place in the code fails. If it `masks_keys`, it stores no long random string.
    """

    def __init__(
        self,
        append: Append,
        limits: Limits,
        notify: Callable[[str], None] | None = None,
        *,
        masks_keys: bool = False,
    ) -> None:
        self.limits, self._masks_keys = limits, masks_keys
        self.memory = MemoryBudget(limits.max_memory_bytes)
        self._append = append
        self._notify = notify
        self._counts = Counts()
        self._reported: set[Hashable] = set()
        self._lock = threading.Lock()

    @property
    def counts(self) -> Counts:
        """A copy of the counts since the start."""
        with self._lock:
            return deepcopy(self._counts)

    def reserve(self) -> Reservation:
        """Begin to account for the memory of one request."""
        return Reservation(self.memory)

    def refuse(self, reason: Reason, message: str, signal: str = "") -> RefusalError:
        """Count a refused request, and return its answer. Each `signal` is a kind of its own."""
        with self._lock:
            self._counts.refused[reason.label] += 1
        if reason not in _REPORTED_ELSEWHERE:
            line = f"refused a request, and will only count more of its kind: {message}"
            self._report_once((reason, signal), line)
        return RefusalError(reason, message)

    def report_failure(self, error: BaseException) -> str:
        """Describe a bug without the error's own text, which may quote what was sent."""
        message = f"internal error: {type(error).__name__} at {locate(error)}"
        self._report_once(message, message)
        return message

    def _report_once(self, kind: Hashable, line: str) -> None:
        """A kind must not depend on what was sent, so that their number is bounded."""
        with self._lock:
            is_new = kind not in self._reported
            self._reported.add(kind)
        if is_new and self._notify:
            self._notify(line)

    def receive(
        self,
        signal: str,
        body: bytes,
        reservation: Reservation,
        media_type: str = PROTOBUF,
        compression: str = "identity",
        *,
        repairing: Executor | None = None,
        is_masked: bool = False,
    ) -> Future[Reply]:
        """Validate a request and pass it to the store. The future never fails.

        `reservation` already covers `body`, and must be held until the future is done.
        Takes time in proportion to the unpacked body, but does not wait for the store. Protobuf
        that needs a repair, which is much slower, goes to the threads of `repairing` if given.
        A request from a probe `is_masked` already.
        """
        reply: Future[Reply] = Future()
        reply.set_running_or_notify_cancel()

        def store(batch: Batch) -> None:
            self._store(_mask(batch) if self._masks_keys and not is_masked else batch, reply)

        def repair(data: bytes) -> None:
            reservation.grow(_REPAIR_COPIES * len(data))
            batch = repair_protobuf(signal, data)
            self.limits.check_size(len(batch.data), " when repaired")
            store(batch)

        def read() -> None:
            self.limits.check_size(len(body))
            reservation.grow(_OVERHEAD_BYTES)
            data = body
            if compression != "identity" and body:
                data = unpack(body, compression, self.limits, reservation)
            if media_type != PROTOBUF:
                reservation.grow(len(data))
                if batch := self._read_json(signal, data, reply, lines=media_type == NDJSON):
                    store(batch)
            elif batch := read_protobuf(signal, data):
                store(batch)
            elif repairing:
                repairing.submit(self._attempt, partial(repair, data), reply)
            else:
                repair(data)

        self._attempt(read, reply)
        return reply

    def store(self, signal: str, data: bytes) -> Reply:
        """Store and count a valid request that the server has made itself, and wait for that."""
        reply: Future[Reply] = Future()
        self._store(read_protobuf(signal, data) or repair_protobuf(signal, data), reply)
        return reply.result()

    def _attempt(self, work: Callable[[], None], reply: Future[Reply]) -> None:
        """Turn whatever the work raises into a refusal."""
        try:
            work()
        except RefusalError as error:
            reply.set_result(self.refuse(error.reason, error.message))
        except TraceError as error:
            message = f"{error.found} ({error.place})" if error.place else error.found
            reply.set_result(self.refuse(Reason.MALFORMED, message))
        except MemoryError:
            reply.set_result(self.refuse(Reason.OVERLOADED, "the server is out of memory"))
        except Exception as error:  # noqa: BLE001 - one request must not end the server
            reply.set_result(self.refuse(Reason.INTERNAL, self.report_failure(error)))

    def _read_json(
        self, signal: str, body: bytes, reply: Future[Reply], *, lines: bool
    ) -> Batch | None:
        """Return None if there is nothing to store. The reply is then set."""
        try:
            batch = read_json(signal, body, lines=lines)
        except RefusalError as error:  # to the sender, OTLP demands that unknown keys are no error
            reply.set_result(Success(0, self.refuse(error.reason, error.message).message))
            return None
        self.limits.check_size(len(batch.data), " as protobuf")
        return batch

    def _store(self, batch: Batch, reply: Future[Reply]) -> None:
        signal, data, outline = batch.signal, batch.data, batch.outline
        count, success = outline.count, _SUCCESS
        if batch.remarks:
            success = Success(batch.rejected, "; ".join(batch.remarks.values()), signal)

        def finish(error: BaseException | None) -> None:
            if error is not None:
                reply.set_result(self.refuse(Reason.NOT_STORED, f"not stored: {error}"))
                return
            with self._lock:
                self._counts.received[signal] += count
                self._counts.rejected[signal] += success.rejected
            if batch.remarks:
                self._note_oddities(batch)
            reply.set_result(success)

        if not outline.invalid.size:
            finish(None)
            return
        try:
            stored = self._append(signal, data, outline)
        except Exception as error:  # noqa: BLE001 - whatever the cause, the sender should retry
            finish(error)
        else:
            stored.add_done_callback(lambda done: finish(done.exception()))

    def _note_oddities(self, batch: Batch) -> None:
        with self._lock:
            self._counts.repaired.update(batch.repaired)
        for kind, remark in batch.remarks.items():
            line = f"received odd {batch.signal}, and will only count more of this kind: {remark}"
            self._report_once((kind, batch.signal), line)


def _mask(batch: Batch) -> Batch:
    if (data := mask_request(batch.signal, batch.data)) == batch.data:
        return batch
    return replace(batch, data=data, outline=read_outline(batch.signal, data))

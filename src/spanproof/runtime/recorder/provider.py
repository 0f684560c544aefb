"""`Recorder`: a TracerProvider for programs that are to be judged, made for low cost.

Decides when what was recorded is written, and that nothing is lost: not at the interpreter's
exit, not on SIGTERM, not in a forked child, and not of a program that hangs. What there was no
room for (`store`) is counted, and told by a span `spanproof.spans.dropped`.
"""

from __future__ import annotations

import os
import signal
import sys
from _thread import allocate_lock  # `threading`'s may be a traced one
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from importlib.metadata import version
from pathlib import Path
from time import time_ns
from typing import Any, BinaryIO, Final

from opentelemetry.trace import TracerProvider

from spanproof.errors import UsageError
from spanproof.formats.otlp.protobuf_writer import encode
from spanproof.runtime.recorder import lifetime
from spanproof.runtime.recorder.columns import table_of
from spanproof.runtime.recorder.sinks import (
    Endpoint,
    File,
    Sink,
    as_json_lines,
    form_of,
    write_whole,
)
from spanproof.runtime.recorder.spans import Span
from spanproof.runtime.recorder.store import Store
from spanproof.runtime.recorder.tracer import Scope, Tracer
from spanproof.runtime.recorder.values import kept
from spanproof.runtime.recorder.watching import Stillness, Watcher
from spanproof.table import Table
from spanproof.vocabulary.attributes import PROCESS_PID, SDK_LANGUAGE, SERVICE_NAME
from spanproof.vocabulary.concurrency import SPANS_DROPPED, SPANS_DROPPED_COUNT


class Recorder(TracerProvider):
    """Records spans, and keeps them or writes them.

        recorder = Recorder({"service.name": "shop"}, path="shop.jsonl")
        tracer = recorder.get_tracer("shop")

    With `path` (OTLP/JSON lines or protobuf, by its ending) or `endpoint` (OTLP/HTTP) a thread
    writes every `flush_every` seconds what has ended, and once what has been open for longer;
    without either, spans stay in memory for `table` and `otlp`. At most `spans_max` spans and
    `events_max` events of them are held, and as many again while they are written; a span with
    five attributes takes half a kilobyte. Where that is full, a file is waited for, and without
    one new spans are dropped.

    `deadlock_after`: seconds after which a program is taken to hang, if a span is open and none
    starts or ends; what is open is then written once, and standard error told. `dump_on_signal`
    does so whenever that signal comes; only the main thread may ask for it. `timeout` bounds
    each wait for a file, and the time for which sending is tried again.

    Raises UsageError where arguments do not go together, OSError where `path` cannot be written.
    """

    tells_open_spans: Final = True

    def __init__(
        self,
        resource: Mapping[str, Any] | None = None,
        *,
        path: str | os.PathLike[str] | None = None,
        endpoint: str | None = None,
        headers: Mapping[str, str] | None = None,
        spans_max: int = 100_000,
        events_max: int = 1_000_000,
        flush_every: float = 1.0,
        deadlock_after: float | None = None,
        dump_on_signal: signal.Signals | None = None,
        timeout: float = 10.0,
    ) -> None:
        if path is not None and endpoint is not None:
            raise UsageError("spans go to a path or to an endpoint", "make two recorders for both")
        self._sink: Sink | None = None
        if path is not None:
            self._sink = File(path)
        elif endpoint is not None:
            self._sink = Endpoint(endpoint, headers, timeout)
        elif deadlock_after or dump_on_signal:
            raise UsageError("no file for unfinished spans", "give the recorder a path")
        self._resource = _resource(resource or {})
        self._store = Store(
            spans_max,
            events_max,
            self._make_room if self._sink else None,
            timeout if self._sink and self._sink.is_prompt else 0.0,
        )
        self._scopes: dict[tuple[Any, ...], Tracer] = {}
        self._own = self._tracer("spanproof.recorder", "", "", {})
        self._lock = allocate_lock()
        self._flush_every, self._timeout = flush_every, timeout
        self._deadlock_after, self._stillness = deadlock_after, Stillness()
        self._watcher: Watcher | None = None
        self._asked_for_room, self._failure = False, ""
        lifetime.know(self)
        if self._sink is not None:
            self._watch()
            lifetime.arrange()
        if dump_on_signal is not None and not lifetime.on_signal(dump_on_signal, self._on_signal):
            raise UsageError("only the main thread can ask for a signal", "make the recorder there")

    # -- what OpenTelemetry asks for

    def get_tracer(
        self,
        instrumenting_module_name: str,
        instrumenting_library_version: str | None = None,
        schema_url: str | None = None,
        attributes: Mapping[str, Any] | None = None,
        **_kwargs: Any,
    ) -> Tracer:
        """The tracer of that scope, the same one each time."""
        return self._tracer(
            instrumenting_module_name or "",
            instrumenting_library_version or "",
            schema_url or "",
            kept(attributes or {})[0],
        )

    def force_flush(self, timeout_millis: int = 30_000) -> bool:  # noqa: ARG002 - has its own
        """As `flush`; False where something could not be sent."""
        before = self.dropped
        self.flush()
        return self.dropped == before

    def shutdown(self) -> None:
        """Write everything, open spans too, and stop writing. Done at exit if not before."""
        watcher, self._watcher = self._watcher, None
        if watcher is None:
            return
        watcher.stop(self._timeout)
        self.dump()

    # -- what was recorded

    @property
    def dropped(self) -> int:
        """How many spans were dropped, ever: there was no room, or they could not be sent."""
        return self._store.n_dropped

    def table(self, *, open: bool = False) -> Table:  # noqa: A002 - the word for it
        """The spans held here that have ended; with `open` the others behind them, their end 0.

        What was written already is not among them; what was dropped is told by one more span.
        O(spans).
        """
        ended, still_open = self._held()
        return table_of(self._resource, [*ended, *(still_open if open else ())])

    def otlp(self) -> bytes:
        """The same spans as `table()`, as an OTLP protobuf message."""
        return encode(self.table())

    def clear(self) -> None:
        """Forget the spans that have ended."""
        with self._lock:
            self._store.take()
            self._store.dropped(forget=True)

    def flush(self) -> None:
        """Write what has ended to the path or endpoint, if there is one."""
        self._write(())

    def dump(self, to: str | os.PathLike[str] | BinaryIO | None = None) -> None:
        """Write what has ended and announce what has not, with all it says so far.

        `to`: a path, which is replaced, or an open binary file, which gets JSON lines; nothing
        is forgotten then. None: the recorder's own path or endpoint, if it has one.
        """
        if to is None:
            self._write(self._store.divided()[1])
            return
        ended, still_open = (table_of(self._resource, spans) for spans in self._held())
        if isinstance(to, str | os.PathLike):
            path = Path(to)
            path.write_bytes(form_of(path)(ended, still_open))
        else:
            write_whole(to, as_json_lines(ended, still_open))

    # -- writing

    def _write(self, still_open: Sequence[Span]) -> None:
        """Write what has ended, and announce these. What cannot be written counts as dropped."""
        if self._sink is None:
            return
        with self._lock:
            self._asked_for_room = False
            ended = self._store.take() + self._dropping(forget=True)
            n = self._sink.at_once
            for at in range(0, len(ended), n):
                if lost := self._not_sent(self._sink.write, ended[at : at + n]):
                    self._store.drop(lost)
            for at in range(0, len(still_open), n):
                self._not_sent(self._sink.announce, still_open[at : at + n])
            for span in still_open:
                span.told = True

    def _not_sent(self, send: Callable[[Table], int], spans: Sequence[Span]) -> int:
        """How many of them did not arrive; the same reason is told once."""
        try:
            return send(table_of(self._resource, spans))
        except Exception as error:  # noqa: BLE001 - the recorded program goes on
            failure = f"{self._sink}: {error}"
            if failure != self._failure:
                self._failure = failure
                _tell(f"{len(spans)} spans not written; {failure}")
            return len(spans)

    def _held(self) -> tuple[list[Span], list[Span]]:
        """(what has ended, and what was dropped; what has not ended); nothing is forgotten."""
        ended, still_open = self._store.divided()
        return ended + self._dropping(forget=False), still_open

    def _dropping(self, *, forget: bool) -> list[Span]:
        """A span that says how many there was no room for, if any."""
        n, since_ns = self._store.dropped(forget=forget)
        count = {SPANS_DROPPED_COUNT: n}
        return [self._own.span_between(since_ns, time_ns(), SPANS_DROPPED, count)] if n else []

    def _tick(self) -> None:
        """What the watcher does every now and then."""
        begun_before_ns = time_ns() - int(self._flush_every * 1e9)
        still_open = self._store.divided()[1]
        self._write([s for s in still_open if not s.told and s.start_ns < begun_before_ns])
        if self._deadlock_after and still_open:
            state = (self._store.n_taken, len(self._store.spans))
            if self._stillness.lasts(state, self._deadlock_after):
                self._dump_and_tell(f"no span started or ended for {self._deadlock_after:g} s")

    def _dump_and_tell(self, why: str) -> None:
        self.dump()
        n = len(self._store.divided()[1])
        _tell(f"{why}; {n} open, written to {self._sink}")

    def _make_room(self) -> None:
        if not self._asked_for_room and self._watcher is not None:
            self._asked_for_room = True
            self._watcher.ask(self.flush)

    # -- the process

    def _watch(self) -> None:
        every_s = self._flush_every
        if self._deadlock_after:
            every_s = min(every_s, self._deadlock_after / 4)
        self._watcher = Watcher(self._tick, every_s)

    def _on_signal(self, number: signal.Signals) -> None:
        self._dump_and_tell(f"{number.name} received")

    def begin_anew(self) -> None:
        """In a forked child: the parent's spans are the parent's to tell."""
        self._store.clear()
        self._lock = allocate_lock()
        self._asked_for_room = False
        self._resource[PROCESS_PID] = os.getpid()
        if self._watcher is not None:
            self._watch()

    def _tracer(
        self, name: str, version: str, schema_url: str, attributes: dict[str, Any]
    ) -> Tracer:
        key = (name, version, schema_url, repr(attributes))
        tracer = self._scopes.get(key)
        if tracer is None:
            scope = Scope(len(self._scopes), name, version, schema_url, attributes)
            tracer = self._scopes.setdefault(key, Tracer(self._store, scope))
        return tracer


def _resource(given: Mapping[str, Any]) -> dict[str, Any]:
    return {
        SERVICE_NAME: f"unknown_service:{Path(sys.argv[0]).name or 'python'}",
        SDK_LANGUAGE: "python",
        "telemetry.sdk.name": "spanproof",
        "telemetry.sdk.version": version("spanproof"),
        PROCESS_PID: os.getpid(),
        **kept(given)[0],
    }


def _tell(what: str) -> None:
    with suppress(AttributeError, OSError, ValueError):  # a process may have closed it
        sys.stderr.write(f"spanproof: {what}\n")
        sys.stderr.flush()

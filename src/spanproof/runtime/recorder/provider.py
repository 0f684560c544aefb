"""`Recorder`: a TracerProvider for programs that are to be judged, made for low cost.

Decides when what was recorded is written, and that nothing is lost: not at the interpreter's
exit, not on SIGTERM, not in a forked child, and not of a program that hangs. What there was no
room for (`store`) is counted, and told by a span `spanproof.spans.dropped`.
"""

from __future__ import annotations

import os
import signal
from _thread import RLock  # `threading`'s may be a traced one
from collections.abc import Callable, Mapping, Sequence
from contextlib import nullcontext
from functools import partial
from pathlib import Path
from types import FrameType
from typing import TYPE_CHECKING, Any, BinaryIO, Final

from opentelemetry.trace import TracerProvider

from spanproof.errors import UsageError
from spanproof.findings.shells import guess_shell, join_words
from spanproof.guards.writing import replacing
from spanproof.runtime.recorder import json_lines, lifetime
from spanproof.runtime.recorder.attendance import LIMIT_S, Attendance, Onlooker
from spanproof.runtime.recorder.operations import Recorded
from spanproof.runtime.recorder.outbox import Outbox
from spanproof.runtime.recorder.settings import TIMEOUT_S, resource_of, route_of, tell
from spanproof.runtime.recorder.sinks import File, Sink, form_of, write_whole
from spanproof.runtime.recorder.spans import Span
from spanproof.runtime.recorder.store import Store
from spanproof.runtime.recorder.tracer import Scope, Tracer
from spanproof.runtime.recorder.values import kept
from spanproof.runtime.recorder.watching import Stillness, Watcher
from spanproof.runtime.system import getpid, monotonic, time_ns
from spanproof.vocabulary.attributes import PROCESS_PID
from spanproof.vocabulary.concurrency import SPANS_DROPPED, SPANS_DROPPED_COUNT, TASK_RUN

if TYPE_CHECKING:  # it loads NumPy and Arrow
    from spanproof.table import Table


class Recorder(TracerProvider):
    """An OpenTelemetry tracer provider that keeps spans in memory, or writes or sends them.

        recorder = Recorder({"service.name": "shop"}, path="shop.jsonl")
        tracer = recorder.get_tracer("shop")

    Without `path`, `endpoint` or `send`, spans stay in memory, and `table` and `otlp` return them.

    - `resource`: the attributes of the resource.
    - `path`: a file to write, as OTLP/JSON lines or protobuf depending on its extension. A recorder
      with a `path` never sends spans.
    - `endpoint`: the URL of an OTLP/HTTP receiver.
    - `send`: send to the receiver that the `OTEL_…` variables name. If they name none, spans stay
      in memory.
    - `flush_every`: the interval in seconds at which a background thread writes finished spans. A
      span that has been open for longer than this is also written once as unfinished.
    - `spans_max`, `events_max`: the size of the buffer. As many again are held during a write, and
      a span with five attributes takes half a kilobyte. When the buffer is full, the program waits
      for the file to be written. If there is no file, new spans are dropped.
    - `deadlock_after`: assume that the program hangs if a span is open and no span starts or ends
      for this many seconds. The open spans are then written once, and a message is printed to
      standard error.
    - `dump_on_signal`: write the open spans whenever this signal arrives. Only the main thread may
      use this argument.
    - `timeout`: the limit in seconds on each wait for the file, and on retries of a request. The
      default is 10.
    - `compression`: "gzip" (the default) or "none".
    - `certificate`, `client_certificate`, `client_key`: PEM files for TLS.
    - `environment`: the variables to read instead of `os.environ`.

    The `OTEL_…` variables set the service name and the resource. For a recorder that sends, they
    also provide the headers, timeout, protocol, compression and PEM files, unless arguments do.

    Raises UsageError for incompatible arguments, and OSError if `path` cannot be written.
    """

    tells_open_spans: Final = True

    def __init__(
        self,
        resource: Mapping[str, Any] | None = None,
        *,
        path: str | os.PathLike[str] | None = None,
        endpoint: str | None = None,
        send: bool = False,
        headers: Mapping[str, str] | None = None,
        spans_max: int = 100_000,
        events_max: int = 1_000_000,
        flush_every: float = 1.0,
        deadlock_after: float | None = None,
        dump_on_signal: signal.Signals | None = None,
        timeout: float | None = None,
        compression: str | None = None,
        environment: Mapping[str, str] | None = None,
        certificate: str | os.PathLike[str] | None = None,
        client_certificate: str | os.PathLike[str] | None = None,
        client_key: str | os.PathLike[str] | None = None,
    ) -> None:
        send = send or endpoint is not None
        if path is not None and send:
            raise UsageError("spans go to a path or to an endpoint", "make two recorders for both")
        environment = os.environ if environment is None else environment
        route = partial(
            route_of,
            environment=environment,
            endpoint=endpoint,
            headers=headers,
            compression=compression,
            timeout_s=timeout,
            certificates={
                "certificate": certificate,
                "client_certificate": client_certificate,
                "client_key": client_key,
            },
        )
        timeout = TIMEOUT_S if timeout is None else timeout
        self._sink: Sink | None = None
        if path is not None:
            self._sink = path if isinstance(path, File) else File(path)
        elif send and (traces := route("traces")):
            from spanproof.runtime.recorder.endpoint import Endpoint

            self._sink, timeout = Endpoint(traces, route("logs")), traces.timeout_s
        elif deadlock_after or dump_on_signal:
            raise UsageError("no file for unfinished spans", "give the recorder a path")
        self._resource = resource_of(resource or {}, environment)
        self._outbox = Outbox(self._sink, self._resource, timeout) if self._sink else None
        self._store = self._make_store(spans_max, events_max, timeout)
        self._store.resource = self._resource
        self._scopes: dict[tuple[Any, ...], Tracer] = {}
        self._own = self._tracer("spanproof.recorder", "", "", {})
        self._lock, self._taking = RLock(), RLock()  # a signal handler may save before it exits
        self._flush_every, self._timeout = flush_every, timeout
        self._deadlock_after, self._stillness = deadlock_after, Stillness()
        self._watcher: Watcher | None = None
        self._attendance: Attendance | None = None
        self._asked_for_room, self._written_s = False, monotonic()
        lifetime.know(self)
        if self._sink is not None:
            self._watch()
            lifetime.arrange(self)
        self._give_back = dump_on_signal and self._take_signal(dump_on_signal)

    # -- what OpenTelemetry asks for

    def get_tracer(
        self,
        instrumenting_module_name: str,
        instrumenting_library_version: str | None = None,
        schema_url: str | None = None,
        attributes: Mapping[str, Any] | None = None,
        **_kwargs: Any,
    ) -> Tracer:
        """Return the tracer for this scope. Equal arguments return the same tracer."""
        return self._tracer(
            instrumenting_module_name or "",
            instrumenting_library_version or "",
            schema_url or "",
            kept(attributes or {})[0],
        )

    def force_flush(self, timeout_millis: int = 30_000) -> bool:  # noqa: ARG002 - has its own
        """Call `flush`, and return False if spans were dropped during the call."""
        before = self.dropped
        self.flush()
        return self.dropped == before

    def shutdown(self) -> None:
        """Write all spans, including open ones, and stop writing. This also runs at exit."""
        watcher, self._watcher = self._watcher, None
        if watcher is None:
            return
        self.attend(None)
        watcher.stop(self._timeout)
        self.dump()
        if self._sink is not None:
            self._sink.close()
        lifetime.release(self)
        if self._give_back:
            self._give_back()

    # -- what was recorded

    @property
    def dropped(self) -> int:
        """The total number of dropped spans.

        A span is dropped if the buffer is full, or if it cannot be written or sent.
        """
        return self._store.n_dropped

    def table(self, *, open: bool = False) -> Table:  # noqa: A002 - the word for it
        """Return the finished spans that are in memory, as a table.

        With `open`, the unfinished spans follow them, with an end time of 0. Spans already written
        to `path` or `endpoint` are not included. If spans were dropped, one additional span reports
        this. O(spans).
        """
        from spanproof.runtime.recorder.columns import table_of

        ended, still_open = self._held()
        return table_of(self._resource, [*ended, *(still_open if open else ())])

    def read_back(self) -> Table | bytes:
        """Internal: all its spans, with the open ones. Raises UsageError if they were sent away."""
        if self._sink is None:
            return self.table(open=True)
        with self._lock:
            self.dump()
            written = self._sink.read_back() if isinstance(self._sink, File) else None
        if written is None or self._store.untold.n:
            raise UsageError(
                f"the recorder's spans cannot be read back from {self._sink}",
                "give the traces themselves, or use a recorder that keeps its spans in memory",
            )
        return written or self.table()

    def otlp(self) -> bytes:
        """Return the same spans as `table()`, encoded as an OTLP protobuf message."""
        from spanproof.formats.otlp.protobuf_writer import encode

        return encode(self.table())

    def clear(self) -> None:
        """Discard the finished spans."""
        with self._taking:
            self._store.forget()

    def flush(self) -> None:
        """Write the finished spans to the path or endpoint, if there is one."""
        self._write(())

    def dump(self, to: str | os.PathLike[str] | BinaryIO | None = None) -> None:
        """Write the finished spans, and the open spans with their current attributes and events.

        `to` is a path, whose file is replaced, or an open binary file, which receives JSON lines.
        In both cases the recorder keeps its spans. With None, the spans go to the recorder's own
        path or endpoint, if it has one.
        """
        if to is None:
            self._write(self._store.still_open())
            return
        to = Path(to) if isinstance(to, str | os.PathLike) else to
        form = form_of(to) if isinstance(to, Path) else json_lines
        ended, still_open = self._held()
        data = form.encode_ended(self._resource, ended) if ended else b""
        data += form.encode_open(self._resource, still_open) if still_open else b""
        with replacing(to) if isinstance(to, Path) else nullcontext(to) as file:
            write_whole(file, data)

    # -- writing

    def _write(self, still_open: Sequence[Span]) -> None:
        """Write what has ended, and announce these. What cannot be written counts as dropped."""
        if (outbox := self._outbox) is None:
            return
        with self._lock:
            self._asked_for_room = False
            with self._taking:
                ended = self._store.take()
            loss = outbox.write(ended)
            self._store.drop(loss.n_spans)
            untold = self._store.untold
            if (n := untold.n) and not loss.given_up:
                arrived = not outbox.write([self._dropping(n, untold.since_ns)]).n_spans
                untold.add(-n if arrived else 0)
            outbox.announce(still_open)
            for span in still_open:
                span.told = True

    def _held(self) -> tuple[list[Recorded], list[Span]]:
        """(what has ended, and what was dropped; what has not ended); nothing is forgotten."""
        ended, still_open = self._store.held()
        if (untold := self._store.untold).n:
            ended.append(self._dropping(untold.n, untold.since_ns))
        return ended, still_open

    def _dropping(self, n: int, since_ns: int) -> Span:
        """A span that says how many were dropped."""
        return self._own.span_between(since_ns, time_ns(), SPANS_DROPPED, {SPANS_DROPPED_COUNT: n})

    def _tick(self) -> None:
        """What the watcher does every now and then."""
        attendance = self._attendance
        begun, news = attendance.look() if attendance else (False, False)
        due = self._deadlock_after or monotonic() - self._written_s >= self._flush_every
        if attendance and not (begun or due):
            return
        self._written_s = monotonic()
        before_ns = time_ns() - (0 if begun else int(self._flush_every * 1e9))
        still_open = self._store.still_open()
        # A task's span is the parent of its operations, which a kill would leave as orphans.
        lasting = (s for s in still_open if s.start_ns < before_ns or s.name == TASK_RUN)
        self._write([span for span in lasting if not span.told])
        if self._deadlock_after and still_open:
            state = (self._store.n_taken, len(self._store.spans))
            if news if attendance else self._stillness.lasts(state, self._deadlock_after):
                self._dump_and_tell(f"no progress for {self._deadlock_after:g} s")

    def _dump_and_tell(self, why: str) -> None:
        self.dump()
        n = len(self._store.still_open())
        message = f"{why}; wrote {n} open span{'s' * (n != 1)} to {self._sink}"
        if isinstance(self._sink, File):
            command = join_words(["spanproof", "check", str(self._sink)], guess_shell())
            message += f"\n  help: run {command}"
        tell(message)

    def _make_store(self, spans_max: int, events_max: int, timeout_s: float) -> Store:
        if self._sink is None:
            return Store(spans_max, events_max)
        wait_s = timeout_s if self._sink.is_prompt else 0.0
        return Store(spans_max, events_max, self._make_room, wait_s)

    def _make_room(self) -> None:
        if not self._asked_for_room and self._watcher is not None:
            self._asked_for_room = True
            self._watcher.ask(partial(self._write, ()))

    # -- a program that stands still

    def attend(self, onlooker: Callable[[Tracer, float], Onlooker] | None) -> None:
        """Internal: who looks at threads and tasks, made of a tracer and a limit; None: nobody.

        Only where spans go to a file, or `deadlock_after` was given.
        """
        self._store.traces_process = onlooker is not None
        before, self._attendance = self._attendance, None
        if before is not None:
            before.close()
        watcher = self._watcher
        if onlooker and watcher and (self._deadlock_after or isinstance(self._sink, File)):
            make = partial(onlooker, self._own, self._deadlock_after or LIMIT_S)
            self._attendance = Attendance(make, self._store.started)
            watcher.every_s = self._every_s
            watcher.ask(self._tick)

    def interrupted(self, number: int, frame: FrameType | None) -> None:
        """Internal: for a signal handler. If the program stands still, it is taken to hang."""
        if self._attendance is not None and self._watcher is not None:
            self._attendance.look(signal.Signals(number).name, frame)
            self._watcher.ask(self.dump)

    # -- the process

    @property
    def _every_s(self) -> float:
        limit_s = self._deadlock_after or (LIMIT_S if self._attendance else None)
        return min(self._flush_every, limit_s / 4) if limit_s else self._flush_every

    def _watch(self) -> None:
        self._watcher = Watcher(self._tick, self._every_s)

    def _take_signal(self, number: signal.Signals) -> Callable[[], None]:
        """Returns what gives the signal back."""
        if (give_back := lifetime.on_signal(number, self._on_signal)) is None:
            raise UsageError("only the main thread can ask for a signal", "make the recorder there")
        return give_back

    def _on_signal(self, number: signal.Signals) -> None:
        self._dump_and_tell(f"{number.name} received")

    def begin_anew(self) -> None:
        """Reset the recorder in a forked child, discarding the spans that belong to the parent."""
        self._store.clear()
        self._lock, self._taking = RLock(), RLock()
        self._asked_for_room = False
        if "process.parent_pid" in self._resource:
            self._resource["process.parent_pid"] = self._resource[PROCESS_PID]
        self._resource[PROCESS_PID] = getpid()
        if self._attendance is not None:
            self._attendance.begin_anew()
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

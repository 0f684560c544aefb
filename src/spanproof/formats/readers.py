"""From a file to its tables: unpack, recognise, and ask the format's row of `READERS`.

Every format is translated into OTLP protobuf, and one decoder makes the columns; Parquet and
ClickHouse's exports are columns already; STD and logs of consensus have no spans.
Text that cannot be read as it stands is sifted for traces (`printed/`), and read piece by piece.
A reader is loaded when a file needs it. Spans are not normalised here.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import partial
from importlib import import_module
from io import BytesIO
from typing import TYPE_CHECKING, Any, Final, NamedTuple, Self

import numpy as np

from spanproof.arrays import Int64
from spanproof.errors import LimitError, NotATraceError, TraceError
from spanproof.formats.how import AS_USUAL, How
from spanproof.formats.otlp import frames
from spanproof.formats.otlp.columns import Columns
from spanproof.formats.otlp.protobuf_reader import collect
from spanproof.formats.otlp.signals import apart
from spanproof.formats.otlp.wire import Wire
from spanproof.formats.recognition import (
    LOG,
    SERVER_LOGS,
    STD,
    UTF8_BOM,
    may_be_text,
    recognise,
    server_log,
)
from spanproof.formats.source import (
    MAX_BYTES,
    Source,
    is_long_file,
    is_stored,
    locate,
    open_source,
    source_of,
)
from spanproof.table import Table
from spanproof.table.batches import Batches
from spanproof.table.identity import raw_ids
from spanproof.table.logs import Logs
from spanproof.table.metrics import Metrics
from spanproof.table.mixed import Mixed

if TYPE_CHECKING:
    from spanproof.execution import Execution
    from spanproof.formats.journals.lines import Lines
    from spanproof.journal import Journal

_TABLES: Final[dict[str, Any]] = {"traces": Table, "metrics": Metrics, "logs": Logs}
_ANSWERED: Final = ("jaeger", "langfuse", "grafana")  # and Tempo's OTLP
STORE: Final = "store"
SEGMENT: Final = "store-segment"


class Unsettled(NamedTuple):
    """What a store, a backend or a selection may lack. The arrays have low halves of trace ids.

    - `has_past`: whether earlier traces were evicted or not selected.
    - `cut`: traces that arrived so soon after the evicted ones that a part may have been evicted.
    - `arriving`: traces that a running server has just received spans of.
    - `recent`: traces whose root it still waits for, unless that has come.
    - `has_future`: whether later traces were not selected.
    """

    has_past: bool = False
    cut: Int64 = np.zeros(0, np.int64)
    arriving: Int64 = np.zeros(0, np.int64)
    recent: Int64 = np.zeros(0, np.int64)
    has_future: bool = False

    @property
    def is_open(self) -> bool:
        return self.has_past or self.has_future or bool(self.arriving.size)

    def widen(self, *, has_past: bool, has_future: bool) -> Unsettled:
        return self._replace(
            has_past=self.has_past or has_past, has_future=self.has_future or has_future
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class Reading:
    """A file's table, and what is to be said about the file."""

    path: str
    format: str
    compression: str
    stored_bytes: int
    table: Table  # its traces
    metrics: Metrics = field(default_factory=Metrics.empty)
    logs: Logs = field(default_factory=Logs.empty)
    notes: Counter[str] = field(default_factory=Counter)
    signals: Counter[str] = field(default_factory=Counter)  # how much it holds that is no trace
    left_out: tuple[TraceError, ...] = ()
    execution: Execution | None = None  # of threads, where the file holds no spans but that
    journals: tuple[Journal, ...] = ()  # of a consensus protocol, likewise: one a cluster
    lines: Lines | None = None  # for a monitor
    remarks: tuple[str, ...] = ()  # on the settings that it was read with
    unsettled: Unsettled | None = None
    backend: str = ""  # the kind that it was fetched from

    @classmethod
    def of(cls, held: Mixed) -> Self:
        """Tables that the caller has in memory, described as if they were a file."""
        return cls(
            path="table",
            format="arrow",
            compression="",
            stored_bytes=sum(table.nbytes for table in held.tables),
            table=held.traces,
            metrics=held.metrics,
            logs=held.logs,
            signals=count_signals(held),
        )

    @property
    def mixed(self) -> Mixed:
        """Traces, metrics and logs, their requests counted together."""
        return Mixed(traces=self.table, metrics=self.metrics, logs=self.logs)

    @property
    def has_events(self) -> bool:
        """Whether it holds events of threads or nodes, or lines, that are not spans."""
        return self.execution is not None or bool(self.journals or self.lines)

    def without_events(self) -> Self:
        return replace(self, execution=None, journals=(), lines=None)

    def describe_skipped(self) -> list[str]:
        """What was skipped or guessed without an error, a sentence each."""
        from spanproof.findings.skipped import describe_skipped

        if "not_a_trace" in self.notes:
            return ["skipped: not a trace"]
        return list(describe_skipped(self.notes, self.signals))

    def in_spans(self) -> Self:
        """The same, with events of threads or nodes as spans: for whoever knows nothing else."""
        if self.journals:
            from spanproof.journal import spans

            return replace(
                self, table=Table.concat(map(spans.spans_of, self.journals)), journals=()
            )
        if self.execution is None:
            return self
        from spanproof.formats.std.spans import spans_of

        return replace(self, table=spans_of(self.execution), execution=None)


def read_file(path: str, how: How = AS_USUAL, trace: str = "") -> Reading:
    """One file ("-" is standard input) as a table; with `log_regex`, a log with vector clocks.

    Raises TraceError with file and place where it cannot be read whole; with `keep_going`
    the readable rest, and `left_out` says what is missing. Time linear in the input, memory
    at most about 3 times the unpacked input.

    A server's directory counts as a file, with its copies. Given `trace`, a whole trace id, only
    its requests that may have that trace are read.
    """
    if is_stored(path := locate(path)):
        from spanproof.formats.store.input import read_stored

        return read_stored(path, how, trace)
    try:
        if (reading := _read_long_stream(path, how)) is not None:
            return reading
        source = open_source(path, max_bytes=how.max_bytes, keep_going=how.keep_going)
        return read_source(source, "", how)
    except TraceError as error:
        raise error.within(str(locate(path))) from None


def _read_long_stream(path: str, how: How) -> Reading | None:
    """A large file of delimited protobuf, which need not be in memory.

    None for any other, and for malformed messages: only the whole file has their places.
    """
    if _find_asked_format(how) or not is_long_file(path, how.max_bytes):
        return None
    from spanproof.formats.otlp.streams import read_stream

    if (stream := read_stream(path, how)) is None:
        return None
    try:
        reading = read_wires(stream.source, stream.framing, stream.wires, how, stream.traces)
    except TraceError:
        return None
    return None if len(reading.left_out) > len(stream.source.left_out) else reading


def read_bytes(path: str, content: bytes, how: How = AS_USUAL, name: str = "") -> Reading:
    """As `read_file`, of a file that is in memory; `name` is its format's, if that is known."""
    try:
        source = source_of(path, content, max_bytes=how.max_bytes, keep_going=how.keep_going)
        return read_source(source, name, how)
    except TraceError as error:
        raise error.within(path) from None


def read_source(source: Source, name: str, how: How) -> Reading:
    """As it stands; else the traces within it; else, with `keep_going`, what can be read."""
    _remove_hole(source, how)
    if name := name or _find_asked_format(how):
        return _read_as(source, name, how)
    spare = replace(source) if how.keep_going else source  # a reader lets go of the bytes
    try:
        name = recognise(source.data)
        if not _is_json(name):
            return _read_as(source, name, how)
        return _read_answers(source, name, replace(how, keep_going=False))
    except TraceError as error:
        if isinstance(error, LimitError) and not how.keep_going:
            raise
        refusal = error
    is_text = may_be_text(spare.data) and (name in {"", frames.SINGLE} or _is_json(name))
    if is_text and (sifted := _sifted(spare, name, how)):
        return sifted
    if is_text and (log := server_log(spare.data.tobytes())):  # its first lines were others
        return _read_as(spare, log, how)
    if how.keep_going and _is_json(name):
        return _read_answers(spare, name, how)
    raise refusal


def _find_asked_format(how: How) -> str:
    """The format that an option implies, or ""."""
    asked = {"lines": how.monitor, "consensus-log": how.log_map, LOG: how.log_regex}
    return next((name for name, by in asked.items() if by is not None), "")


def _remove_hole(source: Source, how: How) -> None:
    """Text behind NUL bytes: its file was truncated under a writer, as by `copytruncate`."""
    if source.data[:4].any() or not (
        n := int(np.argmax(source.data != 0) if source.data.size else 0)
    ):
        return
    if may_be_text(source.data[n:]):
        hint = "it was truncated while it was written; --keep-going checks the rest"
        error = TraceError(f"{n:,} NUL bytes replace the beginning of the file", "byte 0", hint)
        if not how.keep_going:
            raise error
        source.left_out.append(error)
        source.data = source.data[n:]


def _read_answers(source: Source, name: str, how: How) -> Reading:
    """JSON, and what it says that it lacks if it is a backend's answer."""
    if name.startswith("otlp-json"):
        return _otlp_json(source, name, how, may_be_answers=True)
    if not name.startswith(_ANSWERED):
        return _read_as(source, name, how)
    add_gaps = _find_gaps(source)
    return add_gaps(_read_as(source, name, how))


def _find_gaps(source: Source) -> Callable[[Reading], Reading]:
    """A function that adds the gaps to the source's reading, since reading frees the text."""
    from spanproof.formats.incomplete import find_gaps

    notes = Counter[str]()
    gaps = [gap.within(source.path) for gap in find_gaps(source.data, notes)]
    return lambda read: replace(read, notes=read.notes + notes, left_out=(*read.left_out, *gaps))


def read_document(source: Source, how: How) -> Reading:
    """OTLP/JSON as it stands, without looking for traces within other text."""
    return _read_answers(source, "otlp-json", how)


def _is_json(name: str) -> bool:
    return name.startswith(
        ("otlp-json", "jaeger", "zipkin", "langfuse", "grafana", "clickhouse-json")
    )


def _sifted(source: Source, tried: str, how: How) -> Reading | None:
    """The traces within a text; None where that tells nothing new to the reader that was tried."""
    from spanproof.formats.printed.sifting import sift
    from spanproof.formats.unread import named

    sifted = sift(source.data.tobytes())
    if not sifted.pieces and (other := named(source.data)):
        raise other
    if not sifted.is_news(tried):
        return None
    if not sifted.pieces:  # prose may quote a part of a trace
        raise NotATraceError(sifted.broken[0].found, sifted.broken[0].place)
    if sifted.broken and not how.keep_going:
        raise sifted.broken[0]
    parts, left_out = [], sifted.broken + sifted.gaps()
    for text in sifted.texts():
        part = replace(
            source, data=np.frombuffer(text.json, np.uint8), notes=Counter(), left_out=[]
        )
        try:
            parts.append(_read_as(part, text.format, how))
        except TraceError as error:
            raise text.placed(error) from None
        left_out += (text.placed(e) if e.place else e for e in parts[-1].left_out)
    name = "+".join(part.format for part in parts)
    whole = _reading(source, name, {}, Mixed.concat(part.mixed for part in parts))
    return replace(
        whole,
        notes=sum((part.notes for part in parts), whole.notes + sifted.notes),
        left_out=(*whole.left_out, *(error.within(source.path) for error in left_out)),
    )


def _read_as(source: Source, name: str, how: How) -> Reading:
    read = next(read for family, read in READERS.items() if name.startswith(family))
    return read(source, name, how)


def _otlp_protobuf(source: Source, name: str, how: How) -> Reading:
    from spanproof.formats.otlp.tempo import without_envelope

    wire = frames.cut(source.data, name, max_bytes=how.max_bytes, keep_going=how.keep_going)
    wires = apart(without_envelope(wire) if name == frames.SINGLE else wire)
    return read_wires(source, name, wires, how)


def _remove_bom(source: Source) -> None:
    if source.data[:3].tobytes() == UTF8_BOM:
        source.notes["byte_order_mark"] = 1
        source.data = source.data[3:]


def _otlp_json(source: Source, name: str, how: How, *, may_be_answers: bool = False) -> Reading:
    from spanproof.formats.otlp.json_reader import is_lines, to_wire

    _remove_bom(source)
    lines = is_lines(source.data)
    wires = {"traces": to_wire(source.data, lines=lines, keep_going=how.keep_going)}
    known = {error.args for error in wires["traces"].left_out}
    for signal in ("metrics", "logs"):
        if wires["traces"].signals[f"resource_{signal}"]:
            wire = to_wire(source.data, signal, lines=lines, keep_going=how.keep_going)
            # Broken lines are found each time, and the names of others' keys counted.
            wire.left_out = [error for error in wire.left_out if error.args not in known]
            known |= {error.args for error in wire.left_out}
            del wire.notes["invalid_text"]  # likewise
            wires[signal] = wire
    name = name if name != "otlp-json" else "otlp-jsonl" if lines else name
    is_tempo = may_be_answers and wires["traces"].notes["tempo_envelope"]
    add_gaps = _find_gaps(source) if is_tempo else None
    read = read_wires(source, name, wires, how)
    read = add_gaps(read) if add_gaps else read
    parents = raw_ids(read.table, "spans", "parent_span_id")
    if not (zeros := {row: text for row, text in parents.items() if set(text) == set(b"0")}):
        return read
    from spanproof.formats.otlp.zero_parents import without_zero_parents

    table, n = without_zero_parents(read.table, zeros)
    return replace(read, table=table, notes=read.notes + Counter(zero_parent=n))


def _jaeger(source: Source, name: str, how: How) -> Reading:
    from spanproof.formats.foreign import in_microseconds
    from spanproof.formats.jaeger.reader import FORMAT, to_wire

    read = read_wires(
        source, name, {"traces": to_wire(source.data, keep_going=how.keep_going)}, how
    )
    return replace(read, table=in_microseconds(read.table)) if name == FORMAT else read


def _zipkin(source: Source, name: str, how: How) -> Reading:
    from spanproof.formats.foreign import in_microseconds
    from spanproof.formats.zipkin.reader import marked, to_wire

    read = read_wires(
        source, name, {"traces": to_wire(source.data, keep_going=how.keep_going)}, how
    )
    return replace(read, table=in_microseconds(marked(read.table)))


def _console(source: Source, name: str, how: How) -> Reading:
    from spanproof.formats.consoles.reader import to_wire

    wire = to_wire(source.data, name, keep_going=how.keep_going)
    return read_wires(source, name, {"traces": wire}, how)


def _translated(source: Source, name: str, how: How) -> Reading:
    """By `to_wire` of the folder that has the format's name."""
    reader = import_module(f"spanproof.formats.{name.removesuffix('-json')}.reader")
    wire = reader.to_wire(source.data, keep_going=how.keep_going)
    return read_wires(source, name, {"traces": wire}, how)


def _clickhouse(source: Source, name: str, how: How) -> Reading:
    from spanproof.formats.clickhouse import blocks, layout
    from spanproof.formats.clickhouse.reader import table_of

    _remove_bom(source)
    log = blocks.Log(how.keep_going)
    if name == layout.PARQUET:
        rows = blocks.of_parquet(BytesIO(source.data.tobytes()), log, how.max_bytes or MAX_BYTES)
    else:
        rows = (blocks.of_csv if name == layout.CSV else blocks.of_json)(source.data, log)
    read = _reading(source, name, {}, Mixed(traces=table_of(rows)))
    left_out = [e.within(source.path) for e in log.left_out + log.answers.gaps(log.notes)]
    return replace(read, notes=read.notes + log.notes, left_out=(*read.left_out, *left_out))


def _sdk(source: Source, name: str, how: How) -> Reading:
    return read_wires(source, name, {"traces": Wire.of([source.data.tobytes()])}, how)


def _clock_log(source: Source, name: str, how: How) -> Reading:
    from spanproof.formats.clock_logs.reader import to_wire

    wire = to_wire(source.data, how.log_regex, keep_going=how.keep_going, max_bytes=how.max_bytes)
    return read_wires(source, name, {"traces": wire}, how)


def _parquet(source: Source, name: str, how: How) -> Reading:
    from spanproof.formats.clickhouse import layout
    from spanproof.formats.log import Log
    from spanproof.formats.parquet.file import read_mixed
    from spanproof.formats.parquet.others import column_names

    if layout.looks_like(column_names(file := BytesIO(source.data.tobytes()))):
        return _clickhouse(source, layout.PARQUET, how)
    log = Log(how.keep_going, source.notes, source.left_out)
    held = read_mixed(file, max_bytes=how.max_bytes or MAX_BYTES, log=log)
    return _reading(source, name, {}, held)


def _std(source: Source, name: str, _how: How) -> Reading:
    from spanproof.formats.std.reader import execution_of

    execution = execution_of(source.data)
    reading = _reading(source, name, {}, Mixed())
    return replace(reading, execution=execution, signals=Counter(events=len(execution)))


def _journal(source: Source, name: str, how: How) -> Reading:
    from spanproof.formats.journals import ccf, etcd, mapped, paxos, servers
    from spanproof.formats.journals.lines import Lines

    lines = Lines(source, keep_going=how.keep_going)
    if how.log_map:
        journals = [mapped.of_text(lines, source.path, how.log_map)]
    elif name in SERVER_LOGS:
        journals = servers.journals_of(lines, source.path, name)
    else:
        reader = {"raft-etcd": etcd, "raft-ccf": ccf, "paxos-messages": paxos}.get(name)
        journals = [reader.journal_of(lines) if reader else mapped.of_events(lines)]
    signals = Counter(consensus_events=sum(journal.n_records for journal in journals))
    return replace(_reading(source, name, {}, Mixed()), journals=tuple(journals), signals=signals)


def _lines(source: Source, name: str, how: How) -> Reading:
    from spanproof.formats.journals.lines import Lines

    lines = Lines(source, keep_going=how.keep_going)
    signals = Counter(lines=len(lines.text.splitlines()))
    return replace(_reading(source, name, {}, Mixed()), lines=lines, signals=signals)


READERS: Final[dict[str, Callable[[Source, str, How], Reading]]] = {
    "otlp-protobuf": _otlp_protobuf,
    "otlp-json": _otlp_json,
    "jaeger": _jaeger,
    "zipkin": _zipkin,
    "collector-debug": _otlp_json,
    **dict.fromkeys(
        ("python-console", "python-spans", "javascript-console", "go-console"), _console
    ),
    "dotnet-console": _otlp_json,
    **dict.fromkeys(("skywalking", "langfuse", "grafana"), _translated),
    "clickhouse": _clickhouse,
    "python-sdk": _sdk,
    LOG: _clock_log,
    "parquet": _parquet,
    STD: _std,
    **dict.fromkeys(("raft", "paxos", "consensus"), _journal),
    "lines": _lines,
}
"""By how the name begins that `recognise` gives, or `printed/`."""


def read_wires(
    source: Source, name: str, wires: dict[str, Wire], how: How, traces: Columns | None = None
) -> Reading:
    """The tables of the messages; behind the traces, the spans that log records announce.

    `traces` are those of their wire, if they are decoded already.
    """
    source.data = np.zeros(0, np.uint8)  # the text is no longer needed
    announced = Table.empty()
    if "logs" in wires:
        from spanproof.formats.otlp.start_records import open_spans, without_announcements

        announced = open_spans(wires["logs"], keep_going=how.keep_going)
    read = partial(collect, keep_going=how.keep_going, bounded=how.max_bytes is None)
    columns = {
        signal: traces if traces and signal == "traces" else read(wire, signal)
        for signal, wire in wires.items()
    }
    for wire in wires.values():
        wire.data = np.zeros(0, np.uint8)
    found: dict[str, Any] = {}
    for signal, wire in wires.items():
        table: Batches = _TABLES[signal](**columns.pop(signal).batches())
        found[signal] = table if wire.numbers is None else table.numbered(wire.numbers)
    if len(announced):
        found["logs"] = without_announcements(found["logs"])
        found["traces"] = Table.concat([found["traces"], announced])
    return _reading(source, name, wires, Mixed(**found))


def _reading(source: Source, name: str, wires: dict[str, Wire], held: Mixed) -> Reading:
    left_out = [error for wire in wires.values() for error in wire.left_out]
    return Reading(
        path=source.path,
        format=name,
        compression=source.compression,
        stored_bytes=source.stored_bytes,
        table=held.traces,
        metrics=held.metrics,
        logs=held.logs,
        notes=sum((wire.notes for wire in wires.values()), source.notes + Counter()),
        signals=count_signals(held),
        left_out=tuple(e.within(source.path) for e in (*source.left_out, *left_out)),
    )


def count_signals(held: Mixed) -> Counter[str]:
    """How much there is beside traces."""
    return +Counter(
        metrics=len(held.metrics), data_points=held.metrics.n_points, log_records=len(held.logs)
    )

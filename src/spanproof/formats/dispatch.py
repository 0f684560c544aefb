"""From the name of a format to its reader, which is loaded when a file needs it.

Every format is translated into OTLP protobuf, and one decoder makes the columns; Parquet and
ClickHouse's exports are columns already; STD and logs of consensus have no spans.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from importlib import import_module
from io import BytesIO
from typing import Final

from spanproof.formats.how import How
from spanproof.formats.otlp import frames
from spanproof.formats.otlp.signals import apart
from spanproof.formats.otlp.wire import Wire
from spanproof.formats.reading import Reading, make_reading, read_wires
from spanproof.formats.recognition import LOG, SERVER_LOGS, STD
from spanproof.formats.source import MAX_BYTES, Source
from spanproof.table.identity import raw_ids
from spanproof.table.mixed import Mixed


def read_as(source: Source, name: str, how: How) -> Reading:
    read = next(read for family, read in READERS.items() if name.startswith(family))
    return read(source, name, how)


def _otlp_protobuf(source: Source, name: str, how: How) -> Reading:
    from spanproof.formats.otlp.tempo import without_envelope

    wire = frames.cut(source.data, name, max_bytes=how.max_bytes, keep_going=how.keep_going)
    wires = apart(without_envelope(wire) if name == frames.SINGLE else wire)
    return read_wires(source, name, wires, how)


def read_otlp_json(source: Source, name: str, how: How, *, may_be_answers: bool = False) -> Reading:
    from spanproof.formats.otlp.json_reader import is_lines, to_wire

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
    add_gaps = prepare_gaps(source) if is_tempo else None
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

    log = blocks.Log(how.keep_going)
    if name == layout.PARQUET:
        rows = blocks.of_parquet(BytesIO(source.data.tobytes()), log, how.max_bytes or MAX_BYTES)
    else:
        rows = (blocks.of_csv if name == layout.CSV else blocks.of_json)(source.data, log)
    read = make_reading(source, name, {}, Mixed(traces=table_of(rows)))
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
    return make_reading(source, name, {}, held)


def _std(source: Source, name: str, _how: How) -> Reading:
    from spanproof.formats.std.reader import execution_of

    execution = execution_of(source.data)
    reading = make_reading(source, name, {}, Mixed())
    return replace(reading, execution=execution, signals=Counter(events=len(execution)))


def _journal(source: Source, name: str, how: How) -> Reading:
    from spanproof.formats.journals import ccf, etcd, mapped, paxos, server_events, servers
    from spanproof.formats.journals.lines import Lines

    lines = Lines(source, keep_going=how.keep_going)
    log = None
    if how.log_map:
        journals = [mapped.of_text(lines, source.path, how.log_map)]
    elif name in SERVER_LOGS:
        log = servers.read_log(lines, source.path, name)
        journals = [journal for _path, journal in server_events.journals_of([log])]
    else:
        reader = {"raft-etcd": etcd, "raft-ccf": ccf, "paxos-messages": paxos}.get(name)
        journals = [reader.journal_of(lines) if reader else mapped.of_events(lines)]
    signals = Counter(consensus_events=sum(journal.n_records for journal in journals))
    reading = make_reading(source, name, {}, Mixed())
    return replace(reading, journals=tuple(journals), server_log=log, signals=signals)


def _lines(source: Source, name: str, how: How) -> Reading:
    from spanproof.formats.journals.lines import Lines

    lines = Lines(source, keep_going=how.keep_going)
    signals = Counter(lines=len(lines.text.splitlines()))
    return replace(make_reading(source, name, {}, Mixed()), lines=lines, signals=signals)


READERS: Final[dict[str, Callable[[Source, str, How], Reading]]] = {
    "otlp-protobuf": _otlp_protobuf,
    "otlp-json": read_otlp_json,
    "jaeger": _jaeger,
    "zipkin": _zipkin,
    "collector-debug": read_otlp_json,
    **dict.fromkeys(
        ("python-console", "python-spans", "javascript-console", "go-console"), _console
    ),
    "dotnet-console": read_otlp_json,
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


def prepare_gaps(source: Source) -> Callable[[Reading], Reading]:
    """A function that adds the gaps to the source's reading, since reading frees the text."""
    from spanproof.formats.incomplete import find_gaps

    notes = Counter[str]()
    gaps = [gap.within(source.path) for gap in find_gaps(source.data, notes)]
    return lambda read: replace(read, notes=read.notes + notes, left_out=(*read.left_out, *gaps))

"""One format → another, nothing repaired unless it is asked for."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Unpack

from spanproof.errors import UsageError
from spanproof.findings.durations import plural
from spanproof.formats.how import How, Options
from spanproof.formats.otlp.residue import n_unknown_fields
from spanproof.formats.reading import Reading
from spanproof.formats.writers import FORMATS, by_ending, write
from spanproof.order.vouched import NOTHING
from spanproof.recording.assumptions import Groups, vouched_for
from spanproof.recording.correction import without_skew
from spanproof.recording.files import Paths, read_files
from spanproof.recording.output import refuse_inputs, written
from spanproof.recording.selection import keep_trace
from spanproof.table import Table
from spanproof.table.mixed import Mixed


def convert(
    paths: Paths,
    out: str,
    *,
    format: str | None = None,  # noqa: A002 - the option's name
    trace: str = "",
    normalise: bool = False,
    correct_skew: bool = False,
    vector_clocks: bool = False,
    reference: str | None = None,
    trust: str | Iterable[str] = (),
    distrust: str | Iterable[str] = (),
    same_clock: Groups = (),
    **options: Unpack[Options],
) -> tuple[Mixed, list[str]]:
    """Write the traces, metrics and logs of the paths to one file, or to standard output for "-".

    The file's extension selects the format, unless you name one. The file appears only when it is
    complete. By default, only the format is translated (Zipkin's shared ids become two spans).

    - `normalise`: also apply the normalisation rules.
    - `correct_skew`: normalise, subtract each clock's offset from its times, and record the offset
      on each span. No other option moves a timestamp. `reference`, `trust`, `distrust` and
      `same_clock` work as in `skew`.
    - `vector_clocks`: normalise, and write each span's vector clock within its trace.
    - `trace`: a prefix of a trace id. Only that trace and its log records are written.

    Returns the tables, and sentences that describe what was not written and which clocks were
    moved. Raises TraceError if no offsets fit any clock.
    """
    name = format or by_ending(out)
    vouched = vouched_for(trust, same_clock, distrust=distrust)
    if not correct_skew and (reference or vouched != NOTHING):
        raise UsageError("these options only apply when clocks are corrected", "add --correct-skew")
    if name not in FORMATS:
        raise UsageError(f"cannot write {name!r}", f"formats: {', '.join(FORMATS)}")
    from spanproof.recording import rules

    if name == "parquet" and out == "-":
        raise UsageError("Parquet cannot be written to standard output", "name a file")
    refuse_inputs(out, paths)
    how = replace(How(**options), warn=None)  # the notes say it
    readings = keep_trace(read_files(paths, how, trace), trace)
    notes = _not_written(readings, name)
    if any(r.unsettled and r.unsettled.is_open and (r.backend or how.where) for r in readings):
        notes.append("these traces are a window of a longer run: check them with --missing both")
    mixed = Mixed.concat(r.in_spans().mixed for r in readings)
    table = mixed.traces
    whole = normalise or correct_skew or vector_clocks or name == "std"
    table = rules.normalise(table)[0] if whole else rules.translate(table)
    if correct_skew:
        table, moved = without_skew(table, reference, vouched)
        notes += moved
        if len(mixed.metrics) or len(mixed.logs):
            notes.append("not corrected: the times of metrics and log records")
    if vector_clocks:
        from spanproof.order.event_order import build_events
        from spanproof.order.written_clocks import with_vector_clocks

        table = with_vector_clocks(build_events(table))
    mixed = replace(mixed, traces=table)
    if name.startswith("otlp-json") and (n := sum(map(n_unknown_fields, mixed.tables))):
        what = plural(n, "unknown protobuf field")
        notes.append(f"not written: {what}: JSON cannot represent them")
    if name == "otlp-protobuf" and len(mixed.tables) > 1:
        notes.append(
            "not written: signals after the first, since a protobuf message holds one; "
            "--format otlp-protobuf-delimited writes all"
        )
        if len(mixed.traces):
            mixed = Mixed(traces=mixed.traces)
        elif len(mixed.metrics):
            mixed = Mixed(metrics=mixed.metrics)
        else:
            mixed = Mixed(logs=mixed.logs)
    if name == "jaeger-json":
        if not len(table):
            raise UsageError("there are no spans, and Jaeger's JSON holds nothing else", "use OTLP")
        notes += _not_in_jaeger(mixed)
        mixed = Mixed(traces=table)
    how.progress(f"writing {out}")
    with written(out) as file:
        notes += write(mixed, name, file)
    return mixed, notes


def write_traces(table: Table, out: str) -> None:
    """Write traces to a file, in the format that its ending names. Raises UsageError."""
    name = by_ending(out)
    with written(out) as file:
        write(Mixed(traces=table), name, file)


def _not_in_jaeger(mixed: Mixed) -> list[str]:
    counts = {
        "metric": len(mixed.metrics),
        "log record": len(mixed.logs),
        "link attribute": mixed.traces.link_attributes.num_rows,
        "scope attribute": mixed.traces.scope_attributes.num_rows,
    }
    lost = ", ".join(plural(n, noun) for noun, n in counts.items() if n)
    return [f"not written: {lost}: Jaeger's JSON cannot represent them"] if lost else []


def _not_written(readings: Sequence[Reading], name: str) -> list[str]:
    left_out = [
        f"{':'.join(filter(None, (error.path, error.place)))}: {error.found}"
        for reading in readings
        for error in reading.left_out
    ]
    if name == "std":
        signals: Counter[str] = Counter()
        for reading in readings:
            if reading.execution is None:  # whose events are written, as spans
                signals.update(reading.signals)
        left_out += [
            f"{plural(n, what.removesuffix('s').replace('_', ' '))}: STD is of threads"
            for what, n in sorted(signals.items())
        ]
    skipped = [f"{r.path}: {what}" for r in readings for what in r.describe_skipped()]
    return [f"not written: {what}" for what in left_out] + skipped

"""One format → another, nothing repaired unless it is asked for."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import NamedTuple, Unpack

from spanproof.errors import UsageError
from spanproof.findings.durations import plural
from spanproof.formats.how import How, Options
from spanproof.formats.incomplete import IncompleteError
from spanproof.formats.otlp.residue import n_unknown_fields
from spanproof.formats.reading import Reading
from spanproof.formats.writers import FORMATS, by_ending, write
from spanproof.order.vouched import NOTHING, Vouched
from spanproof.recording.assumptions import Groups, vouched_for
from spanproof.recording.correction import without_skew
from spanproof.recording.files import Paths, read_files
from spanproof.recording.output import refuse_inputs, written
from spanproof.recording.selection import keep_trace
from spanproof.table import Table
from spanproof.table.mixed import Mixed


class Choices(NamedTuple):
    """What to write. `convert` explains each."""

    format: str | None
    trace: str
    normalise: bool
    correct_skew: bool
    vector_clocks: bool
    reference: str | None
    trust: str | Iterable[str]
    distrust: str | Iterable[str]
    same_clock: Groups


class Conversion(NamedTuple):
    """What was written. It `is_incomplete` if an input says that it lacks something."""

    mixed: Mixed
    notes: list[str]
    is_incomplete: bool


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
    choices = Choices(
        format=format,
        trace=trace,
        normalise=normalise,
        correct_skew=correct_skew,
        vector_clocks=vector_clocks,
        reference=reference,
        trust=trust,
        distrust=distrust,
        same_clock=same_clock,
    )
    conversion = convert_files(paths, out, choices, **options)
    return conversion.mixed, conversion.notes


def convert_files(
    paths: Paths, out: str, choices: Choices, **options: Unpack[Options]
) -> Conversion:
    """Do what `convert` does, and also return what the command's exit status depends on."""
    name = choices.format or by_ending(out)
    vouched = vouched_for(choices.trust, choices.same_clock, distrust=choices.distrust)
    if not choices.correct_skew and (choices.reference or vouched != NOTHING):
        raise UsageError("these options only apply when clocks are corrected", "add --correct-skew")
    if name not in FORMATS:
        raise UsageError(f"cannot write {name!r}", f"formats: {', '.join(FORMATS)}")
    if name == "parquet" and out == "-":
        raise UsageError("Parquet cannot be written to standard output", "name a file")
    refuse_inputs(out, paths)
    how = replace(How(**options), warn=None)  # the notes say it
    readings = keep_trace(read_files(paths, how, choices.trace), choices.trace)
    notes = _not_written(readings, name)
    if any(r.unsettled and r.unsettled.is_open and (r.backend or how.where) for r in readings):
        notes.append("these traces are a window of a longer run: check them with --missing both")
    mixed = Mixed.concat(r.in_spans().mixed for r in readings)
    mixed, moved = _rewrite_spans(mixed, name, choices, vouched)
    mixed, dropped = _fit_format(mixed, name)
    notes += (*moved, *dropped)
    how.announce(f"writing {out}")
    with written(out) as file:
        notes += write(mixed, name, file)
    gaps = (gap for reading in readings for gap in reading.left_out)
    return Conversion(mixed, notes, any(isinstance(gap, IncompleteError) for gap in gaps))


def _rewrite_spans(
    mixed: Mixed, name: str, choices: Choices, vouched: Vouched
) -> tuple[Mixed, list[str]]:
    """Return the tables as they are to be written, and notes on the clocks that were moved."""
    from spanproof.recording import rules

    notes: list[str] = []
    whole = choices.normalise or choices.correct_skew or choices.vector_clocks or name == "std"
    table = rules.normalise(mixed.traces)[0] if whole else rules.translate(mixed.traces)
    if choices.correct_skew:
        table, moved = without_skew(table, choices.reference, vouched)
        notes += moved
        if len(mixed.metrics) or len(mixed.logs):
            notes.append("not corrected: the times of metrics and log records")
    if choices.vector_clocks:
        from spanproof.order.event_order import build_events
        from spanproof.order.written_clocks import with_vector_clocks

        table = with_vector_clocks(build_events(table))
    return replace(mixed, traces=table), notes


def _fit_format(mixed: Mixed, name: str) -> tuple[Mixed, list[str]]:
    """Return the tables that the format can hold, and notes on what it cannot."""
    if name.startswith("otlp-json") and (n := sum(map(n_unknown_fields, mixed.tables))):
        what = plural(n, "unknown protobuf field")
        return mixed, [f"not written: {what}: JSON cannot represent them"]
    if name == "otlp-protobuf" and len(mixed.tables) > 1:
        note = (
            "not written: signals after the first, since a protobuf message holds one; "
            "--format otlp-protobuf-delimited writes all"
        )
        return _keep_first_signal(mixed), [note]
    if name == "jaeger-json":
        if not len(mixed.traces):
            raise UsageError("there are no spans, and Jaeger's JSON holds nothing else", "use OTLP")
        return Mixed(traces=mixed.traces), _not_in_jaeger(mixed)
    return mixed, []


def _keep_first_signal(mixed: Mixed) -> Mixed:
    if len(mixed.traces):
        return Mixed(traces=mixed.traces)
    if len(mixed.metrics):
        return Mixed(metrics=mixed.metrics)
    return Mixed(logs=mixed.logs)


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

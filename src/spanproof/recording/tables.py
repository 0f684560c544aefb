"""Paths, or a table → one table, and what each input was as it stood."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import replace

from spanproof.recording.files import OnePath, Paths, Reading, read_files
from spanproof.recording.inputs import Input
from spanproof.table import Table
from spanproof.table.facts import facts_of
from spanproof.table.identity import Identity, identify
from spanproof.table.mixed import Mixed


def read(
    *paths: OnePath,
    keep_going: bool = False,
    max_bytes: int | None = None,
    log_regex: str | None = None,
    normalise: bool = False,
) -> Table:
    """The traces of files, directories and globs, as one table.

    Every format that `spanproof check` reads, recognised by content; "-" is standard input;
    `log_regex` reads them as logs with vector clocks instead (a regular expression with the
    groups host, clock, event). Nothing is repaired unless `normalise` is set. Raises
    TraceError where an input cannot be read whole (with `keep_going`: not at all),
    UsageError where there is none.
    """
    readings = read_files(paths, keep_going=keep_going, max_bytes=max_bytes, log_regex=log_regex)
    table = Table.concat(map(spans_in, readings))
    if normalise:
        from spanproof.recording.rules import normalise as apply_rules

        table, _touched = apply_rules(table)
    return table


def read_mixed(
    *paths: OnePath,
    keep_going: bool = False,
    max_bytes: int | None = None,
    log_regex: str | None = None,
) -> Mixed:
    """The traces, metrics and logs of files, directories and globs, a table of each.

    Requests are numbered in the order in which they stand in the files, whatever they hold.
    Reads and raises as `read` does.
    """
    readings = read_files(paths, keep_going=keep_going, max_bytes=max_bytes, log_regex=log_regex)
    return Mixed.concat(replace(reading.mixed, traces=spans_in(reading)) for reading in readings)


def readings_of(
    source: Paths | Table,
    *,
    keep_going: bool,
    max_bytes: int | None,
    log_regex: str | None = None,
    told: Callable[[str], None] | None = None,
) -> list[Reading]:
    """Every file that the paths lead to, or the table; `told` hears of each as it is done."""
    if isinstance(source, Table):
        return [_held(source)]

    def tell(reading: Reading) -> None:
        if told is not None:
            told(f"read {reading.path}: {len(reading.table):,} spans")

    return read_files(
        source, keep_going=keep_going, max_bytes=max_bytes, log_regex=log_regex, told=tell
    )


def _held(table: Table) -> Reading:
    """A table that the caller has in memory, told of as if it were a file."""
    return Reading(
        path="table", format="arrow", compression="", stored_bytes=table.nbytes, table=table
    )


def table_of(
    source: Paths | Table,
    *,
    keep_going: bool,
    max_bytes: int | None,
    log_regex: str | None = None,
    told: Callable[[str], None] | None = None,
) -> tuple[Table, int]:
    """(everything that the paths lead to as one table; how many parts could not be read)."""
    if isinstance(source, Table):
        return source, 0
    readings = readings_of(
        source, keep_going=keep_going, max_bytes=max_bytes, log_regex=log_regex, told=told
    )
    n_unread = sum(len(reading.left_out) for reading in readings)
    return Table.concat(map(spans_in, readings)), n_unread


def spans_in(reading: Reading) -> Table:
    """The file's spans; events of threads (STD) become spans here, where spans are wanted."""
    if reading.execution is None:
        return reading.table
    from spanproof.formats.std.spans import spans_of

    return spans_of(reading.execution)


def in_our_names(readings: list[Reading], names: str | None) -> list[Reading]:
    """With the names that `spanproof.toml`, or the file `names`, says are ours under others.

    How many rows that changed is a note of each reading. Raises UsageError for a bad file.
    """
    from spanproof.recording.names import read_names, renamed

    if not (told := read_names(names)):
        return readings
    found = []
    for reading in readings:
        table, n = renamed(reading.table, told)
        notes = reading.notes + Counter(renamed=n)
        found.append(replace(reading, table=table, notes=notes))
    return found


def describe(reading: Reading, identity: Identity | None = None) -> Input:
    """The input as it stood, before anything was repaired; `identity`: its ids, resolved."""
    facts = facts_of(identity or identify(reading.table))
    return Input(
        path=reading.path,
        format=reading.format,
        compression=reading.compression,
        spans=len(reading.table),
        traces=int(facts["traces"]),
        bytes=reading.stored_bytes,
        facts=facts,
        notes=dict(sorted(reading.notes.items())),
        signals=dict(sorted(reading.signals.items())),
        left_out=tuple(f"{e.place}: {e.found}" if e.place else e.found for e in reading.left_out),
    )


def inputs(
    paths: Paths,
    *,
    keep_going: bool = False,
    max_bytes: int | None = None,
    log_regex: str | None = None,
    told: Callable[[str], None] | None = None,
) -> tuple[Input, ...]:
    """What each file of the paths holds: `spanproof info`."""
    readings = readings_of(
        paths, keep_going=keep_going, max_bytes=max_bytes, log_regex=log_regex, told=told
    )
    return tuple(_described(reading) for reading in readings)


def _described(reading: Reading) -> Input:
    """With facts of metrics and logs, where there are any."""
    from spanproof.table.signal_facts import facts_of_logs, facts_of_metrics

    read = describe(reading)
    facts = dict(read.facts)
    if len(reading.metrics):
        facts |= facts_of_metrics(reading.metrics)
    if len(reading.logs):
        facts |= facts_of_logs(reading.logs)
    return replace(read, facts=facts)

"""Files → tables of what they hold, nothing renamed, nothing repaired unless it is asked for."""

from __future__ import annotations

from typing import Unpack

from spanproof.formats.how import How, Options
from spanproof.recording.files import OnePath, read_files
from spanproof.table import Table
from spanproof.table.mixed import Mixed


def read(*paths: OnePath, normalise: bool = False, **options: Unpack[Options]) -> Table:
    """Read the traces in files, directories and globs into one table.

    Every format that `spanproof check` reads is recognised by its content, and "-" is standard
    input. Nothing is repaired unless `normalise` is set.

    Raises TraceError if any part of an input cannot be read or, with `keep_going`, if no part can.
    Raises UsageError if there is no input.
    """
    table = Table.concat(read.in_spans().table for read in read_files(paths, How(**options)))
    if normalise:
        from spanproof.recording.rules import normalise as apply_rules

        table, _touched = apply_rules(table)
    return table


def read_mixed(*paths: OnePath, **options: Unpack[Options]) -> Mixed:
    """Read the traces, metrics and logs in files, directories and globs into a table each.

    Requests are numbered in the order in which they occur in the files, whichever signal they
    contain. Input and errors are handled as in `read`.
    """
    return Mixed.concat(read.in_spans().mixed for read in read_files(paths, How(**options)))

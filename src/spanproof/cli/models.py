"""Options that the commands of process algebra share."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

from spanproof.cli import options
from spanproof.cli.answers import Output
from spanproof.cli.progress import doing
from spanproof.errors import UsageError
from spanproof.findings.printable import printable
from spanproof.topics.processes.lts.bounds import MEMORY, PACKED_STATES, TERM_STATES, Bounds

if TYPE_CHECKING:
    from spanproof.topics.processes.lts.runs import Run

_NOTE_MAX: Final = 1000  # characters


def add_bounds(parser: argparse.ArgumentParser) -> None:
    """How far a search may go before the answer is unknown."""
    group = parser.add_argument_group("limits (if one is reached, the answer is unknown)")
    group.add_argument(
        "--max-states",
        type=options.rows,
        metavar="N",
        help=f"the most states in one search (default: {PACKED_STATES} packed states, "
        f"{TERM_STATES} terms)",
    )
    group.add_argument(
        "--max-memory",
        type=options.byte_count,
        default=MEMORY,
        metavar="N",
        help=f"the memory limit, such as 500M (default: {MEMORY >> 30}G)",
    )


def bounds(args: argparse.Namespace) -> Bounds:
    """What `add_bounds` read, with the progress line."""
    return Bounds(states=args.max_states, memory=args.max_memory, progress=doing)


def write_notes(args: argparse.Namespace, notes: Sequence[str]) -> None:
    """Say on standard error what was not used of a model's file, once in a command."""
    written: set[str] = vars(args).setdefault("notes_written", set())
    for note in notes:
        if note not in written:
            written.add(note)
            sys.stderr.write(f"note: {printable(note, _NOTE_MAX)}\n")


def add_emit_trace(parser: argparse.ArgumentParser, what: str = "each counterexample") -> None:
    parser.add_argument(
        "--emit-trace",
        metavar="FILE",
        help=f"write {what} as an OTLP trace (.json, .jsonl, .otlp): "
        "each process is a service, each communication a link",
    )


def check_emit_trace(args: argparse.Namespace, inputs: Sequence[str]) -> None:
    """Raises UsageError, before the work, for a file that `emit_trace` must not write."""
    if args.emit_trace:
        from spanproof.formats.writers import by_ending
        from spanproof.recording.output import refuse_inputs

        refuse_inputs(args.emit_trace, inputs)
        try:
            by_ending(args.emit_trace)
        except UsageError:
            hint = "use .json, .jsonl, .otlp or .parquet"
            raise UsageError(f"{args.emit_trace}: unknown file extension", hint) from None
        if not (folder := Path(args.emit_trace).parent).is_dir():
            raise UsageError(f"{folder}: no such directory", "check the path of --emit-trace")


def emit_trace(args: argparse.Namespace, runs: Sequence[Run]) -> None:
    """Write the runs where `--emit-trace` asks for it, a trace each."""
    if not args.emit_trace:
        return
    if not runs:
        sys.stderr.write(f"no counterexample, so {args.emit_trace} was not written\n")
        return
    from spanproof.findings.durations import plural
    from spanproof.recording.conversion import write_traces
    from spanproof.topics.processes.spans import table_of

    write_traces(table_of(runs), args.emit_trace)
    Output(quiet=args.quiet).inform(f"wrote {plural(len(runs), 'trace')} to {args.emit_trace}")

"""What `run cap`, `run flp` and `run failures` share: one result as text, JSON, picture and
traces."""

from __future__ import annotations

import argparse
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

from spanproof.cli import options
from spanproof.cli.answers import Output
from spanproof.findings.printable import shell_line

if TYPE_CHECKING:
    from spanproof.table import Table

_FORMATS: Final = ("text", "json", "svg")
_TRACE_EXTENSIONS: Final = (
    ".json",
    ".jsonl",
    ".ndjson",
    ".otlp",
    ".pb",
    ".binpb",
    ".bin",
    ".parquet",
)


def add_outputs(parser: argparse.ArgumentParser, traces: str) -> None:
    group = options.add_output(parser, _FORMATS)
    group.add_argument("--picture", metavar="FILE.svg", help="also draw the result as SVG")
    options.add_traces(group, traces)


def check_traces(path: str | None) -> None:
    """Raises UsageError unless the file of --traces has an extension of traces."""
    from spanproof.errors import UsageError

    if path and not path.lower().endswith(_TRACE_EXTENSIONS):
        raise UsageError(f"{path}: unknown file extension", "write .jsonl, .otlp or .parquet")


def output(args: argparse.Namespace, inputs: str | Sequence[str] = ()) -> Output:
    """Raises UsageError, before anything runs, for a file that cannot be written."""
    from spanproof.errors import UsageError

    check_traces(args.traces)
    if args.picture and not args.picture.lower().endswith(".svg"):
        raise UsageError(f"{args.picture}: --picture writes only SVG", "use the extension .svg")
    if not args.format and args.output.lower().endswith(_TRACE_EXTENSIONS[1:]):
        raise UsageError(
            f"{args.output}: -o writes the report, not traces",
            f"use --traces {shell_line(args.output)}",
        )
    paths = list(filter(None, (args.output, args.picture, args.traces, getattr(args, "save", ""))))
    for nth, path in enumerate(paths):
        if Path(path).resolve() in (Path(other).resolve() for other in paths[:nth]):
            raise UsageError(f"{path} is named for two outputs", "give each its own file")
        if not Path(path).parent.is_dir():
            raise UsageError(f"{path}: there is no such directory", "check the path")
    return options.output(args, inputs)


def write_extras(
    args: argparse.Namespace, svg: Callable[[], str], traces: Callable[[], Table]
) -> None:
    """Write the files that --picture and --traces ask for."""
    from spanproof.recording.conversion import write_traces
    from spanproof.recording.output import written

    if args.picture:
        with written(args.picture) as file:
            file.write(svg().encode())
    if args.traces:
        write_traces(traces(), args.traces)

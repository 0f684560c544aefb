"""`spanproof show FILE… [TRACE]`: a trace as a waterfall, violations marked."""

from __future__ import annotations

import argparse
from contextlib import ExitStack
from typing import TYPE_CHECKING

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Styled, as_text
from spanproof.cli.engine_options import add_scaling, read_scaling
from spanproof.cli.own_checks import add_check_option, guard_output

if TYPE_CHECKING:
    from rich.console import Console


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "show",
        "Draw a trace in the terminal as a waterfall, with its findings marked. The default is "
        "the trace with the worst findings, or else the first.\n\n"
        "Three or more equal siblings share a row, unless they failed or have a finding other "
        "than N+1.",
        usage.SEE_FORMATS,
    )
    options.add_files_and_trace(parser)
    parser.add_argument(
        "--list", action="store_true", help="list the traces instead, those with findings first"
    )
    parser.add_argument(
        "--all", action="store_true", help="give every span its own row, including equal siblings"
    )
    parser.add_argument(
        "--rows",
        type=options.rows,
        metavar="N",
        help="draw at most N rows (default: 500; with --all, no limit)",
    )
    options.add_ascii(options.add_output(parser, ("text",), color=True))
    add_check_option(parser, "also mark the findings of this check of your own")
    options.add_reading(parser)
    add_scaling(parser, default="memory")
    return parser


def run(args: argparse.Namespace) -> int:
    args.paths, args.trace = options.split_files_and_trace(args)
    output = options.output(args, args.paths)
    if _names_engine(args) and (args.list or not args.trace):
        from spanproof.errors import UsageError

        hint = "name it with --trace ID; check and critical-path print ids"
        raise UsageError("on an engine, show draws one trace", hint)
    return output.write(_list(args) if args.list else _waterfall(args))


def _names_engine(args: argparse.Namespace) -> bool:
    from spanproof.scale.options import validate

    return validate(read_scaling(args)).engine in ("local", "spark")


def _list(args: argparse.Namespace) -> Answer:
    from spanproof.findings.durations import duration, plural
    from spanproof.findings.printable import printable
    from spanproof.recording.selection import only
    from spanproof.report.picture import traces

    with options.analysing(args, *args.paths) as open_, guard_output(args):
        listed = list(traces(open_(args.paths), checks=args.checks))
    if args.trace:
        ids = {row: trace.trace_id for row, trace in enumerate(listed)}
        listed = [listed[only(ids, args.trace, "trace")]]
    lines = (
        "  ".join(
            (
                printable(trace.trace_id) or "(no id)",
                f"{plural(trace.n_spans, 'span')}, {duration(trace.length_ns)}",
                printable(trace.name),
                *trace.codes,
            )
        )
        for trace in listed
    )
    return Answer({"text": lambda: as_text(lines)})


def _waterfall(args: argparse.Namespace) -> Answer:
    from spanproof.drawing.waterfall.text import ROWS_MAX, print_waterfall
    from spanproof.recording import Recording
    from spanproof.recording.files import can_look_up
    from spanproof.report.picture import waterfall

    limit = ROWS_MAX if args.rows is None and not args.all else args.rows
    with options.analysing(args, *args.paths) as open_, guard_output(args), ExitStack() as stack:
        trace = args.trace if can_look_up(args.paths, args.trace) else ""
        source = open_(args.paths, trace=trace)
        if _names_engine(args):
            from spanproof.scale.opening import opened

            scaling = read_scaling(args)
            one = stack.enter_context(opened(source, trace=args.trace, scaling=scaling))
            assert isinstance(one, Recording)  # as one trace always is
            source = one
        drawing, n_traces = waterfall(
            source, args.trace, room=limit, group=not args.all, checks=args.checks
        )

    def draw(console: Console) -> None:
        rows_max = limit or len(drawing.bars)
        print_waterfall(drawing, console, ascii_only=options.ascii_only(args), rows_max=rows_max)
        if n_traces > 1 and not args.trace:
            files = ", ".join(args.paths)
            more = f"{n_traces:,} traces are in {files}; spanproof show FILE --list shows them"
            console.print(more, markup=False, highlight=False, soft_wrap=True)

    return Answer({"text": lambda: Styled(draw)})

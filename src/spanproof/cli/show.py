"""`spanproof show FILE [TRACE]`: a trace as a waterfall, violations marked."""

from __future__ import annotations

import argparse

from spanproof.cli import options, usage


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "show",
        "Draw a trace in the terminal as a waterfall, violations marked.\n"
        "Without TRACE, the trace with the worst findings, else the first.\n"
        "Three or more equal siblings share a row, unless they failed or have a finding\n"
        "other than N+1.",
        usage.SEE_FORMATS,
    )
    parser.add_argument("path", metavar="FILE", help="a file of traces, or -")
    parser.add_argument(
        "trace", metavar="TRACE", nargs="?", default="", help="a trace id, or its first digits"
    )
    parser.add_argument(
        "--list", action="store_true", help="list the traces instead, those with findings first"
    )
    parser.add_argument(
        "--all", action="store_true", help="give every span its own row, equal siblings too"
    )
    parser.add_argument("--ascii", action="store_true", help="draw with ASCII characters only")
    parser.add_argument(
        "--rows",
        type=options.rows,
        metavar="N",
        help="draw at most N rows (default: 500; with --all, no limit)",
    )
    options.add_reading(parser)
    return parser


def _list(args: argparse.Namespace) -> int:
    from spanproof.cli.terminal import fitting
    from spanproof.findings.durations import duration, plural
    from spanproof.findings.printable import printable
    from spanproof.recording.output import written
    from spanproof.report.picture import traces

    with options.reading(args, args.path) as how:
        listed = traces(args.path, **how)
    with written("-") as file:
        for trace in listed:
            facts = f"{plural(trace.n_spans, 'span')}, {duration(trace.length_ns)}"
            codes = "".join(f"  {code}" for code in trace.codes)
            line = (
                f"{printable(trace.trace_id) or '(no id)'}  {facts}  {printable(trace.name)}{codes}"
            )
            file.write(fitting(f"{line}\n").encode())
    return 0


def run(args: argparse.Namespace) -> int:
    from spanproof.cli import terminal
    from spanproof.drawing.waterfall.text import ROWS_MAX, print_waterfall
    from spanproof.report.picture import waterfall

    if args.list:
        return _list(args)
    room = ROWS_MAX if args.rows is None and not args.all else args.rows
    with options.reading(args, args.path) as how:
        drawing, n_traces = waterfall(args.path, args.trace, room=room, group=not args.all, **how)
    console = terminal.console()
    ascii_only = args.ascii or not terminal.speaks_unicode()
    rows_max = len(drawing.bars) if room is None else room
    print_waterfall(drawing, console, ascii_only=ascii_only, rows_max=rows_max)
    if n_traces > 1 and not args.trace:
        more = f"{n_traces:,} traces are in {args.path}; spanproof show FILE --list shows them"
        console.print(more, markup=False, highlight=False, soft_wrap=True)
    return 0

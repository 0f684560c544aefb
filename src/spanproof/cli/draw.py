"""`spanproof draw FILE… [TRACE]`: a trace as a space-time diagram, in the terminal or as SVG."""

from __future__ import annotations

import argparse
from functools import partial
from typing import TYPE_CHECKING, Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Styled
from spanproof.cli.own_checks import add_check_option, guard_output
from spanproof.cli.source_options import add_path_end

if TYPE_CHECKING:
    from rich.console import Console

FORMATS: Final = ("text", "svg")
_ROWS: Final = {"text": 60, "svg": 500}

_EPILOG: Final = f"""\
Violations are red, and the critical path is bold. In text, time runs downwards, with one row for
each start or end. In SVG, time runs to the right, to scale except for idle periods.

{usage.SEE_FORMATS}
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "draw",
        "Draw a trace as a space-time diagram, with a line for each process and arrows for calls "
        "and messages. The default is the trace with the worst findings, or else the first.",
        _EPILOG,
    )
    options.add_files_and_trace(parser)
    options.add_config(parser)
    options.add_ascii(options.add_output(parser, FORMATS, color=True))
    parser.add_argument(
        "--axis",
        choices=("time", "logical"),
        help="real or logical time; logical time puts each point one step after its last "
        "predecessor (default: time, where the trace has any)",
    )
    parser.add_argument(
        "--rows",
        type=options.rows,
        metavar="N",
        help="draw at most N spans, preferring those with findings or on the critical path "
        "(default: 60 as text, 500 as SVG)",
    )
    parser.add_argument(
        "--no-critical-path", action="store_true", help="do not mark the critical path"
    )
    add_path_end(
        parser,
        "root: mark the critical path of the root span (default); last: mark the path to the "
        "span that ends last, across messages",
    )
    parser.add_argument(
        "--width",
        type=_pixels,
        default=1200,
        metavar="PX",
        help="the width of the SVG in pixels (default: 1200)",
    )
    parser.add_argument(
        "--threads",
        action="store_true",
        help="draw threads and locks instead: deadlocks, lock holders over time and data races "
        "(always on for .std files)",
    )
    parser.add_argument(
        "--by",
        choices=("lock", "thread"),
        default="lock",
        help="with --threads, what each lane shows (default: lock)",
    )
    add_check_option(parser, "also mark the findings of this check of your own")
    options.add_reading(parser)
    return parser


def _pixels(text: str) -> int:
    if not text.isdecimal() or not 320 <= int(text) <= 20_000:
        raise argparse.ArgumentTypeError(f"{text!r} is not a width in pixels, 320 to 20000")
    return int(text)


def run(args: argparse.Namespace) -> int:
    from spanproof.errors import UsageError

    trace_option = args.trace  # for threads, a trace id after the files is ignored
    args.paths, args.trace = options.split_files_and_trace(args)
    output = options.output(args, args.paths)
    if args.threads or all(path.endswith((".std", ".std.gz")) for path in args.paths):
        if trace_option:
            raise UsageError("a picture of threads needs the whole recording", "remove --trace")
        return output.write(_threads(args))
    return output.write(_diagram(args, args.rows or _ROWS[output.format]))


def _diagram(args: argparse.Namespace, spans_max: int) -> Answer:
    from spanproof.drawing.spacetime.text import print_diagram
    from spanproof.recording.files import can_look_up
    from spanproof.report.picture import draw

    trace = args.trace if can_look_up(args.paths, args.trace) else ""
    with options.analysing(args, *args.paths) as open_, guard_output(args):
        picture = draw(
            open_(args.paths, trace=trace),
            args.trace,
            axis=args.axis,
            spans_max=spans_max,
            critical_path=None if args.no_critical_path else args.until,
            width=args.width,
            checks=args.checks,
        )
    hints = []
    if len(picture.diagram.stays) < picture.diagram.n_spans:
        hints.append("--rows N draws more spans, and -o FILE.svg writes a larger picture")
    if picture.n_traces > 1 and not args.trace:
        count = f"{picture.n_traces:,} traces are in {', '.join(args.paths)}"
        hints.append(f"{count}; spanproof show FILE --list shows them")

    def print_text(console: Console) -> None:
        print_diagram(picture.diagram, console, ascii_only=options.ascii_only(args))
        for hint in hints if args.output == "-" else ():
            console.print(hint, markup=False, highlight=False, soft_wrap=True)

    return Answer({"text": lambda: Styled(print_text), "svg": lambda: picture.svg})


def _threads(args: argparse.Namespace) -> Answer:
    from spanproof.topics.threads.answer import draw_threads
    from spanproof.topics.threads.pictures.svg import svg
    from spanproof.topics.threads.pictures.text import print_pictures

    with options.analysing(args, *args.paths) as open_:
        pictures = draw_threads(open_(args.paths), by=args.by)
    text = Styled(partial(print_pictures, pictures, ascii_only=options.ascii_only(args)))
    return Answer({"text": lambda: text, "svg": lambda: svg(pictures, width=args.width)})

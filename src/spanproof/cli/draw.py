"""`spanproof draw FILE [TRACE]`: a trace as a space-time diagram, in the terminal or as SVG."""

from __future__ import annotations

import argparse
from typing import TYPE_CHECKING, Final

from spanproof.cli import options, usage

if TYPE_CHECKING:
    from spanproof.drawing.spacetime.picture import Picture

FORMATS: Final = ("text", "svg")
_ROWS: Final = {"text": 60, "svg": 500}


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "draw",
        "Draw a trace as a space-time diagram: a line for each process, and arrows for calls\n"
        "and messages. Violations are red, the critical path is heavy. Without TRACE, the\n"
        "trace with the worst findings, else the first.",
        "In text, time runs down, one row for each start or end. In SVG, it runs to the right,\n"
        "to scale except for idle stretches.\n\n"
        "try:\n"
        "  spanproof draw traces.json\n"
        "  spanproof draw traces.json 4bf92f -o trace.svg\n"
        "  spanproof draw --axis logical events.log\n"
        "  spanproof draw --threads run.std\n\n" + usage.SEE_FORMATS,
    )
    parser.add_argument("path", metavar="FILE", help="a file of traces, or -")
    parser.add_argument(
        "trace", metavar="TRACE", nargs="?", default="", help="a trace id, or its first digits"
    )
    options.add_output(parser, FORMATS)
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
        help="draw at most N spans, those of findings and of the critical path first (default: "
        "60 as text, 500 as SVG)",
    )
    parser.add_argument(
        "--no-critical-path", action="store_true", help="do not mark the critical path"
    )
    parser.add_argument(
        "--until",
        choices=("root", "last"),
        default="root",
        help="the critical path of the root (default), or of the last end, across messages",
    )
    parser.add_argument(
        "--width", type=_pixels, default=1200, metavar="PX", help="of the SVG (default: 1200)"
    )
    parser.add_argument("--ascii", action="store_true", help="text with ASCII characters only")
    parser.add_argument(
        "--threads",
        action="store_true",
        help="draw threads and locks instead: deadlocks, lock holders over time, data races (STD "
        "text is always drawn so)",
    )
    parser.add_argument(
        "--by",
        choices=("lock", "thread"),
        default="lock",
        help="with --threads, what each lane shows (default: lock)",
    )
    options.add_reading(parser)
    return parser


def _pixels(text: str) -> int:
    if not text.isdecimal() or not 320 <= int(text) <= 20_000:
        raise argparse.ArgumentTypeError(f"{text!r} is not a width in pixels, 320 to 20000")
    return int(text)


def run(args: argparse.Namespace) -> int:
    from spanproof.drawing.spacetime.text import render
    from spanproof.report.picture import draw

    form = options.output_form(args, FORMATS, args.path)
    if args.threads or args.path.endswith((".std", ".std.gz")):
        return _threads(args, form)
    with options.reading(args, args.path) as how:
        picture = draw(
            args.path,
            args.trace,
            axis=args.axis,
            spans_max=args.rows or _ROWS[form],
            critical_path=None if args.no_critical_path else args.until,
            width=args.width,
            **how,
        )
    if form == "text" and args.output == "-":
        _print(picture, args)
        return 0
    text = picture.svg if form == "svg" else render(picture.diagram, ascii_only=args.ascii)
    options.write(args, text)
    return 0


def _threads(args: argparse.Namespace, form: str) -> int:
    from spanproof.cli import terminal
    from spanproof.topics.threads.answer import draw_threads
    from spanproof.topics.threads.pictures import text
    from spanproof.topics.threads.pictures.svg import svg

    with options.reading(args, args.path) as how:
        pictures = draw_threads(args.path, by=args.by, **how)
    if form == "text" and args.output == "-":
        ascii_only = args.ascii or not terminal.speaks_unicode()
        text.print_pictures(pictures, terminal.console(), ascii_only=ascii_only)
    elif form == "text":
        options.write(args, text.render(pictures, ascii_only=args.ascii))
    else:
        options.write(args, svg(pictures, width=args.width))
    return 0


def _print(picture: Picture, args: argparse.Namespace) -> None:
    from spanproof.cli import terminal
    from spanproof.drawing.spacetime.text import print_diagram

    console = terminal.console()
    print_diagram(picture.diagram, console, ascii_only=args.ascii or not terminal.speaks_unicode())
    more = []
    if len(picture.diagram.stays) < picture.diagram.n_spans:
        more.append("--rows N draws more spans, -o FILE.svg a picture that has room for them")
    if picture.n_traces > 1 and not args.trace:
        there = f"{picture.n_traces:,} traces are in {args.path}"
        more.append(f"{there}; spanproof show FILE --list shows them")
    for sentence in more:
        console.print(sentence, markup=False, highlight=False, soft_wrap=True)

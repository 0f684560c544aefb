"""`spanproof order PATH…`: what happened before what, trace by trace."""

from __future__ import annotations

import argparse
from typing import Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Forms

FORMATS: Final = ("text", "json", "dot")

_EPILOG: Final = f"""\
The kinds for --edges are within, parent-start, sync-end, internal-end, link-start, link-end,
sequence, thread and clock. `definite` selects those that always hold, and `usual` adds sync-end
and link-start.

{usage.SEE_FORMATS}

Exit status: 0 done, 2 usage or unreadable input.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "order",
        "Show which spans are ordered by parents and links, and which may have run at the same "
        "time. Timestamps are not used.\n\n"
        "For each trace, count the ordered pairs of starts, ends and events, the longest chain "
        "(height), and the most events that may be concurrent (width).",
        _EPILOG,
    )
    options.add_paths(parser)
    options.add_output(parser, FORMATS, "dot is the transitive reduction, for Graphviz")
    parser.add_argument(
        "--edges",
        default="usual",
        metavar="KIND,…",
        help="the kinds of parents and links that define the order (default: usual)",
    )
    options.add_trace(parser)
    parser.add_argument(
        "--span",
        default="",
        metavar="ID",
        help="also list the spans that started before this one, after it, and independently",
    )
    parser.add_argument(
        "--why",
        nargs=2,
        metavar="ID",
        help="show the parents and links that order these two spans, if any do",
    )
    parser.add_argument(
        "--top", type=options.rows, default=20, metavar="N", help="traces to show (default: 20)"
    )
    options.add_reading(parser)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.causality.order import report as order
    from spanproof.topics.causality.order.answer import causal_order

    output = options.output(args, args.paths)
    with options.analysing(args, *args.paths) as open_:
        report = causal_order(
            open_(args.paths),
            edges=args.edges,
            trace=args.trace,
            span=args.span,
            why=args.why,
            draw=output.format == "dot",
        )
    forms: Forms = {
        "text": lambda: order.text(report, top=args.top),
        "json": lambda: order.json(report),
        "dot": lambda: order.dot(report),
    }
    return output.write(Answer(forms))

"""`spanproof order PATH…`: what happened before what, trace by trace."""

from __future__ import annotations

import argparse
from typing import Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Forms

FORMATS: Final = ("text", "json", "dot")


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "order",
        "Order the starts, ends and events of every trace by parents and links, and show\n"
        "how much of it is ordered: pairs, the longest chain (height), and how much may have\n"
        "happened at once (width). Timestamps are not used.",
        "kinds for --edges: within, parent-start, sync-end, internal-end, link-start, link-end,\n"
        "sequence, thread, clock; `definite` are those that always hold, `usual` these, sync-end\n"
        "and link-start.\n\n"
        "try:\n"
        "  spanproof order traces.json\n"
        "  spanproof order traces.json --span 74280ae0\n"
        "  spanproof order traces.json --trace 1e223ff1 --format dot | dot -Tsvg > order.svg\n\n"
        + usage.SEE_FORMATS
        + "\nexit status: 0 done, 2 usage or unreadable input",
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
    with options.reading(args, *args.paths) as how:
        report = causal_order(
            args.paths,
            edges=args.edges,
            trace=args.trace,
            span=args.span,
            why=args.why,
            draw=output.format == "dot",
            **how,
        )
    forms: Forms = {
        "text": lambda: order.text(report, top=args.top),
        "json": lambda: order.json(report),
        "dot": lambda: order.dot(report),
    }
    return output.write(Answer(forms))

"""`spanproof run meta-tracing`: what each level of tracing a tracer costs here."""

from __future__ import annotations

import argparse
from typing import Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Forms, as_json_lines, as_text
from spanproof.cli.progress import doing

FORMATS: Final = ("text", "json")
_EPILOG: Final = """\
Level 0 is the program's tracer alone. Level 1 records each of its operations as a span, level 2
does the same for level 1, and so on. Each level doubles the number of spans. The times are the
median and quartiles for one span with three attributes and an event, measured on this machine.

docs/machines.md describes how to wrap a program's tracer.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "run meta-tracing",
        "Trace a tracer, then the tracer of that tracer, and so on. Measure the cost of each "
        "level.",
        _EPILOG,
    )
    parser.add_argument(
        "--depth",
        type=options.rows,
        default=3,
        metavar="N",
        help="levels of tracing, at most 10 (default: 3)",
    )
    parser.add_argument(
        "--repeats",
        type=options.rows,
        default=15,
        metavar="N",
        help="measurements of each level (default: 15)",
    )
    options.add_output(parser, FORMATS)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.drawing.tables import table
    from spanproof.runtime.meta.costs import costs

    output = options.output(args)
    found = costs(args.depth, max(args.repeats, 2), doing)
    rows = [("level", "spans", "µs per span", "quartiles", "× level 0")]
    rows += [
        (
            str(cost.level),
            str(cost.spans),
            f"{cost.median_ns / 1000:.2f}",
            " to ".join(f"{ns / 1000:.2f}" for ns in cost.quartiles_ns),
            f"{cost.median_ns / found[0].median_ns:.1f}",
        )
        for cost in found
    ]
    forms: Forms = {
        "text": lambda: as_text(table(rows)),
        "json": lambda: as_json_lines(cost._asdict() for cost in found),
    }
    return output.write(Answer(forms))

"""`spanproof run self-reference FILE.py:NAME`: refute who claims to know what will be traced."""

from __future__ import annotations

import argparse
from typing import Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Forms, as_json

FORMATS: Final = ("text", "json")


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "run self-reference",
        "Refute a predicate that claims to predict which spans a program will trace.",
        "The predicate is a function of one argument: a span, which has a `name` and the text of "
        "the `program` that may trace it. It returns True if that span will be traced. The "
        "constructed program calls the predicate on this same span, and does the opposite (Turing "
        "1936, §8).",
    )
    parser.add_argument("predicate", metavar="FILE.py:NAME", help="a function in a Python file")
    parser.add_argument(
        "--timeout",
        type=options.seconds,
        default=5.0,
        metavar="SECONDS",
        help="time limit for each answer (default: 5)",
    )
    options.add_traces(parser, "the run")
    options.add_output(parser, FORMATS)
    return parser


def run(args: argparse.Namespace) -> int:
    from collections.abc import Callable
    from typing import Any

    from spanproof.cli.loading import aside, loaded
    from spanproof.recording.conversion import write_traces
    from spanproof.runtime.meta.self_reference import PROGRAM, refute

    output = options.output(args)
    function: Any = Callable
    predicate = loaded(args.predicate, function, "a predicate")
    name = getattr(predicate, "__name__", args.predicate.rpartition(":")[2])
    with aside():
        found = refute(predicate, timeout_s=args.timeout)
    spans = found.trace.spans.column("name").to_pylist()
    if args.traces:
        write_traces(found.trace, args.traces)
    data = {
        "predicate": name,
        "refuted": found.refuted.name.lower(),
        "answer": found.answer,
        "said": found.said,
        "spans": spans,
    }
    lines = [f"{name} is refuted: {found.refuted.value}"]
    if found.said:
        lines.append(f"  {found.said}")
    if found.answer is not None:
        traced = "contrary" in spans
        lines.append(f"  will the span `contrary` be traced? The predicate returned {found.answer}")
        lines.append(f"  this program {'traced' if traced else 'did not trace'} it:")
        lines += [f"    {line}" for line in PROGRAM.splitlines()[1:]]
    forms: Forms = {
        "text": lambda: "\n".join(lines) + "\n",
        "json": lambda: as_json(data, indent=None),
    }
    return output.write(Answer(forms))

"""`spanproof run universal MACHINE…`: Turing machines, run by the universal one."""

from __future__ import annotations

import argparse
from collections.abc import Callable, Iterator
from typing import Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Forms
from spanproof.cli.progress import doing

FORMATS: Final = ("text", "json")
_EPILOG: Final = """\
A MACHINE is written as for `spanproof run turing`. It is encoded on the tape of the universal
machine, which is an ordinary machine with 55 states and 10 symbols. Before each simulated step,
the configuration is read from that tape and compared with a direct run of the machine. To run the
universal machine yourself, pass the output of --encode to `spanproof run turing
examples/machines/universal.yaml --input`.

columns:
  step         the step of the simulated machine
  taken        the steps of the universal machine so far
  applied      the rule that led to this configuration
  left, right  the two halves of the simulated tape in binary, with the symbol
               nearest to the head at the outer end; the head is at the end of
               the half that the rule moved to (1 is right)

Exit status: 0 every machine halts, 1 the two runs disagree, 2 bad usage or input, 3 some do not
halt.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "run universal",
        "Run Turing machines on the universal Turing machine, step by step.",
        _EPILOG,
    )
    parser.add_argument(
        "machines",
        type=options.input_path,
        nargs="+",
        metavar="MACHINE",
        help="a line, a file, or -",
    )
    parser.add_argument(
        "--input",
        metavar="WORD",
        help="the input on the tape (default: the file's own, or nothing)",
    )
    parser.add_argument(
        "--max-steps",
        type=options.rows,
        default=10_000,
        metavar="N",
        help="give up after N steps of the simulated machine (default: 10000)",
    )
    parser.add_argument(
        "--encode",
        action="store_true",
        help="print the universal machine's input instead of running it",
    )
    options.add_output(parser, FORMATS, "json has one line per machine")
    options.add_configurations(parser, "traces of the universal machine")
    return parser


def run(args: argparse.Namespace) -> int:
    from itertools import chain, islice
    from pathlib import Path

    from spanproof.topics.machines.turing.answer import keep_traces
    from spanproof.topics.machines.turing.engine import Result
    from spanproof.topics.machines.universal import report
    from spanproof.topics.machines.universal.answer import encoded, simulated, traced

    files = [path for path in args.machines if path == "-" or Path(path).exists()]
    output = options.output(args, files)
    if args.encode:
        lines = [line + "\n" for source in args.machines for line in encoded(source, args.input)]
        return output.write(Answer(dict.fromkeys(FORMATS, lambda: "".join(lines))))
    found = simulated(args.machines, tape=args.input, max_steps=args.max_steps, progress=doing)
    first, status, traces = list(islice(found, 2)), 0, []

    def run_each(render: Callable[..., str]) -> Iterator[str]:
        nonlocal status
        for answer in chain(first, found):
            if answer.differs is not None:
                status = 1
            elif answer.simulation.result is Result.TIMEOUT:
                status = status or 3
            yield render(answer)
            if args.traces:
                traces.append(traced(answer, every=args.every))
        if args.traces:
            keep_traces(traces, args.traces, files)

    forms: Forms = {
        "text": lambda: run_each(report.story if len(first) == 1 else report.row),
        "json": lambda: run_each(report.line),
    }
    return output.write(Answer(forms, lambda: status))

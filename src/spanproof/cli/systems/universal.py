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
A MACHINE is what `spanproof run turing` takes: a line such as 1RB1LB_1LA1RZ, or a file. It is
written on the tape of the universal machine, an ordinary one with 55 states and 10 symbols, which
runs it. Whenever that is about to look up the next rule, the machine's configuration is read off
the tape and compared with the one that it has by itself.

step: of the machine; taken: by the universal machine until then; applied: the rule that led here;
left, right: what the machine has on each side, in binary, the symbol nearest to its head at the
outer end. The head stands on the end of the side that the rule moved to (1: right).

try:
  spanproof run universal 1RB1LB_1LA1RZ
  spanproof run universal examples/machines/palindrome.yaml --input abba
  spanproof run universal 1RZ--- --encode        what is written on the tape, for `run turing
                                                 examples/machines/universal.yaml --input …`

exit status: 0 every machine halts, 1 the two disagree, 2 usage or no machine, 3 some do not halt
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "run universal", "Let the universal Turing machine run others, step by step.", _EPILOG
    )
    parser.add_argument("machines", nargs="+", metavar="MACHINE", help="a line, a file, or -")
    parser.add_argument(
        "--input", default="", metavar="WORD", help="the input on the tape (default: nothing)"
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
                traces.append(traced(answer, args.input, every=args.every))
        if args.traces:
            keep_traces(traces, args.traces, files)

    forms: Forms = {
        "text": lambda: run_each(report.story if len(first) == 1 else report.row),
        "json": lambda: run_each(report.line),
    }
    return output.write(Answer(forms, lambda: status))

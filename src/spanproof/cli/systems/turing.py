"""`spanproof run turing MACHINE…`: what becomes of Turing machines."""

from __future__ import annotations

import argparse
from collections.abc import Callable, Iterator
from functools import partial
from typing import Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Forms
from spanproof.cli.progress import doing
from spanproof.cli.terminal import complain

FORMATS: Final = ("text", "json", "svg")
_EPILOG: Final = """\
A MACHINE is a line in the busy beaver community's format, a file of such lines, or a YAML file. In
a line such as `1RB1LB_1LA1RZ`, underscores separate the states A, B and so on. For each symbol, a
state lists the symbol to write, L or R, and the next state. `---` is undefined, Z halts, and the
tape starts blank.

This YAML file accepts an even number of ones:
  states: [even, odd, yes, no]
  input_alphabet: [1]
  tape_alphabet: [1, _]
  blank: _
  start: even
  accept: yes    # accept, reject and halt are optional
  reject: no
  delta:         # state: {symbol: [next state, symbol to write, L or R]}
    even: {1: [odd, 1, R], _: [yes, _, R]}
    odd: {1: [even, 1, R], _: [no, _, R]}

The YAML of turingmachine.io is read too, and runs on its own `input`.

The tape is infinite in both directions, and the input starts at cell 0. A timeout means only that
the machine did not halt within the step limit. `non_termination` is a proof that it never halts.

Exit status: 0 every machine halts or is proved not to, 2 usage or no machine, 3 some are
undecided.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "run turing",
        "Run Turing machines, and show how each one ends.",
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
        metavar="N",
        help="give up after N steps (default: 100000000; with --accelerate, 10 to the power of "
        "100)",
    )
    parser.add_argument(
        "--accelerate",
        action="store_true",
        help="skip over runs of equal cells and apply proved rules, to find the exact end of "
        "machines that are too slow to simulate; records no configurations",
    )
    options.add_output(parser, FORMATS, "json has one line per machine; svg needs --complexity")
    drawn = parser.add_argument_group("pictures, of one machine")
    drawn.add_argument(
        "--diagram",
        metavar="FILE",
        help="draw its states and transitions: .svg, or .dot for Graphviz",
    )
    drawn.add_argument("--picture", metavar="FILE", help="draw its tape over time: .png or .svg")
    growing = parser.add_argument_group("time and space over many inputs")
    growing.add_argument(
        "--inputs",
        type=_lengths,
        metavar="A..B",
        help="run on words of these lengths and keep the worst case of each (default with "
        "--complexity: 1..40)",
    )
    growing.add_argument(
        "--complexity",
        action="store_true",
        help="measure time T(n) and space S(n) from the traces, and fit their growth",
    )
    options.add_configurations(parser, "traces of the runs")
    return parser


def _lengths(text: str) -> range:
    first, dots, last = text.partition("..")
    if not (first.isdecimal() and (last or first).isdecimal()) or (dots and not last):
        raise argparse.ArgumentTypeError(f"{text!r} is not a range of lengths, such as 1..40")
    lengths = range(int(first), int(last or first) + 1)
    if not lengths:
        raise argparse.ArgumentTypeError(f"{text!r} runs backwards: write {last}..{first}")
    return lengths


def _complexity(args: argparse.Namespace) -> int:
    from spanproof.topics.machines.complexity import report
    from spanproof.topics.machines.complexity.answer import complexity
    from spanproof.topics.machines.turing.answer import machines

    output = options.output(args, _files(args))
    if args.traces or args.picture or args.diagram:
        complain("note: --inputs and --complexity ignore --traces, --picture and --diagram\n")
    found = [
        complexity(
            name, machine, args.inputs or range(1, 41), max_steps=args.max_steps, progress=doing
        )
        for source in args.machines
        for name, machine, _word in machines(source, args.input)
    ]
    forms: Forms = {
        "text": lambda: "\n".join(map(report.text, found)),
        "json": lambda: map(report.json, found),
        "svg": lambda: "\n".join(map(report.svg, found)),
    }
    return output.write(Answer(forms))


def _accelerated(args: argparse.Namespace) -> int:
    from spanproof.errors import UsageError
    from spanproof.topics.machines.turing import report
    from spanproof.topics.machines.turing.acceleration import accelerate
    from spanproof.topics.machines.turing.answer import machines

    if args.complexity or args.inputs or args.traces or args.picture or args.diagram:
        raise UsageError(
            "--accelerate records no configurations", "omit it for traces and pictures"
        )
    output = options.output(args, _files(args), FORMATS[:2])
    statuses = {0}

    def run_each(form: str) -> Iterator[str]:
        for source in args.machines:
            for name, machine, word in machines(source, args.input):
                found = accelerate(machine, machine.read(word), args.max_steps or 10**100)
                statuses.add(3 if found.result == "timeout" else 0)
                yield report.accelerated(name, found, form)

    forms = {form: partial(run_each, form) for form in FORMATS[:2]}
    return output.write(Answer(forms, lambda: max(statuses)))


def _files(args: argparse.Namespace) -> list[str]:
    from pathlib import Path

    return [path for path in args.machines if path == "-" or Path(path).exists()]


def run(args: argparse.Namespace) -> int:
    if args.accelerate:
        return _accelerated(args)
    args.max_steps = args.max_steps or 100_000_000
    if args.complexity or args.inputs:
        return _complexity(args)
    from itertools import chain, islice

    from spanproof.topics.machines.turing import report
    from spanproof.topics.machines.turing.answer import answers, keep_traces, traced
    from spanproof.topics.machines.turing.pictures import diagram, picture

    files = _files(args)
    output = options.output(args, files, FORMATS[:2])
    pictures = [diagram(args.diagram)] if args.diagram else []
    pictures += [picture(args.picture)] if args.picture else []
    found = answers(args.machines, tape=args.input, max_steps=args.max_steps, progress=doing)
    first, statuses = list(islice(found, 2)), {0}

    def run_each(render: Callable[..., str]) -> Iterator[str]:
        traces = []
        for answer in chain(first, found):
            statuses.add(3 if answer.open else 0)
            if args.traces:
                traces.append(traced(answer, max_steps=args.max_steps, every=args.every))
            yield render(answer)
        for draw in pictures:
            draw(first)
        if args.traces:
            keep_traces(traces, args.traces, files)

    forms: Forms = {
        "text": lambda: run_each(report.story if len(first) == 1 else report.row),
        "json": lambda: run_each(report.line),
    }
    return output.write(Answer(forms, lambda: max(statuses)))

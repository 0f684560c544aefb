"""`spanproof lts compare LEFT RIGHT`: equivalences and preorders, with evidence."""

from __future__ import annotations

import argparse
from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from spanproof.cli import models, options
from spanproof.cli.lts import common
from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.relations import catalogue

if TYPE_CHECKING:
    from spanproof.topics.processes.lts.answers import Answer, Question

_EPILOG: Final = f"""\
relations:
{catalogue.listed(tuple(catalogue.RELATIONS))}
In a preorder, the second system is the specification. The preorders are
{", ".join(catalogue.PREORDERS)}.

`all` selects every relation that applies. The default is strong, branching, weak and weak-trace,
or for π processes the six π relations.
"""
_USUAL: Final = ("strong", "branching", "weak", "weak-trace")
_SHORT: Final = 40  # characters of a name that is used in sentences


def parser() -> argparse.ArgumentParser:
    parser = common.parser(
        "lts compare",
        "Decide whether two systems are equivalent. A formula or a trace shows each difference.",
        _EPILOG,
        2,
    )
    parser.add_argument(
        "--relation",
        metavar="R,…",
        action="append",
        help="check whether the systems are equivalent under these relations",
    )
    parser.add_argument(
        "--preorder",
        metavar="R,…",
        action="append",
        help="check whether the second system allows everything that the first does",
    )
    detail = parser.add_mutually_exclusive_group()
    detail.add_argument("--show-relation", action="store_true", help="list the related states")
    detail.add_argument("--no-explain", action="store_true", help="give verdicts without evidence")
    models.add_emit_trace(parser)
    options.add_output(parser, common.ANSWERS)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.processes.lts.runs import Run
    from spanproof.topics.processes.relations import evidence
    from spanproof.topics.processes.relations.pairs import compare

    output = options.output(args, common.inputs(args))
    models.check_emit_trace(args, common.inputs(args))
    questions, explain = _questions(args), bool(args.emit_trace or not args.no_explain)
    left, right = (common.load(args, system) for system in args.systems)
    pair = compare(left, right, models.bounds(args))
    answers = [pair.ask(*question, explain=explain) for question in questions]
    names = [left.name, right.name]
    if left.name == right.name or any(" " in name or len(name) > _SHORT for name in names):
        names = ["left", "right"]
    data = {"answers": [evidence.as_data(answer, rows=args.show_relation) for answer in answers]}
    lines = (line for each in answers for line in _lines(args, each, names))
    output.write(common.answer_of(data, lines))
    failed = [each for each in answers if args.emit_trace and each.side]
    models.emit_trace(
        args,
        [Run(_title(each), pair.steps(each), evidence.sentence(each, names)) for each in failed],
    )
    return Verdict.of([answer.verdict for answer in answers]).exit_status


def _questions(args: argparse.Namespace) -> list[tuple[str, Question]]:
    from spanproof.topics.processes.loading import address

    mobile = all(address(system, args.language).language == "pi" for system in args.systems)
    every = catalogue.OF_PI if mobile else catalogue.MINIMISED
    usual = () if args.preorder else every if mobile else _USUAL
    asked: dict[Question, list[str]] = {
        "equivalence": catalogue.several(args.relation or usual, catalogue.EQUIVALENCES, every),
        "preorder": catalogue.several(args.preorder or (), catalogue.PREORDERS),
    }
    return [(name, question) for question, names in asked.items() for name in names]


def _title(answer: Answer) -> str:
    return f"{answer.relation} {answer.question}"


def _lines(args: argparse.Namespace, answer: Answer, names: list[str]) -> Iterator[str]:
    from spanproof.topics.processes.relations.evidence import sentence

    yield f"{answer.verdict.word}: {_title(answer)}"
    yield from (f"  {line}" for line in (sentence(answer, names), answer.reason) if line)
    for row in answer.related.rows() if answer.related and args.show_relation else ():
        yield "    " + "  ~  ".join(", ".join(map(str, states)) or "none" for states in row)

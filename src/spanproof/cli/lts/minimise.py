"""`spanproof lts minimise SYSTEM`: classes and quotients."""

from __future__ import annotations

import argparse
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, Final

from spanproof.cli import models, options
from spanproof.cli.answers import Answer
from spanproof.cli.lts import common
from spanproof.errors import UsageError
from spanproof.topics.processes.lts.bounds import BoundError
from spanproof.topics.processes.relations import catalogue

if TYPE_CHECKING:
    from spanproof.topics.processes.lts.columns import Lts

_FORMS: Final = common.ANSWERS + common.SYSTEMS


def parser() -> argparse.ArgumentParser:
    parser = common.parser(
        "lts minimise",
        "Find the smallest system that is equivalent to this one.",
        f"relations:\n{catalogue.listed(catalogue.MINIMISED)}\n"
        "Classes are counted over all states, reachable or not.",
    )
    parser.add_argument(
        "--relation",
        metavar="R,…",
        action="append",
        help="the equivalences to minimise by (default: strong)",
    )
    options.add_output(parser, _FORMS, "text and json give its size, the others the system")
    return parser


def run(args: argparse.Namespace) -> int:
    relations = catalogue.several(args.relation or ["strong"], catalogue.MINIMISED)
    output = options.output(args, common.inputs(args))
    if output.format in common.SYSTEMS:
        return output.write(_minimal_system(args, relations))
    try:
        lts = common.load(args, *args.systems).lts(models.bounds(args))
        data = common.counts(lts) | {"answers": [_sizes(args, lts, name) for name in relations]}
    except BoundError as error:
        data = common.counts(None) | {"answers": [_unknown(name, error) for name in relations]}
    status = 3 if any("reason" in answer for answer in data["answers"]) else 0
    return output.write(common.answer_of(data, _lines(args.systems[0], data), status))


def _minimal_system(args: argparse.Namespace, relations: list[str]) -> Answer:
    from spanproof.topics.processes.relations.minimisation import minimal

    if len(relations) > 1:
        raise UsageError("only one minimised system can be written", "choose one relation")
    process, bounds = common.load(args, *args.systems), models.bounds(args)
    result = minimal(process.lts(bounds), relations[0], bounds).lts
    return common.answer_of_system(result, f"{process.name}, {relations[0]}")


def _sizes(args: argparse.Namespace, lts: Lts, relation: str) -> dict[str, Any]:
    from spanproof.topics.processes.relations.minimisation import minimal

    try:
        result = minimal(lts, relation, models.bounds(args))
    except BoundError as error:
        return _unknown(relation, error)
    return {"relation": relation, "classes": result.n_classes} | common.counts(result.lts)


def _unknown(relation: str, error: BoundError) -> dict[str, Any]:
    return {"relation": relation, "classes": None, **common.counts(None), "reason": str(error)}


def _lines(system: str, data: dict[str, Any]) -> Iterator[str]:
    yield f"{system}: {common.size(data)}" if data["states"] else system
    for answer in data["answers"]:
        result = f"unknown: {answer['reason']}" if "reason" in answer else common.size(answer)
        if answer["classes"] not in (None, answer["states"]):
            result += f" (classes: {answer['classes']:,})"
        yield f"  {answer['relation']}: {result}"

"""`spanproof collector FILE`: where an OpenTelemetry Collector configuration can lose data."""

from __future__ import annotations

import argparse
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from spanproof.cli import models, options, usage
from spanproof.cli.answers import Answer, Forms, as_text
from spanproof.errors import UsageError

if TYPE_CHECKING:
    from spanproof.topics.processes.collector.configuration import Configuration
    from spanproof.topics.processes.lts.runs import Run

_FORMATS: Final = ("text", "json")
_EPILOG: Final = """\
FILE is YAML or JSON: a configuration, a ConfigMap, an OpenTelemetryCollector resource or Helm
values. FILE:NAME selects one of several configurations in a file. spanproof never reads your
environment or the files named in `${file:…}`. It also checks replicas, load balancing and the
request's context, as far as the resources in FILE and GATEWAY show them.

The fate of a unit of data is the set of all its events:
  ack.RECEIVER           the receiver acknowledged it
  refuse.RECEIVER.CAUSE  the client received an error, and still has it
  retry.RECEIVER.CAUSE   the receiver or its source keeps it
  out.EXPORTER           it was delivered
  dup.EXPORTER           it was delivered again after a crash
  lost.COMPONENT.CAUSE   it was lost
  drop.COMPONENT.CAUSE   it was dropped on purpose

Exit status: 0 nothing is left to fix (with --against: no difference); 1 a loss without a crash or a
permanent error, a shutdown that can hang, a problem with replicas, routing or context, a difference
or an invalid configuration; 2 usage or unreadable input; 3 unknown.
"""


class _Reply(NamedTuple):
    document: dict[str, Any]
    lines: Iterable[str]
    runs: Sequence[Run] = ()


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "collector",
        "Find where an OpenTelemetry Collector configuration can lose, duplicate or delay data.",
        _EPILOG,
    )
    parser.add_argument(
        "path",
        type=options.input_path,
        metavar="FILE",
        help="a configuration, or - for standard input",
    )
    options.add_output(parser, _FORMATS)
    parser.add_argument("--runs", action="store_true", help="print every step of each run")
    models.add_emit_trace(parser, "each run")
    add = parser.add_argument_group("reading").add_argument
    repeated: dict[str, Any] = {"action": "append", "default": []}
    add(
        "--merge",
        type=options.input_path,
        metavar="MORE",
        help="merge over FILE, like the Collector's --config",
        **repeated,
    )
    add("--env", metavar="NAME=VALUE", type=_variable, help="the value of ${env:NAME}", **repeated)
    add(
        "--release",
        type=_release,
        metavar="VERSION",
        help="the Collector's release, as in v0.159.0 (default: the image's tag, or else v0.165.0)",
    )
    add = parser.add_argument_group("questions").add_argument
    add("--shutdown", action="store_true", help="changes nothing: a shutdown is always checked")
    add("--fates", action="store_true", help="list the fates for each receiver and signal")
    add("--explore", action="store_true", help="search every state for deadlocks and stalls")
    add(
        "--capacity",
        type=options.rows,
        default=2,
        metavar="K",
        help="units that each buffer holds, for stalls, --explore and branching (default: 2)",
    )
    add(
        "--against",
        type=options.input_path,
        metavar="OTHER",
        help="compare with another configuration",
    )
    add(
        "--relation",
        choices=("fates", "branching"),
        help="for --against: equal fate sets (default), or branching bisimilarity as well",
    )
    add(
        "--gateway",
        type=options.input_path,
        metavar="GATEWAY",
        help="a second Collector, to which FILE exports",
    )
    add(
        "--via",
        metavar="EXPORTER[=RECEIVER]",
        help="the components that join the tiers (default: the only OTLP exporter and receiver)",
        **repeated,
    )
    models.add_bounds(parser)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.processes.collector.wrappers import file_and_name

    _check_options(args)
    given = filter(None, (args.path, *args.merge, args.against, args.gateway))
    inputs = [file_and_name(file)[0] for file in given]
    output = options.output(args, inputs)
    models.check_emit_trace(args, inputs)
    reply = _reply(args)
    status = output.write(_as_answer(reply))
    models.emit_trace(args, reply.runs)
    return status


def answer_by_default(path: str) -> Answer:
    """What this command says of a file without any option."""
    return _as_answer(_reply(parser().parse_args(["--", path])))


def _as_answer(reply: _Reply) -> Answer:
    from spanproof.findings.verdicts import Verdict

    forms: Forms = {"text": lambda: as_text(reply.lines), "json": lambda: reply.document}
    return Answer(forms, Verdict(reply.document["verdict"]).exit_status)


def _check_options(args: argparse.Namespace) -> None:
    if args.via and args.gateway is None:
        raise UsageError("--via needs a second tier", "add --gateway GATEWAY")
    if args.relation and args.against is None:
        raise UsageError("--relation needs a second configuration", "add --against OTHER")
    if args.against is not None and (args.fates or args.explore):
        raise UsageError(
            "--fates and --explore apply to a single configuration", "remove --against"
        )


def _reply(args: argparse.Namespace) -> _Reply:
    from spanproof.topics.processes.collector import documents, text
    from spanproof.topics.processes.collector.loading import load
    from spanproof.topics.processes.collector.mistakes import mistakes
    from spanproof.topics.processes.collector.review import despite_mistakes
    from spanproof.topics.processes.lts.bounds import BoundError

    config = load(args.path, args.merge, dict(args.env), release=args.release)
    other, gateway = (
        None if path is None else load(path, (), dict(args.env), release=args.release)
        for path in (args.against, args.gateway)
    )
    read = [one for one in (config, other, gateway) if one]
    if found := [mistake for one in read for mistake in mistakes(one)]:
        problems = [] if other else despite_mistakes(read)
        lines = text.of_mistakes(found, [note for one in read for note in one.notes], problems)
        return _Reply(documents.unanswered(found, "", problems, compared=bool(other)), lines)
    try:
        return _answer(args, config, other, gateway)
    except BoundError as error:
        document = documents.unanswered((), str(error), compared=bool(other))
        return _Reply(document, [f"unknown: {error}"])


def _answer(
    args: argparse.Namespace,
    config: Configuration,
    other: Configuration | None,
    gateway: Configuration | None,
) -> _Reply:
    from spanproof.topics.processes.collector import documents, text
    from spanproof.topics.processes.collector.analysis import analyse
    from spanproof.topics.processes.collector.comparison import compare, spelled_like
    from spanproof.topics.processes.collector.model import Model, two_tiers

    def model(config: Configuration) -> Model:
        return two_tiers(config, gateway, args.via) if gateway else Model(config)

    bounds = models.bounds(args)
    if other:
        capacity = args.capacity if args.relation == "branching" else None
        both = compare(model(config), model(spelled_like(other, config)), bounds, capacity=capacity)
        runs = [run for side in both.only.values() for surplus in side for run in surplus.runs]
        return _Reply(documents.of_comparison(both), text.of_comparison(both, runs=args.runs), runs)
    found = analyse(
        model(config), bounds, capacity=args.capacity, fates=args.fates, explore=args.explore
    )
    runs = [finding.run for finding in found.findings if finding.run]
    return _Reply(documents.of_analysis(found), text.of_analysis(found, runs=args.runs), runs)


def _release(text: str) -> int:
    from spanproof.topics.processes.collector.catalogue import parse_release

    if (release := parse_release(text)) is None:
        raise argparse.ArgumentTypeError(f"{text!r} is not a release like v0.159.0")
    return release


def _variable(text: str) -> tuple[str, str]:
    name, equals, value = text.partition("=")
    if not (name and equals):
        raise argparse.ArgumentTypeError(f"{text!r} is not NAME=VALUE")
    return name, value

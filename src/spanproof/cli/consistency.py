"""`spanproof consistency FILE…`: which levels of consistency a history has, with the evidence."""

from __future__ import annotations

import argparse
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, Final

from spanproof.cli import options, usage
from spanproof.vocabulary.consistency import LEVELS, OBJECTS

if TYPE_CHECKING:
    from spanproof.topics.stores.decision import Budget
    from spanproof.topics.stores.report.model import Judged

FORMATS: Final = ("text", "json", "ndjson", "svg", "html")
_UNITS: Final = {"k": 10**3, "m": 10**6, "g": 10**9}
_EPILOG: Final = """\
A history lists each client's requests, their times and answers. Each level is a promise to
clients; a stronger one implies the weaker ones. A level holds with an order that explains every
answer, it is violated by a few operations that contradict each other, or it is unknown, with what
was lacking.

objects:
{objects}

levels of single operations:
{operations}
of transactions:
{transactions}
of transactions whose versions are known (list-append, rw-register):
{versions}
of a test's own arithmetic (bank, counter, set, log, broadcast, long-fork and others):
{workloads}
A user's own object is named module:attribute, a spanproof.Spec.

try:
  spanproof consistency history.edn --object register
  spanproof consistency store/latest --levels read-your-writes,monotonic-writes
  spanproof consistency history.edn --why linearizable --around 20
  spanproof consistency traces.jsonl --mapping spanproof.toml -o answer.html
  spanproof consistency histories.jsonl --levels serializable --format ndjson

exit status: 0 the levels asked for hold, 1 one is violated, 2 usage or unreadable input,
3 unknown, or nothing was answered.
Without --levels: linearizable, or strict-serializable; where nothing was timed, sequential,
or serializable
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "consistency",
        "Find the consistency levels that a store's answers satisfy: from linearizable down\n"
        "to eventual consistency, from strict serializability down to read committed.",
        _EPILOG.format(
            objects=_wrapped(OBJECTS),
            **{lattice: _wrapped(levels) for lattice, levels in LEVELS.items()},
        ),
    )
    parser.add_argument(
        "paths", nargs="+", metavar="FILE", help="a history file, a directory of Jepsen's, or -"
    )
    options.add_output(parser, FORMATS)
    parser.add_argument(
        "--levels",
        metavar="LEVEL,…",
        action="extend",
        type=_names,
        help="check only these, as promised together; they decide the exit status (default: "
        "all, and the strongest that the data can answer decides it)",
    )
    _add_history(parser)
    add_telling(parser).add_argument(
        "--id", metavar="NAME,…", default="", help="check only these histories"
    )
    parser.add_argument(
        "--budget",
        type=_budget,
        metavar="steps=N,…",
        help="limits of the search for each level: steps=200M,bytes=1G,seconds=60 "
        "(default: 200M steps, 1 GiB, no limit of time)",
    )
    return parser


def _add_history(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("facts that are not in the file")
    group.add_argument(
        "--object", metavar="KIND", help="the type of object, such as register or queue"
    )
    group.add_argument(
        "--initial", metavar="VALUE", help="each object's initial value: nil, or JSON"
    )
    group.add_argument(
        "--nil",
        choices=("empty", "unknown"),
        help="what an answer of nil means: there was no value (default), or the client does not "
        "know what there was, as Knossos has it",
    )
    group.add_argument(
        "--ignore-failed-cas",
        action="store_true",
        help="a failed cas says nothing about the value that it found",
    )
    group.add_argument(
        "--mapping",
        metavar="FILE",
        help="the files are traces, and [history.NAME] in this TOML file says which of their spans "
        "are operations",
    )
    group.add_argument(
        "--incomplete",
        action="store_true",
        help="not every operation was recorded: what a missing one can explain is no violation",
    )
    group.add_argument(
        "--settling",
        type=_time,
        metavar="TIME",
        help="all reads must agree this long after the last write: 500ms, or a number in "
        "the unit of the file (default: no limit, so the store may still be converging)",
    )
    runs = group.add_mutually_exclusive_group()
    runs.add_argument(
        "--trust", choices=("fresh-start",), help="each run in the traces began with an empty store"
    )
    runs.add_argument(
        "--distrust", choices=("fresh-start",), help="the store outlived every restart"
    )
    add_input(group)


def add_input(parser: argparse._ActionsContainer) -> None:
    """Options about files of histories, or traces."""
    parser.add_argument(
        "--skip",
        action="extend",
        type=lambda told: [name.removeprefix(":") for name in _names(told)],
        metavar="F,…",
        help="leave out Jepsen's operations with these functions: they change nothing",
    )
    parser.add_argument(
        "--keep-going",
        action="store_true",
        help="use the readable part of broken traces; no level can then pass",
    )
    parser.add_argument(
        "--max-bytes",
        type=options.byte_count,
        metavar="N",
        help="the largest unpacked size of a file, such as 500M or 4G (default: 1G)",
    )


def add_telling(parser: argparse.ArgumentParser) -> argparse._ArgumentGroup:
    """Options about what is told of the answers; their group, for more of them."""
    group = parser.add_argument_group("output")
    group.add_argument(
        "--why",
        metavar="LEVEL,…",
        default="",
        help="show the evidence for these levels: the order that explains all answers, or the "
        "operations that violate the level",
    )
    group.add_argument(
        "--around",
        type=_number,
        metavar="N",
        default=6,
        help="draw N operations that ran beside those that violate a level (default: 6)",
    )
    group.add_argument("--ascii", action="store_true", help="text with ASCII characters only")
    return group


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.stores.answer import consistency

    form = options.output_form(args, FORMATS, args.paths)
    levels = args.levels or []
    with options.reading(args, *args.paths) as how:
        histories = consistency(
            args.paths,
            kind=args.object,
            initial=_initial(args.initial),
            mapping=args.mapping,
            levels=levels,
            ids=_names(args.id),
            complete=False if args.incomplete else None,
            settling=args.settling,
            nil=args.nil,
            skip=args.skip or (),
            ignore_failed_cas=args.ignore_failed_cas,
            budget=args.budget,
            fresh_start=bool(args.trust) if args.trust or args.distrust else None,
            **how,
        )
    return report(histories, form, args)


def report(histories: tuple[Judged, ...], form: str, args: argparse.Namespace) -> int:
    """Tell the answers as the options of `add_telling` say; the exit status."""
    from spanproof.errors import UsageError
    from spanproof.topics.stores.report.sentences import overall, summary

    why = _names(args.why)
    for judged in histories:
        if missing := [level for level in why if level not in judged.answers]:
            raise UsageError(
                f"--why {missing[0]}: that level was not checked",
                f"levels: {', '.join(judged.answers)}",
            )
    verdict = overall(histories)
    if form == "text" and args.output == "-":
        from spanproof.cli import terminal
        from spanproof.topics.stores.report import text

        ascii_only = args.ascii or not terminal.speaks_unicode()
        text.print_histories(
            histories, terminal.console(), why=why, around=args.around, ascii_only=ascii_only
        )
    else:
        in_short = f"{verdict.word}: {summary(histories)}"
        options.write(args, _rendered(histories, form, why, args), in_short)
    return verdict.exit_status


def _rendered(
    histories: tuple[Judged, ...], form: str, why: list[str], args: argparse.Namespace
) -> str:
    if form == "text":
        from spanproof.topics.stores.report import text

        return text.render(histories, why=why, around=args.around, ascii_only=args.ascii)
    if form in ("json", "ndjson"):
        from spanproof.topics.stores.report import json_report

        if form == "json":
            return json_report.render(histories)
        return "".join(json_report.line(judged) for judged in histories)
    if form == "svg":
        from spanproof.topics.stores.report.svg import svg

        return svg(histories, why=why, around=args.around)
    from spanproof.topics.stores.report import html

    return html.render(histories, why=why, around=args.around)


def _initial(told: str | None) -> Any:
    """What an object holds at first: JSON, `nil`, or a bare word."""
    import json

    if told is None:
        return ...
    if told == "nil":
        return None
    try:
        return json.loads(told)
    except ValueError:
        return told


def _names(told: str) -> list[str]:
    return [name for name in told.split(",") if name]


def _number(text: str) -> int:
    if not text.isdecimal() or int(text) > 1000:
        raise argparse.ArgumentTypeError(f"{text!r} is not a number of operations, 0 to 1000")
    return int(text)


def _time(text: str) -> int:
    """ "500ms" in ns; a number alone as it is."""
    digits = text.rstrip("nµums")
    unit = {"": 1, "ns": 1, "µs": 10**3, "us": 10**3, "ms": 10**6, "s": 10**9}
    if not digits.isdecimal() or text[len(digits) :] not in unit:
        raise argparse.ArgumentTypeError(f"{text!r} is not a duration, such as 500ms or 2s")
    return int(digits) * unit[text[len(digits) :]]


def _budget(text: str) -> Budget:
    """ "steps=200M,seconds=60" as a budget."""
    from spanproof.topics.stores.decision import Budget

    told: dict[str, Any] = {}
    for part in text.split(","):
        name, _equals, value = part.partition("=")
        if name not in Budget._fields:
            raise argparse.ArgumentTypeError(
                f"{part!r} is not {', '.join(f'{field}=N' for field in Budget._fields[:-1])} "
                f"or {Budget._fields[-1]}=N"
            )
        told[name] = _amount(name, value)
    return Budget(**told)


def _amount(name: str, text: str) -> float:
    if name == "bytes":
        return options.byte_count(text)
    digits, unit = (
        (text[:-1], _UNITS[text[-1:].lower()]) if text[-1:].lower() in _UNITS else (text, 1)
    )
    try:
        amount = float(digits) * unit
    except ValueError:
        amount = -1
    if not 0 <= amount < 2**62:
        raise argparse.ArgumentTypeError(f"{text!r} is not a number of {name}")
    return amount if name == "seconds" else int(amount)


def _wrapped(names: Iterable[str]) -> str:
    from textwrap import fill

    return fill(
        ", ".join(names), 92, initial_indent="  ", subsequent_indent="  ", break_on_hyphens=False
    )

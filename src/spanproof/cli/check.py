"""`spanproof check PATH…`: a verdict on traces, with the evidence."""

from __future__ import annotations

import argparse
import sys
from contextlib import ExitStack
from importlib import import_module
from typing import TYPE_CHECKING, Final

from spanproof.cli import options

if TYPE_CHECKING:
    from spanproof.report.model import Report

FORMATS: Final = ("text", "json", "ndjson", "sarif", "junit", "html")
EVENTS_MAX: Final = 30  # of a window whose orders are all tried


def parser() -> argparse.ArgumentParser:
    parser = options.parser(
        "check",
        "Judge traces: can every cause have come before its effects, can clocks explain what is\n"
        "timed otherwise, is every trace a tree? Where threads, channels or actors were recorded:\n"
        "did they race, deadlock, lose messages, or would they in another run?\n"
        "Did the nodes of Raft or Paxos keep their promises?\n"
        "The verdict is holds, violated or unknown; every finding comes with its evidence.",
        options.FORMATS_READ
        + "\nexit status: 0 holds, 1 violated, 2 usage or unreadable input, 3 unknown",
    )
    parser.add_argument("paths", nargs="+", metavar="PATH", help="a file, directory, glob, or -")
    options.add_output(parser, FORMATS, "ndjson: each file judged alone, a report a line")
    parser.add_argument(
        "--only",
        metavar="CHECK|CODE,…",
        default="",
        help="run these checks, or keep these finding codes, alone",
    )
    parser.add_argument(
        "--fail-on",
        choices=("error", "warning", "note"),
        default="error",
        help="the least severity that makes a check violated (default: error)",
    )
    parser.add_argument(
        "--all", action="store_true", help="list every finding, not the first 100 of a code"
    )
    _add_threads(parser)
    _add_monitors(parser)
    options.add_model(parser)
    options.add_vouching(parser)
    options.add_reading(parser).add_argument(
        "--names",
        metavar="FILE",
        help="a TOML file that says which span, event and attribute names mean those that are "
        "read here, and which spans are operations on stores (default: spanproof.toml in the "
        "working directory, if it is there)",
    )
    return parser


def _add_threads(parser: argparse.ArgumentParser) -> None:
    """What the data does not say of recorded threads, and how hard to look."""
    group = parser.add_argument_group("recorded threads: races and deadlocks")
    group.add_argument(
        "--recording",
        choices=("complete", "cut"),
        default="cut",
        help="complete: no thread did anything after the last event, so that who waits then waits "
        "for ever, and no event of a consensus protocol is missing; cut: the recording was "
        "stopped (default)",
    )
    group.add_argument(
        "--non-reentrant",
        metavar="LOCK,…",
        default="",
        help="these locks cannot be taken again by who holds them",
    )
    group.add_argument(
        "--exact",
        type=_window,
        metavar="N",
        default=0,
        help="try every order of each window of N events (at most 30): finds races that no fast "
        "method does",
    )


def _add_monitors(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("monitors of service logs")
    group.add_argument(
        "--monitor",
        metavar="NAME|FILE.py:NAME",
        help="read the files as lines, and run this monitor for each key: lock_server, "
        "bank_balance, increasing_per_key, alternating_per_key, counts_per_node, start_end_pairs, "
        "or a spanproof.Monitor of your own",
    )
    group.add_argument("--sort", action="store_true", help="order the lines by their time first")


def _window(text: str) -> int:
    if not text.isdecimal() or int(text) > EVENTS_MAX:
        raise argparse.ArgumentTypeError(f"{text!r} is no number of events from 0 to {EVENTS_MAX}")
    return int(text)


def run(args: argparse.Namespace) -> int:
    form = options.output_form(args, FORMATS, args.paths)
    if form == "ndjson":
        return _each_alone(args)
    report = _checked(args, args.paths, draw=form == "html")
    if form == "text" and args.output == "-":
        from spanproof.cli.terminal import console, is_plain
        from spanproof.report import text

        if is_plain():
            sys.stdout.write(text.render(report, every=args.all))
        else:
            text.print_report(report, console(), every=args.all)
        return report.verdict.exit_status
    from spanproof.report.groups import headline

    in_short = f"{report.verdict.value}: {headline(report)}"
    options.write(args, _rendered(report, form, every=args.all), in_short)
    return report.verdict.exit_status


def _checked(args: argparse.Namespace, paths: list[str], *, draw: bool = False) -> Report:
    from spanproof.errors import UsageError
    from spanproof.findings import FINDINGS_MAX, Severity
    from spanproof.recording.assumptions import Threads
    from spanproof.report.run import check

    if args.sort and args.monitor is None:
        raise UsageError("--sort orders the lines that a monitor reads", "add --monitor NAME")
    with options.reading(args, *paths) as how, ExitStack() as stack:
        how["monitor"], how["sort"] = args.monitor, args.sort
        if ".py" in (args.monitor or ""):
            from spanproof.cli.loading import loaded, owned
            from spanproof.topics.monitors.monitor import Monitor

            how["monitor"] = loaded(args.monitor, Monitor, "a monitor")
            stack.enter_context(owned(args.monitor))
        return check(
            paths,
            names=args.names,
            only=args.only,
            trust=args.trust,
            same_clock=args.same_clock,
            model=args.model,
            threads=Threads(
                complete=args.recording == "complete",
                non_reentrant=[n for n in args.non_reentrant.split(",") if n],
                exact=args.exact,
            ),
            fail_on=Severity[args.fail_on.upper()],
            limit=None if args.all else FINDINGS_MAX,
            draw=draw,
            **how,
        )


def _each_alone(args: argparse.Namespace) -> int:
    from collections import Counter

    from spanproof.findings import Verdict
    from spanproof.recording.files import each_alone
    from spanproof.report.json_report import render

    reports = list(each_alone(args.paths, lambda path: _checked(args, [path])))
    counts = Counter(report.verdict.value for report in reports)
    in_short = ", ".join(f"{n:,} {verdict}" for verdict, n in counts.items())
    options.write(args, "".join(render(report, indent=None) for report in reports), in_short)
    return Verdict.of([report.verdict for report in reports]).exit_status


def _rendered(report: Report, form: str, *, every: bool) -> str:
    if form == "text":
        from spanproof.report import text

        return text.render(report, every=every)
    module = "json_report" if form == "json" else form
    rendered: str = import_module(f"spanproof.report.{module}").render(report)
    return rendered

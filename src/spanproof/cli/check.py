"""`spanproof check PATH…`: a verdict on traces, with the evidence."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Output
from spanproof.cli.engine_options import add_scaling, read_scaling
from spanproof.cli.own_checks import add_check_option, guard_output
from spanproof.cli.report_outputs import add_outputs, read_outputs, write_report

if TYPE_CHECKING:
    from spanproof.report.model import Report
    from spanproof.report.paragraphs import Line

EVENTS_MAX: Final = 30  # of a window whose orders are all tried
_THREADS_MAX: Final = 2  # each adds to the memory, and more would wait for the interpreter's lock

_EPILOG: Final = f"""\
To set options for a whole project, put trust, distrust, same-clock, ignore, baseline, fail-on,
only and thresholds under `[check]` in spanproof.toml, or under `[tool.spanproof.check]` in
pyproject.toml.

{usage.SEE_FORMATS}

Exit status: 0 passed, 1 failed, 2 usage or unreadable input, 3 unknown.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "check",
        "Check traces for N+1 calls, lost context, retry storms, clock skew and other faults. "
        "Report each finding with its evidence, and a verdict: passed, failed or unknown.\n\n"
        "In recordings of threads, channels and actors, find data races, deadlocks and lost "
        "messages. In logs of Raft and Paxos, find violations of the protocol's guarantees. "
        "From a Collector's configuration, log and own metrics, say where its data went.",
        _EPILOG,
    )
    parser.set_defaults(losses=(), is_dev=False, is_cut_short=False, failure="", is_fixed=None)
    parser.set_defaults(renewal="")
    options.add_paths(parser)
    options.add_trace(parser)
    parser.add_argument(
        "--missing",
        choices=("before", "after", "both"),
        help="the input is a window of a longer run, and spans on that side of it may be missing; "
        "what they can explain is unknown instead of an error",
    )
    options.add_config(parser)
    add_outputs(parser)
    _add_choice(parser)
    _add_threads(parser)
    _add_monitors(parser)
    options.add_model(parser)
    options.add_vouching(parser)
    options.add_reading(parser)
    add_scaling(parser)
    return parser


def add_report_options(parser: argparse.ArgumentParser) -> None:
    """What `run` needs, for a command that provides the input itself.

    That command sets `paths`, `is_cut_short` if its program has not run to its end, and `losses`,
    `failure` and `is_fixed`, which are those of `Plan`.
    """
    parser.set_defaults(
        trace="", missing=None, monitor=None, sort=False, keep_going=False, max_bytes=None
    )
    parser.set_defaults(is_dev=False, is_fixed=None)
    options.add_config(parser)
    add_outputs(parser)
    _add_choice(parser)
    _add_threads(parser)
    options.add_model(parser)
    options.add_vouching(parser)
    add_scaling(parser)


def _add_choice(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("which findings count")
    add_check_option(group, "also run this check of your own")
    group.add_argument(
        "--only",
        metavar="CHECK|CODE,…",
        default="",
        help="run only these checks, or keep only these finding codes",
    )
    group.add_argument(
        "--ignore",
        metavar="CODE[:SERVICE]",
        action="append",
        default=[],
        help="leave out this code or check, everywhere or for one service; may be repeated",
    )
    group.add_argument(
        "--fail-on",
        choices=("error", "warning", "bug", "note", "never"),
        help="the lowest severity that fails the run; never: only report (default: warning, which "
        "bug names too)",
    )
    group.add_argument(
        "--budget",
        type=float,
        metavar="SECONDS",
        help="stop each check that needs more processor time, and report it as unknown "
        "(default: no limit; 10 for the live checks of `serve` and `dev`)",
    )
    group.add_argument(
        "--baseline", metavar="FILE", help="leave out the known findings that FILE lists"
    )
    group.add_argument(
        "--write-baseline",
        metavar="FILE",
        help="write the current findings to FILE, so that only new ones fail later builds",
    )


def _add_threads(parser: argparse.ArgumentParser) -> None:
    """What the data does not say of recorded threads, and how hard to look."""
    group = parser.add_argument_group("recorded threads: races and deadlocks")
    group.add_argument(
        "--recording",
        choices=("complete", "cut"),
        default="cut",
        help="complete: nothing happened after the last event, so a waiting thread waits forever "
        "and no consensus event is missing; cut: the recording was stopped early (default)",
    )
    group.add_argument(
        "--non-reentrant",
        metavar="LOCK,…",
        default="",
        help="locks that their holder cannot take again",
    )
    group.add_argument(
        "--exact",
        type=_window,
        metavar="N",
        default=0,
        help="try every order of each window of N events (at most 30), to find races that the "
        "fast methods miss",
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
    group.add_argument("--sort", action="store_true", help="sort the lines by time first")


def _window(text: str) -> int:
    if not text.isdecimal() or int(text) > EVENTS_MAX:
        raise argparse.ArgumentTypeError(
            f"{text!r} is not a number of events from 0 to {EVENTS_MAX}"
        )
    return int(text)


def run(
    args: argparse.Namespace, write_text: Callable[[Report], Iterable[Line]] | None = None
) -> int:
    """`dev` has a text of its own."""
    from spanproof.cli import balance

    outputs = read_outputs(args, args.paths)
    return balance.answer_or(args, outputs, lambda: _check_traces(args, outputs, write_text))


def _check_traces(
    args: argparse.Namespace,
    outputs: list[Output],
    write_text: Callable[[Report], Iterable[Line]] | None,
) -> int:
    from spanproof.errors import SpanproofError, UsageError

    output = outputs[0]
    options.report_config(args)
    if args.write_baseline:
        return _write_baseline(args, output)
    if output.format == "ndjson":
        return _check_each_file(args, output)
    try:
        report = _checked(args, args.paths, is_page=any(one.format == "html" for one in outputs))
    except SpanproofError as error:
        *inputs, last = args.paths
        is_report = last.endswith((".html", ".sarif", ".xml")) and last in str(error)
        if inputs and is_report and output.path == "-":
            hint = "to write a report, put -o before its name"
            raise UsageError(f"{last} is not a readable file of traces", hint) from error
        raise
    return write_report(args, outputs, report, [*write_text(report)] if write_text else ())


def _write_baseline(args: argparse.Namespace, output: Output) -> int:
    """The baseline lists every finding that is neither ignored nor a proved effect of another."""
    from spanproof.errors import UsageError
    from spanproof.findings.durations import plural
    from spanproof.recording.output import refuse_inputs, written
    from spanproof.report.known import baseline_of, refuse_other_file, refuse_partial

    if args.output != "-" or args.format or args.also:
        raise UsageError("--write-baseline writes no report", "run check again with --baseline")
    refuse_inputs(args.write_baseline, args.paths)
    refuse_other_file(args.write_baseline)
    args.baseline, args.all = False, True
    report = _checked(args, args.paths)
    gaps = [*_list_gaps(args, report)]
    if gaps:
        refuse_partial(args.write_baseline, gaps[0])
    text, n = baseline_of(finding for finding in report.findings if finding.needs_baseline_entry)
    with written(args.write_baseline) as file:
        file.write(text.encode())
    for gap in gaps:
        sys.stderr.write(f"warning: {gap}, so the baseline may lack findings\n")
    output.inform(f"wrote {args.write_baseline}: {plural(n, 'known finding')}")
    return 0


def _list_gaps(args: argparse.Namespace, report: Report) -> Iterator[str]:
    """Yield each reason why the report may lack findings that a whole run has."""
    from spanproof.findings import Verdict
    from spanproof.findings.durations import plural
    from spanproof.findings.printable import printable

    if args.is_cut_short:
        yield "the command failed"
    if n_partial := sum(bool(read.left_out) for read in report.inputs):
        yield f"{plural(n_partial, 'input')} could not be read whole"
    for result in report.checks:
        if result.verdict is Verdict.UNKNOWN and report.registry.is_own(result.check):
            yield f"the check {result.check} is unknown ({printable(result.reason, 1000)})"


def _checked(args: argparse.Namespace, paths: list[str], *, is_page: bool = False) -> Report:
    from spanproof.errors import UsageError
    from spanproof.report.plan import make_plan
    from spanproof.report.run import open_and_follow
    from spanproof.scale.machine import count_cores

    if args.sort and args.monitor is None:
        raise UsageError("--sort orders the lines that a monitor reads", "add --monitor NAME")
    with options.reading(args, *paths) as how, guard_output(args), ExitStack() as stack:
        how["warn"] = None  # the report names what was skipped
        how["monitor"], how["sort"], how["missing"] = args.monitor, args.sort, args.missing
        if ".py" in (args.monitor or ""):
            from spanproof.cli.loading import loaded, owned
            from spanproof.topics.monitors.monitor import Monitor

            how["monitor"] = loaded(args.monitor, Monitor, "a monitor")
            stack.enter_context(owned(args.monitor))
        chosen: dict[str, Any] = {**read_scaling(args), **how}
        plan = make_plan(args.config, **read_plan_options(args))
        plan = plan.adapt_to_development(Path.cwd()) if args.is_dev else plan
        plan = replace(plan, n_threads=min(count_cores(), _THREADS_MAX))
        plan = replace(plan, renewal=args.renewal or plan.renewal)
        plan = replace(plan, losses=(*args.losses,), failure=args.failure, is_fixed=args.is_fixed)
        return open_and_follow(
            plan, paths, config=args.config, trace=args.trace, draw=is_page, **chosen
        )


def read_plan_options(args: argparse.Namespace) -> dict[str, Any]:
    """The keywords that `check` and `make_plan` share."""
    from spanproof.findings import FINDINGS_MAX
    from spanproof.recording.assumptions import Threads

    return {
        "only": args.only,
        "ignore": args.ignore,
        "baseline": args.baseline,
        "trust": args.trust,
        "distrust": args.distrust,
        "same_clock": args.same_clock,
        "model": args.model,
        "threads": Threads(
            complete=args.recording == "complete",
            non_reentrant=[n for n in args.non_reentrant.split(",") if n],
            exact=args.exact,
        ),
        "fail_on": args.fail_on,
        "limit": None if args.all else FINDINGS_MAX,
        "budget": args.budget,
        "checks": args.checks,
    }


def _check_each_file(args: argparse.Namespace, output: Output) -> int:
    from collections import Counter

    from spanproof.cli.terminal import complain
    from spanproof.errors import TraceError
    from spanproof.findings import Verdict
    from spanproof.recording.files import each_alone
    from spanproof.report.json_report import render

    lines, n_broken = [], 0
    for result in each_alone(args.paths, lambda path: _checked(args, [path])):
        if isinstance(result, TraceError):
            complain(f"spanproof: {result}\n")
            n_broken += 1
        else:
            lines.append((result.verdict, render(result, indent=None)))
    if n_broken and args.output != "-":
        complain(f"spanproof: {args.output} was not written\n")
        return 2
    counts = Counter(verdict for verdict, _line in lines)
    summary = ", ".join(f"{n:,} {verdict.word}" for verdict, n in counts.items())
    status = 2 if n_broken else Verdict.of(list(counts)).exit_status
    return output.write(Answer({"ndjson": lambda: (line for _, line in lines)}, status, summary))

"""`spanproof run PROTOCOL`: a consensus protocol in the deterministic simulator, judged."""

from __future__ import annotations

import argparse
import json
import sys
from typing import TYPE_CHECKING, Final

from spanproof.cli import options, protocols, usage
from spanproof.cli.progress import doing
from spanproof.cli.terminal import fitting
from spanproof.findings.printable import printable, shell_line

if TYPE_CHECKING:
    from spanproof.experiments.report import Result
    from spanproof.experiments.trials import Run, Trial
    from spanproof.simulation.world import World

_EPILOG: Final = """\
faults: `random` draws rates, timing and settings anew for each seed; `none` injects nothing.
NAME=VALUE,… sets some, alone or after `random`; a TOML file can also plan faults at given times.
  per second:  crash stop partition flap omission pause slow slow_disk lossy jump lying_fsync
               byzantine requests
  chances:     loss duplicate reorder deaf drift
  times:       duration delay disk gst
  timing=synchronous|lock-step|asynchronous|partial  tie=fifo|random  signatures=true|false
  omits=any|send|receive|both

try:
  spanproof run {name} --seed 7 -o run.jsonl        the same bytes every time
  spanproof run {name} --seeds 1..1000
  spanproof run {name} --faults loss=0.2,partition=3 --nodes 5
  spanproof run raft --mutant figure-8 --strategy guided
  spanproof run raft --replay raft-figure-8-0.replay.json --mutant none

exit status: 0 passed, 1 failed, 2 usage, 3 unknown
"""
_ENDINGS: Final = (".json", ".jsonl", ".ndjson", ".otlp", ".pb", ".binpb", ".bin", ".parquet")
_OF_A_SEARCH: Final = (
    "nodes",
    "set",
    "faults",
    "strategy",
    "seed",
    "seeds",
    "runs",
    "until",
    "save",
)


def parser(name: str) -> argparse.ArgumentParser:
    parser = usage.parser(
        f"run {name}",
        "Run a protocol in a simulated world of clocks, disks and a network, and judge its trace.\n"
        "A run is a function of its seed. One that fails is shrunk to the fewest steps that fail.",
        _EPILOG.format(name=name),
    )
    parser.set_defaults(protocol=name, cases=None)
    if name == "raft":
        parser.add_argument(
            "cases",
            nargs="?",
            metavar="CASES.ndjson",
            help="in place of a run: questions to the quorum and membership functions, one a line",
        )
    protocols.add_setup(parser)
    seeds = parser.add_mutually_exclusive_group()
    seeds.add_argument("--seed", type=protocols.seed, metavar="S", help="default: 0")
    seeds.add_argument("--seeds", type=_seeds, metavar="A..B", help="each of these, B included")
    parser.add_argument("--faults", metavar="FILE|RATES", help="see below (default: random)")
    parser.add_argument(
        "--strategy",
        metavar="NAME",
        help="the scheduler. random: by time (default); pct:D: random priorities, for bugs of "
        "depth D; delay:D: in order, but for D delays; guided: many short runs towards rare "
        "states; "
        "FILE.py:NAME: your adversary",
    )
    parser.add_argument(
        "--runs",
        type=options.rows,
        metavar="N",
        help="the most runs of a guided search (default: 2000; of a mutant 100000)",
    )
    parser.add_argument(
        "--until",
        metavar="CODE,…",
        help="the properties to search and shrink for (default: the mutant's, else any)",
    )
    parser.add_argument(
        "--replay",
        metavar="FILE",
        help="take the steps of a saved schedule; with --mutant none, without its bug",
    )
    parser.add_argument(
        "--format",
        choices=("text", "json"),
        default="text",
        help="of the report; json with --seeds: a line each",
    )
    parser.add_argument(
        "-o",
        "--output",
        metavar="OUT",
        help="write the trace: OTLP or Parquet, by the extension; with --seeds, name it with "
        "{seed}",
    )
    parser.add_argument(
        "--picture",
        metavar="FILE.svg",
        help="draw the shrunk schedule, or else the run's first 300 steps, as a sequence diagram",
    )
    return parser


def _seeds(text: str) -> range:
    first, dots, last = text.partition("..")
    if not dots or not (seeds := range(protocols.seed(first), protocols.seed(last) + 1)):
        raise argparse.ArgumentTypeError(f"{text!r} is not a range of seeds such as 1..100")
    return seeds


def run(args: argparse.Namespace) -> int:
    from spanproof.cli.loading import owned
    from spanproof.errors import UsageError

    given = [name for name in _OF_A_SEARCH if getattr(args, name) not in (None, [])]
    if (args.cases or args.replay) and given:
        raise UsageError(
            f"--{given[0]} does not go with {'--replay' if args.replay else 'a file of cases'}",
            "leave it out",
        )
    if args.cases:
        return _cases(args.cases, args.output or "-")
    if args.output:
        if not args.output.lower().endswith(_ENDINGS):
            raise UsageError(
                f"{args.output}: unknown file extension", f"write {', '.join(_ENDINGS)}"
            )
        if args.seeds and "{seed}" not in args.output:
            raise UsageError(
                "--seeds makes a trace for each seed", "write such as -o 'run-{seed}.jsonl'"
            )
    with owned(args.protocol), owned(args.strategy or ""):
        said, status = _replay(args) if args.replay else _search(args)
    sys.stdout.write(said if args.format == "json" or args.cases else fitting(said))
    return status


def _replay(args: argparse.Namespace) -> tuple[str, int]:
    from spanproof.experiments import report
    from spanproof.experiments.trials import Run
    from spanproof.experiments.verdicts import judged
    from spanproof.findings.durations import plural
    from spanproof.simulation.schedule_files import read
    from spanproof.simulation.schedules import Replay

    protocol = protocols.protocol_of(args.protocol)
    ignored: list[str] = []
    mutant = "" if args.mutant == "none" else args.mutant
    setup, steps = read(args.replay, protocol, mutant, ignored)
    replay = Replay(setup, steps)
    outcome = judged(replay.world)
    if skipped := [
        f"{nth} ({steps[nth - 1].kind} {steps[nth - 1].what})" for nth in replay.skipped
    ]:
        amount = f"{len(skipped):,} of {len(steps):,} steps"
        sys.stderr.write(f"note: {amount} could not be taken, and were skipped: {_few(skipped)}\n")
    left_out = set(replay.skipped)
    asked = (pair for pair in enumerate(steps, 1) if pair[0] not in left_out)
    if others := [str(n) for (n, a), b in zip(asked, replay.taken, strict=True) if a.nth != b.nth]:
        sys.stderr.write(f"note: `nth` is too large, so the oldest arrived: step {_few(others)}\n")
    if ignored:
        outcome.undecided["schedule"] = f"{plural(len(ignored), 'key')} not used: {_few(ignored)}"
    sought = outcome.first_of(protocol.mutants[setup.mutant].breaks if setup.mutant else ())
    result = _traced(args, Run(setup.seed, replay.world, outcome, sought), "replay")
    _drawn(args, replay.world)
    if args.format == "json":
        if outcome.violations:
            again = ["spanproof", "run", args.protocol, "--replay", args.replay]
            again += ["--mutant", args.mutant] if args.mutant else []
            result = result._replace(
                shrunk=replay, replay=shell_line(*again), replay_file=args.replay
            )
        return json.dumps(report.content(result), indent=2) + "\n", outcome.verdict.exit_status
    return report.text(result, with_story=True), outcome.verdict.exit_status


def _few(names: list[str]) -> str:
    return ", ".join(printable(name, 100) for name in names[:3]) + ", …" * (len(names) > 3)


def _trial(args: argparse.Namespace) -> Trial:
    from types import FunctionType

    from spanproof.cli.loading import loaded
    from spanproof.errors import UsageError, suggestion
    from spanproof.experiments.trials import GUIDED, trial
    from spanproof.topics.registry import CODES

    strategy = args.strategy or "random"
    if args.runs and strategy != GUIDED:
        raise UsageError(
            "--runs bounds a guided search", "add --strategy guided, or write --seeds A..B"
        )
    protocol = protocols.protocol_of(args.protocol)
    is_one = args.until in protocol.space.always  # a user's name may have a comma
    until = (args.until,) if is_one else tuple(filter(None, (args.until or "").split(",")))
    if strange := [c for c in until if c not in CODES and c not in protocol.space.always]:
        raise UsageError(
            f"there is no property {strange[0]!r}",
            suggestion(strange[0], CODES, "spanproof explain lists them"),
        )
    return trial(
        protocol,
        nodes=args.nodes,
        faults=args.faults,
        settings=dict(args.set),
        mutant="" if args.mutant in (None, "none") else args.mutant,
        strategy=loaded(strategy, FunctionType, "an adversary") if ".py:" in strategy else strategy,
        until=until,
        runs=args.runs,
    )


def _search(args: argparse.Namespace) -> tuple[str, int]:
    from spanproof.experiments import report

    trial, sweep, lines = _trial(args), report.Sweep(), []
    shrunk_any = shrunk_sought = False
    for seed in args.seeds or [args.seed or 0]:
        doing(f"seed {seed}")
        found = trial.run(seed, doing)
        result = _traced(args, found, trial.strategy_name)
        if found.outcome.violations:
            wanted = not shrunk_any or (found.sought is not None and not shrunk_sought)
            result = _repeatable(args, result, shrink=wanted)
            shrunk_any, shrunk_sought = True, shrunk_sought or found.sought is not None
        sweep.add(result)
        if args.format == "json":
            lines.append(
                json.dumps(report.content(result), indent=None if args.seeds else 2) + "\n"
            )
    if sweep.shown:
        _drawn(args, (sweep.shown.shrunk or sweep.shown.run).world)
    said = "".join(lines) or (sweep.text() if args.seeds else report.text(result))
    return said, sweep.verdict.exit_status


def _traced(args: argparse.Namespace, found: Run, strategy: str) -> Result:
    """With its trace written, if that is asked for; JSON has the digest in any case."""
    from hashlib import sha256
    from io import BytesIO

    from spanproof.experiments.report import Result
    from spanproof.formats.writers import by_ending, write
    from spanproof.recording.output import written
    from spanproof.simulation.traces import table_of
    from spanproof.table.mixed import Mixed

    result = Result(found, found.world.setup.digest(strategy))
    if not args.output and args.format != "json":
        return result
    path, data = args.output and args.output.replace("{seed}", str(found.seed)), BytesIO()
    write(Mixed(traces=table_of(found.world, result.config_hash)), by_ending(path or ".otlp"), data)
    if path:
        with written(path) as file:
            file.write(data.getbuffer())
    return result._replace(trace=path, sha256=sha256(data.getbuffer()).hexdigest())


def _drawn(args: argparse.Namespace, world: World) -> None:
    if args.picture:
        from spanproof.experiments.svg import svg
        from spanproof.recording.output import written

        with written(args.picture) as file:
            file.write(svg(world).encode())


def _repeatable(args: argparse.Namespace, result: Result, *, shrink: bool) -> Result:
    """With the command that repeats it: by a shrunk schedule, else by its seed."""
    from spanproof.experiments.trials import smallest

    found = result.run
    violation = found.sought or found.outcome.violations[0]
    if shrink and (shrunk := smallest(found.world, violation, doing)):
        setup = found.world.setup
        path = args.save or protocols.file_name(setup.protocol.name, setup.mutant, found.seed)
        result = result._replace(shrunk=shrunk)
        if command := protocols.saved(shrunk, violation.code, args.protocol, path):
            return result._replace(replay=command, replay_file=path)
    words = ["spanproof", "run", args.protocol, "--seed", str(found.seed)]
    for name in ("nodes", "mutant", "faults", "strategy", "runs", "until"):
        words += [f"--{name}", str(value)] if (value := getattr(args, name)) else []
    words += [word for name, value in args.set for word in ("--set", f"{name}={value}")]
    return result._replace(replay=shell_line(*words))


def _cases(path: str, out: str) -> int:
    from spanproof.errors import TraceError
    from spanproof.formats.journals.lines import Lines
    from spanproof.formats.source import open_source
    from spanproof.protocols.raft.cases import answer
    from spanproof.recording.output import refuse_inputs, written

    refuse_inputs(out, path)
    answers = []
    for number, line in Lines(open_source(path), keep_going=False):
        try:
            answers.append(json.dumps(answer(json.loads(line))) + "\n")
        except (
            ValueError,
            KeyError,
            TypeError,
            AttributeError,
            OverflowError,
            RecursionError,
        ) as error:
            found = (
                f"the case has no {error}"
                if isinstance(error, KeyError)
                else f"not a case: {error}"
            )
            hint = 'write {"question": "vote", "cfg": [1, 2, 3], "values": {"1": "y"}}'
            raise TraceError(found, f"line {number}", hint, path) from None
    with written(out) as file:
        file.write("".join(answers).encode())
    return 0

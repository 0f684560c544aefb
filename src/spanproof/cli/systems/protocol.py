"""`spanproof run PROTOCOL`: a consensus protocol in the deterministic simulator, judged."""

from __future__ import annotations

import argparse
import json
import sys
from typing import TYPE_CHECKING, Any, Final

from spanproof.cli import experiments, options, protocols, usage
from spanproof.cli.answers import Answer, Forms, as_json
from spanproof.cli.progress import doing
from spanproof.findings.lists import keep_first
from spanproof.findings.printable import printable, shell_line

if TYPE_CHECKING:
    from spanproof.experiments.report import Result
    from spanproof.experiments.trials import Run, Trial
    from spanproof.simulation.world import World

_EPILOG: Final = """\
`--faults random` draws new rates, timing and settings for each seed, and `--faults none` injects
nothing. A TOML file can also schedule faults at given times. NAME=VALUE,… sets these values, alone
or after `random`:
  rates per second  crash stop partition flap omission pause slow slow_disk
                    lossy jump lying_fsync byzantine requests
  probabilities     loss duplicate reorder deaf drift
  times             duration delay disk gst
  timing            synchronous, lock-step, asynchronous or partial
  tie               fifo or random
  signatures        true or false
  omits             any, send, receive or both

Exit status: 0 passed, 1 failed, 2 usage, 3 unknown.
"""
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
        "Run a protocol with simulated clocks, disks and network, and check its trace. The seed "
        "determines the run. A failing run is shrunk to a short schedule.",
        _EPILOG,
    )
    parser.set_defaults(protocol=name, cases=None)
    if name == "raft":
        parser.add_argument(
            "cases",
            nargs="?",
            metavar="CASES.ndjson",
            help="instead of a run, answer questions to Raft's quorum and membership functions, "
            "one per line",
        )
    protocols.add_setup(parser)
    seeds = parser.add_mutually_exclusive_group()
    seeds.add_argument("--seed", type=protocols.seed, metavar="S", help="random seed (default: 0)")
    seeds.add_argument(
        "--seeds", type=_seeds, metavar="A..B", help="run every seed from A to B, inclusive"
    )
    parser.add_argument(
        "--faults", metavar="FILE|RATES", help="the faults to inject (default: random)"
    )
    parser.add_argument(
        "--strategy",
        metavar="NAME",
        help="the scheduler. random: by time (default); pct:D: random priorities, for bugs of "
        "depth D; delay:D: in order, except for D delays; guided: many short runs towards "
        "rare states; FILE.py:NAME: your own adversary",
    )
    parser.add_argument(
        "--runs",
        type=options.rows,
        metavar="N",
        help="the most runs of a guided search (default: 2000; with --mutant, 100000)",
    )
    parser.add_argument(
        "--until",
        metavar="CODE,…",
        help="the properties to search and shrink for (default: the mutant's, else any)",
    )
    parser.add_argument(
        "--replay",
        metavar="FILE",
        help="replay a saved schedule; add --mutant none to replay it without its bug",
    )
    group = options.add_output(parser, ("text", "json"), "with --seeds, json has one line per seed")
    group.add_argument(
        "--traces",
        metavar="FILE",
        help="write the run's trace to FILE, as OTLP or Parquet by the extension; with --seeds, "
        "put {seed} in the name",
    )
    group.add_argument(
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
            f"--{given[0]} cannot be used with {'--replay' if args.replay else 'a file of cases'}",
            "remove it",
        )
    if args.cases:
        return _cases(args)
    if args.traces and args.seeds and "{seed}" not in args.traces:
        raise UsageError(
            "--seeds writes one trace per seed",
            "put {seed} in the name: --traces 'run-{seed}.jsonl'",
        )
    output = experiments.output(args, args.replay or ())
    args.format = output.format
    with owned(args.protocol), owned(args.strategy or ""):
        answer = _replay(args) if args.replay else _search(args)
        content = answer.forms[output.format]()  # it may run the user's code, too
    return output.write(answer._replace(forms={output.format: lambda: content}))


def _replay(args: argparse.Namespace) -> Answer:
    from spanproof.experiments import report
    from spanproof.experiments.trials import Run
    from spanproof.experiments.verdicts import judged
    from spanproof.findings.durations import plural
    from spanproof.recording.output import refuse_inputs
    from spanproof.simulation.schedule_files import read
    from spanproof.simulation.schedules import Replay

    for path in filter(None, (args.traces, args.picture)):
        refuse_inputs(path, [args.replay])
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
    pairs = () if setup.is_timed else zip(asked, replay.taken, strict=True)  # timed: `nth` is exact
    if others := [str(n) for (n, a), b in pairs if a.nth != b.nth]:
        sys.stderr.write(
            f"note: `nth` is too large, so the oldest message was delivered: step {_few(others)}\n"
        )
    if ignored:
        outcome.undecided["schedule"] = f"{plural(len(ignored), 'key')} not used: {_few(ignored)}"
    sought = outcome.first_of(protocol.mutants[setup.mutant].breaks if setup.mutant else ())
    result = _traced(args, Run(setup.seed, replay.world, outcome, sought), "replay")
    _drawn(args, replay.world)

    def content() -> dict[str, Any]:
        if not outcome.violations:
            return report.content(result)
        again = ["spanproof", "run", args.protocol, "--replay", args.replay]
        again += ["--mutant", args.mutant] if args.mutant else []
        return report.content(
            result._replace(shrunk=replay, replay=shell_line(*again), replay_file=args.replay)
        )

    forms: Forms = {"text": lambda: report.text(result, with_story=True), "json": content}
    return Answer(forms, outcome.verdict.exit_status)


def _few(names: list[str]) -> str:
    return ", ".join(printable(name, 100) for name in keep_first(names, 3, "…"))


def _trial(args: argparse.Namespace) -> Trial:
    from types import FunctionType

    from spanproof.cli.loading import loaded
    from spanproof.errors import UsageError, suggestion
    from spanproof.experiments.trials import GUIDED, trial
    from spanproof.topics.registry import CODES

    strategy = args.strategy or "random"
    if args.runs and strategy != GUIDED:
        raise UsageError(
            "--runs applies only to a guided search", "add --strategy guided, or use --seeds A..B"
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


def _search(args: argparse.Namespace) -> Answer:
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
            lines.append(as_json(report.content(result), indent=None if args.seeds else 2))
    if sweep.shown:
        _drawn(args, (sweep.shown.shrunk or sweep.shown.run).world)
    forms: Forms = {
        "text": lambda: sweep.text() if args.seeds else report.text(result),
        "json": lambda: "".join(lines),
    }
    return Answer(forms, sweep.verdict.exit_status)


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
    if not args.traces and args.format != "json":
        return result
    path, data = args.traces and args.traces.replace("{seed}", str(found.seed)), BytesIO()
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


def _cases(args: argparse.Namespace) -> int:
    from spanproof.errors import TraceError
    from spanproof.formats.journals.lines import Lines
    from spanproof.formats.source import open_source
    from spanproof.protocols.raft.cases import answer

    args.format, path = "json", args.cases  # JSON lines, whatever the file is called
    output = options.output(args, path)
    answers = []
    for number, line in Lines(open_source(path), keep_going=False):
        try:
            answers.append(as_json(answer(json.loads(line)), indent=None))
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
    return output.write(Answer({"json": lambda: "".join(answers)}))

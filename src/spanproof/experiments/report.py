"""What is said of runs, as text and as JSON."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any, Final, NamedTuple

from spanproof.drawing import tables
from spanproof.experiments.story import story
from spanproof.experiments.trials import Run
from spanproof.experiments.verdicts import judged
from spanproof.findings import Verdict
from spanproof.findings.durations import duration, plural
from spanproof.findings.printable import printable
from spanproof.simulation.conditions import TIMES
from spanproof.simulation.invariants import is_built_in
from spanproof.simulation.schedules import Replay
from spanproof.simulation.setup import Setup

SCHEMA: Final = "spanproof.run/1"
_MESSAGE_MAX: Final = 400
_STEPS_MAX: Final = 80
_SEEDS_MAX: Final = 10


class Result(NamedTuple):
    """A run and what came of it: its trace, its least schedule, and the command that repeats it."""

    run: Run
    config_hash: str
    trace: str | None = None
    sha256: str | None = None
    shrunk: Replay | None = None
    replay: str | None = None
    replay_file: str | None = None


def content(result: Result) -> dict[str, Any]:
    """The result of one run. With `--seeds`, each seed prints one line.

    - `protocol`, `nodes`, `mutant`, `settings` and `seed` describe the run.
    - `config_hash` is a digest of these values except the seed, and of the faults and the strategy.
    - `deliveries` and `virtual_ns` give the run's length. `runs` counts a guided search's attempts.
    - `trace` is the file of `-o`, and `sha256` is its digest. Without `-o`, `sha256` is the digest
      of the trace as OTLP protobuf.
    - `verdict`, `violated`, `findings`, `undecided` and `assumptions` are the result of the checks.
    - `replay` is the command that reproduces a failure, `replay_file` is its schedule, and
      `shrunk_events` is the number of steps in that schedule.
    """
    run, setup = result.run, result.run.world.setup
    return {
        "schema": SCHEMA,
        "protocol": setup.protocol.name,
        "seed": run.seed,
        "config_hash": result.config_hash,
        "deliveries": run.world.n_deliveries,
        "virtual_ns": run.world.now,
        "trace": result.trace,
        "sha256": result.sha256,
        "verdict": run.outcome.verdict.value,
        "violated": [violation.code for violation in run.outcome.violations],
        "replay": result.replay,
        "shrunk_events": len(result.shrunk.taken) if result.shrunk else None,
        "replay_file": result.replay_file,
        "nodes": setup.n_nodes,
        "mutant": setup.mutant or None,
        "runs": run.n_runs,
        "settings": vars(setup.settings),
        "assumptions": list(setup.protocol.assumes(setup.settings)),
        "findings": [
            {"code": each.code, "message": each.message} for each in run.outcome.violations
        ],
        "undecided": run.outcome.undecided,
    }


def subject(setup: Setup) -> str:
    mutant = f" with the mutant {setup.mutant}" if setup.mutant else ""
    return f"{printable(setup.protocol.name)}{mutant}, {plural(len(setup.ids), 'node')}"


def pairs(values: dict[str, Any]) -> str:
    """As `--set` and `--faults` take them."""

    def spelt(name: str, value: Any) -> str:
        if name in TIMES:
            return duration(value).replace(" ", "")
        return f"{value:g}" if type(value) is float else str(value).lower()

    return ",".join(
        f"{name}={spelt(name, value)}" for name, value in values.items() if name != "planned"
    )


def text(result: Result, *, with_story: bool = False) -> str:
    return "".join(f"{line}\n" for line in _lines(result, with_story=with_story))


def _lines(result: Result, *, with_story: bool) -> Iterator[str]:
    run, setup, outcome = result.run, result.run.world.setup, result.run.outcome
    first = run.sought or outcome.first_of(())
    searched = f"run {run.n_runs:,} of a guided search, " if run.n_runs > 1 else ""
    amount = (
        f"{subject(setup)}, seed {run.seed}: "
        f"{searched}{plural(run.world.n_deliveries, 'delivery')} in {duration(run.world.now)} of "
        "virtual time"
    )
    if first:
        yield f"failed {printable(first.code)}: {printable(first.message, _MESSAGE_MAX)}"
        yield f"  {amount}"
    else:
        n = len(outcome.passed)
        yield (
            f"{outcome.verdict.word}: {plural(n, 'property')} {'holds' if n == 1 else 'hold'}; "
            f"{amount}"
        )
    yield from (
        f"  also {printable(v.code)}: {printable(v.message, _MESSAGE_MAX)}"
        for v in outcome.violations
        if v is not first
    )
    yield from (
        f"  unknown {printable(code)}: {printable(why, _MESSAGE_MAX)}"
        for code, why in outcome.undecided.items()
    )
    if not (first or outcome.passed or outcome.undecided):
        yield (
            "  help: make the nodes record events with Effects.note; see "
            "docs/reference/protocols.md"
        )
    yield from _not_checked(run)
    if settings := pairs(vars(setup.settings)):
        yield f"  settings: {settings}"
    if (faults := pairs(setup.conditions.changes())) not in ("", "disk=0s"):
        yield f"  faults: {faults}"
    yield from (f"  note: {said}" for said in setup.protocol.assumes(setup.settings))
    if result.trace:
        yield f"  trace: {printable(result.trace)}, sha256 {result.sha256}"
    if with_story:
        yield from ("", *story(run.world))
    elif result.shrunk and first:
        yield from _shrunk(result.shrunk, setup, first.code)
    if result.replay:
        yield from ("", f"replay: {result.replay}")


def _not_checked(run: Run) -> Iterator[str]:
    """A user's properties that only `explore` asks."""
    space = run.world.setup.protocol.space
    names = [
        f"{kind} {printable(name)}"
        for kind, tests in (("sometimes", space.sometimes), ("eventually", space.eventually))
        for name, test in tests.items()
        if not is_built_in(test) and name not in run.outcome.codes
    ]
    if names and not run.outcome.violations:
        yield f"  not checked: {', '.join(names)}; help: run spanproof explore"


def _shrunk(replay: Replay, original: Setup, code: str) -> Iterator[str]:
    setup, lines = replay.world.setup, story(replay.world)
    changed = {
        name: value
        for name, value in vars(setup.settings).items()
        if value != getattr(original.settings, name)
    }
    simpler = [f"on {plural(len(setup.ids), 'node')}"] * (setup.n_nodes != original.n_nodes)
    simpler += [f"with {pairs(changed)}"] if changed else []
    yield ""
    yield (
        " ".join([f"shrunk to {plural(len(replay.taken), 'step')}", *simpler])
        + "; each step is needed:"
    )
    yield from lines[:_STEPS_MAX]
    if len(lines) > _STEPS_MAX:
        yield f"      … and {len(lines) - _STEPS_MAX:,} more"
    if violation := judged(replay.world, [code]).first_of([code]):
        yield f"      {printable(violation.message, _MESSAGE_MAX)}"


class Sweep:
    """What many seeds came to."""

    def __init__(self) -> None:
        self.n_runs = self.n_deliveries = self.virtual_ns = 0
        self.verdicts: dict[Verdict, list[int]] = {verdict: [] for verdict in Verdict}
        self.codes: Counter[str] = Counter()
        self.shown: Result | None = None  # the failure that was shrunk, else the worst run

    def add(self, result: Result) -> None:
        run = result.run
        self.n_runs += 1
        self.n_deliveries += run.world.n_deliveries
        self.virtual_ns += run.world.now
        self.verdicts[run.outcome.verdict].append(run.seed)
        self.codes.update(violation.code for violation in run.outcome.violations)
        if (
            self.shown is None
            or result.shrunk
            or (not self.shown.run.outcome.violations and run.outcome.verdict is self.verdict)
        ):
            self.shown = result

    @property
    def verdict(self) -> Verdict:
        return Verdict.of([verdict for verdict, seeds in self.verdicts.items() if seeds])

    def text(self) -> str:
        assert self.shown is not None
        seeds = self.verdicts[self.verdict]
        which = (
            plural(self.n_runs, "seed")
            if self.verdict is Verdict.HOLDS
            else f"{len(seeds):,} of {plural(self.n_runs, 'seed')}"
        )
        amount = (
            f"{plural(self.n_deliveries, 'delivery')} in {duration(self.virtual_ns)} of virtual "
            "time"
        )
        lines = [f"{self.verdict.word}: {which}; {subject(self.shown.run.world.setup)}; {amount}"]
        if self.verdict is not Verdict.HOLDS:
            lines += [f"  {n:,} × {code}" for code, n in self.codes.most_common()]
            lines.append(
                "  seeds: "
                f"{', '.join(map(str, seeds[:_SEEDS_MAX]))}{', …' * (len(seeds) > _SEEDS_MAX)}"
            )
        else:
            lines += _not_checked(self.shown.run)
        failure = f"\n{text(self.shown)}" if self.verdict is not Verdict.HOLDS else ""
        return "".join(f"{line}\n" for line in lines) + failure


def table(rows: Sequence[Sequence[str]]) -> str:
    return "".join(f"{line}\n" for line in tables.table(rows, "<", ""))

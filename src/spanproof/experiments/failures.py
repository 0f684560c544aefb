"""Every protocol under every failure model of Cachin, Guerraoui & Rodrigues 2011, 2.2 and 2.5.

Safety is judged all through a run. Liveness is judged after it: the network is calm again and
crashed nodes are back, but for those that stopped or went deaf for good.
 A green cell is a test, not a proof.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

from spanproof.drawing.charts.shapes import box, titled
from spanproof.experiments import slides
from spanproof.experiments.report import table
from spanproof.experiments.slides import MARGIN, WIDTH, slide
from spanproof.experiments.trials import Run, trial
from spanproof.experiments.verdicts import CONVERGENCE, Violation
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable, shell_line
from spanproof.protocols import Protocol
from spanproof.simulation.traces import table_of
from spanproof.table import Table

SCHEMA: Final = "spanproof.failures/1"
MODELS: Final = {  # name: its `--faults`
    "none": "",
    "asynchrony": "timing=asynchronous,reorder=0.3",
    "partial-synchrony": "timing=partial,gst=500ms,reorder=0.3",
    "loss": "loss=0.3",
    "duplication": "duplicate=0.3",
    "partition": "partition=6",
    "send-omission": "omission=6,omits=send",
    "receive-omission": "omission=6,omits=receive",
    "general-omission": "omission=6,omits=both",
    "deaf-leader": "deaf=1",
    "timing": "pause=4,slow=4",
    "clocks": "drift=0.3,jump=6",
    "gray": "slow_disk=4,lossy=4",
    "crash-stop": "stop=6",
    "crash-recovery": "crash=20,loss=0.2",
    "lying-fsync": "lying_fsync=10,crash=20,loss=0.2",
    "byzantine": "byzantine=20",
}
KINDS: Final = ("safety", "liveness")
_LOAD: Final = "duration=1s,requests=50"
_LIVENESS: Final = (
    "progress", "termination", "eventual_agreement", "leader_undisturbed", "broadcast.agreement",
    CONVERGENCE,
)  # fmt: skip


class Failure(NamedTuple):
    """The first of its kind, and in how many runs there was one."""

    violation: Violation
    run: Run
    replay: str
    n_runs: int


class Cell(NamedTuple):
    protocol: str
    model: str
    failures: dict[str, Failure]
    n_undecided: int
    is_tested: bool

    @property
    def word(self) -> str:
        words = [
            w for kind, w in zip(KINDS, ("unsafe", "stuck"), strict=True) if kind in self.failures
        ]
        return (
            words[0]
            if len(words) == 1
            else "both"
            if words
            else "ok"
            if self.is_tested
            else "unknown"
        )


class Matrix(NamedTuple):
    cells: list[Cell]
    n_nodes: int
    seeds: range

    @property
    def headline(self) -> str:
        n_unsafe, n_stuck = (sum(kind in cell.failures for cell in self.cells) for kind in KINDS)
        pairs = plural(len(self.cells), "pair")
        return (
            f"{pairs} of protocol and failure model: safety fails in {n_unsafe}, liveness in "
            f"{n_stuck}"
        )

    @property
    def extent(self) -> str:
        return f"{plural(len(self.seeds), 'run')} each, on {self.n_nodes} nodes"

    @property
    def setting(self) -> str:
        return f"{self.extent}; liveness is checked after the faults end"

    def names(self, of: str) -> list[str]:
        return list(dict.fromkeys(getattr(cell, of) for cell in self.cells))


def matrix(
    protocols: Mapping[str, Protocol],
    models: Sequence[str],
    n_nodes: int,
    seeds: range,
    progress: Callable[[str], None],
) -> Matrix:
    cells = []
    for name, protocol in protocols.items():
        for model in models:
            progress(f"{name} under {model}")
            faults = ",".join(filter(None, (MODELS[model], _LOAD)))
            failures, n_undecided, is_tested = dict[str, Failure](), 0, False
            for run in map(trial(protocol, nodes=n_nodes, faults=faults).run, seeds):
                n_undecided += bool(run.outcome.undecided)
                is_tested |= bool(
                    run.outcome.passed and (run.world.n_deliveries or run.world.asked)
                )
                words = ["spanproof", "run", name, "--seed", str(run.seed), "--faults", faults]
                words += ["--nodes", str(n_nodes)] * (n_nodes != 3)
                firsts = {
                    KINDS[v.code.endswith(_LIVENESS)]: v for v in run.outcome.violations[::-1]
                }
                for kind, violation in firsts.items():
                    replay = shell_line(*words, "--until", violation.code)
                    first = failures.get(kind) or Failure(violation, run, replay, 0)
                    failures[kind] = first._replace(n_runs=first.n_runs + 1)
            cells.append(Cell(name, model, failures, n_undecided, is_tested))
    return Matrix(cells, n_nodes, seeds)


def content(found: Matrix) -> dict[str, Any]:
    """The result for each protocol under each failure model.

    - `models` maps the name of each model to its value of `--faults`.
    - Each item of `cells` has `protocol`, `model`, `safety` and `liveness`.
    - `safety` and `liveness` each have `verdict` and `replay`. A violation also has `code`,
      `message` and the number of failing `runs`.
    """

    def said(cell: Cell, failure: Failure | None) -> dict[str, Any]:
        if failure is None:
            return {"verdict": "holds" if cell.is_tested else "unknown", "replay": None}
        code, message = failure.violation[:2]
        return {
            "verdict": "violated",
            "code": code,
            "message": message,
            "runs": failure.n_runs,
            "replay": failure.replay,
        }

    cells = [
        {"protocol": cell.protocol, "model": cell.model, "runs_undecided": cell.n_undecided}
        | {kind: said(cell, cell.failures.get(kind)) for kind in KINDS}
        for cell in found.cells
    ]
    models = {model: MODELS[model] for model in found.names("model")}
    return {
        "schema": SCHEMA,
        "nodes": found.n_nodes,
        "runs": len(found.seeds),
        "models": models,
        "cells": cells,
    }


def _red(found: Matrix) -> list[Cell]:
    return [cell for cell in found.cells if cell.failures]


def text(found: Matrix) -> str:
    """A red cell has the number of its commands below."""
    numbers = {cell[:2]: nth for nth, cell in enumerate(_red(found), 1)}
    shown = {c[:2]: f"{c.word} {numbers[c[:2]]}" if c.failures else c.word for c in found.cells}
    protocols, models = found.names("protocol"), found.names("model")
    parts = [f"{found.headline}\n{found.setting}\n"]
    for first in range(0, len(protocols), 7):
        some = protocols[first : first + 7]
        rows = [(model, *(shown[protocol, model] for protocol in some)) for model in models]
        parts.append(table([("", *(_short(printable(name)) for name in some)), *rows]))
    for nth, cell in enumerate(_red(found), 1):
        lines = (
            f"    {failure.replay}\n" for kind in KINDS if (failure := cell.failures.get(kind))
        )
        parts[-1] += (
            f"{chr(10) * (nth == 1)}{nth:>2}  {printable(cell.protocol)} under "
            f"{cell.model}\n{''.join(lines)}"
        )
    return "\n".join(parts)


def _short(name: str) -> str:
    return {"two-phase-commit": "2pc"}.get(name, name.removesuffix("-broadcast"))


def traces(found: Matrix) -> Table:
    """A trace for each run that a replay command names."""
    runs = {
        (*cell[:2], f.run.seed): f.run.world for cell in found.cells for f in cell.failures.values()
    }
    tables = [table_of(world, world.setup.digest("random")) for world in runs.values()]
    return Table.concat(tables) if tables else Table.empty()


def svg(found: Matrix) -> str:
    protocols, models = found.names("protocol"), found.names("model")
    left, top, height = 200, 190, 29
    width, bottom = min((WIDTH - MARGIN - left) / len(protocols), 160), top + height * len(models)

    def marks() -> Iterator[str]:
        for nth, name in enumerate(protocols):
            yield slides.text(
                left + width * (nth + 0.3), top - 10, printable(_short(name), 24), 15, turn=-35
            )
        for nth, model in enumerate(models):
            yield slides.text(
                left - 12, top + height * nth + 19, model.replace("-", " "), 15, style="end"
            )
        for cell in found.cells:
            x = left + width * protocols.index(cell.protocol)
            y = top + height * models.index(cell.model)
            colour = "red" if "safety" in cell.failures else "amber" if cell.failures else "band"
            label, ink = ("✓", "green") if cell.is_tested else ("?", "soft")
            if cell.failures:
                label, ink = cell.word, "paper"
            replays = "\n".join(failure.replay for failure in cell.failures.values())
            yield titled(
                replays,
                box(x + 1, y + 1, width - 2, height - 2, f"fill-{colour}", 4),
                slides.text(x + width / 2, y + 19, label, 14, ink, "bold mid"),
            )
        legend = (
            "unsafe: a safety property failed · stuck: a liveness property failed · both: each "
            "failed in some run"
        )
        yield slides.text(left, bottom + 24, legend, 13, "soft")

    return slide(
        bottom + 48,
        "Which failures each protocol tolerates",
        f"{found.headline}; {found.extent}",
        *marks(),
    )

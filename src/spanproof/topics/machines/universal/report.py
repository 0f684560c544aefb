"""What the universal machine made of others, as text and as JSON lines."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from spanproof.drawing.json_text import written
from spanproof.drawing.tables import table
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.topics.machines.turing.engine import Result
from spanproof.topics.machines.turing.machine import Machine
from spanproof.topics.machines.universal import Fetch, Simulation

FETCHES: Final = 16  # that are shown
_BITS: Final = 24  # of a side that are shown, those at the top
_ENDS: Final = {
    Result.ACCEPT: "accepts after",
    Result.REJECT: "rejects after",
    Result.HALT: "halts after",
    Result.UNDEFINED: "stops at an undefined transition after",
    Result.TIMEOUT: "does not halt within",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class Simulated:
    """A machine on the universal one; the first fetches with the whole tape of each.

    `differs`: the first step at which it had another configuration than by itself; None: never.
    """

    name: str
    machine: Machine
    word: tuple[int, ...]
    simulation: Simulation
    fetches: Sequence[tuple[Fetch, str]]
    differs: int | None

    @property
    def slowdown(self) -> float:
        """Steps of the universal machine for one of the other."""
        return self.simulation.universal_steps / max(self.simulation.steps, 1)


def line(found: Simulated) -> str:
    """A line of JSON."""
    run = found.simulation
    told = {
        "machine": found.name,
        "result": run.result.value,
        "steps": run.steps,
        "nonzeros": len(run.final.tape) - run.final.tape.count(0),
        "agrees": found.differs is None,
        "universal_steps": run.universal_steps,
        "description": run.description,
    }
    return written(told, compact=True)


def row(found: Simulated) -> str:
    """A line of a list."""
    run = found.simulation
    return (
        f"{run.result.value:<9}  {run.steps:>9,} steps  {run.universal_steps:>14,} of the "
        f"universal machine  {printable(found.name)}{_difference(found)}\n"
    )


def story(found: Simulated) -> str:
    """One machine at length, with the first configurations as they stand on the tape."""
    run = found.simulation
    as_itself = ", as in a direct run" if found.differs is None else _difference(found)
    end = f"{_ENDS[run.result]} {plural(run.steps, 'step')}{as_itself}"
    written = f"encoded in {plural(run.description, 'cell')}"
    taken = (
        f"{plural(run.universal_steps, 'universal step')}, {found.slowdown:,.0f} per simulated step"
    )
    lines = [
        f"on the universal machine, {printable(found.name)} {end}",
        f"  {written}; {taken}",
        "",
    ]
    rows = [("step", "taken", "state", "left", "applied", "right")]
    for fetch, tape in found.fetches:
        left, rules, right = tape.split("|")
        rule = next(rule for rule in rules.split("#") if "*" in rule)
        state = printable(found.machine.state_name(fetch.configuration.state))
        rows.append(
            (str(fetch.steps), f"{fetch.universal_steps:,}", state, _end(left), rule, _top(right))
        )
    lines += table(rows)
    if found.fetches and found.fetches[-1][0].steps < run.steps:
        lines.append(f"  … {plural(run.steps - found.fetches[-1][0].steps, 'more configuration')}")
    return "\n".join(lines) + "\n"


def _end(left: str) -> str:
    """The outer end of the left side."""
    return left if len(left) <= _BITS else left[:_BITS] + "…"


def _top(right: str) -> str:
    return right if len(right) <= _BITS else "…" + right[-_BITS:]


def _difference(found: Simulated) -> str:
    if found.differs is None:
        return ""
    return f"; a direct run differs after {plural(found.differs, 'step')}"

"""What became of all Turing machines of a size, as text and as JSON."""

from __future__ import annotations

from dataclasses import asdict
from typing import Final

from spanproof.drawing.json_text import written
from spanproof.findings.durations import plural
from spanproof.topics.machines.deciders.census import Census
from spanproof.topics.machines.deciders.tree import Halting

_UNDECIDED_SHOWN: Final = 20


def json(census: Census) -> str:
    """One object."""
    return written(asdict(census), compact=True)


def text(census: Census) -> str:
    """A table: how many machines halt, how many never do and why, and which are left."""
    never = sum(census.proofs.values())
    left = len(census.undecided)
    states, symbols = plural(census.n_states, "state"), plural(census.n_symbols, "symbol")
    width = len(f"{census.halting + never + left:,}")
    after = f" after {plural(census.max_steps, 'step')}" if left else ""
    lines = [
        f"{states}, {symbols}: {plural(census.halting + never + left, 'machine')}",
        "",
        f"  {census.halting:>{width},} halt",
        f"  {never:>{width},} never halt, proved by",
        *(
            f"  {'':{width}} {n:>{width},} {kind.replace('_', ' ')}"
            for kind, n in census.proofs.items()
            if n
        ),
        f"  {left:>{width},} undecided{after}",
        *(f"  {'':{width}} {machine}" for machine in census.undecided[:_UNDECIDED_SHOWN]),
    ]
    if left > _UNDECIDED_SHOWN:
        lines.append(f"  {'':{width}} … {left - _UNDECIDED_SHOWN:,} more: --format json has all")
    lines += [
        "",
        f"  longest run: {_told(census.longest)}",
        f"  fullest tape: {_told(census.fullest)}",
    ]
    return "\n".join(lines) + "\n"


def _told(found: Halting) -> str:
    steps = plural(found.steps, "step")
    return f"{steps}, {plural(found.nonzeros, 'non-blank cell')}, {found.machine}"

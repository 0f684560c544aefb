"""What is said of an exploration, as text and as JSON."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any, Final

from spanproof.experiments.report import pairs, subject
from spanproof.experiments.story import story
from spanproof.findings import Verdict
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.simulation.exploration import Exploration
from spanproof.simulation.schedules import Replay
from spanproof.simulation.setup import Explored

SCHEMA: Final = "spanproof.explore/1"
NOT_SAVED: Final = (
    "no schedule was saved, because it does not fail again when read from JSON; help: use only "
    "tuples of strings and numbers as requests, and keep all state inside the nodes"
)


def unreached(found: Exploration) -> list[str]:
    return [name for name in found.setup.protocol.space.sometimes if name not in found.reached]


def verdict_of(found: Exploration) -> Verdict:
    """What is never reached fails only if no bound may have kept it out."""
    if found.counterexample or (found.finished and unreached(found) and not found.n_cut):
        return Verdict.VIOLATED
    decided = found.finished and not unreached(found) and any(_properties(found))
    return Verdict.HOLDS if decided else Verdict.UNKNOWN


def replayed(found: Exploration) -> Replay | None:
    """The counterexample, run in the world."""
    if not (failed := found.counterexample):
        return None
    bounds, explored = found.bounds, Explored()
    if failed.kind == "eventually":
        explored = Explored(bounds.network, bounds.crashes, bounds.stops, failed.name, failed.cycle)
    conditions = replace(found.setup.conditions, disk=0)
    return Replay(replace(found.setup, conditions=conditions, explored=explored), failed.steps)


def bounds_of(found: Exploration) -> str:
    bounds = found.bounds
    said = [
        f"{bounds.network} network",
        f"{bounds.crashes} {'crash' if bounds.crashes == 1 else 'crashes'}",
    ]
    said += [plural(bounds.stops, "stop")] * bool(bounds.stops)
    said += [f"terms or rounds up to {bounds.epochs}"] * bool(bounds.epochs)
    said += [f"{plural(bounds.messages, 'message')} in flight"] * bool(bounds.messages)
    said += [plural(bounds.depth, "step")] * bool(bounds.depth)
    return ", ".join(said)


def _properties(found: Exploration) -> Iterator[tuple[str, str, Verdict]]:
    space, failed = found.setup.protocol.space, found.counterexample
    for kind, names in (
        ("always", space.always),
        ("sometimes", space.sometimes),
        ("eventually", space.eventually),
    ):
        for name in names:
            verdict = Verdict.HOLDS if found.finished else Verdict.UNKNOWN
            if failed and (failed.kind, failed.name) == (kind, name):
                verdict = Verdict.VIOLATED
            elif kind == "sometimes":
                never = Verdict.VIOLATED if found.finished and not found.n_cut else Verdict.UNKNOWN
                verdict = Verdict.HOLDS if name in found.reached else never
            elif kind == "eventually" and not found.bounds.are_fair:
                continue
            yield kind, name, verdict


def _not_checked(found: Exploration) -> list[str]:
    return [] if found.bounds.are_fair else list(found.setup.protocol.space.eventually)


def content(found: Exploration, replay: str | None) -> dict[str, Any]:
    failed = found.counterexample
    return {
        "schema": SCHEMA,
        "protocol": found.setup.protocol.name,
        "nodes": found.setup.n_nodes,
        "mutant": found.setup.mutant or None,
        "verdict": verdict_of(found).value,
        "bounds": found.bounds._asdict(),
        "states": found.n_states,
        "transitions": found.n_transitions,
        "depth": found.depth,
        "cut": found.n_cut,
        "finished": found.finished,
        "properties": [
            {"kind": k, "name": name, "verdict": v.value} for k, name, v in _properties(found)
        ],
        "counterexample": failed
        and {"property": failed.name, "steps": len(failed.steps), "cycle": failed.cycle},
        "replay": replay,
        "not_checked": _not_checked(found),
    }


def text(found: Exploration, replay: Replay | None, command: str | None) -> str:
    verdict, failed = verdict_of(found), found.counterexample
    amount = f"{plural(found.n_states, 'state')} of {subject(found.setup)}"
    if failed:
        how = "fails after" if failed.kind == "always" else "is never reached after"
        head = (
            f"failed: {printable(failed.name)} {how} "
            f"{plural(len(failed.steps) - failed.cycle, 'step')}; {amount}"
        )
    elif not found.finished:
        head = (
            f"unknown: no failure in the first {amount}; help: raise --max-states, or lower a bound"
        )
    elif unreached(found):
        head = f"{verdict.word}: no state satisfies '{printable(unreached(found)[0])}'; {amount}"
    elif verdict is Verdict.UNKNOWN:
        head = (
            f"unknown: no property was checked in the {amount}; help: add properties to "
            "Protocol.space"
        )
    else:
        head = f"passed within the bounds: all {amount}"
    reduced = f"; {found.bounds.symmetry} symmetry" if found.bounds.symmetry else ""
    cut = f"; the bounds excluded {plural(found.n_cut, 'transition')}" if found.n_cut else ""
    lines = [head, f"  bounds: {bounds_of(found)}; no clocks, no fsync delays{reduced}"]
    lines += [f"  settings: {settings}"] if (settings := pairs(vars(found.setup.settings))) else []
    lines.append(f"  {plural(found.n_transitions, 'transition')}, depth {found.depth}{cut}")
    lines += [f"  {each.word}: {kind} {printable(name)}" for kind, name, each in _properties(found)]
    lines += [
        f"  not checked: eventually {printable(name)}; help: use --messages 0 without --symmetry"
        for name in _not_checked(found)
    ]
    if failed and replay:
        lines += ["", *story(replay.world)]
        if failed.kind == "eventually":
            ending = (
                f"the last {plural(failed.cycle, 'step')} can repeat forever"
                if failed.cycle
                else "no further step is possible"
            )
            lines.append(f"      {ending}")
        lines += ["", f"replay: {command}" if command else f"note: {NOT_SAVED}"]
    return "".join(f"{line}\n" for line in lines)

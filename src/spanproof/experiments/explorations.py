"""What is said of an exploration, as text and as JSON."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any, Final

from spanproof.experiments.report import pairs, subject
from spanproof.experiments.story import story
from spanproof.findings import Verdict
from spanproof.findings.durations import duration, plural
from spanproof.findings.printable import printable
from spanproof.simulation.draws import VALUES_MAX
from spanproof.simulation.exploration import Exploration, obstacle_to_reordering
from spanproof.simulation.faults import PPM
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
    """The worst of the properties' verdicts. Without a property, nothing has passed."""
    verdicts = {verdict for _kind, _name, verdict in _properties(found)}
    if Verdict.VIOLATED in verdicts:
        return Verdict.VIOLATED
    return Verdict.HOLDS if found.finished and verdicts == {Verdict.HOLDS} else Verdict.UNKNOWN


def replayed(found: Exploration) -> Replay | None:
    """The counterexample, run in the world."""
    if not (failed := found.counterexample):
        return None
    if failed.replay:
        return failed.replay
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


def _time_of(found: Exploration) -> str:
    """What the search assumed about time."""
    timing, grid = found.bounds.timing, found.grid
    if not (timing and grid):
        return "no clocks"
    drift = f"{100 * timing.drift_ppm / PPM:g}%"
    clocks = f"clocks run {drift} slow or fast" if grid.reads_clocks else f"drift up to {drift}"
    parts = [
        f"delays up to {duration(timing.delay_ns)}",
        clocks if timing.drift_ppm else "no drift",
    ]
    parts += [f"the first {duration(timing.horizon_ns)}" if timing.horizon_ns else "no horizon"]
    parts += [f"clocks read every {duration(grid.tick_ns)}"] * grid.reads_clocks
    return ", ".join([*parts, "no pauses"])


def _skipped(found: Exploration) -> str:
    """What the search did not cover, or ""."""
    if found.changed_outside:
        return f"{printable(found.changed_outside)} changed, and is no part of a state"
    source = "io.random" if found.is_sample else "io.now" if found.is_opaque else ""
    return source and f"not every result of {source} was tried"


def _notes(found: Exploration) -> Iterator[str]:
    bounds, failed = found.bounds, found.counterexample
    if bounds.reduce and (bounds.symmetry or bounds.timing):
        yield f"--reduce has no effect with {'--delay' if bounds.timing else '--symmetry'}"
    elif bounds.reduce and (obstacle := obstacle_to_reordering(found.setup, bounds)):
        yield f"--reduce only drops messages without effect, because of {obstacle}"
    elif bounds.reduce and failed:
        yield "without --reduce, the counterexample may be shorter"
    if found.n_records is not None and not failed:
        yield (
            f"disks of {plural(found.n_records, 'record')} or more count as equal if a restart "
            "makes the same of them; later appends were not tried on each"
        )
    if found.has_fixed_choices and not failed:
        yield "io.random always returned 0; help: add --delay to try its other results"
    if found.is_sample:
        yield (
            f"not every result of io.random was tried: of over {VALUES_MAX} values that do more "
            "than delay a timer, only the least and the greatest"
        )
    if found.changed_outside:
        yield (
            f"all nodes and runs share {printable(found.changed_outside)}; help: keep state in "
            "attributes that on_start sets, or use Space.remember"
        )
    if found.is_opaque:
        yield (
            "not every reading of io.now was tried; help: use it only in a few comparisons, and "
            "with +, -, *, /, //, abs and round"
        )
    if failed and failed.is_untimely:
        delay_ns = found.setup.conditions.delay
        yield (
            f"this run needs a timer that fires early or late, or a message slower than "
            f"{duration(delay_ns)}; help: if the protocol relies on timing, add --delay "
            f"{_spelt(delay_ns)}"
        )


def _spelt(duration_ns: int) -> str:
    """As an option takes it."""
    units = (("s", 10**9), ("ms", 10**6), ("us", 10**3), ("ns", 1))
    return next(f"{duration_ns // size}{unit}" for unit, size in units if not duration_ns % size)


def _properties(found: Exploration) -> Iterator[tuple[str, str, Verdict]]:
    """What is never reached fails only if no bound may have kept it out."""
    space, failed = found.setup.protocol.space, found.counterexample
    is_partial = found.n_cut or _skipped(found) or (found.grid and found.grid.reads_clocks)
    for kind, names in (
        ("always", space.always),
        ("sometimes", space.sometimes),
        ("eventually", space.eventually),
    ):
        for name in names:
            verdict = Verdict.HOLDS if found.finished and not _skipped(found) else Verdict.UNKNOWN
            if failed and (failed.kind, failed.name) == (kind, name):
                verdict = Verdict.VIOLATED
            elif (kind, name) in found.unconfirmed:
                verdict = Verdict.UNKNOWN
            elif kind == "sometimes":
                never = Verdict.VIOLATED if found.finished and not is_partial else Verdict.UNKNOWN
                verdict = Verdict.HOLDS if name in found.reached else never
            elif kind == "eventually" and not found.bounds.are_fair:
                continue
            yield kind, name, verdict


def _not_checked(found: Exploration) -> list[str]:
    return [] if found.bounds.are_fair else list(found.setup.protocol.space.eventually)


def content(found: Exploration, replay: str | None) -> dict[str, Any]:
    failed, bounds = found.counterexample, found.bounds._asdict()
    reduce, timing = bounds.pop("reduce"), bounds.pop("timing")
    bounds |= {"reduce": True} if reduce else {}
    if grid := found.grid:
        bounds |= timing._asdict() | {"tick_ns": grid.tick_ns, "reads_clocks": grid.reads_clocks}
    notes = list(_notes(found))
    return {
        "schema": SCHEMA,
        "protocol": found.setup.protocol.name,
        "nodes": found.setup.n_nodes,
        "mutant": found.setup.mutant or None,
        "verdict": verdict_of(found).value,
        "bounds": bounds,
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
    } | ({"notes": notes} if notes else {})


def _headline(found: Exploration) -> str:
    verdict, failed = verdict_of(found), found.counterexample
    amount = f"{plural(found.n_states, 'state')} of {subject(found.setup)}"
    if failed:
        how = "fails after" if failed.kind == "always" else "is never reached after"
        n_steps = plural(len(failed.steps) - failed.cycle, "step")
        return f"failed: {printable(failed.name)} {how} {n_steps}; {amount}"
    if found.unconfirmed and found.grid and verdict is Verdict.UNKNOWN:
        kind, name = found.unconfirmed[0]
        return (
            f"unknown: {printable(name)} {'fails' if kind == 'always' else 'is reached'} with "
            f"times rounded to {duration(found.grid.tick_ns)}, but no exact run confirms it; "
            f"{amount}; help: try a smaller --tick"
        )
    if not found.finished:
        lower = f"use --horizon {_spelt(found.elapsed_ns)}" if found.elapsed_ns else "lower a bound"
        return f"unknown: no failure in the first {amount}; help: raise --max-states, or {lower}"
    if _skipped(found):
        return f"unknown: no failure, but {_skipped(found)}; {amount}"
    if unreached(found):
        return f"{verdict.word}: no state satisfies '{printable(unreached(found)[0])}'; {amount}"
    if verdict is Verdict.UNKNOWN:
        return (
            f"unknown: no property was checked in the {amount}; help: add properties to "
            "Protocol.space"
        )
    return f"passed within the bounds: all {amount}"


def text(found: Exploration, replay: Replay | None, command: str | None) -> str:
    bounds, failed = found.bounds, found.counterexample
    reduced = f"; {bounds.symmetry} symmetry" if bounds.symmetry else ""
    if bounds.reduce and not (bounds.symmetry or bounds.timing):
        reduced = "; partial-order reduction"
    cut = f"; the bounds excluded {plural(found.n_cut, 'transition')}" if found.n_cut else ""
    lines = [
        _headline(found),
        f"  bounds: {bounds_of(found)}; {_time_of(found)}, no fsync delays{reduced}",
    ]
    lines += [f"  settings: {settings}"] if (settings := pairs(vars(found.setup.settings))) else []
    lines.append(f"  {plural(found.n_transitions, 'transition')}, depth {found.depth}{cut}")
    lines += [f"  {each.word}: {kind} {printable(name)}" for kind, name, each in _properties(found)]
    without = "--delay" if bounds.timing else "--symmetry"
    lines += [
        f"  not checked: eventually {printable(name)}; help: use --messages 0 without {without}"
        for name in _not_checked(found)
    ]
    lines += [f"  note: {note}" for note in _notes(found)]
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

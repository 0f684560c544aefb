"""A schedule as a JSON file, a step a line: what `--replay` reads. It names no code to run."""

from __future__ import annotations

import json
from collections.abc import Collection, Hashable
from dataclasses import replace
from typing import Any, Final

from spanproof.errors import UsageError, suggestion
from spanproof.guards.reading import read_json
from spanproof.protocols import Protocol
from spanproof.simulation.conditions import (
    Weather,
    checked,
    choice,
    fault_of,
    nanoseconds,
    table_of,
)
from spanproof.simulation.schedules import Replay, Step, for_schedules
from spanproof.simulation.setup import (
    NODES_MAX,
    Explored,
    Setup,
    checked_mutant,
    checked_settings,
    setup_of,
)

SCHEMA: Final = "spanproof.schedule/1"
_NAMED: Final = ("deliver", "redeliver", "timer")
_KEYS: Final = (
    "schema", "protocol", "nodes", "seed", "mutant", "settings", "conditions", "explored", "steps",
)  # fmt: skip
_KEYS_OF_STEPS: Final[dict[str, tuple[str, ...]]] = {
    **dict.fromkeys(("deliver", "redeliver"), ("from", "to", "nth")),
    **dict.fromkeys(("timer", "request"), ("node",)),
    **dict.fromkeys(("sync", "calm", "fault"), ()),
}
_DRIFT_MAX_PPM: Final = 900_000
_HELP: Final = "see Schedules in docs/reference/simulation.md"


def text_of(replay: Replay) -> str:
    setup = replay.world.setup
    changes = {**setup.conditions.changes(), "disk": setup.conditions.disk}
    conditions = {name: f"{v}ns" if type(v) is int else v for name, v in changes.items()}
    head = {
        "schema": SCHEMA,
        "protocol": setup.protocol.name,
        "nodes": setup.n_nodes,
        "seed": setup.seed,
        "mutant": setup.mutant,
        "settings": vars(setup.settings),
        "conditions": conditions,
    } | ({"explored": _table_of(setup.explored)} if setup.explored else {})
    lines = [f"  {json.dumps(name)}: {json.dumps(value)},\n" for name, value in head.items()]
    steps = ",\n".join(f"    {json.dumps(_said(step))}" for step in replay.taken)
    return f'{{\n{"".join(lines)}  "steps": [\n{steps}\n  ]\n}}\n'


def _table_of(explored: Explored) -> dict[str, Any]:
    timed = ("timed", "drifts", "draws")
    return {k: v for k, v in explored._asdict().items() if explored.timed or k not in timed}


def _said(step: Step) -> dict[str, Any]:
    if step.kind == "fault":
        said: dict[str, Any] = {"fault": table_of(step.what)}
    elif step.kind in ("sync", "calm"):
        said = {step.kind: step.node}
    elif step.source >= 0:
        said = {step.kind: step.what, "from": step.source, "to": step.node}
    else:
        said = {step.kind: step.what, "node": step.node}
    return (
        said | ({"nth": step.nth} if step.nth else {}) | ({"at": f"{step.at}ns"} if step.at else {})
    )


def read(
    path: str, protocol: Protocol, mutant: str | None = None, ignored: list[str] | None = None
) -> tuple[Setup, list[Step]]:
    """`mutant` replaces the file's; "" is the protocol as it should be. Unknown keys are added to
    `ignored`. Raises UsageError."""
    document = read_json(path, "pass a schedule that `spanproof run` saved")
    return parse(document, path, protocol, mutant, [] if ignored is None else ignored)


def parse(
    said: Any, path: str, protocol: Protocol, mutant: str | None, ignored: list[str]
) -> tuple[Setup, list[Step]]:
    """As `read`, of the file's JSON."""
    if not isinstance(said, dict) or said.get("schema") != SCHEMA:
        raise UsageError(f"{path} is not a schedule: it has no schema {SCHEMA}", _HELP)
    if said.get("protocol") != protocol.name:
        raise UsageError(
            f"{path} is a schedule of {said.get('protocol')!r:.40}, not of {protocol.name}"
        )
    where = ""
    try:
        n_nodes, seed = (
            _whole(said["nodes"], 1, NODES_MAX),
            _whole(said.get("seed", 0), 0, 2**63 - 1),
        )
        planted = checked_mutant(
            protocol, str(said.get("mutant", "")) if mutant is None else mutant
        )
        conditions = checked(dict(said.get("conditions", {})))
        ignored += _unknown(conditions, ("delay", "disk", "signatures"), " of conditions")
        fixed = Weather({"disk": 0, **conditions}, drawn=False)
        setup = setup_of(
            protocol,
            n_nodes,
            seed,
            fixed,
            checked_settings(protocol, dict(said.get("settings", {}))),
            planted,
        )
        ignored += _unknown(said, _KEYS, "")
        if "explored" in said:
            ignored += _unknown(dict(said["explored"]), Explored._fields, " of explored")
            setup = replace(setup, explored=_explored(dict(said["explored"]), protocol))
        steps: list[Step] = []
        for each in said["steps"]:
            where = f"step {len(steps) + 1}: "
            steps.append(step := _step(dict(each)))
            known = (step.kind, "at", *_KEYS_OF_STEPS[step.kind])
            ignored += _unknown(dict(each), known, f" of step {len(steps)}")
            if step.kind == "fault" and "lasts" in dict(each)["fault"]:
                ignored.append(f"'lasts' of step {len(steps)} (end the fault with another step)")
    except UsageError as error:
        raise UsageError(f"{path}: {where}{error.message}", error.hint) from None
    except (KeyError, TypeError, ValueError, RecursionError) as error:
        found = f"{error} is missing" if isinstance(error, KeyError) else error
        raise UsageError(f"{path}: {where}{found}", _HELP) from None
    return for_schedules(setup), steps


def _unknown(table: dict[str, Any], known: Collection[str], where: str) -> list[str]:
    return [
        f"{key!r:.40}{where}" + (f" ({hint})" if (hint := suggestion(str(key), known, "")) else "")
        for key in table
        if key not in known
    ]


def _explored(table: dict[str, Any], protocol: Protocol) -> Explored:
    if (never := table.get("never", "")) not in ("", *protocol.space.eventually):
        raise ValueError(f"{protocol.name} has no `eventually` property {never!r:.40}")
    return Explored(
        choice("network", table.get("network", "unordered"), ("unordered", "duplicating")),
        _whole(table.get("crashes", 0), 0, 2**63),
        _whole(table.get("stops", 0), 0, 2**63),
        never,
        _whole(table.get("cycle", 0), 0, 2**31),
        choice("timed", table.get("timed", False), (False, True)),
        tuple(_whole(each, -_DRIFT_MAX_PPM, _DRIFT_MAX_PPM) for each in table.get("drifts", ())),
        tuple(_whole(each, 0, 2**64) for each in table.get("draws", ())),
    )


def _whole(value: Any, least: int = -1, most: int = NODES_MAX) -> int:
    if type(value) is not int or not least <= value <= most:
        raise ValueError(f"{value!r:.40} is not a whole number from {least} to {most}")
    return value


def _step(said: dict[str, Any]) -> Step:
    at = nanoseconds(said.get("at", 0), "at")
    if "fault" in said:
        fault = fault_of(dict(said["fault"]))._replace(lasts=0)
        return Step("fault", fault.node, fault, at=at)
    if "request" in said:
        return Step("request", _whole(said["node"]), _tupled(list(said["request"])), at=at)
    if kind := next((kind for kind in ("sync", "calm") if kind in said), ""):
        return Step(kind, _whole(said[kind]), at=at)
    if not (kind := next((kind for kind in _NAMED if kind in said), "")):
        raise ValueError("expected deliver, redeliver, timer, sync, request, fault or calm")
    if kind == "timer":
        return Step(kind, _whole(said["node"]), str(said[kind]), at=at)
    nth = _whole(said.get("nth", 0), 0, 2**31)
    return Step(kind, _whole(said["to"]), str(said[kind]), _whole(said["from"]), at, nth=nth)


def _tupled(value: Any) -> Hashable:
    if isinstance(value, dict):
        raise TypeError("a request may contain only strings, numbers and lists")
    return tuple(map(_tupled, value)) if isinstance(value, list) else value

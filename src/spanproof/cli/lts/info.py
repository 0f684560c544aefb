"""`spanproof lts info SYSTEM…`: the size of state spaces."""

from __future__ import annotations

import argparse
from typing import Any

from spanproof.cli import models, options
from spanproof.cli.lts import common
from spanproof.findings.durations import plural
from spanproof.topics.processes.lts.bounds import BoundError


def parser() -> argparse.ArgumentParser:
    parser = common.parser(
        "lts info",
        "Count the states, transitions and deadlocks of each system.",
        "A system is deterministic if no action, including tau, leads from one state to two "
        "different states. A deadlock is a reachable state that has no transitions and has not "
        "terminated.",
        "+",
    )
    options.add_output(parser, common.ANSWERS)
    return parser


def run(args: argparse.Namespace) -> int:
    output = options.output(args, common.inputs(args))
    systems = [{"system": system} | _facts(args, system) for system in args.systems]
    status = 3 if any("reason" in facts for facts in systems) else 0
    return output.write(common.answer_of({"systems": systems}, map(_line, systems), status))


def _facts(args: argparse.Namespace, system: str) -> dict[str, Any]:
    try:
        lts = common.load(args, system).lts(models.bounds(args))
    except BoundError as error:
        return common.counts(None) | {
            "reachable": None,
            "deterministic": None,
            "reason": str(error),
        }
    reachable = lts.breadth_first([lts.initial])
    return common.counts(lts) | {
        "reachable": len(reachable),
        "deterministic": lts.deterministic,
        "deadlocks": int(lts.deadlocked[reachable].sum()),
        "divergent": bool(lts.on_tau_cycle[reachable].any()),
    }


def _line(facts: dict[str, Any]) -> str:
    if "reason" in facts:
        return f"{facts['system']}: unknown: {facts['reason']}"
    parts = [common.size(facts), plural(facts["deadlocks"], "deadlock")]
    if n := facts["states"] - facts["reachable"]:
        parts.append(plural(n, "unreachable state"))
    parts.append("deterministic" if facts["deterministic"] else "nondeterministic")
    return f"{facts['system']}: {', '.join(parts)}" + ", can diverge" * facts["divergent"]

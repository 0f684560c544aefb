"""The answers as plain data: what `--format json` prints."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import Any

from spanproof.topics.processes.collector.analysis import Analysis, Finding
from spanproof.topics.processes.collector.catalogue import DEFAULTS
from spanproof.topics.processes.collector.comparison import Comparison
from spanproof.topics.processes.collector.configuration import Mistake
from spanproof.topics.processes.collector.coverage import not_checked
from spanproof.topics.processes.collector.hazards.tracing import Traced
from spanproof.topics.processes.collector.model import Model
from spanproof.topics.processes.collector.nodes import Place
from spanproof.topics.processes.collector.problems import Problem
from spanproof.topics.processes.lts.runs import Run

Document = dict[str, Any]
_LISTS = ("lost", "dropped", "refused", "retried", "caller_waits")


def unanswered(
    mistakes: Sequence[Mistake], reason: str, problems: Sequence[Problem] = (), *, compared: bool
) -> Document:
    """For mistakes, or a bound hit before any answer: the usual keys, but empty."""
    errors = [
        {"kind": one.kind}
        | ({"name": one.name} if one.name else {})
        | _said(one.place, one.message, one.help)
        for one in mistakes
    ]
    certain = any(one.certain for one in mistakes)
    doubted = bool(errors) and not certain
    reason = "the rendered Helm chart" if doubted else reason
    return {
        "verdict": "violated" if certain else "unknown",
        "well_formed": None if doubted else not errors,
        "error": errors[0] if errors else None,
        "errors": errors,
        **{key: [] for key in (("only_left", "only_right") if compared else _LISTS)},
        **({} if compared else {"duplicates": None, "safe": None}),
        **({} if compared else {"problems": list(map(_problem, problems)), "assumptions": []}),
        "lacking": [reason] if reason else [],
    }


def of_analysis(analysis: Analysis) -> Document:
    document: Document = {
        "verdict": analysis.verdict.value,
        "well_formed": _well_formed([analysis.model]),
        "error": None,
        **{kind: analysis.names(kind) for kind in _LISTS},
        "lost": analysis.lost,
        "duplicates": analysis.duplicates,
        "safe": analysis.safe,
        "deadlock_free": analysis.deadlock_free,
        "stalls": sorted(analysis.stalls),
        "capacity": analysis.capacity,
        **_caveats([analysis.model], analysis.lacking),
    }
    document["notes"] += map(_hazard, analysis.hazards)
    document["not_checked"] = not_checked(analysis.model.components)
    if gateway := analysis.model.gateway:
        add_up = analysis.losses_apart == analysis.names("lost")
        document["tiers"] = {"links": dict(gateway.links), "losses_add_up": add_up}
    if analysis.census:
        document["explored"] = analysis.census._asdict()
    if analysis.fates:
        document["fates"] = [at._asdict() | one._asdict() for at, one in analysis.fates.items()]
    return document | {
        "problems": list(map(_problem, analysis.review.problems)),
        "assumptions": [_said(*one) for one in analysis.review.assumptions],
        "findings": list(map(_finding, analysis.findings)),
    }


def of_comparison(comparison: Comparison) -> Document:
    only = comparison.only.items()
    return {
        "verdict": comparison.verdict.value,
        "well_formed": _well_formed(comparison.models.values()),
        "error": None,
        "relation": "branching" if comparison.capacity else "fates",
        **{
            f"only_{side}": list(dict.fromkeys(fate for one in found for fate in one.fates))
            for side, found in only
        },
        "stuck": [
            {"side": side, "component": one.holder.name, "hangs": one.hangs, "run": _run(one.run)}
            for side, found in comparison.stuck.items()
            for one in found
        ],
        **_caveats(comparison.models.values(), comparison.lacking),
        "differences": [
            {"side": side, **one.inlet._asdict(), "total": one.total, "listed": len(one.fates)}
            | {"runs": list(map(_run, one.runs))}
            for side, found in only
            for one in found
        ],
        "branching": [
            {
                "inlets": [inlet._asdict() for inlet in inlets],
                "capacity": comparison.capacity,
                "verdict": answer.verdict.value,
                "side": answer.side,
                "formula": answer.formula,
            }
            for inlets, answer in comparison.branching
        ],
    }


def _well_formed(models: Collection[Model]) -> bool | None:
    return None if any(model.may_not_start for model in models) else True


def _caveats(models: Collection[Model], lacking: list[str]) -> Document:
    document: Document = {"unknown_components": [], "notes": [], "lacking": lacking}
    document["unknown_pipelines"] = sorted({p for one in models for p in one.unknown_pipelines})
    for model in models:
        document["unknown_components"] += [
            {"role": one.role, "name": one.name, "treated_as": DEFAULTS[one.role][1]}
            | _placed(one.place)
            for one in model.components
            if not one.known
        ]
        document["notes"] += [_said(note.place, note.message, note.help) for note in model.notes]
    return document


def _finding(finding: Finding) -> Document:
    component = finding.component
    return {
        "kind": finding.kind,
        "role": component.role,
        "component": component.name,
        "cause": finding.cause or None,
        "proven": finding.basis == "proven",
        **_said(component.place, finding.message, finding.help),
        "run": _run(finding.run) if finding.run else None,
    }


def _hazard(traced: Traced) -> Document:
    hazard, run = traced
    return {
        **_said(hazard.component.place, hazard.message, hazard.help),
        "component": hazard.component.name,
        "cause": hazard.cause,
        "run": _run(run) if run else None,
    }


def _problem(problem: Problem) -> Document:
    return {
        "kind": problem.kind,
        "role": problem.component.role,
        "component": problem.component.name,
        "proven": problem.proven,
        **_said(problem.place, problem.message, problem.help),
    }


def _run(run: Run) -> Document:
    steps = [
        {"event": step.parties[0].event, "parties": [party.process for party in step.parties]}
        for step in run.steps
    ]
    return {"trace": run.trace, "steps": steps, "end": run.fault}


def _said(place: Place, message: str, hint: str) -> Document:
    return _placed(place) | {"message": message, "help": hint or None}


def _placed(place: Place) -> Document:
    return {"file": place.path, "line": place.line}

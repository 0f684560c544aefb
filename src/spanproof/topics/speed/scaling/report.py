"""What `spanproof scaling` answers, as plain values, and as JSON.

Refuses to know tables, and how laws are fitted.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from math import isfinite
from typing import Any, Final

import numpy as np

from spanproof.drawing.json_text import written
from spanproof.topics.speed.scaling.estimate import AtWorkers, Scaling
from spanproof.topics.speed.scaling.intervals import Estimate
from spanproof.topics.speed.scaling.laws import LAWS

SCHEMA: Final = "spanproof.scaling/1"


@dataclass(frozen=True, slots=True, kw_only=True)
class Foretold:
    """What the best law says of so many workers; `beyond`: more than twice what was measured."""

    workers: int
    value: Estimate
    law: str
    beyond: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class FittedSeries:
    """One series of runs. `profiles`: workers → spans at work over the time of a typical run."""

    scaling: Scaling
    profiles: dict[int, tuple[float, ...]]
    foretold: tuple[Foretold, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class ScalingReport:
    """How the runs of some traces scale, series by series, in the order of their names."""

    spans: int
    series: tuple[FittedSeries, ...]
    left_out: dict[str, int] = field(default_factory=dict)  # spans that are no runs, by why
    unread: int = 0

    @property
    def exit_status(self) -> int:
        """0: there are runs; 3: unknown, there is none."""
        return 0 if self.series else 3


def json(report: ScalingReport) -> str:
    """The report as JSON text."""
    return written(
        {
            "schema": SCHEMA,
            "spans": report.spans,
            "unread": report.unread,
            "left_out": report.left_out,
            "series": [_series(told) for told in report.series],
        }
    )


def _series(told: FittedSeries) -> dict[str, Any]:
    found = told.scaling
    return {
        **found.series._asdict(),
        "measure": found.measure,
        "alone_from": found.alone_from or None,
        "work": found.work,
        "workers": [_at(at, told.profiles[at.workers]) for at in found.counts],
        "runs_without_workers": len(found.unknown),
        "superlinear": list(found.superlinear),
        "serial_trend": found.trend and _estimate(found.trend),
        "laws": {name: _law(found, name) for name in LAWS},
        "best": list(found.best),
        "peak_workers": found.peak and _estimate(found.peak),
        "predicted": [
            {
                "workers": one.workers,
                "law": one.law,
                "beyond_twice_the_measured": one.beyond,
                **_estimate(one.value),
            }
            for one in told.foretold
        ],
    }


def _at(at: AtWorkers, profile: tuple[float, ...]) -> dict[str, Any]:
    return {
        "workers": at.workers,
        "runs": len(at.runs),
        "length_ns": at.length_ns,
        "value": _estimate(at.value),
        "serial": at.serial and _estimate(at.serial),
        "at_work": _rounded(at.at_work),
        "single": _rounded(at.single),
        "idle": _rounded(at.idle),
        "imbalance": _rounded(at.imbalance),
        "slower": _rounded(at.slower),
        "longest_task_ns": at.typical.longest_ns,
        "profile": [_rounded(level) for level in profile],
    }


def _law(found: Scaling, name: str) -> dict[str, Any]:
    if name in found.refused:
        return {"refused": found.refused[name]}
    fit = found.fits[name]
    return {
        "formula": fit.law.formula,
        "parameters": {key: _estimate(value) for key, value in fit.parameters.items()},
        "one_worker": _rounded(fit.at(np.ones(1))[0].value),
        "misfit": _rounded(fit.misfit),
        "aicc": _rounded(fit.aicc),
    }


def _estimate(estimate: Estimate) -> dict[str, Any]:
    return {name: _rounded(value) for name, value in estimate._asdict().items()}


def _rounded(value: float | None) -> float | None:
    """Six significant digits: the others are of the machine, not of the data."""
    return None if value is None or not isfinite(value) else float(f"{value:.6g}")

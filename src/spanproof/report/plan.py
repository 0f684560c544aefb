"""Settings and arguments → a `Plan`: all that decides a report but the data."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Literal

from spanproof.errors import UsageError
from spanproof.findings.faults import NamedFinding
from spanproof.findings.spans import SourceLine
from spanproof.order.vouched import Vouched
from spanproof.recording.assumptions import (
    NOTHING_KNOWN,
    Groups,
    Threads,
    assumptions,
    listed,
    vouched_for,
)
from spanproof.report.gate import FailOn, Gate
from spanproof.report.known import Known, known
from spanproof.report.options import settled
from spanproof.rules.check import Check
from spanproof.topics.registry import BUILT_IN, Registry, add_checks
from spanproof.vocabulary.thresholds import Thresholds


@dataclass(frozen=True, slots=True, kw_only=True)
class Plan:
    """Picklable. Nothing after it reads the settings' `[check]` or a baseline."""

    checks: tuple[str, ...]  # none: those that the data concerns
    codes: frozenset[str]  # to keep; none: all
    known: Known
    vouched: Vouched
    usual_clocks: tuple[tuple[str, ...], ...]  # groups that count as far as they occur
    threads: Threads
    thresholds: Thresholds
    gate: Gate
    limit: int | None
    budget: float | None = None  # seconds of processor time for each check
    registry: Registry = BUILT_IN
    n_threads: int = 1  # that may run the checks of a large recording in memory
    project: Path | None = None  # the only folder whose source may be read
    places: Mapping[str, SourceLine] = field(default_factory=dict)  # by span, if it names no line
    code_version: int = 0  # the time of the last edit that the recorded code has, if it is known
    losses: tuple[str, ...] = ()  # sentences on what never reached the input
    failure: str = ""  # how the user's command has ended, if that fails the run
    renewal: str = "spanproof check INPUT --write-baseline FILE"  # writes the baseline again
    # Whether `dev` has confirmed the fix of a finding. It returns None for an unknown one.
    is_fixed: Callable[[NamedFinding], bool | None] | None = None

    def allow_absent_clocks(self) -> Plan:
        """For a window or one trace, in which a clock that the user named need not occur."""
        usual = (*self.vouched.same_clock, *self.usual_clocks)
        return replace(self, vouched=replace(self.vouched, same_clock=()), usual_clocks=usual)

    def adapt_to_development(self, project: Path) -> Plan:
        """For tests and `dev`, whose data is small: even a fast N+1 counts. Source is read."""
        from spanproof.topics.requests.n_plus_one.limits import CALLS, MANY

        thresholds = self.thresholds.with_default(MANY, self.thresholds[CALLS])
        return replace(self, thresholds=thresholds, project=project)


def make_plan(
    names: str | Literal[False] | None,
    *,
    only: str | Iterable[str] = (),
    ignore: str | Iterable[str] = (),
    baseline: str | os.PathLike[str] | Literal[False] | None = None,
    trust: str | Iterable[str] = (),
    distrust: str | Iterable[str] = (),
    same_clock: Groups = (),
    model: Literal["constant", "drift"] = "constant",
    threads: Threads = NOTHING_KNOWN,
    fail_on: FailOn | None = None,
    limit: int | None,
    budget: float | None = None,
    checks: Check | str | Iterable[Check | str] = (),
    selects: bool = True,
) -> Plan:
    """The arguments of `check` override the settings file `names`. Raises UsageError."""
    if budget is not None and not (isinstance(budget, int | float) and budget > 0):
        raise UsageError(f"the budget cannot be {budget!r:.40}", "give seconds, more than 0")
    registry = add_checks(checks)
    usual = settled(names or None, registry, wanted=names is not False, selects=selects)
    chosen, codes = registry.choose(only or usual.only)
    file = usual.baseline if baseline is None else baseline or None
    left_out = known([*usual.ignore, *listed(ignore)], file, registry)
    yes, no = assumptions(trust), assumptions(distrust)
    gate = Gate.of(usual.fail_on if fail_on is None else fail_on)
    return Plan(
        checks=tuple(chosen),
        codes=codes,
        known=left_out._replace(minor=frozenset()) if gate.counts_minor else left_out,
        vouched=vouched_for(
            [*yes, *(name for name in usual.trust if name not in no)],
            same_clock,
            model,
            [*no, *(name for name in usual.distrust if name not in yes)],
        ),
        usual_clocks=usual.same_clock,
        threads=threads,
        thresholds=usual.thresholds,
        gate=gate._replace(later_codes=left_out.later_codes),
        limit=limit,
        budget=budget,
        registry=registry,
    )

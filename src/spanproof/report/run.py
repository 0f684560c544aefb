"""`check`: settings → a plan; the plan and a recording → judgements; judgements → a report."""

from __future__ import annotations

import os
from collections.abc import Iterable
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final, Literal, Unpack

from spanproof.findings import FINDINGS_MAX, Harm, Verdict
from spanproof.recording import Recording, Source
from spanproof.recording.assumptions import NOTHING_KNOWN, Groups, Threads
from spanproof.recording.files import list_files, plainly_paths
from spanproof.report import pictures
from spanproof.report.assembly import assemble
from spanproof.report.gate import FailOn
from spanproof.report.judging import apply_plan, judge
from spanproof.report.model import LazyText, Pictures, Report
from spanproof.report.plan import Plan, make_plan
from spanproof.report.results import add_failure, add_losses
from spanproof.report.unmatched import note_unmatched
from spanproof.rules.check import Check
from spanproof.scale.opening import run_opened
from spanproof.scale.options import ScalingOptions, split_options

if TYPE_CHECKING:
    from spanproof.scale.parted import Parted

_TIMELESS: Final = (Harm.FAILURE, Harm.HYGIENE, Harm.MINOR)


def check(
    source: Source,
    *,
    config: str | None = None,
    trace: str = "",
    only: str | Iterable[str] = (),
    ignore: str | Iterable[str] = (),
    baseline: str | os.PathLike[str] | Literal[False] | None = None,
    trust: str | Iterable[str] = (),
    distrust: str | Iterable[str] = (),
    same_clock: Groups = (),
    model: Literal["constant", "drift"] = "constant",
    threads: Threads = NOTHING_KNOWN,
    fail_on: FailOn | None = None,
    limit: int | None = FINDINGS_MAX,
    draw: bool = False,
    budget: float | None = None,
    checks: Check | str | Iterable[Check | str] = (),
    **options: Unpack[ScalingOptions],
) -> Report:
    """Check traces, as `spanproof check` does.

    The source is one or more paths, anything else that a `Recording` accepts, or a Spark DataFrame.

    - `only`: the checks or finding codes to run, as a list or separated by commas.
    - `ignore`: the findings to leave out, each as "CODE" or "CODE:service".
    - `baseline`: a file of known findings, or False to use none.
    - `trust`, `distrust`: the assumptions that do and do not hold in your system ("sync-end",
      "link-start", "service-clock").
    - `same_clock`: names that belong to one clock ("web,db"), or a list of such groups.
    - `model`: with "drift", clocks may gain or lose up to 500 ppm.
    - `threads`: what you know about the recorded threads.
    - `fail_on`: the lowest severity that fails a check, or its name. The default is warning,
      which "bug" names too. With "never", findings are only reported.
    - `limit`: how many findings of each code are listed, or None for all. Counts are not limited.
    - `draw`: prepare `html()` now, instead of at its first call.
    - `budget`: the seconds of processor time for each check. One that needs more is unknown.
    - `checks`: your own checks, to run beside the built-in ones. Each is a `Check`, or a name as
      `--check` takes it.
    - `config`: the settings file to use instead of the project's. Arguments override its `[check]`.
    - `trace`: a prefix of the id of the only trace to check.
    - `engine`, `memory`, `parts`, `master`, `spill`: for input of any size; see `Scaling`.

    Raises UsageError for an unknown name, and TraceError for unreadable input. A damaged file in a
    folder makes the verdict unknown instead.
    """
    plan = make_plan(
        source.config if isinstance(source, Recording) else config,
        only=only,
        ignore=ignore,
        baseline=baseline,
        trust=trust,
        distrust=distrust,
        same_clock=same_clock,
        model=model,
        threads=threads,
        fail_on=fail_on,
        limit=limit,
        budget=budget,
        checks=checks,
    )
    return open_and_follow(plan, source, config=config, trace=trace, draw=draw, **options)


def open_and_follow(
    plan: Plan,
    source: Source,
    *,
    config: str | None,
    trace: str,
    draw: bool,
    **options: Unpack[ScalingOptions],
) -> Report:
    """As `check`, with a plan that is made. A damaged file in a folder does not hide the others."""
    scaling, reading = split_options(options)
    if plainly_paths(source) and any(is_found for _path, is_found in list_files(source)):
        reading["keep_going"] = True
    work = partial(follow_plan, plan, draw=draw)
    return run_opened(work, source, config=config, trace=trace, scaling=scaling, **reading)


def follow_plan(plan: Plan, recording: Recording | Parted, *, draw: bool = False) -> Report:
    """The report of a recording, with what its page needs."""
    recording = apply_plan(plan, recording)  # type: ignore[type-var] # either kind stays itself
    report, findings = assemble(plan, judge(plan, recording))
    report, losses = note_unmatched(report, plan.renewal), [*plan.losses]
    if skipped := [read.path for read in report.inputs if "not_a_trace" in read.notes]:
        from spanproof.report.collector_losses import list_collector_losses

        losses += list_collector_losses(skipped)
    report = add_failure(add_losses(report, losses), plan.failure)
    # Other findings either say where time goes, or cast doubt on the times and the parents.
    harmless = all(finding.harm in _TIMELESS for finding in report.findings)
    has_spans = any(read.spans for read in report.inputs)
    is_whole = all(result.verdict is not Verdict.UNKNOWN for result in report.checks)
    if is_whole and harmless and has_spans and not plan.checks:
        n_spans = sum(read.spans for read in report.inputs)
        most_time = partial(_most_time, recording, n_spans, report.n_traces)
        if not isinstance(recording, Recording):  # its engine does not outlast this call
            most_time = partial(str, most_time())
        report = replace(report, most_time=LazyText(most_time))
    if isinstance(recording, Recording):
        drawn = partial(pictures.draw_recording, recording, findings)
    else:
        drawn = partial(pictures.draw_examples, pictures.fetch_examples(recording, findings))
        report = pictures.add_overview(recording, report) if draw else report
    return drawn(report) if draw else replace(report, pictures=Pictures(drawn))


def _most_time(recording: Recording | Parted, n_spans: int, n_traces: int) -> str:
    from spanproof.topics.speed.critical.most_time import analyse_most_time

    return recording.run(analyse_most_time(n_spans, n_traces))

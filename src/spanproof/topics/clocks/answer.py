"""Paths, or a table → what is known of the clocks that timed it, as a report."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, Literal, Unpack

from spanproof.errors import UsageError
from spanproof.findings import Verdict
from spanproof.findings.durations import unread
from spanproof.order.names import Names
from spanproof.order.skew import Model, Skew, solve
from spanproof.order.vouched import Vouched
from spanproof.recording import Options, Recording, Source
from spanproof.recording.assumptions import Groups, vouched_for
from spanproof.topics.clocks.evidence import cycle_data, step_data
from spanproof.topics.clocks.findings import SkewFindings
from spanproof.topics.clocks.judge import unjudged
from spanproof.topics.clocks.report import Said, SkewReport

FINDINGS_MAX: Final = 10  # of one code, in sentences
_VIOLATIONS: Final = ("parent_start", "sync_end", "link_start")  # a link's end adds nothing


def skew(
    source: Source,
    *,
    model: Literal["constant", "drift"] = "constant",
    resolution: Literal["auto", "off"] = "auto",
    reference: str | None = None,
    trust: str | Iterable[str] = (),
    same_clock: Groups = (),
    **options: Unpack[Options],
) -> SkewReport:
    """Which clocks can have timed the spans of files, directories and globs, or of a table.

    `model="drift"` lets clocks gain or lose up to 500 ppm; `resolution="off"` reads times at
    face value; `reference` names the clock whose offset is 0 (default: the one with the most
    spans); `trust` and `same_clock` are as in `check`. Files are normalised as `check` does it.
    Raises UsageError and TraceError as `check`, UsageError for a clock that does not occur.
    """
    vouched = vouched_for(trust, same_clock, model)
    if resolution not in {"auto", "off"}:
        raise UsageError(f"there is no resolution {resolution!r}", "choose of auto, off")
    recording = Recording.of(source, **options).in_spans
    recording.how.progress(f"reconciling the clocks of {len(recording.spans):,} spans")
    identity, vouched = recording.identity, recording.assuming(vouched).vouched
    found = solve(
        identity,
        model=Model.DRIFT if vouched.drifting else Model.CONSTANT,
        resolution=resolution == "auto",
        reference=reference,
        same_clock=vouched.same_clock,
        trust=vouched.trust,
    )
    lacking = unread(len(recording.left_out)) if recording.left_out else ""
    return report_of(found, Names(identity.table), vouched, lacking)


def report_of(found: Skew, names: Names, vouched: Vouched, left_out: str = "") -> SkewReport:
    """The answer in plain values, with what the judge `skew` says of it.

    What was not read, or has no times, is no pass.
    """
    wording = SkewFindings(found, names, vouched.trust)
    lacking = unjudged(found) or wording.lacking or left_out
    findings = wording.findings(FINDINGS_MAX)
    return SkewReport(
        spans=int(found.domain_of.size),
        verdict=Verdict.UNKNOWN if lacking and found.verdict is Verdict.HOLDS else found.verdict,
        reference=found.reference,
        origin_ns=found.origin_ns,
        model=found.model,
        resolution=found.resolution,
        feasible_definite=found.feasible_definite,
        feasible_all=found.feasible_all,
        domains=found.domains,
        constraints=found.n_constraints,
        raw_violations={kind: found.raw_violations[kind] for kind in _VIOLATIONS},
        told_apart=found.how,
        findings=tuple(Said(finding.code, finding.message) for finding in findings),
        findings_left_out=sum(wording.counts.values()) - len(findings),
        cycles=tuple(cycle_data(cycle, names) for cycle in found.cycles),
        step=None if found.step is None else step_data(found.step),
        left_out=found.left_out,
        lacking=lacking,
    )

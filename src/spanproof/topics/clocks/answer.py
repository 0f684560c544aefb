"""Paths, or a table → what is known of the clocks that timed it, as a report."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, Literal, Unpack

from spanproof.errors import UsageError
from spanproof.findings import Verdict
from spanproof.findings.durations import unread
from spanproof.order.names import Names
from spanproof.recording import Options, Recording, Source
from spanproof.recording.assumptions import Groups, vouched_for
from spanproof.topics.clocks.conflicts import IMPOSSIBLE
from spanproof.topics.clocks.evidence import cycle_data, step_data
from spanproof.topics.clocks.judgement import judged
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
    distrust: str | Iterable[str] = (),
    same_clock: Groups = (),
    **options: Unpack[Options],
) -> SkewReport:
    """Find the clock offsets that fit the spans in files, directories and globs, or in a table.

    Files are normalised as in `check`.

    - `model`: with "drift", clocks may gain or lose up to 500 ppm.
    - `resolution`: with "off", timestamps are taken as exact.
    - `reference`: the clock whose offset is 0. The default is the clock with the most spans.
    - `trust`, `distrust`, `same_clock`: as in `check`.

    Raises UsageError and TraceError as `check` does, and UsageError for a clock that does not
    occur.
    """
    vouched = vouched_for(trust, same_clock, model, distrust)
    if resolution not in {"auto", "off"}:
        raise UsageError(f"there is no resolution {resolution!r}", "choose of auto, off")
    recording = Recording.of(source, **options).in_spans
    recording.how.announce(f"reconciling the clocks of {len(recording.spans):,} spans")
    identity, vouched = recording.identity, recording.assuming(vouched).vouched
    judgement, reconciled = judged(
        identity, vouched, FINDINGS_MAX, resolution=resolution == "auto", reference=reference
    )
    lacking = judgement.lacking or (unread(len(recording.left_out)) if recording.left_out else "")
    verdict = Verdict.UNKNOWN if lacking else Verdict.HOLDS
    found, names = reconciled.skew, Names(identity.table)
    return SkewReport(
        spans=len(identity.table),
        verdict=Verdict.VIOLATED if IMPOSSIBLE in judgement.counts else verdict,
        reference=found.reference,
        origin_ns=found.origin_ns,
        model=found.model,
        resolution=found.resolution,
        feasible_definite=found.feasible_definite,
        feasible_all=found.feasible_all,
        domains=found.domains,
        constraints=found.n_constraints,
        raw_violations={kind: found.raw_violations[kind] for kind in _VIOLATIONS},
        told_apart=judgement.figures["skew.violations"],
        findings=tuple(Said(f.code, f.message, f.details) for f in judgement.findings),
        findings_left_out=sum(judgement.counts.values()) - len(judgement.findings),
        cycles=tuple(cycle_data(cycle, names) for cycle in found.cycles),
        step=None if found.step is None else step_data(found.step),
        left_out=found.left_out,
        lacking=lacking,
    )

"""Structure: is every trace a tree of spans, each with an id of its own?

Sound and complete. Holds with the counts, violated with the spans; what is merely missing
or doubtful is a warning. Source: OpenTelemetry specification, Traces.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import NamedTuple

import numpy as np

from spanproof.findings import Finding, Harm, Judgement
from spanproof.findings.durations import plural, unread
from spanproof.findings.harm import Impact
from spanproof.order.names import Names
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect
from spanproof.recording.totals import count_covered
from spanproof.topics.causality.structure import orphans, shapes
from spanproof.topics.causality.structure.codes import CODES
from spanproof.topics.causality.structure.repairs import Repairs, count_repairs, repair_findings
from spanproof.vocabulary.habits import LONG_POLL


class _Digest(NamedTuple):
    shapes: Judgement
    orphans: dict[int, orphans.Orphan]  # of the listed findings, by their first span's position
    repairs: Repairs
    n_left_out: int
    n_excused: int  # missing parents that a server has evicted or may yet receive


def analyse(limit: int | None) -> Steps[Judgement]:
    """Every code of `structure`; at most `limit` findings each, all of them counted.

    Where input was left out, no span is called an orphan. O(spans · log spans).
    """
    digest = yield from collect(partial(_digest, limit), partial(_merge, limit))
    findings, counts, covered = (
        digest.shapes.findings,
        dict(digest.shapes.counts),
        digest.shapes.covered,
    )
    lacking = "" if covered["spans"] else "there are no spans"
    if digest.n_left_out and (n := counts.pop(orphans.CODE, 0)):
        lacking = (
            f"{unread(digest.n_left_out)}, and {plural(n, 'parent')} may be in what was left out"
        )
        findings = tuple(finding for finding in findings if finding.code != orphans.CODE)
    elif digest.orphans:
        findings = yield from orphans.explain(findings, digest.orphans)
    repairs = Judgement.of("structure", repair_findings(digest.repairs), limit)
    return replace(
        repairs,
        findings=repairs.findings + findings,
        counts=repairs.counts | counts,
        covered=covered,
        lacking=lacking,
        assumed=orphans.describe_excused(digest.n_excused),
    )


def _digest(limit: int | None, recording: Recording) -> _Digest:
    order, positions, names = recording.order, recording.positions, Names(recording.spans)
    findings, counts, first_children, n_excused = [], {}, list[int](), 0
    for nth, (name, shape) in enumerate(shapes.SHAPES.items()):
        code, (rows, describe) = f"structure.{name}", shape(order, names)
        if code == orphans.CODE and rows.size and recording.unsettled:
            excused = orphans.find_excused(recording, rows)
            rows, n_excused = rows[~excused], int(excused.sum())
        is_minor = np.zeros(rows.size, np.bool_)
        if rows.size:
            counts[code] = int(rows.size)
            if code == orphans.CODE:  # a long poll outlasts the recording, and so does its caller
                is_minor = recording.call_attributes.name.take(rows).matches(LONG_POLL.search)
        for at in np.argsort(is_minor, kind="stable")[:limit].tolist():
            row, impact = int(rows[at]), Impact(Harm.MINOR if is_minor[at] else None)
            message, involved, evidence, size, advice = describe(row)
            finding = Finding.of(
                CODES, code, message, involved, evidence, impact=impact, advice=advice
            )
            findings.append(
                finding.within(positions, nth, bool(is_minor[at]), -size, int(positions[row]))
            )
            first_children += involved[:1] if code == orphans.CODE else ()
    return _Digest(
        Judgement(
            check="structure",
            findings=tuple(findings),
            counts=counts,
            covered=count_covered(recording),
        ),
        orphans.describe_orphans(recording, first_children),
        count_repairs(recording),
        len(recording.left_out),
        n_excused,
    )


def _merge(limit: int | None, first: _Digest, second: _Digest) -> _Digest:
    merged, known = first.shapes.plus(second.shapes, limit), first.orphans | second.orphans
    listed = (f.rows[0] for f in merged.findings if f.code == orphans.CODE)
    repairs = first.repairs.plus(second.repairs)
    n_excused = first.n_excused + second.n_excused
    return _Digest(
        merged, {row: known[row] for row in listed}, repairs, first.n_left_out, n_excused
    )

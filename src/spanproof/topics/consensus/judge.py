"""Consensus: every property that applies to the recorded clusters, each with its own verdict.

Sound; complete for what was recorded. Refuses to know the protocols' code: it sees events alone.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from operator import attrgetter
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64
from spanproof.errors import LimitError
from spanproof.findings import Finding, Harm, Judgement
from spanproof.journal import Journal
from spanproof.journal.recorded import journals_of
from spanproof.order.runs import UNCONFIRMED
from spanproof.recording import Recording
from spanproof.recording.extracts import gather_all, gather_extract, select_operations
from spanproof.recording.steps import Steps, gather
from spanproof.topics.consensus.leadership.hazards import find_hazards
from spanproof.topics.consensus.leadership.notes import find_notes
from spanproof.topics.consensus.leadership.summary import summarise
from spanproof.topics.consensus.leadership.timeline import Timeline
from spanproof.topics.consensus.parts import key_by_cluster, number_spans
from spanproof.topics.consensus.properties import judgement, properties
from spanproof.vocabulary.consensus import Kind

NAME: Final = "consensus"


class _Cluster(NamedTuple):
    """What was found in one journal. `rank` orders it among the others."""

    rank: tuple[int, ...]
    properties: list[Judgement]
    findings: list[Finding]  # in the order of their events
    n_records: int
    is_named: bool
    notes: Sequence[Finding] = ()  # on its leadership
    leadership: dict[str, Any] | None = None


class _Digest(NamedTuple):
    """Some clusters. Of those that spans record: whether there are any, with gaps, as summaries."""

    clusters: list[_Cluster]
    of_spans: bool
    has_gaps: bool
    has_summaries: bool
    fresh_start: bool | None
    is_part: bool

    def merged(self, other: _Digest) -> _Digest:
        return self._replace(
            clusters=sorted([*self.clusters, *other.clusters], key=attrgetter("rank")),
            of_spans=self.of_spans or other.of_spans,
            has_gaps=self.has_gaps or other.has_gaps,
            has_summaries=self.has_summaries or other.has_summaries,
        )


def analyse(limit: int | None) -> Steps[Judgement]:
    """The findings in the order of their events, cluster by cluster.

    Several runs are one cluster's life as long as nothing contradicts that; else each is judged
    alone. What then no longer fails is unknown: nodes that lost their state look the same.
    """
    digest = yield from _gather_clusters(limit)
    answer, fresh_start = _combine(digest.clusters, limit), digest.fresh_start
    in_doubt = fresh_start is not False and (answer.counts or digest.has_gaps or fresh_start)
    several = attrgetter("has_several_runs")
    if digest.of_spans and in_doubt and (yield from gather_extract(select_operations, several)):
        apart = _combine((yield from gather_all(partial(_judge_runs, limit))).clusters, limit)
        gone = set() if fresh_start else answer.counts.keys() - apart.counts.keys()
        doubt = f"a later run passes, but {UNCONFIRMED}"
        parts = tuple(
            replace(one, lacking=doubt) if one.check in gone else one for one in apart.properties
        )
        answer = replace(apart, properties=parts, lacking=_join_reasons(parts))
    return (yield from number_spans(answer)) if digest.is_part else answer


def _gather_clusters(limit: int | None) -> Steps[_Digest]:
    """All together, or else apart; but not summary spans, whose nodes are named by all of them."""
    work = partial(_judge_recorded, limit)
    try:
        return (yield from gather(_key_together, work, _Digest.merged))
    except LimitError:
        digest = yield from gather(key_by_cluster, work, _Digest.merged)
        if digest.has_summaries:
            raise
        return digest


def _key_together(recording: Recording) -> Int64:
    return np.minimum(key_by_cluster(recording), 0)


def _judge_recorded(limit: int | None, recording: Recording) -> _Digest:
    return _judge_journals(recording, recording.journals, limit)


def _judge_runs(limit: int | None, recording: Recording) -> _Digest:
    parts = journals_of(recording.spans, recording.runs.of.tolist())
    logs = [(path, journal) for path, journal in recording.journals if not journal.of_spans]
    named = [(recording.input_of(part.place[0]), part) for part in parts]
    return _judge_journals(recording, [*named, *logs], limit)


def _judge_journals(
    recording: Recording, journals: Sequence[tuple[str, Journal]], limit: int | None
) -> _Digest:
    recorded = [journal for _path, journal in journals if journal.of_spans]
    return _Digest(
        [_judge_journal(recording, path, journal, limit) for path, journal in journals],
        of_spans=bool(recorded),
        has_gaps=any(Kind.EVENTS_MISSING in journal.occurring for journal in recorded),
        has_summaries=any(journal.is_summed_up or journal.summaries for journal in recorded),
        fresh_start=recording.vouched.fresh_start,
        is_part=recording.is_part,
    )


def _judge_journal(
    recording: Recording, path: str, journal: Journal, limit: int | None
) -> _Cluster:
    if recording.is_window:
        journal = replace(journal, edges=recording.edges)
    if recording.is_part and journal.of_spans:
        journal = replace(journal, place=recording.positions[journal.place])
    path = path if len(recording.inputs) > 1 else ""
    parts, found = [], list[tuple[int, Finding]]()
    for one in properties(journal, complete=recording.threads.complete, limit=limit):
        parts.append(judgement(journal, one, path))
        found += zip((breach.row for breach in one.breaches), parts[-1].findings, strict=True)
    notes, leadership = _judge_leadership(journal, path)
    undecided = (note for note in notes if "clocks" in note.evidence)
    parts += (Judgement(check=note.code, lacking=note.message) for note in undecided)
    return _Cluster(
        (0, journal.first_order, int(journal.place.min())) if journal.of_spans else (1,),
        parts,
        [finding for _row, finding in sorted(found, key=lambda pair: pair[0])],
        journal.n_records,
        bool(journal.cluster),
        notes,
        leadership,
    )


def _judge_leadership(journal: Journal, path: str) -> tuple[list[Finding], dict[str, Any] | None]:
    if journal.of_spans or "raft" not in journal.families:
        return [], None
    timeline = Timeline(journal)
    notes = find_notes(timeline, journal.cluster, path)
    names = {key: name for key, name in (("cluster", journal.cluster), ("input", path)) if name}
    summary = names | summarise(timeline, has_notes=bool(notes))
    return [*find_hazards(timeline, journal.cluster, path), *notes], summary


def _join_reasons(properties: Sequence[Judgement]) -> str:
    return "; ".join(dict.fromkeys(one.lacking for one in properties if one.lacking))


def _combine(clusters: Sequence[_Cluster], limit: int | None) -> Judgement:
    by_code: defaultdict[str, list[Judgement]] = defaultdict(list)
    for one in (one for cluster in clusters for one in cluster.properties):
        by_code[one.check].append(one)
    if not by_code:
        return Judgement(check=NAME, lacking="no event of a consensus protocol was recorded")
    parts = tuple(Judgement.merged(code, each, limit) for code, each in by_code.items())
    if len(clusters) > 1:
        runs = {"clusters" if any(each.is_named for each in clusters) else "runs": len(clusters)}
        parts = tuple(replace(part, covered=part.covered | runs) for part in parts)
    notes = [note for each in clusters for note in each.notes]
    # A split and lost state are causes, so they come before the properties that they break.
    causes = [note for note in notes if note.impact.harm is Harm.ERROR]
    findings = [*causes, *(finding for each in clusters for finding in each.findings)]
    rest = (note for note in notes if note.impact.harm is not Harm.ERROR)
    findings += sorted(rest, key=attrgetter("severity"), reverse=True)
    return replace(
        Judgement.of(NAME, findings, limit),
        counts={code: n for part in parts for code, n in part.counts.items()}
        | Counter(note.code for note in notes),
        leadership=tuple(each.leadership for each in clusters if each.leadership),
        covered={"events": sum(each.n_records for each in clusters)},
        lacking=_join_reasons(parts),
        properties=parts,
    )

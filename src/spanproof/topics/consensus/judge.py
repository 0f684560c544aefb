"""Consensus: every property that applies to the recorded clusters, each with its own verdict.

Sound; complete for what was recorded. Refuses to know the protocols' code: it sees events alone.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from spanproof.findings import Finding, Judgement
from spanproof.journal import Journal
from spanproof.journal.recorded import journals_of
from spanproof.order.runs import UNCONFIRMED
from spanproof.recording import Recording
from spanproof.topics.consensus.properties import judgement, properties
from spanproof.vocabulary.consensus import Kind

NAME: Final = "consensus"


def judge(recording: Recording, *, limit: int | None = None) -> Judgement:
    """The findings in the order of their events, cluster by cluster.

    Several runs are one cluster's life as long as nothing contradicts that; else each is judged
    alone. What then no longer fails is unknown: nodes that lost their state look the same.
    """
    journals, fresh_start = recording.journals, recording.vouched.fresh_start
    whole = _judge_clusters(recording, journals, limit)
    recorded = [journal for _path, journal in journals if journal.of_spans]
    has_gaps = any(Kind.EVENTS_MISSING in journal.occurring for journal in recorded)
    if not recorded or fresh_start is False or not (whole.counts or has_gaps or fresh_start):
        return whole
    if not recording.has_several_runs:
        return whole
    parts = journals_of(recording.spans, recording.runs.of.tolist())
    logs = [(path, journal) for path, journal in journals if not journal.of_spans]
    named = [(recording.input_of(part.place[0]), part) for part in parts]
    apart = _judge_clusters(recording, [*named, *logs], limit)
    gone = set() if fresh_start else whole.counts.keys() - apart.counts.keys()
    doubt = f"a later run passes, but {UNCONFIRMED}"
    properties = tuple(
        replace(one, lacking=doubt) if one.check in gone else one for one in apart.properties
    )
    return replace(apart, properties=properties, lacking=_join_reasons(properties))


def _join_reasons(properties: Sequence[Judgement]) -> str:
    return "; ".join(dict.fromkeys(one.lacking for one in properties if one.lacking))


def _judge_clusters(
    recording: Recording, journals: Sequence[tuple[str, Journal]], limit: int | None
) -> Judgement:
    by_code: defaultdict[str, list[Judgement]] = defaultdict(list)
    ordered = []
    several = len(recording.inputs) > 1
    for path, whole in journals:
        journal = replace(whole, edges=recording.edges) if recording.is_window else whole
        found: list[tuple[int, Finding]] = []
        for one in properties(journal, complete=recording.threads.complete, limit=limit):
            by_code[one.code].append(judgement(journal, one, path if several else ""))
            rows = (breach.row for breach in one.breaches)
            found += zip(rows, by_code[one.code][-1].findings, strict=True)
        ordered += [finding for _row, finding in sorted(found, key=lambda pair: pair[0])]
    if not by_code:
        return Judgement(check=NAME, lacking="no event of a consensus protocol was recorded")
    parts = tuple(Judgement.merged(code, each, limit) for code, each in by_code.items())
    if len(journals) > 1:
        named = any(journal.cluster for _path, journal in journals)
        runs = {"clusters" if named else "runs": len(journals)}
        parts = tuple(replace(part, covered=part.covered | runs) for part in parts)
    return replace(
        Judgement.of(NAME, ordered, limit),
        counts={code: n for part in parts for code, n in part.counts.items()},
        covered={"events": sum(journal.n_records for _path, journal in journals)},
        lacking=_join_reasons(parts),
        properties=parts,
    )

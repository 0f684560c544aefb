"""Consensus on input in parts: which spans a cluster has, and what evidence calls them."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from operator import add
from typing import Any

import numpy as np

from spanproof.arrays import Int64
from spanproof.findings import Finding, Judgement
from spanproof.journal.summary_spans import READERS
from spanproof.recording import Recording
from spanproof.recording.extracts import key_by_texts, select_named
from spanproof.recording.steps import Steps, collect
from spanproof.vocabulary.consensus import APPEND_ENTRIES, CLUSTER, NAMED


def key_by_cluster(recording: Recording) -> Int64:
    """For `gather`: the spans that journals are read from. A follower's go with their parent."""
    table, identity = recording.spans, recording.identity
    chosen = select_named(recording, *NAMED, *READERS)
    rows = np.flatnonzero(chosen).tolist()
    own, shared = (table.attribute(of, CLUSTER) if rows else [] for of in ("spans", "resources"))
    numbers = {"": 0}
    of = np.zeros(len(table), np.int64)
    for row, resource in zip(rows, identity.resource[rows].tolist(), strict=True):
        name = str(shared[resource] if own[row] is None else own[row])
        of[row] = numbers.setdefault(name, len(numbers))
    keys = key_by_texts(list(numbers), of, chosen)
    children = select_named(recording, APPEND_ENTRIES) & ~chosen & (identity.parent >= 0)
    keys[children] = keys[identity.parent[children]]
    return keys


def number_spans(judgement: Judgement) -> Steps[Judgement]:
    """With the rows of the whole input in the evidence, in place of positions."""
    findings = (f for one in (judgement, *judgement.properties) for f in one.findings if f.rows)
    wanted = sorted({at for finding in findings for at in _list_places(finding.evidence)})
    if not wanted:
        return judgement
    before = yield from collect(partial(_count_before, np.array(wanted, np.int64)), add)
    row_at: dict[int | None, int | None] = dict(zip(wanted, before.tolist(), strict=True))

    def renumber(finding: Finding) -> Finding:
        if not finding.rows:  # of a log, whose places are lines
            return finding
        old = finding.evidence
        new = {
            "event": row_at[old["event"]],
            "earlier_event": row_at.get(old["earlier_event"]),
            "cone_frontier": {node: row_at[at] for node, at in old["cone_frontier"].items()},
            "cone": [row_at[at] for at in old["cone"]],
        }
        return replace(finding, evidence=old | new)

    def renumber_all(one: Judgement) -> Judgement:
        properties = tuple(map(renumber_all, one.properties))
        return replace(one, findings=tuple(map(renumber, one.findings)), properties=properties)

    return renumber_all(judgement)


def _list_places(evidence: dict[str, Any]) -> list[int]:
    """The cone has both events."""
    return [*evidence["cone"], *evidence["cone_frontier"].values()]


def _count_before(positions: Int64, recording: Recording) -> Int64:
    return np.searchsorted(recording.positions, positions)

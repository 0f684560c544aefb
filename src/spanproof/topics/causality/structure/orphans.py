"""What other traces show of a missing parent: its id, or the service that should have it.

An operation is a service and a span name.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Integers, Mask
from spanproof.findings import Finding
from spanproof.findings.durations import plural
from spanproof.findings.verdicts import total
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect, together
from spanproof.recording.totals import find_span_ids
from spanproof.table.grouping import Groups
from spanproof.table.identity import NO_PARENT, Identity
from spanproof.table.texts import Texts
from spanproof.topics.causality.structure import untraced_clients as untraced

CODE: Final = "structure.missing_parent"
_TRACES_MIN: Final = 2
_WHERE: Final = {
    "process": ": it ran in the same process, and either never ended or was lost",
    "elsewhere": ": it ran in another process, which did not export it here",
    "unknown": "",
}
Operation = tuple[object, str]
ParentCounts = dict[Any, dict[Any, int]]
"""By operation and by the service of its parents: in how many traces."""


class Orphan(NamedTuple):
    """`parent` is the missing id, as `id_words` has it."""

    parent: int
    operation: Operation
    enclosure: untraced.Enclosure | None


def describe_orphans(recording: Recording, rows: Sequence[int]) -> dict[int, Orphan]:
    """These spans, by their position."""
    if not rows:
        return {}
    from spanproof.table.hashes import id_words

    identity, name = recording.identity, recording.call_attributes.name
    parent = id_words(recording.spans, "spans", "parent_span_id")[:, 0]
    enclosures = untraced.find_enclosures(recording, rows)
    return {
        int(recording.positions[row]): Orphan(
            int(parent[row]),
            (identity.service_names[identity.service[row]], name.at(row)),
            enclosures.get(row),
        )
        for row in rows
    }


def find_excused(recording: Recording, rows: Integers) -> Mask:
    """For these spans: whether a server may have evicted the parent, or still waits for it."""
    from spanproof.table.hashes import id_words

    identity = recording.identity
    low = id_words(recording.spans, "spans", "trace_id")[rows, 1]
    has_root = np.isin(identity.trace[rows], identity.trace[identity.parent == NO_PARENT])
    excused = recording.find_cut(rows)
    for store in recording.unsettled:
        excused |= np.isin(low, store.arriving)
        excused |= np.isin(low, store.recent) & ~has_root
    return excused


def describe_excused(n: int) -> tuple[str, ...]:
    """The assumption about so many missing parents, if there are any."""
    return (
        (f"the server has evicted, or has yet to receive, {plural(n, 'missing parent')}",)
        if n
        else ()
    )


def explain(
    findings: Sequence[Finding], orphans: Mapping[int, Orphan]
) -> Steps[tuple[Finding, ...]]:
    """The findings, those of missing parents with the likely reason."""
    operations = frozenset(orphan.operation for orphan in orphans.values())
    present, parents = yield from together(
        [
            find_span_ids(np.array([orphan.parent for orphan in orphans.values()], np.int64)),
            collect(partial(_count_in_part, operations), _add_counts),
        ]
    )
    is_elsewhere = dict(zip(orphans, present.tolist(), strict=True))
    senders = untraced.Senders()
    if any(orphan.enclosure for orphan in orphans.values()):
        senders = yield from collect(untraced.list_senders, untraced.Senders.plus)

    def complete(finding: Finding) -> Finding:
        _parent, operation, enclosure = orphans[finding.rows[0]]
        elsewhere = is_elsewhere[finding.rows[0]]
        evidence = finding.evidence | {"in_another_trace": elsewhere}
        message = finding.message
        may_be_remote = not elsewhere and evidence["where"] != "process"
        caller = enclosure and untraced.choose_untraced(
            enclosure, senders, parents.get(operation, {})
        )
        if enclosure and caller and may_be_remote:
            return _blame_client(replace(finding, evidence=evidence), caller, enclosure)
        message += ": its id is in another trace" if elsewhere else _WHERE[evidence["where"]]
        if (service := find_usual_parent(parents, operation)) is not None:
            evidence["usual_parent"] = service
            message += f"; that operation usually has its parent in {service}"
        return replace(finding, message=message, evidence=evidence)

    return tuple(complete(f) if f.code == CODE else f for f in findings)


def _blame_client(finding: Finding, caller: str, enclosure: untraced.Enclosure) -> Finding:
    lack = f"it runs within a request of {caller}, which has no {enclosure.protocol} client span"
    return replace(
        finding,
        message=f"{finding.message}: {lack}",
        evidence=finding.evidence | {"untraced_caller": caller},
        advice=f"add OpenTelemetry's instrumentation for the {enclosure.protocol} client of "
        f"{caller}; if it has that already, check for filters and dropped batches",
    )


def find_usual_parent(counts: ParentCounts, operation: Operation) -> str | None:
    """The service of all its parents, if that is another one, in two traces or more."""
    match list(counts.get(operation, {}).items()):
        case [(service, n)] if n >= _TRACES_MIN and service not in (None, operation[0]):
            return str(service)
    return None


def count_parents(identity: Identity, operations: frozenset[Operation]) -> ParentCounts:
    """The counts of these operations, as far as a parent is certain. O(spans · log spans)."""
    name, names = Texts(*identity.table.codes("spans", "name")), {name for _, name in operations}
    chosen = name.matches(names.__contains__) & (identity.parent >= 0) & ~identity.doubtful
    child = np.flatnonzero(chosen)
    keys = identity.service[child], name.codes[child], identity.service[identity.parent[child]]
    groups = Groups.by(child, *keys)
    n_traces = groups.count_distinct(identity.trace[groups.rows] + 1)
    counts: ParentCounts = {}
    for row, n in zip(groups.first.tolist(), n_traces.tolist(), strict=True):
        own, above = (
            identity.service_names[identity.service[r]] for r in (row, identity.parent[row])
        )
        if (operation := (own, name.at(row))) in operations:
            counts.setdefault(operation, {})[above] = n
    return counts


def _count_in_part(operations: frozenset[Operation], recording: Recording) -> ParentCounts:
    return count_parents(recording.identity, operations)


def _add_counts(first: ParentCounts, second: ParentCounts) -> ParentCounts:
    return total([first, second])

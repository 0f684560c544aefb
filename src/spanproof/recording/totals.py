"""Facts of a recording that depend on other parts, such as where parents and link targets are."""

from __future__ import annotations

from functools import partial
from operator import or_
from typing import Any, Final

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.findings.verdicts import total
from spanproof.recording.recording import Recording
from spanproof.recording.rules import RULES
from spanproof.recording.rules.identifiers import link_to_absent_span
from spanproof.recording.steps import Steps, collect
from spanproof.table.identity import MISSING, Identity
from spanproof.table.part import Survey
from spanproof.table.views import code_of
from spanproof.vocabulary.operations import FUNCTION


def _has_operations(identity: Identity) -> bool:
    keys = (identity.table.codes(f"{of}_attributes", "key")[1] for of in ("span", "event"))
    return any(code_of(texts, FUNCTION) >= 0 for texts in keys)


HAS_OPERATIONS: Final = Survey("has operations on stores", _has_operations, or_)


def count_covered(recording: Recording) -> dict[str, Any]:
    """What a check of spans saw, and what was missing from it. It adds up over parts."""
    table, identity, linked = recording.spans, recording.identity, recording.linked.order
    dropped = {
        what: int(table.numbers("spans", f"dropped_{what}_count").sum(dtype="uint64"))
        for what in ("attributes", "events", "links")
    }
    return {
        "spans": len(table),
        "traces": identity.n_traces,
        "edges": linked.counts(),
        "missing_parents": int((linked.identity.parent == MISSING).sum()),
        "doubtful_parents": int(linked.identity.doubtful.sum()),
        "absent_link_targets": int((linked.identity.target < 0).sum()),
        "without_start": int((~linked.timed[: len(table)]).sum()),
        "dropped": {what: n for what, n in dropped.items() if n},
    }


def count_repairs() -> Steps[dict[str, int]]:
    """The number of spans that each normalisation rule affected, in the order of the rules."""
    counts, missing = yield from collect(_count_own_repairs, _add_repairs)
    if missing:
        elsewhere = yield from find_span_ids(np.concatenate(missing))
        counts["parent_in_other_trace"] = int(elsewhere.sum())
    return {rule.name: counts[rule.name] for rule in RULES if counts.get(rule.name)}


def find_span_ids(words: Int64) -> Steps[Mask]:
    """For each of these span ids (see `id_words`), whether a span of any trace has it."""
    places = yield from collect(partial(_find_own_ids, words), np.union1d)
    found = np.zeros(words.size, np.bool_)
    found[places] = True
    return found


def _find_own_ids(words: Int64, recording: Recording) -> Int64:
    from spanproof.table.hashes import find_keys, id_words

    return np.flatnonzero(find_keys(words, id_words(recording.spans, "spans", "span_id")[:, 0]))


def _count_own_repairs(recording: Recording) -> tuple[dict[str, int], list[Int64]]:
    """(the counts; the ids of missing parents, unless the counts say where those are)."""
    counts = recording.repairs
    if not recording.is_part:
        return counts, []
    from spanproof.table.hashes import id_words

    if "link_to_absent_span" in counts:
        absent = link_to_absent_span(recording.linked.identity)
        counts["link_to_absent_span"] = absent.count if absent else 0
    if (orphans := recording.touched.get("missing_parent")) is None:
        return counts, []
    return counts, [id_words(recording.spans, "spans", "parent_span_id")[orphans.rows, 0]]


def _add_repairs(
    first: tuple[dict[str, int], list[Int64]], second: tuple[dict[str, int], list[Int64]]
) -> tuple[dict[str, int], list[Int64]]:
    return total([first[0], second[0]]), first[1] + second[1]

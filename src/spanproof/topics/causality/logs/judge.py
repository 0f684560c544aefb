"""Log: do the times of log records order them, and agree with the spans they were written in?

OTLP orders log records by their time stamps alone. Two things more are known: a record that names
a span was written after that span's start, and a batch has its records in the order in which they
were handed over. Sound of the times as recorded, since a record is held against spans of its own
clock alone, and against records of its own batch. Complete for records whose span is in the data.
Holds with the counts, violated with the records. Refuses to know what records say.
Source: opentelemetry-proto, logs.proto; OpenTelemetry specification, Logs Data Model.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial

import numpy as np

from spanproof.findings import Judgement
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect
from spanproof.topics.causality.logs.records import Records, records_of
from spanproof.topics.causality.logs.sentences import LogFindings


def analyse(limit: int | None) -> Steps[Judgement]:
    """List at most `limit` findings of each code, and count all. O(spans + records · log records).

    An `out_of_order` or `same_time` finding covers one batch of log records, and names the first
    records affected. A part has whole batches, and copies of the spans that they name.
    """
    judgement = yield from collect(partial(_digest, limit), partial(Judgement.plus, limit=limit))
    lacking = "" if judgement.covered["log_records"] else "there are no log records"
    return replace(judgement, lacking=lacking)


def _digest(limit: int | None, recording: Recording) -> Judgement:
    order, logs = recording.linked.order, recording.logs
    records = records_of(order, logs)
    wording = LogFindings(order, logs, records)
    early = np.flatnonzero(records.early_ns > 0)
    back, same = records.out_of_order(), records.same_time()
    spans, at = recording.linked.positions, logs.positions
    findings = [wording.before_span(int(r)).within(spans, 0, int(at[r])) for r in early[:limit]]
    for nth, describe, chosen in (
        (1, wording.out_of_order, back),
        (2, wording.same_time, same.unordered),
    ):
        batches = _by_batch(records, chosen)[:limit]
        findings += (describe(rows).within(spans, nth, int(at[rows[0]])) for rows in batches)
    counts = {
        "log.before_span": early.size,
        "log.out_of_order": len(_by_batch(records, back)),
        "log.same_time": len(_by_batch(records, same.unordered)),
    }
    return Judgement(
        check="log",
        findings=tuple(findings),
        counts={code: n for code, n in counts.items() if n},
        covered={
            "spans": len(recording.spans),
            "log_records": len(logs),
            "in_spans": int((records.span >= 0).sum()),
            "in_absent_spans": records.n_absent,
            "without_time": int((records.time_ns <= 0).sum()),
        },
        figures={
            "log.out_of_order": int(back.size),
            "log.same_time": int(same.pairs),
            "log.ordered_by_spans": int(same.pairs - same.unordered.size),
        },
    )


def _by_batch(records: Records, rows: np.ndarray) -> list[np.ndarray]:
    """The rows of each batch together; rows ascend, and so do batches."""
    if not rows.size:
        return []
    return np.split(rows, np.flatnonzero(np.diff(records.batch[rows])) + 1)

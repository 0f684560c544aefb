"""Log records as columns: those of traces, and the others that a report has room for."""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.page.documents.embedded import Excerpt, OtherLogs
from spanproof.page.documents.trace import LogRecords
from spanproof.page.signals import LEVELS, find_level, read_levels, read_services
from spanproof.page.trace.selection import find_records
from spanproof.page.trace.texts import Texts
from spanproof.table.grouping import mask_of
from spanproof.table.logs import Logs

OTHERS_MAX: Final = 2000
_LEVELS: Final = (None, *LEVELS)


def describe_logs(logs: Logs, texts: Texts) -> LogRecords:
    levels, (numbers, services) = read_levels(logs), read_services(logs)
    severity = texts.add_column(logs, "logs", "severity_text")
    names = texts.add(["", *map(str.upper, LEVELS)])
    event_name = texts.add_column(logs, "logs", "event_name")
    body = np.array(event_name, np.int32)
    body[logs.numbers("bodies", "parent_id")] = texts.add_bodies(logs)
    return LogRecords(
        trace_id=texts.add_ids(logs, "logs", "trace_id"),
        span_id=texts.add_ids(logs, "logs", "span_id"),
        time_us=(read_log_times(logs) // 1000).tolist(),
        severity=np.where(severity, severity, names[levels]).tolist(),
        body=body.tolist(),
        attributes=texts.add_attributes(logs, "log"),
        service=texts.add(map(printable, services))[numbers].tolist(),
        level=[_LEVELS[level] for level in levels.tolist()],
        severity_text=severity,
        event_name=event_name,
        scope=logs.numbers("logs", "scope").tolist(),
        scopes=texts.add_scopes(logs),
        resources=texts.add_attributes(logs, "resource"),
    )


def choose_other_logs(logs: Logs, excerpt: Excerpt | None) -> OtherLogs | None:
    """Of those that the excerpt lacks: the worst, from warnings up, and then the newest."""
    if not len(logs):
        return None
    is_other = np.ones(len(logs), np.bool_)
    if excerpt:
        own = find_records(logs, "trace_id", [head.id for head in excerpt.traces.traces])
        is_other[np.flatnonzero(own)[: len(excerpt.traces.logs.body)]] = False
    rows, levels, warn = np.flatnonzero(is_other), read_levels(logs), find_level("warn")
    rows = rows[np.lexsort((read_log_times(logs)[rows], np.maximum(levels[rows], warn - 1)))][::-1]
    texts, notes = Texts(), []
    if (dropped := rows[OTHERS_MAX:]).size:
        n_bad = int((levels[dropped] >= warn).sum())
        notes.append(
            f"This report holds {len(logs) - dropped.size:,} of {plural(len(logs), 'log record')}: "
            "those of its traces, then errors and warnings, then the newest."
            + (f" Left out from the level warn up: {n_bad:,}." if n_bad else "")
        )
    kept = logs.keep(mask_of(rows[:OTHERS_MAX], len(logs)), emptied=False)
    return OtherLogs(describe_logs(kept, texts), texts.to_list(), texts.list_encoded(), notes)


def read_log_times(logs: Logs) -> Int64:
    time = logs.numbers("logs", "time_unix_nano")
    return np.where(time, time, logs.numbers("logs", "observed_time_unix_nano"))

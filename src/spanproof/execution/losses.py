"""Whether a recording is whole: no operation missing, none told twice.

Decides what counts as evidence of loss. Refuses to know what the operations were.
"""

from __future__ import annotations

import numpy as np

from spanproof.errors import TraceError
from spanproof.execution.records import Records
from spanproof.execution.steps import Maker, Space
from spanproof.table import Table
from spanproof.vocabulary import concurrency as names


def incomplete(table: Table, records: Records, make: Maker) -> bool:
    """Whether spans, or attributes or events of them, are known to be missing. O(n log n)."""
    columns = ("dropped_attributes_count", "dropped_events_count")
    return (
        any(bool(table.numbers("spans", column).any()) for column in columns)
        or bool(records.named(names.SPANS_DROPPED).any())
        or _gaps(records, make)
    )


def _gaps(records: Records, make: Maker) -> bool:
    """Each task numbers its operations from 1, also those that are told elsewhere: forks by the
    child, messages by their receiver, its end by its own span. Of a task whose start was not
    recorded the first ones may lie before the recording: that is no loss."""
    told = (
        (make.objects.key(Space.TASK, names.TASK_PARENT), names.TASK_PARENT_SEQ),
        (make.objects.key(Space.TASK, names.ACTOR_SENDER), names.ACTOR_SENDER_SEQ),
        (make.task, names.ACTOR_ANSWERED_SEQ),
        (make.task, names.TASK_ENDED_SEQ),
    )
    task = np.concatenate([make.task, *(whose for whose, _key in told)])
    seq = np.concatenate([make.seq, *(records.numbers(key) for _whose, key in told)])
    there = (task >= 0) & (seq > 0)
    order = np.lexsort((seq[there], task[there]))
    task, seq = task[there][order], seq[there][order]
    begins = np.append(True, np.diff(task) != 0)[: task.size]
    rises = np.diff(seq, prepend=0)
    started = np.isin(task, make.task[records.named(names.TASK_RUN)])
    return bool((seq[begins & started] > 1).any() or (rises[~begins] > 1).any())


def check_numbers(records: Records, make: Maker) -> None:
    """Raise TraceError where a task has done two things as the same operation: then two tasks
    are taken for one, and every order of theirs would be made up. O(n log n)."""
    rows = np.flatnonzero(records.known & (make.task >= 0) & (make.seq >= 0))
    order = np.lexsort((make.seq[rows], make.task[rows]))
    rows = rows[order]
    same = (np.diff(make.task[rows]) == 0) & (np.diff(make.seq[rows]) == 0)
    if same.any():
        row = rows[int(np.argmax(same))]
        _space, _process, text = make.objects.told(make.task[row : row + 1])
        raise TraceError(
            f"{records.texts[int(text[0])]} has done two things as its operation {make.seq[row]}",
            f"span {records.span[row]}",
            "if two processes were recorded together, give each its own service.instance.id",
        )

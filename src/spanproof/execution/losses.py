"""Which processes lost spans, and how that shows; and that no operation is told twice.

Decides what counts as evidence of loss, and its words. Refuses to know what a judge may still
conclude. Threads, locks and channels are never shared, so each process answers for itself.
"""

from __future__ import annotations

from collections import Counter
from typing import Final

import numpy as np

from spanproof.arrays import Int64, Integers, Mask, distinct, is_in
from spanproof.execution.gaps import Gaps
from spanproof.execution.records import Records
from spanproof.execution.steps import Maker
from spanproof.findings.durations import plural
from spanproof.findings.lists import join_all, keep_first
from spanproof.vocabulary import concurrency as names

SEPARATE: Final = "if processes were recorded at once, give each its own service.instance.id"
_NAMED_MAX: Final = 3


class Losses:
    """What is known to be missing. Whoever sees more evidence adds it by `note`. O(n log n).

    `lossy`, bool[processes]: those of which anything is. `mixed`: those that are several
    processes which ran at once under one name, and `repeats` the records that show it.
    """

    def __init__(self, records: Records, make: Maker, unusable: Mask | None = None) -> None:
        """`unusable`: records that do not say who did them, or to what."""
        self._records, self._make = records, make
        self.gaps = Gaps(records, make, unusable)
        self.lossy = np.zeros(len(records.instances), np.bool_)
        self._reasons: list[str] = []
        self.repeats = find_repeats(records, make)
        self.mixed = np.zeros_like(self.lossy)
        self.mixed[records.process[self.repeats]] = True
        if self.repeats.size:
            repeat = describe_repeat(records, make, int(self.repeats[0]))
            self.note(self.repeats, f"{repeat} ({SEPARATE})")
        self._said()
        self._skipped()
        self.note(np.flatnonzero(self.gaps.unended), "the end of a wait is missing")
        if unusable is not None and unusable.any():
            rows = np.flatnonzero(unusable)
            kinds = Counter(records.kinds(rows))
            counted = ", ".join(plural(n, f"{kind} span") for kind, n in sorted(kinds.items()))
            self.note(rows, f"the thread or the object is not named in {counted}")

    def __str__(self) -> str:
        """What is missing, for a judge's `lacking`; empty where nothing is."""
        where = ""
        if self.lossy.size > 1:
            called = [self._records.instances[i] for i in np.flatnonzero(self.lossy).tolist()]
            where = f"in {_few(called)}, "
        return "; ".join(where + reason for reason in self._reasons)

    def of(self, rows: Integers) -> Mask:
        """Of each of these records: did its process lose spans?"""
        return self.lossy[self._records.process[rows]]

    def note(self, rows: Integers, reason: str) -> None:
        """These records show a loss. Of a process, the first kind of evidence is told."""
        self._note(self._records.process[rows], reason)

    def _note(self, processes: Integers, reason: str) -> None:
        if not self.lossy[processes].all():
            self.lossy[processes] = True
            if reason not in self._reasons:
                self._reasons.append(reason)

    def _said(self) -> None:
        """What the recorder or the SDK counted."""
        records = self._records
        self.note(np.flatnonzero(records.named(names.SPANS_DROPPED)), "the recorder dropped spans")
        for what in ("events", "attributes"):
            spans = np.flatnonzero(records.table.numbers("spans", f"dropped_{what}_count"))
            processes = distinct(records.process_of(spans))
            processes = processes[is_in(processes, records.process)]
            self._note(processes, f"{what} of spans were dropped")

    def _skipped(self) -> None:
        """Of a task whose start was not recorded, the first operations may lie before the
        recording: that is no loss."""
        gaps, make, records = self.gaps, self._make, self._records
        if not gaps.missing.any():
            return
        started = np.isin(gaps.task, make.task[records.named(names.TASK_RUN)])
        lost = (gaps.missing > 0) & (started | ~gaps.first)
        if not lost.any():
            return
        _space, process, text = make.objects.told(np.unique(gaps.task[lost]))
        n = int(gaps.missing[lost].sum())
        who = _few(sorted(records.texts.take(text).to_pylist()))
        verb = "is" if n == 1 else "are"
        self._note(process, f"{plural(n, 'operation')} of {who} {verb} missing")


def _few(called: list[str]) -> str:
    return join_all(keep_first(called, _NAMED_MAX))


def find_repeats(records: Records, make: Maker) -> Int64:
    """Records by which a task has done two things as the same operation: then two tasks are
    taken for one, and every order of theirs would be made up. O(n log n)."""
    rows = np.flatnonzero(records.known & (make.task >= 0) & (make.seq >= 0))
    rows = rows[np.lexsort((make.seq[rows], make.task[rows]))]
    return rows[:-1][(np.diff(make.task[rows]) == 0) & (np.diff(make.seq[rows]) == 0)]


def describe_repeat(records: Records, make: Maker, row: int) -> str:
    _space, _process, text = make.objects.told(make.task[row : row + 1])
    return f"{records.texts[int(text[0])]} has two operations with the number {make.seq[row]}"

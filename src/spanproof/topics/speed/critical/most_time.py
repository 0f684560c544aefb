"""Where most time goes, in one line of the report of `check`.

The figures are those of `spanproof critical-path` without options, on all traces or on a sample.
"""

from __future__ import annotations

from functools import partial
from typing import Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.calls.paths import paths_without_waits
from spanproof.calls.trees import calls_of
from spanproof.errors import LimitError
from spanproof.findings.durations import duration, plural
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, gather, keep_first
from spanproof.table.hashes import hash_columns, id_words
from spanproof.topics.speed.critical.text import name, share
from spanproof.topics.speed.critical.totals import totals_of
from spanproof.vocabulary.habits import LONG_POLL

SAMPLE_SPANS: Final = 50_000  # expected in a sample, at least
SAMPLE_TRACES: Final = 200


def analyse_most_time(n_spans: int, n_traces: int) -> Steps[str]:
    """ "62.0 % in checkout · SELECT orders (2.1 s over 14 requests)", for an input of this size.

    It is "" where no time passed, where a long poll took most, or where the sample does not fit in
    an engine's memory.
    """
    every = max(min(n_spans // SAMPLE_SPANS, n_traces // SAMPLE_TRACES), 1)
    select, work = partial(_select_sample, every), partial(find_most_time, every)
    try:
        return (yield from gather(select, work, keep_first))
    except LimitError:
        return ""


def find_most_time(every: int, recording: Recording) -> str:
    """The line for one trace in `every`."""
    if every > 1:
        chosen = _select_sample(every, recording) == 0
        recording = recording.with_spans(recording.spans.keep(chosen, emptied=False))
    calls = calls_of(recording.identity)
    paths, _waits, n_waiting = paths_without_waits(calls)
    if n_waiting and not paths.row.size:
        paths = paths_without_waits(calls, keep_waits=True)[0]
    totals = totals_of(paths, recording.labels)
    if not totals.total_ns:
        return ""
    own = totals.exclusive_ns
    top = min(range(len(own)), key=lambda i: (-own[i], totals.operations[i]))
    if LONG_POLL.search(totals.operations[top][1]):
        return ""
    amount = f"{duration(own[top])} over {plural(totals.n_traces[top], 'request')}"
    amount += f", in a sample of 1 trace in {every:,}" if every > 1 else ""
    return f"{share(own[top], totals.total_ns)} in {name(totals.operations[top])} ({amount})"


def _select_sample(every: int, part: Recording) -> Int64:
    """0 for the spans of the sample, which depends on trace ids alone; −1 for the others."""
    hashes = hash_columns(*id_words(part.spans, "spans", "trace_id").T)
    return np.where(hashes % every == 0, 0, -1)

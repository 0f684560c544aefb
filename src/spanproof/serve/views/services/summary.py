"""A period of a store → its overview. This runs in a worker."""

from __future__ import annotations

from spanproof.errors import LimitError, TraceError, UsageError
from spanproof.findings.durations import moment, unread
from spanproof.formats.store.reader import StoreReader
from spanproof.serve.api.matching import TIME_END
from spanproof.serve.decoding import decode_messages, explain_failure
from spanproof.serve.views.services.index import SpanIndex, find_newest
from spanproof.serve.views.services.route import Question, Summary
from spanproof.serve.views.services.sample import PeriodSample
from spanproof.serve.web import Response, error_response
from spanproof.serve.why.task import Task
from spanproof.topics.speed.critical.overview import analyse_overview


def answer_question(task: Task, question: Question) -> Summary | Response:
    try:
        return summarize_period(task, question)
    except LimitError as error:
        return error_response(413, f"{error.found}; choose a shorter period")
    except (UsageError, TraceError, OSError) as error:
        return explain_failure(error)


def summarize_period(task: Task, question: Question) -> Summary:
    reader, index = StoreReader(task.directory, skips_hidden=True), SpanIndex(task.directory)
    since, until, lookback = question
    notes = []
    if lookback and (newest := find_newest(reader, index, lookback // 2)) is not None:
        since, until = max(newest + 1 - lookback, 0), newest + 1
        if index.select(min(until + max(lookback // 2, 60 * 10**9), TIME_END), TIME_END).size:
            notes.append(
                "Some spans are dated well after this period, perhaps by a wrong clock. They "
                "count only if their trace began in the period."
            )
    sample = PeriodSample(reader, task, (since, until), index.select(since, until))
    recording, n_unread = decode_messages(sample.read_messages(), task, is_partial=True)
    overview = recording.run(analyse_overview()) if len(recording.spans) else None
    if overview is None and len(recording.spans):
        notes.append("The period has too many different operations to count.")
    usage = reader.usage()
    if n_unread := n_unread + len(usage.damage):
        notes.append(f"{unread(n_unread)}.")
    if usage.evicted_spans and usage.evicted_until and since <= usage.evicted_until:
        notes.append(f"What arrived until {moment(usage.evicted_until)[:19]}Z was evicted.")
    if lookback and overview:
        until = max((until, *overview.period_ns))
    return Summary(overview, sample.scale, [*sample.notes, *notes], (since, min(until, 2**63 - 1)))

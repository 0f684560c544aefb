"""Two periods of a store → the report of `why`, as a response."""

from __future__ import annotations

import math
import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Final

import msgspec
from starlette.responses import Response

from spanproof.errors import LimitError, TraceError, UsageError
from spanproof.findings.durations import plural, unread
from spanproof.formats.store.reader import StoreReader
from spanproof.page.documents.why import Why
from spanproof.page.standalone import content_policy
from spanproof.page.why import describe_why
from spanproof.report.why.result import WhyReport
from spanproof.report.why.run import compare_intervals, count_if_too_few
from spanproof.serve.decoding import decode_messages, explain_failure
from spanproof.serve.web import error_response, json_response
from spanproof.serve.why.excerpt import Arriving, Excerpt
from spanproof.serve.why.task import Periods, Task

_ARRIVING_MAX: Final = 0.25  # of the second period's requests, for "nothing changed" to stand
_WAIT_MAX_NS: Final = 10 * 10**9


def answer_question(task: Task, periods: Periods, form: str, now: int) -> Response:
    try:
        if form == "view":
            return json_response(describe_periods(task, periods, now))
        report = compare_periods(task, periods, now)
    except LimitError as error:
        return error_response(413, f"{error.found}; choose shorter periods")
    except (UsageError, TraceError, OSError) as error:
        return explain_failure(error)
    if form == "html":
        headers = {"content-security-policy": f"{content_policy()}; frame-ancestors 'none'"}
        return Response(report.html(), 200, headers, "text/html")
    return Response(report.json(), media_type="application/json")


def compare_periods(task: Task, periods: Periods, now: int) -> WhyReport:
    """`now` decides which traces are still arriving. Raises TraceError, LimitError, OSError."""
    report, _arriving = _compare(task, periods, now, states_moment=True)
    return report


def describe_periods(
    task: Task, periods: Periods, now: int, sleep: Callable[[float], None] = time.sleep
) -> Why:
    """For the page. If the answer depends on traces that are still arriving, it waits once."""
    # A stretch starts where the user began to drag, which need not be when the change began.
    compare = partial(_compare, task, periods, states_moment=False)
    report, arriving = compare(now)
    if _is_early(report, arriving):
        wait_ns = min(arriving.wait_ns, int(task.quiet * 1e9), _WAIT_MAX_NS)
        sleep(wait_ns / 1e9)
        report, arriving = compare(now + wait_ns)
    why = describe_why(report)
    if not _is_early(report, arriving):
        return why
    headline = (
        f"{plural(arriving.n_traces, 'trace')} may still be arriving; "
        f"ask again in {math.ceil(arriving.wait_ns / 1e9):,} s"
    )
    return msgspec.structs.replace(why, tone="unknown", outcome="Too early", headline=headline)


def _is_early(report: WhyReport, arriving: Arriving) -> bool:
    return not report.changed and arriving.n_traces > _ARRIVING_MAX * report.during.requests


def _compare(
    task: Task, periods: Periods, now: int, *, states_moment: bool
) -> tuple[WhyReport, Arriving]:
    reader = StoreReader(task.directory, skips_hidden=True)
    excerpt = Excerpt(reader, task, periods, now)
    messages = excerpt.read_messages()
    recording, n_unread = decode_messages(messages, task, is_partial=excerpt.is_partial)
    n_unread += len(reader.usage().damage)
    compare = partial(
        compare_intervals, recording, *periods, config=task.config, states_moment=states_moment
    )
    report = count_if_too_few(compare) if task.may_count else compare()
    notes = [unread(n_unread)] if n_unread else []
    return replace(report, notes=(*notes, *excerpt.notes, *report.notes)), excerpt.arriving

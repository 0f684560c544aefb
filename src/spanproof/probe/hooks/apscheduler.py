"""The runs of APScheduler's jobs. Source: APScheduler 3.10 and 3.11, executors/base.py."""

from __future__ import annotations

import re
from typing import Any, Final

from ..guard import Call, Steps, around
from ..objects import count_items, peek, read_text
from ..places import locate_definition
from ..requests import run_work, start_work
from ..sends import hash_shared
from ..spans import CONSUMER
from ..statements import is_plain

_RUNNERS: Final = frozenset({"run_job", "run_coroutine_job"})
_RANDOM_ID: Final = "^[0-9a-f]{32}$"  # of a job that was given none
_MISSED: Final = 2**14  # EVENT_JOB_MISSED: the run is skipped, since its grace time has passed


def trace_jobs(module: Any) -> None:
    """Each executor imports these functions from the module, and so gets the hooked ones."""
    around(module, *_RUNNERS.intersection(vars(module)))(_run)


def _run(call: Call) -> Steps:
    job, times = call.get(0, "job"), call.get(2, "run_times")
    if count_items(times) != 1:
        return  # one span for several missed runs would show a loop; `jobs` keeps them apart
    handler = locate_definition(peek(job, "func"))
    attributes = {
        "spanproof.job.scheduler": "apscheduler",
        "spanproof.job.key": _hash_job(job),
        **handler.describe(),
    }
    if type(seconds := peek(job, "trigger", "interval_length")) is float:
        attributes["spanproof.job.interval_ms"] = round(seconds * 1000)
    else:  # field by field, since a time zone may be a library's code
        fields = ("year", "month", "day", "hour", "minute", "second", "microsecond")
        attributes["spanproof.job.due"] = "{}-{:0>2}-{:0>2} {:0>2}:{:0>2}:{:0>2}.{:0>6}".format(
            *(read_text(peek(times[0], field)) for field in fields)
        )
    name = handler.function or read_text(peek(job, "name")) or "job"
    span = start_work(name, CONSUMER, attributes, "")
    assert span.work
    span.work.handler = handler
    with run_work(call, span):
        yield
    event = call.result[0] if count_items(call.result) else None
    if peek(event, "code") == _MISSED:
        span.withdraw()
        return
    error = call.error if event is None else peek(event, "exception")
    span.fail(error)
    span.finish(error)


def _hash_job(job: object) -> str:
    """It is equal in each process that schedules a function with the same id and arguments."""
    args, kwargs = peek(job, "args"), peek(job, "kwargs")
    values = [
        re.sub(_RANDOM_ID, "", read_text(peek(job, "id"))),
        peek(job, "func_ref"),
        *(args if type(args) is tuple else ()),
        *(kwargs.values() if type(kwargs) is dict else ()),
    ]
    values = [one if is_plain(one) else peek(one, "id") for one in values]  # as of an ORM's object
    return hash_shared(repr([*filter(is_plain, values)]))

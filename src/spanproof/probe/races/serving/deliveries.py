"""Has a fork parked for a background job that a request sends.

The fork gets the data as they are just before the message leaves, since a worker may take it at
once. If the request has not committed its writes by then, it gets those at the request's end.
"""

from __future__ import annotations

import marshal
import sys
from collections import Counter
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from ... import spool
from ...guard import Call, Steps
from ...objects import peek
from ...places import locate_definition
from ...spans import Span
from ...system import Held, read_clock
from .bodies import BYTES_MAX
from .forking import park_another
from .messages import DELIVERY, Request, Visit
from .recordings import Recording, find_recording
from .visits import describe_request

if TYPE_CHECKING:
    from .parking import Fork

Parts = dict[str, Any]  # of a message; they have only built-in types

_PER_REQUEST_MAX: Final = 2  # of one task; a loop may send thousands
_PER_PROCESS_MAX: Final = 10

_n_parked: Final[Counter[str]] = Counter()  # by task


def watch_delivery(
    call: Call, library: str, task: str, function: object, read_message: Callable[[], Parts | None]
) -> Steps:
    """The steps of a hook around the call that hands a message to its broker.

    `function` is the task's, or None. `read_message` is called afterwards. It returns what the
    library's module in `hooks.queues` is to get, or None if no message was sent.
    """
    if not (found := find_recording()):
        return
    (recording, span), route = found, f"{DELIVERY} {task}"
    if recording.jobs[task] >= _PER_REQUEST_MAX or _n_parked[task] >= _PER_PROCESS_MAX:
        recording.unforked_jobs.add(route)
        return
    recording.jobs[task] += 1
    is_early = recording.has_uncommitted and not recording.is_test  # a test may never commit
    is_early = is_early or _has_unflushed()
    fork = None if is_early else park_another(recording, span, route)
    visit = None
    try:
        yield
        if call.error is None and (parts := read_message()):
            request = Request(DELIVERY, task, library, (), marshal.dumps(parts))
            visit = _describe(recording, span, request, function)
            _n_parked[task] += 1  # a broker that was down must not use up the task's forks
    finally:
        if fork:
            _hand_over(recording, fork, visit)
    if is_early and visit:
        recording.at_end.append(partial(_park_at_end, recording, span, visit))


def _has_unflushed() -> bool:
    """Return whether a session of SQLAlchemy has changes for which it has sent no statement yet."""
    references = peek(sys.modules.get("sqlalchemy.orm.session"), "_sessions", "data") or {}
    sessions = [reference() for reference in references.copy().values()]
    return any(
        peek(one, "_new") or peek(one, "_deleted") or peek(one, "identity_map", "_modified")
        for one in sessions
    )


def _describe(recording: Recording, span: Span, request: Request, function: object) -> Visit | None:
    route = f"{DELIVERY} {request.path}"
    if len(request.body) > BYTES_MAX:
        reason = f"its message has more than {BYTES_MAX // 10**6} MB (send a smaller one)"
        spool.notify("unseen", f"{route} could not be raced: {reason}")
        return None
    sender = describe_request(recording, recording.span or span, 0)
    return sender._replace(
        request=request,
        route=route,
        writes=(),
        n_written=len(sender.tables),
        start_ns=read_clock(),
        handler=locate_definition(function)[1:3],
        time_ns=Held.wall_clock(),
        keys=(),
        sender=sender.request,
    )


def _park_at_end(recording: Recording, span: Span, visit: Visit) -> None:
    if fork := park_another(recording, span, visit.route):
        _hand_over(recording, fork, visit._replace(time_ns=Held.wall_clock()))


def _hand_over(recording: Recording, fork: Fork, visit: Visit | None) -> None:
    fork.end(visit, recording.list_stores_for_job())

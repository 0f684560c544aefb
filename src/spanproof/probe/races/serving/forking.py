"""Makes a request wait while a fork is parked for it, and while that copies the data."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ... import spool
from ...spans import CLIENT, Span
from ...system import Held
from ..model import NotReplayedError, Store
from ..stopwatch import Stopwatch
from .excusing import excuse_time
from .messages import WSGI
from .recordings import Recording, running

if TYPE_CHECKING:
    from .parking import Fork

_QUIET_SECONDS_MAX: Final = 0.05  # of the application's own time

forking_lock: Final = Held.make_lock()


def park(recording: Recording) -> None:
    try:
        recording.fork = _fork_when_quiet(recording)
    except NotReplayedError as error:
        recording.obstacle = _explain(error)


def _fork_when_quiet(recording: Recording) -> Fork:
    """Other requests may hold locks, which nothing would release in a fork. So let them end.

    Those of an event loop cannot go on while we wait.
    """
    from .parking import Fork

    watch = Stopwatch(Held.getpid())
    limit = _QUIET_SECONDS_MAX if recording.protocol == WSGI else 0
    while running - {recording} and watch.pause(limit, 0.002):
        pass
    return Fork(recording)


def park_another(recording: Recording, span: Span, route: str) -> Fork | None:
    """Return a further fork, with the data as they are now. If that fails, `route` is named."""
    was_under_way, recording.is_under_way = recording.is_under_way, True
    try:
        with excuse_time(span), Span("copy", CLIENT, {}):
            with forking_lock:
                fork = _fork_when_quiet(recording)
            fork.copy(recording.list_stores_for_job(), recording.holders)
    except NotReplayedError as error:
        spool.notify("unseen", f"{route} could not be raced: {_explain(error)}")
        return None
    finally:
        recording.is_under_way = was_under_way
    return fork


def copy_data(recording: Recording, span: Span, stores: list[Store]) -> None:
    assert recording.fork
    if stores := [one for one in stores if one not in recording.fork.stores]:
        # Within a call, the queries that read a test's rows get no spans.
        with excuse_time(span), Span("copy", CLIENT, {}):
            try:
                recording.fork.copy(stores, recording.holders)
            except NotReplayedError as error:
                recording.fork, recording.obstacle = None, _explain(error)


def _explain(error: NotReplayedError) -> str:
    return f"{error.reason} ({error.hint})"

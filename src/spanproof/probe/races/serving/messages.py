"""What a parked fork and `dev` tell each other.

The fork sends one `Visit`. From then on `dev` sends a `Job` and gets its `Result`, or sends None,
after which the fork gives up its copies until the next job. It ends when the connection does.
Before that result, it sends `News` of each race.
A visit without a fork comes from the application itself.
"""

from __future__ import annotations

import io
import pickle
from typing import Any, Final, NamedTuple

from .. import indexes, model
from ..model import Change, Exchange, NotReplayedError, Race, Raised
from ..processes import Channel

PROCESS_NAME: Final = "spanproof-race"  # by which the supervisor of `dev` knows a parked fork
WSGI, ASGI = "WSGI", "ASGI"
DJANGO_WSGI, DJANGO_ASGI = "Django's Client", "Django's AsyncClient"
DELIVERY: Final = "job"  # in place of a method
CELERY, DRAMATIQ, RQ = "Celery", "Dramatiq", "RQ"
PROVEN, RANKED, COMPLETE = "proven", "ranked", "complete"  # the states of a race, in their order


class Request(NamedTuple):
    """An HTTP request, whatever the protocol. The names of `headers` are in lower case.

    The *delivery* of a background job is a request too. Its `path` is the name of the task, its
    `query` that of the queue's library, and its `body` the message.
    """

    method: str
    path: str
    query: str
    headers: tuple[tuple[str, str], ...]
    body: bytes = b""

    @property
    def is_delivery(self) -> bool:
        return self.method == DELIVERY

    def find_header(self, name: str) -> str:
        return next((value for own, value in self.headers if own == name), "")


class Visit(NamedTuple):
    """A request that the application has answered, or a job that such a request has sent.

    Nobody has seen a job run, so it has no `writes`, and its `tables` are those of its sender.

    writes    its different writing statements, without their conditions and values
    tables    those that it has used; the first `n_written` of them it has written
    writer    its process, as in the names of the spool's files
    test      the name of the test that has sent it, if any
    handler   the path and the line of its view, if that is known
    time_ns   when it began, by the application's wall clock, which a test may have set
    previous  the `span_id` of the last visit of that process that has written
    keys      the patterns of the keys that it has written in a cache
    exchanges its outside calls
    has_fork  False for a GET that has only read. It may have found its work done by another request
    sender    of a job, the request that has sent it
    unforked_jobs  the routes of the jobs that it has sent beyond the limits for their forks
    """

    request: Request
    route: str
    status: int
    writes: tuple[str, ...]
    tables: tuple[str, ...]
    n_written: int
    protocol: str
    service: str
    writer: str
    start_ns: int
    trace_id: str
    span_id: str
    test: str = ""
    handler: tuple[str, int] = ("", 0)
    time_ns: int = 0
    previous: str = ""
    keys: tuple[str, ...] = ()
    exchanges: tuple[Exchange, ...] = ()
    has_fork: bool = True
    sender: Request | None = None
    unforked_jobs: tuple[str, ...] = ()

    @property
    def is_writer(self) -> bool:
        """Whether it has written to a database or a cache, or is a job, which may."""
        return bool(self.writes or self.keys) or self.request.is_delivery


class Job(NamedTuple):
    """A race between two requests, of which the first has been answered with `status`.

    is_alone      only send the first, to learn which rows it changes
    needs_change  the pair does not apply unless the second changes something too
    n_before      how often to send the first before they race
    data          a file with older data to race on
    save_as       where to save the data if a race is found
    time_ns       what the wall clock shows when a run begins; with 0, the time is the real one
    exchanges     the outside calls of the real requests, each with the request that has made them
    seeks_limit   the two requests differ, and may count towards one limit
    wrote_rows    for each: whether the real one did. If so, a key alone is not its work
    sender        it is sent before they race, since the second is its job
    """

    first: Request
    second: Request
    status: int
    is_alone: bool = False
    needs_change: bool = False
    n_before: int = 0
    data: str = ""
    save_as: str = ""
    time_ns: int = 0
    exchanges: tuple[tuple[Request, tuple[Exchange, ...]], ...] = ()
    seeks_limit: bool = False
    wrote_rows: tuple[bool, bool] = (True, True)
    sender: Request | None = None

    @property
    def is_symmetric(self) -> bool:
        return self.first == self.second

    def list_exchanges(self) -> list[Exchange]:
        return [exchange for _request, own in self.exchanges for exchange in own]

    @property
    def is_as_recorded(self) -> bool:
        """Whether it has one request, on its own data."""
        return self.is_symmetric and not self.is_separate

    @property
    def is_separate(self) -> bool:
        """Whether it needs copies of its own."""
        return bool(self.n_before or self.data or self.sender)


class Failure(NamedTuple):
    """A request that fails after a race, and after neither serial order."""

    request: Request
    error: Raised | None


class Result(NamedTuple):
    """`races` are proven, also if an `error` has ended the search for more.

    changes         those of the first request alone
    changes_second  those of the second request alone
    n_schedules     how many were run. They have covered `n_covered` of the `n_listed` ones
    does_apply      whether both requests get as far as their writes on this data
    has_guard       whether the second of a serial order gets another answer than the first
    n_places        how often the first succeeds in a row, if it is then refused; or else 0.
                    If they differ, the second has taken one of these places beforehand
    n_places_second the same with their roles swapped
    writes          the writing statements of the first request
    checked         the tables that the first request reads in a check, and then adds a row to
    effects         those of the first request alone
    """

    races: tuple[tuple[Race, Failure | None], ...] = ()
    changes: tuple[Change, ...] = ()
    changes_second: tuple[Change, ...] = ()
    n_schedules: int = 0
    does_apply: bool = True
    has_guard: bool = False
    n_places: int = 0
    error: NotReplayedError | None = None
    n_covered: int = 0
    n_listed: int = 0
    writes: tuple[str, ...] = ()
    checked: tuple[str, ...] = ()
    effects: tuple[str, ...] = ()
    n_places_second: int = 0


class News(NamedTuple):
    """The result of a job so far, and the state of its last race.

    If that is RANKED, `dev` answers with the `Trial` of its cures, or with None.
    """

    result: Result
    state: str


class _Reader(pickle.Unpickler):
    """It makes only our own values. The two sides know this package by different names."""

    def find_class(self, module: str, name: str) -> Any:
        found = (
            {**vars(model), **vars(indexes), **globals()}.get(name) if ".races." in module else None
        )
        if not (isinstance(found, type) and issubclass(found, (tuple, NotReplayedError))):
            raise pickle.UnpicklingError(f"{module}.{name} is no message")
        return found


class DevChannel(Channel):
    def _decode(self, data: bytearray) -> Any:
        return _Reader(io.BytesIO(data)).load()

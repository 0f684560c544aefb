"""What is kept of the requests that showed a fault, and the state that follows from all routes."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from msgspec import Struct

from spanproof.findings.faults import NamedFinding
from spanproof.findings.lists import join_first
from spanproof.page.documents.findings import Change

_NAMED_MAX: Final = 3


class Call(NamedTuple):
    """A kind of query or call. It has no line number, since an edit moves lines."""

    statement: int  # a hash of its key
    tables: tuple[str, ...]
    function: str  # with the name of its file
    relation: str  # that an ORM loads lazily
    is_batch: bool = False  # as with `executemany`, or an eager load

    @property
    def first_table(self) -> str | None:
        """The table of its outermost statement. Any others are joined or in a subquery."""
        return self.tables[0] if self.tables else None


class Request(Struct, frozen=True):
    """What is compared of a request or a task.

    `name` has the method and the URL. `rows` has the sizes of its lists, by model or table.
    `origins` splits the number of each call by where it comes from (origins.py).
    `doubts` says why this request cannot show that a fault is gone (doubts.py).
    A busy machine has taken `lost_ns` of its duration, and perhaps `unclear_ns` (calls/delays.py).
    `url_hash` covers what its name masks or cuts off, and `body_hash` is that of probe/bodies.py.
    They are 0 and "" if they are not known.
    """

    name: str
    route: str
    status: int  # 0 for a task
    has_failed: bool
    duration_ns: int
    n_queries: int
    version: int
    calls: dict[Call, int]
    rows: dict[str, list[int]]
    doubts: dict[str, str] = {}
    lost_ns: int = 0
    unclear_ns: int = 0
    origins: dict[Call, dict[int, int]] = {}
    start_ns: int = 0
    url_hash: int = 0
    body_hash: str = ""

    @property
    def own_ns(self) -> int:
        return self.duration_ns - self.lost_ns


class CodeLine(NamedTuple):
    """A line of source. `text` is a hash of it, or 0 if it could not be read."""

    path: str
    line: int
    text: int


class Case(Struct, frozen=True):
    """A request with a fault.

    loops       of an N+1: the repeated calls, each with its line
    queries     likewise, if the fault is the shape or the size of one query
    n_distinct  how many different values those calls have, or 0
    n_repeats   of a duplicate query
    lines       those of its frames, and `files` has that of its fix too
    signature   what the routes share that one edit fixes
    index       the table and the column of a missing one
    bystanders  the other origins of the calls of its loops; `request.calls` does not count them
    selected    of lazy loads: the model of their origin, and how many objects that selected
    code        a hash of the code in each of its `files` (history.py)
    """

    request: Request
    loops: dict[Call, CodeLine] = {}
    n_distinct: int = 0
    n_repeats: int = 0
    cost_ns: int = 0
    lines: list[CodeLine] = []
    files: list[str] = []
    signature: frozenset[int] = frozenset()
    queries: dict[Call, CodeLine] = {}
    index: str = ""
    bystanders: dict[Call, list[int]] = {}
    selected: tuple[str, int] | None = None
    code: dict[str, int] = {}


class Outcome(NamedTuple):
    """What an edit did to a fault, as it is stored and shown.

    `text` follows the change after a colon. If it `lacks_rows`, clean requests prove nothing.
    """

    change: Change = ""
    text: str = ""
    lacks_rows: bool = False


BACK: Final = Outcome("back", "it has occurred again")


class Visit(NamedTuple):
    """A request, and by fault: what it has, and what it has changed.

    `earlier` is the last request with the same URL. The checks that were `stopped` may have missed
    some of its faults.
    """

    request: Request
    earlier: Request | None
    findings: dict[str, NamedFinding]
    cases: dict[str, Case]
    outcomes: dict[str, Outcome]
    stopped: tuple[str, ...] = ()


class RouteState(Struct, frozen=True):
    """A fault in one route.

    cases            the last of each URL, the newest last
    first_queries    by URL, those of its first case
    outcome          what a request of this `version` showed, at this `position` in the store
    is_intermittent  one URL has been with and without it in the same code
    unrepeated       the other URLs that had it, if it can depend on their values
    """

    cases: dict[str, Case]
    first_queries: dict[str, int]
    outcome: Outcome = Outcome()
    version: int = 0
    position: int = 0
    is_intermittent: bool = False
    unrepeated: list[str] = []

    @property
    def newest(self) -> Case:
        return next(reversed(self.cases.values()))

    @property
    def is_settled(self) -> bool:
        return self.outcome.change in ("fixed", "replaced", "ignored")

    def choose_case(self, request: Request) -> Case:
        """Return the case to compare this request with: that of its URL, or else the newest."""
        return self.cases.get(request.name, self.newest)


def join_routes(routes: Mapping[str, RouteState], last_case: int) -> Outcome:
    """Return the outcome of a whole fault, whose last case has this position in the store.

    A fix in one route counts for the others that have the same cause. They are named.
    """
    lacks_rows = any(state.outcome.lacks_rows for state in routes.values())
    route = _choose_deciding_route(routes)
    if route is None:
        return Outcome(lacks_rows=lacks_rows)
    outcome = routes[route].outcome
    if outcome.change in ("fixed", "ignored"):
        return _extend_to_other_routes(routes, route, last_case, lacks_rows=lacks_rows)
    text = f"{outcome.text} ({route})" if len(routes) > 1 else outcome.text
    return Outcome(outcome.change, text, lacks_rows)


def _choose_deciding_route(routes: Mapping[str, RouteState]) -> str | None:
    """Return the route with the latest outcome. A doubt counts only if nothing else is known."""

    def rank(route: str) -> tuple[bool, int]:
        return routes[route].outcome.change != "unconfirmed", routes[route].position

    decided = [route for route, state in routes.items() if state.outcome.change]
    return max(decided, key=rank, default=None)


def _extend_to_other_routes(
    routes: Mapping[str, RouteState], route: str, last_case: int, *, lacks_rows: bool
) -> Outcome:
    """Return the outcome of a whole fault that is fixed or ignored in this route."""
    state = routes[route]
    gain = f"{state.outcome.text} in {route}"
    open_cases = {name: other.newest for name, other in routes.items() if not other.is_settled}
    in_new_code = [
        name for name, case in open_cases.items() if case.request.version >= state.version
    ]
    if in_new_code:
        text = f"{gain}, but it still occurs in {_name_some(in_new_code)}"
        return Outcome("better", text, lacks_rows)
    if last_case > state.position:
        return BACK
    if state.outcome.change == "ignored":
        return state.outcome
    settled = (other for other in routes.values() if other.is_settled)
    cured = {cause for other in settled for cause in other.newest.signature}
    with_other_cause = [name for name, case in open_cases.items() if not case.signature <= cured]
    if with_other_cause:
        return Outcome("better", f"{gain}; request {_name_some(with_other_cause)} too", lacks_rows)
    return Outcome("fixed", _describe_fixes(routes))


def _describe_fixes(routes: Mapping[str, RouteState]) -> str:
    """Return what changed in each fixed route, and the routes and URLs that have not shown it."""
    fixed = {route: state for route, state in routes.items() if state.outcome.change == "fixed"}
    text = _name_some([f"{state.outcome.text} in {route}" for route, state in fixed.items()])
    unrepeated = [route for route, state in routes.items() if not state.is_settled]
    unrepeated += (url for state in routes.values() for url in state.unrepeated)
    return f"{text}; not requested again: {_name_some(unrepeated)}" if unrepeated else text


def _name_some(routes: list[str]) -> str:
    return join_first(routes, _NAMED_MAX)

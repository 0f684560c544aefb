"""Who holds the connections of each pool, and where a pool is made. `hooks/pools.py` calls this."""

from __future__ import annotations

import os
import sys
from _thread import get_ident
from collections import Counter
from collections.abc import Callable
from contextvars import ContextVar
from itertools import islice
from typing import Any, Final

from .callers import find_callers
from .checkouts import CHECKOUTS, Checkout, Checkouts, write_place, write_stack
from .files import TOOL, USER
from .guard import Call, Steps
from .objects import Notes, get_class_name, read_text
from .origins import ORIGIN
from .places import NOWHERE, Place, find_caller, walk_frames
from .spans import INTERNAL, Span, Work, find_parent
from .system import read_clock

_TIMEOUTS: Final = ("PoolTimeout", "TimeoutError", "TooManyRequests")
_HOLDERS_MAX: Final = 5  # places
_EARLIER_MAX: Final = 4
_MAKERS_MAX: Final = 1000


class _Maker:
    """A line that makes pools for one database. If requests share one of them, it keeps them."""

    n_requests = 0
    last_request = ""
    is_shared = False


class _Pool:
    def __init__(self, request: str = "", made_at: Place = NOWHERE) -> None:
        self.request, self.made_at = request, made_at  # if a request has made it: the root's id
        self.maker: _Maker | None = None
        # By the id of what is returned: its checkout, and the root of the request that has it.
        self.held: dict[int, tuple[Checkout, Span | None]] = {}


_pools: Final[Notes[_Pool]] = Notes()
_makers: Final[dict[object, _Maker]] = {}
_taken: Final[ContextVar[tuple[Checkout, ...]]] = ContextVar("spanproof.checkouts", default=())


def note_new_pool(pool: object) -> None:
    root, work = _find_request()
    if root and (place := _locate(work)[0]).path:
        _pools.put(pool, _Pool(root.span_id, place))


def take_connection(
    call: Call, owner: object, library: str, capacity: int, open_result: Callable[[Any], Any]
) -> Steps:
    """The steps of a hook. A `capacity` of 0 is no limit.

    `open_result` returns what `return_connection` will get, and the attributes of its database.
    """
    pool = _pools.get(owner) or _pools.put(owner, _Pool())
    root, work = _find_request()
    place, callers, is_django = _locate(work)
    facts = {
        "place": write_place(place),
        "function": place.function,
        "library": "django" if is_django else library,
        "capacity": capacity,
    }
    checkout = Checkout(facts, write_stack(place, callers), _identify_runner())
    inherited = tuple(one for one in _taken.get() if not one.end)[-_EARLIER_MAX:]
    if work:
        work.checkouts = work.checkouts or Checkouts()
        own = (one for one, holder in pool.held.copy().values() if holder is root)
        checkout.earlier = [(one, one in inherited) for one in islice(own, _EARLIER_MAX)]
    yield
    if call.error is None:
        handle, database = open_result(call.result)
        checkout.start, pool.held[id(handle)] = read_clock(), (checkout, root)
        _taken.set((*inherited, checkout))
        if work and work.checkouts:
            work.checkouts.open[checkout] = None
            checkout.facts.update(_describe_making(pool, work, database))
    elif get_class_name(type(call.error)) in _TIMEOUTS:
        # A pool with room times out if the database is down. Some connections of a full one may
        # be on their way from one holder to the next.
        is_taken = 0 < capacity < 2 * len(pool.held)
        if is_taken and work and work.checkouts:
            checkout.end, checkout.facts["holders"] = read_clock(), _list_holders(pool)
            work.checkouts.close(checkout)


def return_connection(owner: object, handle: object) -> None:
    """A finalizer may call this, on any thread."""
    if (pool := _pools.get(owner)) and (held := pool.held.pop(id(handle), None)):
        checkout, root = held
        checkout.end = read_clock()
        checkout.is_handed_on = not checkout.runner[1] and checkout not in _taken.get()
        if root and root.work and root.work.checkouts:
            root.work.checkouts.close(checkout)


def note_server_cursor() -> None:
    """The running request reads a result bit by bit, for which it needs its newest connection."""
    if (work := _find_request()[1]) and work.checkouts:
        for checkout in [*work.checkouts.open][-1:]:
            checkout.facts["has_cursor"] = True


def note_chunk(root: Span, content_type: str) -> None:
    """A part of a response without a Content-Length goes out, and more may follow."""
    if root.work and (checkouts := root.work.checkouts):
        checkouts.n_chunks += 1
        for facts in [one.facts for one in checkouts.open.copy()]:
            facts["chunks"] = facts.get("chunks", 0) + 1
            facts["sends_events"] = content_type.lower().startswith("text/event-stream")
            if facts["chunks"] == 2:  # a stream of events may last until the process is killed
                root.attributes[CHECKOUTS] = checkouts.describe(0)
                root.work.announce(root)


def _find_request() -> tuple[Span, Work] | tuple[None, None]:
    """Return its root and its work. A task counts as one, but a script or a thread does not."""
    span = find_parent()
    if span and span.work and (root := span.work.root).kind != INTERNAL:
        return root, span.work
    return None, None


def _locate(work: Work | None) -> tuple[Place, str, bool]:
    """Return the program's line, its callers, and whether Django is between it and the pool."""
    start, is_django = sys._getframe(1), False
    # These two count as tools, at which the search for a line would end.
    for frame in islice(walk_frames(start), 12):
        module = read_text(frame.f_globals.get("__name__"))
        if frame.f_back and module.startswith(("django.db.backends.", "sqlalchemy.pool.")):
            start, is_django = frame.f_back, module.startswith("django")
    place = find_caller({ORIGIN: ""}, start)  # with an origin, it looks for no loop
    if work and place.rank not in (USER, TOOL) and work.handler.rank < place.rank:
        place = work.handler
    return place, find_callers(place, start).text, is_django


def _identify_runner() -> tuple[int, int]:
    asyncio: Any = sys.modules.get("asyncio")
    loop = asyncio._get_running_loop() if hasattr(asyncio, "current_task") else None
    return get_ident(), 0 if loop is None else id(asyncio.current_task(loop))


def _describe_making(pool: _Pool, work: Work, database: dict[str, Any]) -> dict[str, Any]:
    """For the first checkout of a pool that a request has made, and for its first reuse."""
    if pool.maker and pool.request != work.root.span_id and not pool.maker.is_shared:
        pool.maker.is_shared = True
        return {
            "made_at": write_place(pool.made_at),
            "made_in": pool.made_at.function,
            "is_shared": True,
        }
    if pool.maker or pool.request != work.root.span_id:
        return {}
    if len(_makers) > _MAKERS_MAX:
        _makers.clear()
    # Each tenant may have its own database, and each test its own application.
    address = map(database.get, ("db.namespace", "server.address", "server.port"))
    key = pool.made_at, os.environ.get("PYTEST_CURRENT_TEST"), *address
    maker = pool.maker = _makers.setdefault(key, _Maker())
    maker.n_requests += maker.last_request != pool.request
    maker.last_request = pool.request
    return {
        "made_at": write_place(pool.made_at),
        "made_in": pool.made_at.function,
        "makers": maker.n_requests,
        "is_shared": maker.is_shared,
    }


def _list_holders(pool: _Pool) -> list[dict[str, Any]]:
    counts: Counter[tuple[str, str, bool]] = Counter()
    oldest: dict[object, Checkout] = {}
    for checkout, root in pool.held.copy().values():
        name, has_ended = (root.name, root.is_finished) if root else ("", False)
        key = name, checkout.facts["place"], has_ended
        counts[key] += 1
        oldest[key] = min(oldest.get(key, checkout), checkout, key=lambda one: one.start)
    return [
        {"request": key[0], "place": key[1], "has_ended": key[2], "n": n}
        | {"ms": oldest[key].count_ms(), "stack": oldest[key].stack}
        for key, n in counts.most_common()[:_HOLDERS_MAX]  # with a number, it imports `heapq`
    ]

"""What is noted of each running request, and of the stores that the application uses."""

from __future__ import annotations

import os
import re
import sys
from collections import Counter
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

from ...connections import Database
from ...guard import guarded
from ...objects import is_a, peek_first
from ...origins import ORM
from ...places import walk_frames
from ...spans import SERVER, Span, current
from ...system import Held, read_clock
from ..model import CACHE, Store
from .bodies import Body, read_head
from .exchanges import Exchanges
from .messages import Request
from .priority import CLAIM_NS

if TYPE_CHECKING:
    from .parking import Fork

_STORES_MAX: Final = 4

running: Final[set[Recording]] = set()
pages: Final[dict[str, tuple[Request, frozenset[str]]]] = {}  # by route: a GET, and its tables
_stores: Final[dict[str, Store]] = {}  # those that requests have used lately
_early: Final[dict[object, Store | None]] = {}  # the last database that was used outside a request


class Recording:
    """One request. `head` is its environ or scope, before the application has changed that."""

    def __init__(self, app: Any, protocol: str, head: dict[str, Any], *, is_test: bool) -> None:
        self.app, self.protocol, self.head, self.is_test = app, protocol, dict.copy(head), is_test
        if is_a(self.head.get("state"), dict):
            self.head["state"] = dict.copy(self.head["state"])
        self.request, self.body = read_head(self.head, protocol), Body()
        self.key = self.request.method, re.sub(r"[^/]*\d[^/]*", "", self.request.path)
        self.test = _name_test() if is_test else ""
        self.pages, self.time_ns = pages, Held.wall_clock()
        self.span: Span | None = None  # until its end: the span refers to it in turn
        self.attributes: dict[str, int] = {}  # for that span
        self.thread: object = None  # stands for the one on which it has begun
        self.has_ended = False
        self.fork: Fork | None = None
        self.reads: dict[str, None] = {}
        self.writes: dict[str, None] = {}
        self.keys: dict[str, None] = {}  # the patterns of those that it has written in a cache
        self.has_used_cache = False
        self.exchanges = Exchanges()
        self.jobs: Counter[str] = Counter()  # by task, how many that it has sent have got a fork
        self.unforked_jobs: set[str] = set()  # the routes of the others
        self.transaction: object = None  # that of its last write, or Django's connection
        self.at_end: list[Callable[[], None]] = []
        self.stores: dict[object, Store | None] = {}
        self.holders: list[Any] = []
        self.obstacle = ""  # why it cannot be raced
        self.is_under_way = False  # as of its fork
        self.end_later: Callable[[Recording], None] | None = None  # when its answer begins
        # Nobody waits for a test's request, and a suite would leave the replays no time.
        self.urgent_until_ns = 0 if is_test else read_clock() + CLAIM_NS

    @property
    def has_uncommitted(self) -> bool:
        return peek_first(self.transaction, "in_atomic_block", "is_active") is True

    def list_stores(self) -> list[Store]:
        """Return those that it has used. Outside a test, add those that other requests have."""
        others = [] if self.is_test else [*_stores.values()]
        return [*filter(None, self.stores.values()), *others]

    def list_stores_for_job(self) -> list[Store]:
        """The first request may send a job without any query. The program's start has made some."""
        stores = self.list_stores()
        has_database = any(store.system != CACHE for store in stores)
        return stores if has_database else [*stores, *filter(None, _early.values())]

    def note_work(self, root: Span) -> None:
        """A request or a task within it has begun, answered or ended. The first is its own."""
        if self.span is None and root.kind == SERVER and not self.has_ended:
            self.span = root
            root.attributes.update(self.attributes)
        elif self.span is root and (end := self.end_later):
            self.end_later = None
            end(self)


def find_recording() -> tuple[Recording, Span] | None:
    """Return that of the running request, with the span that is current in it."""
    span = current.get()
    if span and span.work and (recording := span.work.recording) in running:
        return recording, span
    return None


def note_database(recording: Recording, database: Database, owner: object) -> Store | None:
    if ORM not in database:
        return None
    if (key := tuple(database.values())) not in recording.stores:
        from .stores import describe_database, list_holders

        recording.holders += (holders := list_holders(database, owner))
        recording.stores[key] = remember_store(describe_database(database, holders))
    return recording.stores[key]


def remember_store(store: Store | None) -> Store | None:
    """A later request may use it, and be sent to the fork of one that does not."""
    if store and _stores.setdefault(repr(store), store) is store and len(_stores) > _STORES_MAX:
        _stores.pop(next(iter(_stores)), None)
    return store


@guarded  # by itself, since the requests can do without it
def note_early_database(database: Database, owner: object) -> None:
    if ORM in database and (key := tuple(database.values())) not in _early:
        from .stores import describe_database, list_holders

        _early.clear()
        _early[key] = describe_database(database, list_holders(database, owner))


def _name_test() -> str:
    """Under pytest, a client may call the application on another thread than the test's."""
    if name := os.environ.get("PYTEST_CURRENT_TEST"):
        return name.rpartition(" (")[0]
    codes = [frame.f_code for frame in walk_frames(sys._getframe())]
    tests = (code for code in reversed(codes) if code.co_name.startswith("test_"))
    return next((f"{code.co_filename}::{code.co_name}" for code in tests), "a test")

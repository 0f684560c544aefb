"""The application's side: it notes what each request does, and has a fork parked for it.

Whatever goes wrong here, the request goes on, and `dev` is told that it was not raced.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final

from ... import spool, writes
from ...callers import find_callers
from ...connections import Database
from ...files import APPLICATION
from ...guard import Call, Steps, attach, guarded
from ...objects import peek, peek_item, read_text
from ...origins import ORM
from ...places import find_caller
from ...spans import SERVER, Span, current, recorded
from ...statements import mask_whole, read_statement
from ..cache_keys import is_of_queue, is_of_session, name_key
from ..redis_commands import describe_command, describe_redis
from .bodies import BYTES_MAX
from .excusing import excuse_end, excuse_start, excuse_time
from .forking import copy_data, forking_lock, park
from .messages import ASGI, WSGI
from .priority import claim_processors
from .recordings import (
    Recording,
    find_recording,
    note_database,
    note_early_database,
    pages,
    remember_store,
    running,
)
from .visits import describe_request, list_tables, note_writer, send_reader

if TYPE_CHECKING:
    from .parking import Fork

_STATUS: Final = "http.response.status_code"
_SAFE: Final = ("GET", "HEAD", "OPTIONS")
_LOCKING: Final = r"(?i)\s*(?:LOCK\b|BEGIN\s+EXCLUSIVE)"  # after these, nobody else could read
_REPEATS_MAX: Final = 10  # in a row with nothing new; then a path counts as that of a GET
_STATEMENTS_MAX: Final = 300
_REMEMBERED_MAX: Final = 5000
_PAGES_MAX: Final = 30
_UNKNOWN_SERVER: Final = "its server cannot be replayed (use a WSGI or an ASGI server)"

_repeats: Final[Counter[tuple[str, str]]] = Counter()  # by method and path
_seen: Final[set[object]] = set()  # requests and writes, by what they do


def watch_gateway(app: Any, traced: Any, *, is_asgi: bool, is_test: bool) -> Any:
    """`traced` is the application with the hook that makes its spans."""

    def hook(call: Call) -> Steps:
        return watch(call, app, ASGI if is_asgi else WSGI, is_test=is_test)

    return attach(traced, hook, is_async=is_asgi)


def watch(call: Call, app: Any, protocol: str, *, is_test: bool) -> Steps:
    """The steps of a hook around the whole of a request."""
    head = call.get(0, "scope") if protocol in (WSGI, ASGI) else call.get(1, "environ")
    outer = recorded.get()
    is_http = peek_item(head, "REQUEST_METHOD") or peek_item(head, "type") == "http"
    if not (spool.folder and is_http) or (is_test and outer in running):
        return
    recording = Recording(app, protocol, head, is_test=is_test)
    is_safe = recording.request.method in _SAFE
    claim_processors(recording.urgent_until_ns)
    with excuse_start(recording), forking_lock:  # a new request must not begin during a fork
        if not is_safe and _repeats[recording.key] < _REPEATS_MAX:
            park(recording)
        running.add(recording)
    if not is_safe:
        recording.body.follow(call, head, protocol)
    recorded.set(recording)
    try:
        yield
    finally:
        recorded.set(outer)
        span = recording.span
        # Werkzeug's debugger runs the application only when the server asks for the body.
        if not span or span.is_finished or _STATUS in span.attributes:
            _end(recording)
        else:
            recording.end_later = _end


@guarded
def note_statement(database: Database, statement: str, owner: object) -> None:
    """Note it for its request. Before a first write, have a fork parked and the data copied."""
    span = current.get()
    if not spool.folder:
        return
    if not (span and (work := span.work)):
        note_early_database(database, owner)
        return
    _verb, text, _literals = read_statement(statement, database["db.system.name"])
    is_write = writes.is_write(mask_whole(statement, database["db.system.name"]))
    if (recording := work.recording) not in running:
        if is_write and recording is None and work.root.kind == SERVER:
            _report(work.root.name, _UNKNOWN_SERVER)
        return
    store = note_database(recording, database, owner)
    _note_text(recording, text, is_write=is_write)
    if is_write:
        recording.transaction = peek(owner, "root_connection", "_transaction") or owner
        if store is None:
            recording.obstacle = _describe_unknown_store(database)
        _park_if_new(recording, span, text)
    needs_data = recording.writes or re.match(_LOCKING, statement)
    if needs_data and recording.fork and not recording.obstacle:
        copy_data(recording, span, recording.list_stores())


def _note_text(recording: Recording, text: str, *, is_write: bool) -> None:
    """Of a write, only the part before its condition or its values is kept."""
    texts = recording.writes if is_write else recording.reads
    if len(texts) < _STATEMENTS_MAX:
        texts[re.split(r"(?i)\s(?:WHERE|VALUES)\b", text)[0] if is_write else text] = None


def _describe_unknown_store(database: Database) -> str:
    if ORM in database:
        reason = f"it writes to {database['db.system.name']} with a driver that replays lack"
        return f"{reason} (use sqlite3, aiosqlite, psycopg or asyncpg)"
    return "it writes without Django's ORM or SQLAlchemy (send the write through one of them)"


def _park_if_new(recording: Recording, span: Span, write: str) -> None:
    """Park a fork in the middle of a request, unless this write has been seen from these lines."""
    assert span.work
    if recording.fork or recording.obstacle:
        return
    if _is_new((write, find_callers().text or span.work.root.name)):
        with excuse_time(span), forking_lock:
            recording.is_under_way = True
            park(recording)


@guarded
def note_commands(client: object, commands: Sequence[Sequence[object]]) -> None:
    """Each is a verb of Redis, with its arguments."""
    if not (found := find_recording()):
        return
    recording, span = found
    if (pool := id(peek(client, "connection_pool"))) not in recording.stores:
        recording.stores[pool] = remember_store(describe_redis(client))
    if not (store := recording.stores[pool]):
        return
    recording.has_used_cache = True
    with excuse_time(span):
        described = [describe_command(store, words) for words in commands]
    for write in (command for command in described if not command.is_read):
        for key in write.keys or [""]:  # a script or a message may have none
            if not is_of_queue(read_text(key)):
                note_cache_write(key)
    if recording.fork:
        copy_data(recording, span, [store])


@guarded
def note_cache_read() -> None:
    """A key alone may turn a request away, which then is worth a race too."""
    if found := find_recording():
        found[0].has_used_cache = True


@guarded
def note_cache_write(key: object) -> None:
    """As for a statement. Only the application's own keys count, as in `is_own_write`."""
    if not (found := find_recording()):
        return
    (recording, span), pattern = found, name_key(read_text(key))
    if pattern in recording.keys or len(recording.keys) >= _STATEMENTS_MAX:
        return
    if is_of_session(pattern) or find_caller({}).rank > APPLICATION:
        return
    recording.keys[pattern], recording.has_used_cache = None, True
    _park_if_new(recording, span, "cache")
    if recording.fork:
        copy_data(recording, span, recording.list_stores())


def _is_new(key: object) -> bool:
    if len(_seen) > _REMEMBERED_MAX:
        _seen.clear()
    is_new = key not in _seen
    _seen.add(key)
    return is_new


@guarded
def _end(recording: Recording) -> None:
    while recording.at_end:
        recording.at_end.pop(0)()
    running.discard(recording)
    fork, span, request = recording.fork, recording.span, recording.request
    recording.body.end(request, is_needed=bool(fork and recording.reads and not recording.writes))
    recording.holders, recording.has_ended = [], True
    recording.fork = recording.span = recording.transaction = None
    route = span.name if span else ""
    status = span.attributes.get(_STATUS, 0) if span else 0
    _remember_request(recording, route, status)
    if len(recording.body.data) > BYTES_MAX:
        recording.obstacle = f"its body has more than {BYTES_MAX // 10**6} MB (send a smaller one)"
    if recording.obstacle and (recording.writes or recording.keys):
        _report(route or f"{request.method} {request.path}", recording.obstacle)
    with excuse_end(recording, span):
        if fork:
            _hand_over(recording, fork, span, status)
        elif span and request.method == "GET" and recording.reads and not recording.writes:
            send_reader(recording, span, status)
    claim_processors(max((other.urgent_until_ns for other in running.copy()), default=0))


def _remember_request(recording: Recording, route: str, status: int) -> None:
    """Count how often it has shown nothing new, or keep it as a page to try after a race."""
    request = recording.request
    if len(_repeats) > _REMEMBERED_MAX:
        _repeats.clear()
    if request.method not in _SAFE:
        is_new = _is_new((route, status, bool(recording.keys), *recording.writes))
        _repeats[recording.key] = 0 if is_new else _repeats[recording.key] + 1
    elif status == 200 and request.method == "GET" and recording.reads:
        pages.pop(route, None)
        pages[route] = request, frozenset(list_tables(recording.reads))
        if len(pages) > _PAGES_MAX:
            pages.pop(next(iter(pages)), None)


def _hand_over(recording: Recording, fork: Fork, span: Span | None, status: int) -> None:
    has_used_data = recording.reads or recording.writes or recording.has_used_cache
    is_wanted = has_used_data and not recording.obstacle
    visit = describe_request(recording, span, status) if span and is_wanted else None
    if visit and visit.is_writer:
        note_writer(visit)
    fork.end(visit, [*filter(None, recording.stores.values())])


def _report(route: str, reason: str) -> None:
    spool.notify("unseen", f"a request to {route} could not be raced: {reason}")

"""What a replay records. These values travel between its processes."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import Any, Final, NamedTuple, Optional, Union

from .indexes import Cure

NAMES: Final = ("A", "B")
THIRD: Final = "C"  # runs alone, before or after them
POSTGRESQL, SQLITE, CACHE = "PostgreSQL", "SQLite", "cache"
HTTP: Final = "HTTP"  # the system of a call to an outside service
DJANGO, SQLALCHEMY = "Django", "SQLAlchemy"
# What a step does. A LOCK may read too; a BEGIN or a savepoint is NEUTRAL.
READ, LOCK, WRITE, COMMIT, NEUTRAL = "read", "lock", "write", "commit", "neutral"
# The errors by which a database reports a conflict.
DEADLOCK, DUPLICATE = "deadlock", "duplicate key"
BUSY, NOT_SERIALIZABLE = "database is locked", "serialization failure"
# How a function ends.
RESPONSE, RESULT, EXCEPTION = "response", "result", "exception"
RETRY, SKIP = "retry", "skip"  # only a job ends so

NOTIFICATION: Final = "PostgreSQL NOTIFY"  # an effect
CACHE_KEY, CACHE_VALUE = "key of the cache", "value"  # the columns of a key's `Change`

Value = Optional[str]
Row = dict[str, Value]
Frame = tuple[str, int, str]  # a path, a line and a function


class CodeLine(NamedTuple):
    """A line of the application, with its source."""

    path: str
    line: int
    text: str


class Raised(NamedTuple):
    """An exception. `lines` are the application's own in its traceback, innermost last."""

    name: str  # of its class
    message: str  # the first line, with its values masked
    lines: tuple[CodeLine, ...] = ()

    def describe(self) -> str:
        return f"{self.name}: {self.message}"


class NotReplayedError(Exception):
    """There is no verdict. A test and `dev` each word the reason for their own readers.

    text       the reason; if there are `workers`, only what is said of them, such as "uses MySQL"
    hint       what to do, wherever the replay runs
    test_hint  what to do in a test; it means nothing under `dev`
    kind       one of those in `reasons.py`, by which `dev` chooses a remedy if there is no hint
    lines      where the application stood
    error      what the application raised there
    traceback  of a failure of spanproof itself
    """

    def __init__(
        self,
        text: str,
        hint: str = "",
        *,
        test_hint: str = "",
        kind: str = "",
        workers: tuple[str, ...] = (),
        lines: tuple[CodeLine, ...] = (),
        error: Raised | None = None,
        traceback: str = "",
    ) -> None:
        super().__init__(text, hint)
        self.text, self.hint, self.test_hint, self.kind = text, hint, test_hint, kind
        self.workers, self.lines, self.error, self.traceback = workers, lines, error, traceback

    @property
    def reason(self) -> str:
        """The whole reason, in the words of a test."""
        if not self.workers:
            return self.text
        if len(self.workers) > 1:
            return f"the two functions {self.text}"
        return f"function {self.workers[0]} {self.text}"


class OwnRoleNeededError(NotReplayedError):
    """The application switches its role, or changes a setting, as the temporary role may not."""


class Store(NamedTuple):
    """A database or a cache, with the parameters by which its driver connects."""

    system: str
    driver: str
    parameters: Any


class Fault(NamedTuple):
    """The exception that has ended an outside call: its class, and its `errno` if it has one."""

    module: str
    name: str
    number: int = 0


class Exchange(NamedTuple):
    """An outside call of a real request, with its answer. No span or report may show a part.

    method     "" if the connection failed before the client named its call; `url` then has no path
    digest     of the body that was sent
    answer     in the format of HTTP/1.1, as far as the client has read it
    is_closed  whether the server has said that nothing follows
    fault      what the client got instead of more of the answer
    was_sent   False if the client could not connect
    place      the line that has made the call, or has started its thread or task
    """

    method: str
    url: str
    digest: int = 0
    answer: bytes = b""
    is_closed: bool = False
    fault: Fault | None = None
    was_sent: bool = True
    place: Frame = ("", 0, "")


class Access(NamedTuple):
    """The tables, or the keys of a cache, that a step can touch. A lock counts as a write."""

    read: frozenset[str] = frozenset()
    written: frozenset[str] = frozenset()


class ForeignKey(NamedTuple):
    """Rows of the table `child` refer to rows of `parent`."""

    child: str
    parent: str


ForeignKeys = frozenset[ForeignKey]


class Step(NamedTuple):
    """A statement, a commit, a command to a cache, or an outside call. Its `text` has no values.

    The pattern of a key, such as "tries:?", counts as a table, and so does the address of a call.
    """

    worker: str
    system: str
    orm: str
    action: str
    verb: str
    tables: tuple[str, ...]  # the one that is written comes first
    text: str
    path: str
    line: int
    function: str
    is_in_transaction: bool
    is_mocked: bool = False  # the application has reached it through a test's code
    has_waited: bool = False  # for the other worker
    was_blocked: bool = False  # it has waited in the database
    error: str = ""
    loaded_before: int = 0  # if it saves a Django object: so many steps earlier, that was loaded
    callers: tuple[Frame, ...] = ()  # outermost first, from its view or middleware on
    has_begun: bool = False  # SQLite's driver was in a transaction; by default only after a write
    access: Access | None = None  # if it is known
    takes_lock: bool = False  # in memory, since its worker's last step

    @property
    def place(self) -> Frame:
        return self.path, self.line, self.function

    @property
    def is_in_database(self) -> bool:
        return self.system not in (CACHE, HTTP)

    def is_insert_into(self, table: str) -> bool:
        return self.verb == "INSERT" and self.tables[:1] == (table,)


class Ending(NamedTuple):
    """What the caller of a function gets.

    `value` is the status of a RESPONSE, or the class of an EXCEPTION. Of a RESULT it is the `repr`
    if that is None, true, false or empty; all other results count as equal, and have "".
    """

    kind: str
    value: str

    @classmethod
    def of_status(cls, status: int) -> Ending:
        return cls(RESPONSE, str(status))

    def describe(self) -> str:
        if self.kind == RESPONSE:
            return f"answers {self.value}"
        if self.kind == EXCEPTION:
            return f"raises {self.value}"
        if self.kind == RETRY:
            return "asks for a retry"
        if self.kind == SKIP:
            return "drops its message"
        return f"returns {self.value or 'a value'}"


class Answer(NamedTuple):
    """How a function ended. Runs are compared only by what is `visible`."""

    endings: tuple[Ending, ...]  # several if it returns several responses
    location: str = ""  # of a redirect
    is_failure: bool = False  # a crash, or a status from 500
    is_refusal: bool = False  # a status from 400, or an exception that is raised on purpose
    error: Raised | None = None
    has_request: bool = False  # whether the function has sent one
    method: str = ""  # of that request, if its response says so
    n_sent: int = 0  # by a function of ours that sends one request after the other
    has_credential: bool = False  # it hands out a session's cookie or a token

    @property
    def visible(self) -> tuple[tuple[Ending, ...], str]:
        """What a client can tell apart. Two answers count as the same if this is equal."""
        return self.endings, self.location

    @property
    def status(self) -> int:
        """That of its only response, or else 0."""
        if [ending.kind for ending in self.endings] != [RESPONSE]:
            return 0
        return int(self.endings[0].value)

    @property
    def text(self) -> str:
        """Its endings in words, such as "answers 200"."""
        return ", ".join(ending.describe() for ending in self.endings)

    def describe(self) -> str:
        return f"{self.text} to {self.location}" if self.location else self.text


class Change(NamedTuple):
    """A row before and after a run. `old` is empty if it is new, and `new` if it was deleted.

    A key of a cache is a row that always exists, with one column, which is NULL without a value.
    """

    table: str
    key: tuple[tuple[str, Value], ...]
    old: Row
    new: Row

    @property
    def row(self) -> tuple[str, tuple[tuple[str, Value], ...]]:
        """What identifies the row: its table and its key."""
        return self.table, self.key

    @property
    def is_in_cache(self) -> bool:
        return [name for name, _value in self.key] == [CACHE_KEY]


class KeyedEffect(NamedTuple):
    """A call with an idempotency key, or a PUT or a DELETE, whose key is all that it sends.

    The service acts once for all that have the same key.
    """

    name: str
    key: str


class SingleUse(NamedTuple):
    """A secret that a service accepts only once. Each further use of it is an effect."""

    name: str
    digest: str


Effect = Union[str, KeyedEffect, SingleUse]


class Outcome(NamedTuple):
    """`effects` are mails, tasks and the like, which were counted instead of sent."""

    answers: dict[str, Answer]  # by worker
    effects: tuple[str, ...]
    changes: tuple[Change, ...]


class Schedule(NamedTuple):
    """`first` begins, and pauses after so many steps. Without a pause, the run is serial."""

    first: str
    pause: int | None = None


class Leeway(NamedTuple):
    """How many further steps a worker may take without asking, and whether the other has begun."""

    n_steps: int = 0
    has_rival: bool = False


class Start(NamedTuple):
    """What a worker is told when it may begin.

    shift_ns    what it adds to the wall clock
    changes     those of the other worker so far, with which it updates the test's objects
    is_request  whether it is going to send a request
    function    what it calls this time, in place of its own function
    """

    seed: int = 0
    shift_ns: int = 0
    changes: tuple[Change, ...] = ()
    is_request: bool = False
    function: Callable[[], object] | None = None


class Run(NamedTuple):
    """A serial run has `alone`: the outcome before the second function began.

    `has_outdated` says whether the first one changed the row of an object that the test had loaded.
    `seconds` is the workers' own time, as a `Stopwatch` measures it.
    """

    schedule: Schedule
    steps: tuple[Step, ...]
    outcome: Outcome
    alone: Outcome | None
    has_outdated: bool
    seconds: float

    def list_steps(self, worker: str) -> list[Step]:
        return [step for step in self.steps if step.worker == worker]

    def count_new_rows(self, table: str) -> int:
        return sum(change.table == table and not change.old for change in self.outcome.changes)


class Setup(NamedTuple):
    """What advice must fit, beyond the steps. `nullable` has columns, each with its table."""

    django_version: tuple[int, ...] = ()  # major and minor
    sqlalchemy_version: tuple[int, ...] = ()
    nullable: tuple[tuple[str, str], ...] = ()
    cure: Cure = ()  # with these indexes on the copy, the race was gone


class Race(NamedTuple):
    """A run that ends as no serial run does. What varies anyway is masked in all outcomes."""

    run: Run
    serial: dict[str, Run]  # by the worker that begins
    attributes: dict[tuple[str, str], str]  # such as "Order.total", by table and column
    setup: Setup = Setup()
    is_locked_in_memory: bool = False  # in one process, a lock made at its first use prevents it


def name_effects(effects: list[Effect]) -> tuple[str, ...]:
    """Return a name for each time that something has happened outside, in a fixed order."""
    plain = [effect for effect in effects if isinstance(effect, str)]
    keyed = {effect for effect in effects if isinstance(effect, KeyedEffect)}
    uses = Counter(effect for effect in effects if isinstance(effect, SingleUse))
    again = (effect.name for effect, n_uses in uses.items() for _ in range(n_uses - 1))
    return tuple(sorted([*plain, *(effect.name for effect in keyed), *again]))


def name_other(worker: str) -> str:
    first, second = NAMES
    return second if worker == first else first

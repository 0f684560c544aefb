"""What a replay records. These values travel between its processes."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple, Optional

NAMES: Final = ("A", "B")
THIRD: Final = "C"  # runs alone, before or after them
POSTGRESQL, SQLITE, CACHE = "PostgreSQL", "SQLite", "cache"
DJANGO, SQLALCHEMY = "Django", "SQLAlchemy"
# What a step does. A LOCK may read too; a BEGIN or a savepoint is NEUTRAL.
READ, LOCK, WRITE, COMMIT, NEUTRAL = "read", "lock", "write", "commit", "neutral"
# The errors by which a database reports a conflict.
DEADLOCK, DUPLICATE = "deadlock", "duplicate key"
BUSY, NOT_SERIALIZABLE = "database is locked", "serialization failure"

Value = Optional[str]
Row = dict[str, Value]
Frame = tuple[str, int, str]  # a path, a line and a function


class NotReplayedError(Exception):
    """There is no verdict. `details` are lines of a traceback."""

    def __init__(self, reason: str, hint: str = "", details: str = "") -> None:
        super().__init__(reason, hint, details)
        self.reason, self.hint, self.details = reason, hint, details


class OwnRoleNeededError(NotReplayedError):
    """The application switches its role, or changes a setting, as the temporary role may not."""


class Store(NamedTuple):
    """A database or a cache, with the parameters by which its driver connects."""

    system: str
    driver: str
    parameters: Any


class Step(NamedTuple):
    """A statement, a commit or a command to a cache. Its `text` has no values."""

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


class Answer(NamedTuple):
    """How a function ended. Only `text` and `location` are compared."""

    text: str  # such as "answers 200"
    location: str = ""  # of a redirect
    is_failure: bool = False  # a crash, or a status from 500
    is_refusal: bool = False  # a status from 400, or an exception that is raised on purpose
    details: str = ""
    has_request: bool = False  # whether the function has sent one
    method: str = ""  # of that request, if its response says so

    def describe(self) -> str:
        return f"{self.text} to {self.location}" if self.location else self.text


class Change(NamedTuple):
    """A row before and after a run. `old` is empty if it is new, and `new` if it was deleted."""

    table: str
    key: tuple[tuple[str, Value], ...]
    old: Row
    new: Row


class Outcome(NamedTuple):
    """`effects` are mails, tasks and the like, which were counted instead of sent."""

    answers: dict[str, Answer]  # by worker
    effects: tuple[str, ...]
    changes: tuple[Change, ...]


class Schedule(NamedTuple):
    """`first` begins, and pauses after so many steps. Without a pause, the run is serial."""

    first: str
    pause: int | None = None


class Run(NamedTuple):
    """A serial run has `alone`: the outcome before the second function began.

    `has_outdated` says whether the first one changed the row of an object that the test had loaded.
    """

    schedule: Schedule
    steps: tuple[Step, ...]
    outcome: Outcome
    alone: Outcome | None
    has_outdated: bool
    seconds: float

    def list_steps(self, worker: str) -> list[Step]:
        return [step for step in self.steps if step.worker == worker]


class Setup(NamedTuple):
    """What advice must fit, beyond the steps.

    rows  by table, those with which the runs began. Only tables to which the race adds several
          rows are there, with only the columns that conditions of their reads name.
    """

    django_version: tuple[int, ...] = ()  # major and minor
    rows: Mapping[str, list[Row]] = {}


class Race(NamedTuple):
    """A run that ends as no serial run does. What varies anyway is masked in all outcomes."""

    run: Run
    serial: dict[str, Run]  # by the worker that begins
    attributes: dict[tuple[str, str], str]  # such as "Order.total", by table and column
    setup: Setup = Setup()


def name_other(worker: str) -> str:
    return NAMES[worker == NAMES[0]]

"""Which errors are deadlocks, violated constraints or empty pools: by message or by code."""

from __future__ import annotations

import re
from functools import partial
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.calls.errors import read_errors
from spanproof.calls.reasons import TIMEOUT
from spanproof.calls.requests import Requests
from spanproof.table.attribute_columns import AttributeColumns
from spanproof.table.grouping import mask_of, rows_where
from spanproof.table.texts import Texts
from spanproof.vocabulary.attributes import ERROR_STACK, ERROR_TEXT, ERROR_TYPE
from spanproof.vocabulary.calls import DB_STATUS
from spanproof.vocabulary.instrumentations import Role
from spanproof.vocabulary.thresholds import MS

_MESSAGE_MAX: Final = 300  # characters; the statement and its values may follow


class ErrorKind(NamedTuple):
    """Patterns for a message or an exception's type, for an SQLSTATE, and for MySQL's number."""

    words: str
    state: str
    mysql_number: str

    def is_in(self, message: str) -> bool:
        line = message[:_MESSAGE_MAX].partition("\n")[0]
        return bool(re.search(rf"(?i){self.words}|(?:^|SQLSTATE\W{{1,2}}){self.state}\b", line))


DEADLOCK: Final = ErrorKind(
    r"(?<![\"'])deadlock ?(?:detected|victim)|Deadlock found when trying to get lock"
    r"|ER_LOCK_DEADLOCK|Error\W{1,3}1213\b",
    "40P01",
    "1213",
)
INTEGRITY: Final = ErrorKind(
    r"Integrity(?:Error|ConstraintViolation)|(?:Unique|ForeignKey|NotNull|Check|Exclusion)Violation"
    r"|violates [a-z -]{5,11} constraint|constraint fail(?:ed|s)|duplicate (?:entry|key)",
    "23[05P][01][0-9]",
    "1048|1062|1451|1452",
)
_EMPTY_POOL: Final = (  # in lower case
    b"queuepool limit of size",  # SQLAlchemy
    b"couldn't get a connection after",  # psycopg_pool
    b"connection pool exhausted",  # psycopg2
    b"connection is not available, request timed out",  # HikariCP
    b"timeout acquiring a connection",  # Knex
    b"timed out fetching a new connection",  # Prisma
    b"timeout exceeded when trying to connect",  # node-postgres
    b"could not obtain a connection from the pool",  # Active Record
)
_FULL_DATABASE: Final = (
    b"too many clients already",  # PostgreSQL
    b"remaining connection slots are reserved",
    b"too many connections",  # MySQL; PostgreSQL, for one role or database
)
_NO_CONNECTION: Final = (*_EMPTY_POOL, *_FULL_DATABASE)
# sqlx-core/src/error.rs: `PoolTimedOut`, as text and as a name.
_OF_SQLX: Final = (b"pool timed out while waiting for an open connection", b"pooltimedout")
_OF_EXCEPTIONS: Final = (ERROR_TEXT, (ERROR_STACK,))
_CAUSE: Final = re.compile(r"(?m)^Caused by: .*")
_WAIT_MIN_NS: Final = 10 * MS  # a shorter wait had run out of time before it began


class PoolErrors(NamedTuple):
    """Rows of failed spans. Of these, the `stated` ones have a message of `_NO_CONNECTION`."""

    rows: Int32
    stated: Int32


def is_pool_error(message: str, stack_trace: str = "") -> bool:
    """Whether it, or an exception that it wraps, says that no connection was left."""
    text = " ".join([message, *_CAUSE.findall(stack_trace)]).lower()
    return any(words.decode() in text for words in (*_NO_CONNECTION, *_OF_SQLX))


def is_of_database(message: str, stack_trace: str) -> bool:
    """Whether such an error is not about the pool's size: the database is full, or it is down."""
    text = " ".join([message, *_CAUSE.findall(stack_trace)]).lower()
    is_down = "(total=0," in text  # HikariCP could not open any connection
    return is_down or any(words.decode() in text for words in _FULL_DATABASE)


def find_pool_errors(requests: Requests) -> PoolErrors:
    """Return the failed spans that have such a status or exception, or that waited in vain."""
    table, failed = requests.identity.table, requests.attributes.failed & requests.timed
    if not (rows := rows_where(failed)).size:
        return PoolErrors(rows, rows)
    status = Texts(*table.codes("spans", "status_message")).take(rows)
    owners, events = table.numbers("events", "parent_id"), AttributeColumns(table, "event")
    raised, stacks = (events.texts(keys).only(failed[owners]) for keys in _OF_EXCEPTIONS)

    def find_saying(words: tuple[bytes, ...]) -> Mask:
        found = rows[status.may_contain(words)], owners[raised.may_contain(words)]
        return mask_of(np.concatenate(found), len(requests))

    stated = find_saying(_NO_CONNECTION)
    wraps = stacks.only(stacks.may_contain(_NO_CONNECTION)).matches(partial(is_pool_error, ""))
    others = find_saying(_OF_SQLX) | mask_of(owners[wraps], len(requests))
    if (spellings := requests.attributes.spellings).has_role(Role.ACQUIRE, Role.HOLD):
        waits = failed & spellings.are(Role.ACQUIRE, Role.HOLD)
        waits &= requests.duration >= _WAIT_MIN_NS
        waits[spellings.find_events(Role.ACQUIRE)[0]] = False  # it failed only afterwards
        # A pool that spends this time on opening another connection is not full.
        opens = rows_where(spellings.are(Role.CONNECT) & requests.under(waits))
        above = requests.parent[opens]
        waits[above[failed[opens] | (2 * requests.duration[opens] > requests.duration[above])]] = 0
        others[rows[status.only(waits[rows]).matches(TIMEOUT.search)]] = True
        others[owners[raised.only(waits[owners]).matches(TIMEOUT.search)]] = True
    return PoolErrors(rows_where(stated | others), rows_where(stated))


def are_errors_of(kind: ErrorKind, requests: Requests, rows: Int32) -> Mask:
    """Which of these distinct failed spans are queries with such an error."""
    attributes = requests.attributes
    if not rows.size or not (places := rows_where(attributes.is_database[rows])).size:
        return np.zeros(rows.size, np.bool_)
    places = places[np.argsort(rows[places])]
    queries = rows[places]
    table = requests.identity.table.keep(mask_of(queries, len(requests)))
    fits = read_errors(table, {}).message.matches(kind.is_in)
    is_mysql = attributes.is_mysql[queries]
    for keys in (DB_STATUS, (ERROR_TYPE,)):
        code = attributes.identifiers(keys, queries)
        fits |= code.matches(kind.is_in)
        fits |= is_mysql & code.matches(re.compile(kind.mysql_number).fullmatch)
    return mask_of(places[fits], rows.size)

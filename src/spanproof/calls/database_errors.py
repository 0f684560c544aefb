"""Which failed queries are deadlocks, and which violate a constraint: by message or by code."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.calls.errors import read_errors
from spanproof.calls.requests import Requests
from spanproof.table.grouping import mask_of, rows_where
from spanproof.vocabulary.attributes import ERROR_TYPE
from spanproof.vocabulary.calls import DB_STATUS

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

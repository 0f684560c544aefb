"""Had it an effect? What a span's end and its error say of the operation.

Decides by a literal table which errors prove that nothing was done. Whatever is in no row may have
been done all the same: that costs answers, never a false alarm.

Source: PostgreSQL, appendix A (classes of SQLSTATE); gRPC, status codes; RFC 9110, section 15.
"""

from __future__ import annotations

from collections import Counter
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Bytes, Mask
from spanproof.findings.printable import printable
from spanproof.history.operations import Outcome
from spanproof.history.recorded.cells import Pool
from spanproof.history.recorded.mapping import Condition, Mapping, Part, Predicate, source
from spanproof.history.recorded.places import Places
from spanproof.vocabulary import operations as names
from spanproof.vocabulary.otlp import StatusCode


class Refusal(NamedTuple):
    """Errors that prove that nothing was done, at these attributes, where `of` holds."""

    keys: tuple[str, ...]
    errors: tuple[object, ...]
    of: tuple[tuple[str, tuple[object, ...]], ...] = ()


_SQLSTATE: Final = ("postgresql", "cockroachdb", "yugabytedb", "greenplum", "redshift")
REFUSALS: Final = (
    # Data, integrity, state of the transaction, authorisation, no such thing, rolled back, syntax.
    # Not 08 (connection), 40003 (completion unknown), 57 (shut down) and 58 (system).
    *(
        Refusal(
            ("db.response.status_code", "error.type"),
            (
                *("0A???", "21???", "22???", "23???", "25???", "26???", "28???", "3D???", "3F???"),
                *("40001", "40002", "40P01", "42???", "44???"),
            ),
            ((system, _SQLSTATE),),
        )
        for system in ("db.system.name", "db.system")
    ),
    # Not NOT_FOUND and ALREADY_EXISTS: a try before this one may be the reason.
    Refusal(("rpc.grpc.status_code",), (3, 7, 9, 10, 11, 12, 16)),
    Refusal(
        ("rpc.status_code", "rpc.response.status_code", "error.type"),
        (
            *("INVALID_ARGUMENT", "PERMISSION_DENIED", "FAILED_PRECONDITION", "ABORTED"),
            *("OUT_OF_RANGE", "UNIMPLEMENTED", "UNAUTHENTICATED", "InvalidArgument", "Aborted"),
            *("PermissionDenied", "FailedPrecondition", "OutOfRange", "Unimplemented"),
            "Unauthenticated",
        ),
    ),
    # Nothing was sent: nobody listened, or there is no such host.
    Refusal(
        ("error.type",),
        ("*ConnectionRefused*", "ECONNREFUSED", "*gaierror", "ENOTFOUND", "*UnknownHost*"),
    ),
    # Not 404, 408 (too slow), 409 (in conflict, maybe with itself) and 429.
    Refusal(
        ("http.response.status_code", "http.status_code", "error.type"),
        (
            *("400", "401", "402", "403", "405", "406", "410", "411", "412", "413", "414", "415"),
            *("416", "417", "422", "428", "431", "451"),
        ),
    ),
)
"""Errors after which an operation certainly had no effect."""
UNSURE: Final = Condition(
    Part("attr", "error.type"),
    (
        *("*[Tt]imeout*", "*TIMEOUT*", "*[Cc]ancel*", "CANCELLED", "*[Rr]eset*", "5??"),
        *("DEADLINE_EXCEEDED", "DeadlineExceeded", "UNAVAILABLE", "Unavailable"),
    ),
)
"""Errors that leave open whether anything was done, as everybody knows."""
COMPLETION_UNKNOWN: Final = tuple(
    Condition(Part("attr", key), ("40003", "08007"))
    for key in ("db.response.status_code", "error.type")
)
"""The database says itself that it does not know, whatever else the span says."""

_ERROR_TYPE: Final = source("attr:error.type")
_WORDS: Final = {outcome.name.lower(): outcome for outcome in Outcome}
_ERROR_NAMES: Final = (
    _ERROR_TYPE,
    source("event:exception/attr:exception.type"),
    source("span:message"),
)
_ASSUMED: Final = {
    Outcome.INFO: "may or may not have taken effect",
    Outcome.FAIL: "count as having had no effect, by default_error",
    Outcome.OK: "count as having taken effect, by default_error",
}
_SHOWN: Final = 10
_ERROR_MAX: Final = 80  # characters


class Ends(NamedTuple):
    """How each span ended.

    outcome   uint8[n]  `Outcome`
    unlisted            errors that no rule and no row of the table knows, and how many they are
    """

    outcome: Bytes
    unlisted: dict[str, int]


def ends(places: Places, mapping: Mapping, rows: Mask) -> Ends:
    """The ends of all spans; errors are counted among `rows`. O(attributes of errors)."""
    pool = Pool("exact")
    status = places.table.spans.column("status_code")
    failed = _equals(status, StatusCode.ERROR)
    failed |= places.cells(_ERROR_TYPE, pool).there
    outcome = np.full(len(places), Outcome.OK, np.uint8)
    outcome[failed] = _WORDS[mapping.outcome.default]
    listed = ~failed
    codes, values = pool.distinct(places.cells(source(f"attr:{names.OUTCOME}"), pool))
    told = np.array([_WORDS.get(value, -1) for value in values] + [-1], np.int64)[codes]
    if (failed & rows & (told < 0)).any():
        refused = np.zeros(len(places), np.bool_)
        for predicate in _predicates():
            refused |= places.holds(predicate)
        for mask, what in (
            (places.any_of([UNSURE]), Outcome.INFO),
            (refused, Outcome.FAIL),
            (places.any_of(COMPLETION_UNKNOWN), Outcome.INFO),
            (places.any_of(mapping.outcome.info), Outcome.INFO),
            (places.any_of(mapping.outcome.fail), Outcome.FAIL),
            (places.any_of(mapping.outcome.ok), Outcome.OK),
        ):
            outcome[failed & mask] = what
            listed |= mask
    unlisted = {
        _describe_unlisted(error, _WORDS[mapping.outcome.default]): n
        for error, n in _counted(places, rows & ~listed & (told < 0)).items()
    }
    never = places.end == 0
    outcome[never & (outcome == Outcome.OK)] = Outcome.INFO
    outcome[told >= 0] = told[told >= 0]
    return Ends(outcome, unlisted)


def _equals(column: object, code: int) -> Mask:
    from spanproof.table import views

    return np.asarray(views.values(column) == code)


def _predicates() -> list[Predicate]:
    """The table, a row for each attribute."""
    return [
        (
            Condition(Part("attr", key), row.errors),
            *(Condition(Part("attr", other), accepted) for other, accepted in row.of),
        )
        for row in REFUSALS
        for key in row.keys
    ]


def _counted(places: Places, rows: Mask) -> dict[str, int]:
    """How often each error is in these rows, the most frequent first; "" has no name."""
    if not rows.any():
        return {}
    codes, texts = places.first_name(_ERROR_NAMES)
    told = Counter(texts[code] if code >= 0 else "" for code in codes[rows].tolist())
    return dict(sorted(told.items(), key=lambda item: (-item[1], item[0]))[:_SHOWN])


def _describe_unlisted(error: str, outcome: Outcome) -> str:
    how = f"with {printable(error, _ERROR_MAX)!r}" if error else "with an unnamed error"
    return f"operations that ended {how} {_ASSUMED[outcome]}"

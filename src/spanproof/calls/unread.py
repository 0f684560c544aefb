"""Counts what the rules about requests cannot use, so that a report does not pass it in silence.

The counts add up over the parts of an input. They rest on signs that any library may give, since
a spelling that `vocabulary/instrumentations.py` knows is read and not counted.
"""

from __future__ import annotations

import re
import zlib
from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any, Final

import numpy as np

from spanproof.arrays import Mask
from spanproof.calls.forests import subtree_maxima
from spanproof.calls.requests import Requests
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.probe.tables import find_tables
from spanproof.table.attribute_columns import AttributeColumns
from spanproof.table.grouping import mask_of
from spanproof.table.texts import Texts
from spanproof.vocabulary import calls as names
from spanproof.vocabulary.instrumentations import INSTRUMENTATIONS, MAPPING, Library, Role
from spanproof.vocabulary.otlp import SpanKind

_SQL: Final = re.compile(
    r"(?is)[\s\"(]*+(?:SELECT\s.{1,3000}?\sFROM\s|INSERT\s+(?:\w+\s+){0,2}INTO\s|DELETE\s+FROM\s"
    r"|UPDATE\s+\S+\s+(?:\w+\s+){0,2}SET\s)"
)
_EVENTS_MAX: Final = 3  # of one query: its preparation, its start and its end
_VERBS: Final = (b"select", b"insert", b"delete", b"update")
_MAY_HOLD_SQL: Final = re.compile(r"(?i)sql|query|statement|stmt|^(?:message|resource\.name)$")
_KNOWN_KEYS: Final = (*names.SUMMARY, *names.PARAMETERS, "url.", "spanproof.", "graphql.")
_SLOW: Final = tuple(k for one in INSTRUMENTATIONS for e in one.timed_events for k in e.is_slow)
_ROOTS_MIN: Final = 5  # fewer may be the runs of a program that serves nobody
_LONE_MAX: Final = 2  # spans: a function, and its one call
_LONE_SHARE: Final = 0.75
_JOB: Final = re.compile(r"(?i)schedul|quartz|cron|batch|job|task|script")  # in a scope or a name
_REASONS_MAX: Final = 3
_BARE_MIN: Final = 10  # queries of one request, which could be a loop
_NO_REQUEST: Final = (
    "so their loops were not checked; instrument the web framework or the worker, or put a span "
    "around the script"
)
_NO_STATEMENT: Final = "they have no statement; record db.query.text"
_ONLY_SLOW: Final = "sqlx records only slow queries; add sqlx=debug to the filter"


def count_unread(requests: Requests) -> Counter[str]:
    """Keys that begin with a colon are for `summarise_unread`. The others are reasons."""
    attributes, counts = requests.attributes, Counter[str]()
    serves = requests.of_kind(SpanKind.SERVER) | requests.of_kind(SpanKind.CONSUMER)
    counts[":served"] = int(np.count_nonzero(serves | requests.is_served))
    if not counts[":served"] and attributes.has_tests:  # in Java, the methods that they call
        counts[":served"] = int(attributes.are_of_extension(np.flatnonzero(requests.roots)).sum())
    if not counts[":served"]:  # the other counts matter only if no part has a request
        entries = np.flatnonzero(requests.roots & requests.ordinary)
        entries = entries[~attributes.library.take(entries).matches(_is_own_scope)]
        sizes = np.bincount(requests.entry[~attributes.prepared.is_step], minlength=len(requests))
        counts[":roots"] = entries.size
        counts[":lone"] = int(np.count_nonzero(sizes[entries] <= _LONE_MAX))
        counts.update(_count_loose_queries(requests, sizes))
    if attributes.spellings.has_any:
        is_timed = attributes.spellings.find(lambda one: one.library is Library.SQLX)
        counts[":timed"] = int(np.count_nonzero(is_timed & attributes.statement.present))
        counts[":slow"] = int(np.count_nonzero(is_timed & attributes.has(_SLOW)))
    counts[_NO_STATEMENT] = _count_bare_queries(requests)
    for place, n in _count_unknown_statements(requests):
        counts[f"their statement is in {place}; record it as db.query.text of a span"] = n
    return +counts


def summarise_unread(counts: Mapping[str, int]) -> dict[str, Any]:
    """Return the entries of a check's `covered`, for the counts of the whole input."""
    counts, found = Counter(counts), dict[str, Any]()
    n_roots = counts[":roots"]
    has_work = counts[":served"] or counts[":jobs"]
    if not has_work and n_roots >= _ROOTS_MIN and counts[":lone"] > _LONE_SHARE * n_roots:
        found["roots_without_request"] = n_roots
    reasons = {reason: n for reason, n in sorted(counts.items()) if not reason.startswith(":")}
    if 0 < counts[":timed"] == counts[":slow"]:
        reasons[_ONLY_SLOW] = 0  # nobody knows how many there were
    return found | ({"unread_queries": reasons} if reasons else {})


def describe_unread(counts: Mapping[str, int], *, needs_requests: bool) -> list[str]:
    """Return why queries were not checked, each reason with its remedy."""
    unread = summarise_unread(counts).get("unread_queries", {})
    reasons = [
        f"{plural(unread[why], 'query')} could not be read: {printable(why, 200)}"
        if unread[why]
        else why
        for why in sorted(unread, key=unread.__getitem__, reverse=True)[:_REASONS_MAX]
    ]
    if needs_requests and _lacks_requests(Counter(counts)):
        queries = plural(counts[":queries"], "query")
        reasons.insert(0, f"{queries} ran without a request, a job or a script, {_NO_REQUEST}")
    return reasons


def _lacks_requests(counts: Counter[str]) -> bool:
    n_queries, n_alone = counts[":queries"], counts[":alone"]
    if counts[":served"] or counts[":jobs"]:  # the others are of a start, or of a pool
        return False
    if counts[":outermost"] == n_queries:
        return n_queries > 1  # one cannot be a loop
    return n_alone >= _ROOTS_MIN and n_alone > _LONE_SHARE * n_queries


def _count_loose_queries(requests: Requests, sizes: np.ndarray) -> dict[str, int]:
    """`sizes` has the number of spans of each entry.

    No span of the application is above an outermost query, and at most one above one that is alone.
    """
    attributes = requests.attributes
    is_query = (attributes.is_database | attributes.statement.present) & requests.ordinary
    rows = np.flatnonzero(is_query & (requests.n_children == 0) & ~attributes.prepared.is_step)
    entries = requests.entry[rows]
    is_outermost = (is_query | attributes.spellings.are(*MAPPING))[entries]
    above = entries[~is_outermost]
    is_job = attributes.library.take(above).matches(_is_own_scope)
    is_job |= attributes.library.take(above).matches(_JOB.search)
    is_job |= attributes.name.take(above).matches(_JOB.search)
    return {
        ":queries": rows.size,
        ":outermost": int(np.count_nonzero(is_outermost)),
        ":alone": int(np.count_nonzero(is_outermost | (sizes[entries] <= _LONE_MAX))),
        ":jobs": int(np.count_nonzero(is_job | attributes.test.present[above])),
    }


def _is_own_scope(name: str) -> bool:
    """A probe makes a trace of each run of a function that makes calls outside requests."""
    return name.startswith("spanproof")


def _count_bare_queries(requests: Requests) -> int:
    """Those that do not say what they ask for, in requests that have enough of them for a loop."""
    attributes = requests.attributes
    is_bare = requests.of_kind(SpanKind.CLIENT) & attributes.is_database
    is_bare &= ~attributes.statement.present & (requests.n_children == 0)
    if np.count_nonzero(is_bare) < _BARE_MIN:
        return 0
    is_bare &= ~attributes.summary.present & ~attributes.db_operation.present
    is_bare &= (attributes.spellings.role == Role.NONE) & ~attributes.prepared.is_step
    is_bare &= ~attributes.is_cache & ~requests.under(attributes.statement.present)
    is_bare &= attributes.name.only(is_bare).matches(_is_general)
    n_by_request = np.bincount(requests.entry[is_bare])
    return int(n_by_request[n_by_request >= _BARE_MIN].sum())


def _is_general(name: str) -> bool:
    """Whether different queries run under it, as under `SELECT shop` and `sql.conn.query`."""
    return bool(re.search(r"(?i)^(?:select|insert|update|delete)\b|(?:query|exec\w*)$", name))


def _count_unknown_statements(requests: Requests) -> Iterator[tuple[str, int]]:
    """Yield each place that has SQL, with the number of its texts that no query stands for."""
    attributes, table = requests.attributes, requests.identity.table
    for key in attributes.find_keys(_may_hold_sql):
        if key not in names.STATEMENT and (found := _are_sql(attributes.texts((key,)))).any():
            found &= ~requests.remember(_find_explained)
            found &= subtree_maxima(requests.local_parent, attributes.statement.present) == 0
            yield f"the attribute {key}", int(np.count_nonzero(found))
    if not table.events.num_rows:
        return
    events, owner = AttributeColumns(table, "event"), table.numbers("events", "parent_id")
    keys = events.find_keys(_may_hold_sql)
    places = {f"the attribute {key} of an event": events.texts((key,)) for key in keys}
    places["the name of an event"] = Texts(*table.codes("events", "name"))
    left = np.ones(owner.size, np.bool_)
    for place, texts in places.items():
        if (found := _are_sql(texts) & left).any():
            left &= ~found
            rows = np.flatnonzero(found & ~requests.remember(_find_explained)[owner])
            yield place, _count_unmatched(requests, requests.entry[owner[rows]], texts.take(rows))


def _count_unmatched(requests: Requests, entries: np.ndarray, texts: Texts) -> int:
    """Of these events' statements, those that do not only repeat a query of their request."""
    statement = requests.attributes.statement
    rows = np.flatnonzero(statement.present & np.isin(requests.entry, entries))
    queries = _count_subjects(requests.entry[rows], statement.take(rows))
    logged = _count_subjects(entries, texts)
    return sum(n for subject, n in logged.items() if n > _EVENTS_MAX * queries[subject])


def _count_subjects(entries: np.ndarray, statements: Texts) -> Counter[tuple[int, int]]:
    """By request and table, since a log and a span write the same statement differently."""
    tables = statements.evaluate(_hash_table)
    return Counter(zip(entries.tolist(), tables.tolist(), strict=True))


def _hash_table(statement: str) -> int:
    found = next(find_tables(statement), None)
    return zlib.crc32(found.name.lower().encode()) >> 1 if found else 0


def _may_hold_sql(key: str) -> bool:
    return bool(_MAY_HOLD_SQL.search(key)) and not key.startswith(_KNOWN_KEYS)


def _are_sql(texts: Texts) -> Mask:
    return texts.only(texts.may_contain(_VERBS)).matches(_SQL.match)


def _find_explained(requests: Requests) -> Mask:
    """By row: the spans that are a query or a part of one, or that are no database's client."""
    attributes = requests.attributes
    has_statement = attributes.statement.present
    # A request may have SQL as its input, and a model as its answer.
    has_text = mask_of(requests.entry[attributes.is_of_ai], len(requests))[requests.entry]
    return np.asarray(has_statement | requests.under(has_statement) | has_text | attributes.own)

"""What the spans of an ORM and of repositories show of a series: why its queries are made.

    OwnerRepository.findAll    ━━━━━━━━━━━━━━━━━━
      SELECT Owner              ━━━━━━━━━━━━━━━━        the ORM's *operation*
        select owners            ━━
        select pets                  ━  ━  ━  ━         eager: many within one operation
    select visits                                 ━ ━ ━   lazy: outside any operation
    PetRepository.findById     ━━━━  ━━━━  ━━━━         by id: an operation for each

Only `vocabulary/instrumentations.py` knows the names of these spans.
"""

from __future__ import annotations

import re
from enum import StrEnum
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.calls import statements
from spanproof.calls.forests import find_tops
from spanproof.calls.keys import Basis, Keys
from spanproof.calls.requests import Requests
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.topics.requests.n_plus_one.limits import CALLS
from spanproof.topics.requests.n_plus_one.relations import LAZY_FETCHES, Fetch, describe_relation
from spanproof.vocabulary.instrumentations import INSTRUMENTATIONS, MAPPING, Library, Role

_ORM: Final = next(one for one in INSTRUMENTATIONS if one.statements)
_NEXT_ID: Final = re.compile(r"(?i)\bNEXT VALUE FOR\b|\bnextval\b")
_ONE_LIST: Final = re.compile(r"(?i)(?<!\bNOT)\s+IN ?\(\?\)")
_LIST_OF_KEYS: Final = re.compile(r"(?i)id[\"`]?\s+IN ?\(\?\)")


class Cause(StrEnum):
    """Why an ORM sends the statements of a series one at a time."""

    LAZY = "lazy"  # a relation is loaded when it is first read
    EAGER = "eager"  # a relation is loaded with the result of one query
    BY_ID = "by id"  # the program asks for one object at a time
    QUERY = "query"  # the program runs a query of its own for each item
    UNKNOWN = "unknown"  # one of those; the ORM has no spans
    IDENTITY = "identity"  # only an insert gives an object its id
    SEQUENCE = "sequence"  # each object asks a sequence for its id
    COMMITS = "commits"  # each write has a transaction of its own
    FLUSH = "flush"  # the delayed writes are not batched


_BY_FETCH: Final[dict[str, Cause]] = {
    fetch: Cause.LAZY if fetch in LAZY_FETCHES else Cause.EAGER for fetch in Fetch
}


class Surroundings(NamedTuple):
    """What the spans around a series show."""

    role: Role  # of the nearest span of an ORM or a repository above its first call
    n_operations: int  # the different such spans above its calls
    has_orm_spans: bool  # in its request


def choose_cause(shape: str, around: Surroundings) -> Cause:
    is_for_each = around.n_operations >= CALLS.default
    if _NEXT_ID.search(shape) and statements.is_read(shape):
        return Cause.SEQUENCE
    if around.role is Role.ORM_QUERY and is_for_each:
        return Cause.QUERY
    if around.role is Role.ORM_SAVE and statements.is_insert(shape):
        return Cause.IDENTITY  # or else the insert would wait for the flush
    if statements.is_write(shape):
        return Cause.COMMITS if is_for_each else Cause.FLUSH
    if not around.has_orm_spans:
        return Cause.UNKNOWN
    if around.role is Role.NONE:
        return Cause.LAZY
    if is_for_each:
        return Cause.QUERY if around.role is Role.REPOSITORY else Cause.BY_ID
    return Cause.LAZY if around.role is Role.REPOSITORY else Cause.EAGER


def describe_mapping(requests: Requests, calls: Int32, shape: str) -> dict[str, Any]:
    """Return the facts about the library that makes these queries. Unknown ones are empty."""
    attributes, first = requests.attributes, int(calls[0])
    spellings = attributes.spellings
    if not spellings.has_any or not attributes.is_database[first]:
        return {}
    operations = requests.remember(_find_operations)[calls]
    method = _find_method(requests, first)
    has_own = method >= 0 and spellings.library_at(method) is Library.MYBATIS
    library = Library.MYBATIS if has_own else spellings.library_at(first)
    if not _are_of_orm(requests, calls[:1])[0]:
        named = attributes.orm.at(first)  # by a probe
        return {"library": named if named in {*Library} else str(library or "")}
    spans = requests.remember(_group_mapping_spans)
    own = spans.get(int(requests.entry[first]), calls[:0])
    around = Surroundings(
        Role(spellings.role[operations[0]]) if operations[0] >= 0 else Role.NONE,
        np.unique(operations[operations >= 0]).size,
        has_orm_spans=bool((spellings.role[own] != Role.REPOSITORY).any()),
    )
    relation = describe_relation(requests, calls)
    cause = _BY_FETCH.get(relation.get("fetch", "")) or choose_cause(shape, around)
    if cause is Cause.LAZY and method < 0:
        method = _find_selection(requests, own, first)
    return {
        "library": str(_ORM.library),
        "cause": str(cause),
        "method": attributes.name.at(method) if method >= 0 else "",
        "has_repositories": bool((spellings.role[own] == Role.REPOSITORY).any()),
        **relation,
    }


def are_batched(requests: Requests, series: Groups, keys: Keys) -> Mask:
    """Which series are an ORM's batches, although no statement shows several items."""
    spellings, found = requests.attributes.spellings, np.zeros(len(series), np.bool_)
    if not spellings.has_any or not (is_own := _are_of_orm(requests, series.first)).any():
        return found
    shape = keys.text.only(is_own & (keys.basis == Basis.STATEMENT))
    # The ORM writes `= ?` for a single key, so a list had several before it was shortened.
    is_shortened = spellings.find(lambda one: one.shortens_lists)[series.first]
    found |= shape.only(is_shortened).matches(_selects_by_list)

    # A batch of writes has one span, and a sequence gives a block of ids at a time.
    asks_sequence = shape.matches(lambda text: statements.is_read(text) and _NEXT_ID.search(text))
    operation = requests.remember(_find_operations)[series.first]
    is_direct = (operation >= 0) & spellings.are(Role.ORM_QUERY, Role.ORM_SAVE)[operation]
    is_flushed = shape.only(~is_direct).matches(statements.is_write)
    if not (asks_sequence | is_flushed).any():
        return found
    entry, n = requests.entry, len(requests)
    n_saved = np.bincount(entry[spellings.are(Role.ORM_SAVE)], minlength=n)
    n_batched = np.bincount(entry, requests.attributes.batch_size.clip(0), minlength=n)
    own = entry[series.first]
    found |= asks_sequence & (2 * series.sizes <= np.maximum(n_saved, n_batched)[own])
    n_flushed = np.bincount(own[is_flushed], series.sizes[is_flushed], minlength=n)
    is_in_few = series.count_distinct(requests.remember(_find_operations)[series.rows])
    is_flushed &= is_in_few < CALLS.default  # not if each item is saved and flushed by itself
    return np.asarray(found | (is_flushed & (2 * n_flushed[own] <= n_saved[own])))


def are_at_start(requests: Requests, series: Groups) -> Mask:
    """Which series load data while a server starts: each call of a repository is then a trace."""
    attributes, entries = requests.attributes, requests.entry[series.first]
    if not attributes.spellings.has_role(*MAPPING):
        return np.zeros(len(series), np.bool_)
    return np.asarray(attributes.is_start_up[entries] & attributes.spellings.are(*MAPPING)[entries])


def _selects_by_list(shape: str) -> bool:
    """Beside an equality, a list may only be a filter, unless it is one of keys."""
    if not _ONE_LIST.search(shape):
        return False
    return bool(_LIST_OF_KEYS.search(shape)) or not statements.is_for_one_item(
        _ONE_LIST.sub(" IN (…)", shape)
    )


def _are_of_orm(requests: Requests, rows: Int32) -> Mask:
    attributes = requests.attributes
    spellings, above = attributes.spellings, requests.remember(_find_operations)[rows]
    found = (above >= 0) & spellings.find(lambda one: one is _ORM)[above]
    found |= attributes.orm.take(rows).matches(str(_ORM.library).__eq__)
    is_jdbc = spellings.find(lambda one: one.library is Library.JDBC)[rows]
    written = attributes.statement.take(rows).only(is_jdbc & ~found)
    found |= written.matches(re.compile(_ORM.statements).search)
    # Its writes have no aliases. Those in a repository's method are its own if it has spans there.
    if (unsure := is_jdbc & ~found & (above >= 0)).any():
        has_spans = mask_of(requests.entry[spellings.find(lambda one: one is _ORM)], len(requests))
        is_spring = spellings.find(lambda one: one.library is Library.SPRING_DATA)[above]
        found |= unsure & is_spring & has_spans[requests.entry[rows]]
    return np.asarray(found)


def _find_operations(requests: Requests) -> Int32:
    """By row: the nearest span of an ORM or a repository above it in its request, or −1."""
    parent = requests.local_parent
    is_mapping = requests.attributes.spellings.are(*MAPPING) & ~requests.is_call
    top = find_tops(np.where(is_mapping, np.int32(-1), parent))[0][parent]
    return np.where((parent >= 0) & is_mapping[top], top, np.int32(-1))


def _group_mapping_spans(requests: Requests) -> dict[int, Int32]:
    """The spans of ORMs and repositories by the row of their request, in the order of starts."""
    rows = rows_where(requests.attributes.spellings.are(*MAPPING) & ~requests.is_call)
    groups = requests.by_start(Groups.by(rows, requests.entry[rows]))
    entries = requests.entry[groups.first].tolist()
    return {entry: groups.members(nth) for nth, entry in enumerate(entries)}


def _find_method(requests: Requests, row: int) -> int:
    """The outermost method of a repository above a span, which the program calls; or −1."""
    above, method = requests.remember(_find_operations), -1
    while (row := int(above[row])) >= 0:
        if requests.attributes.spellings.role[row] == Role.REPOSITORY:
            method = row
    return method


def _find_selection(requests: Requests, spans: Int32, first: int) -> int:
    """The method of the last query before a lazy load; without a query, of the last lookup."""
    role = requests.attributes.spellings.role[spans]
    has_ended = requests.end[spans] <= requests.start[first]
    for wanted in (Role.ORM_QUERY, Role.ORM_FIND):
        if (earlier := spans[has_ended & (role == wanted)]).size:
            return _find_method(requests, int(earlier[-1]))
    return -1

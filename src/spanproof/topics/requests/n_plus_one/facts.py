"""What the calls of a series show: their lines, their code, their kind, and their duplicates."""

from __future__ import annotations

from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.calls import statements
from spanproof.calls.keys import REDACTED_ID, Basis
from spanproof.calls.operation import SENTENCE_ROOM, Operation
from spanproof.calls.requests import Requests
from spanproof.calls.tables import read_query
from spanproof.table.grouping import number_keys, rows_where
from spanproof.table.texts import Texts
from spanproof.topics.requests.n_plus_one.advice import classify_statement
from spanproof.topics.requests.n_plus_one.limits import CALLS
from spanproof.vocabulary.instrumentations import Library

_LINES_MAX: Final = 4  # source lines that a share names


class Line(NamedTuple):
    """The calls of a share that one source line makes."""

    example: Operation
    n_calls: int


def choose_lines(requests: Requests, calls: Int32) -> list[Line]:
    """Return the line that makes most of these calls, and then up to 3 others that make 5 or more.

    Of lines with equally many calls, that with the earlier call comes first.
    """
    file, line = requests.attributes.source_file.codes, requests.attributes.source_line  # by row
    located = calls[file[calls] >= 0]
    if not located.size:  # no call names its line, so the first stands for all
        return [Line(Operation(requests, calls[0]), calls.size)]
    _lines, firsts, number, counts = np.unique(
        number_keys(file[located], line[located]),
        return_index=True,
        return_inverse=True,
        return_counts=True,
    )
    busiest, *others = (
        Line(Operation(requests, _choose_call(requests, located[number == nth])), int(counts[nth]))
        for nth in np.lexsort((firsts, -counts))[:_LINES_MAX]
    )
    return [busiest, *(other for other in others if other.n_calls >= CALLS.default)]


def _choose_call(requests: Requests, calls: Int32) -> int:
    """Return the first call with the commonest callers. A helper may serve others than the loop."""
    stack = number_keys(requests.attributes.number_stacks(calls))
    return int(calls[np.bincount(stack)[stack].argmax()])


def name_call(call: Operation, basis: Basis, key_text: str) -> str:
    """Return what a sentence calls the repeated call."""
    if basis is Basis.NONE:  # its key is a name such as `GET`, and the label may know more
        return call.label
    if basis is Basis.STATEMENT and statements.is_sql(key_text):
        return call.label
    if basis is Basis.URL:
        # The label lacks the keys of the query, which may be what names the item.
        _path, mark, query = key_text.partition("?")
        return REDACTED_ID.sub("{id}", call.label) + (mark + query)[:SENTENCE_ROOM]
    return statements.summarise_statement(key_text, SENTENCE_ROOM)


def read_code(requests: Requests, row: int) -> dict[str, Any]:
    """Return the facts about the code that makes a call. Those that are unknown are empty."""
    attributes = requests.attributes
    relation, fix = attributes.read_lazy_load(row)
    loop, caller = attributes.read_loop(row)
    orm = attributes.orm.at(row)
    facts: dict[str, Any] = {
        "source": str(attributes.read_source(row) or ""),
        "funnel": str(attributes.read_funnel(row) or ""),
        "loop": loop,
        "called_at": caller,
        "orm": orm,
        "relation": relation if fix else "",  # the advice for a relation is its fix
        "fix": fix,
        "declaration": attributes.declaration.at(row),
    }
    # Only a probe names the connection. If it names no ORM, then the call has used none.
    is_probed = attributes.identify_connections(np.array([row]))[0] >= 0
    facts["is_probed_cache"] = bool(is_probed and attributes.is_cache[row])
    if is_probed and not loop:  # the advice for Node.js needs these, and its probe names no loop
        facts["has_no_orm"] = not orm
        facts["in_graphql"] = bool(attributes.graphql_operation.at(requests.entry[row]))
    if orm:
        from spanproof.topics.requests.n_plus_one.loads import has_place

        facts["has_origin"] = has_place(requests, row)
    return facts


def classify_call(requests: Requests, row: int, basis: Basis, key_text: str) -> dict[str, Any]:
    """Return the fact that says what kind of call it is, and so which advice fits."""
    if basis is Basis.NONE:
        return {"lacks_statement": bool(requests.attributes.is_database[row])}
    if basis is Basis.NAME:
        # A span that another service answers is a remote call, whatever its kind says.
        is_remote = requests.is_call[row] or requests.answer[row] >= 0
        return {"is_internal": not is_remote}
    if basis in (Basis.OPERATION, Basis.STATEMENT):
        return {"query_kind": classify_statement(key_text)}
    return {}


def describe_repeats(requests: Requests, calls: Int32, basis: Basis) -> dict[str, Any]:
    """Return the facts that say whether the results of these calls could be kept and used again."""
    n_distinct = _count_distinct_reads(requests, calls, basis)
    has_repeats = 0 < n_distinct < calls.size
    return {
        "distinct_calls": n_distinct,
        "has_writes": has_repeats and _is_written_meanwhile(requests, calls),
    }


def _count_distinct_reads(requests: Requests, calls: Int32, basis: Basis) -> int:
    """Return how many of these reads differ; 0 for writes, and if the spans do not show it."""
    attributes = requests.attributes
    if basis is Basis.URL and attributes.are_gets(calls[:1])[0]:
        return _count_distinct_texts(attributes.read_urls(calls))
    texts = attributes.statement.take(calls)
    if not statements.is_read(texts.at(0)):
        return 0  # a write, or a call without a statement, such as a POST
    hashes = attributes.hash_query_values(calls)  # −1 where the values are not recorded
    if hashes.min() >= 0:
        # The same values in another database read other rows.
        return len(set(zip(hashes, *attributes.identify_databases(calls), strict=True)))
    if _has_no_values(requests, calls):
        return 1
    if not statements.shows_values(texts.at(0)):
        return 0  # it has placeholders, so equal texts may ask for different rows
    return _count_distinct_texts(texts)


def _has_no_values(requests: Requests, calls: Int32) -> bool:
    """Java's agent writes `?` for each value, so statements without one are equal."""
    attributes, first = requests.attributes, int(calls[0])
    is_probed = attributes.identify_connections(calls[:1])[0] >= 0
    if not is_probed or attributes.spellings.library_at(first) is not Library.JDBC:
        return False
    text = attributes.statement.at(first)
    return "?" not in text and bool(read_query(text).tables)  # a sequence has another for each


def _count_distinct_texts(texts: Texts) -> int:
    """Return their number, or 0 if all are equal: a single text may have lost its values."""
    n_distinct = len(set(texts.codes.tolist()))
    return n_distinct if n_distinct > 1 else 0


def _is_written_meanwhile(requests: Requests, calls: Int32) -> bool:
    """Return whether their request writes to one of their tables between the first and the last."""
    statement, start = requests.attributes.statement, requests.start  # by row
    request_of_write, all_writes = requests.remember(_list_writes)
    request = requests.entry[calls[0]]
    writes = all_writes[slice(*np.searchsorted(request_of_write, [request, request + 1]))]
    is_after_first = start[writes] > start[calls[0]]
    is_before_last = start[writes] < start[calls[-1]]
    tables_read = set(read_query(statement.at(calls[0])).tables)

    def changes_their_rows(write: str) -> bool:
        target = read_query(write).tables[:1]  # it only reads any further tables
        return not tables_read.isdisjoint(target)

    meanwhile = statement.take(writes[is_after_first & is_before_last])
    return bool(meanwhile.matches(changes_their_rows).any())


def _list_writes(requests: Requests) -> tuple[Int32, Int32]:
    """Return the request and the row of each statement that may change rows, sorted by request."""
    statement = requests.attributes.statement
    has_verb = statement.may_contain([b"insert ", b"update ", b"delete "])  # a fast first filter
    rows = rows_where(statement.only(has_verb).matches(statements.is_write))
    rows = rows[np.argsort(requests.entry[rows], kind="stable")]
    return requests.entry[rows], rows

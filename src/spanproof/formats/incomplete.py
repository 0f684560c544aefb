"""What a backend's answer says that it lacks: a time-out, failed shards, a limit, further pages.

Decides which members of an answer declare it incomplete, and when pages add up to the whole.
Refuses to know spans.

Source: Elasticsearch's and OpenSearch's search, multi-search and async search APIs; Tempo's
`TraceByIDResponse`; Jaeger's `structuredResponse`, its API v3 and `markTraceTruncated`; GraphQL's
`errors`; Grafana's `DataResponse`, notices and pkg/tsdb/tempo/trace.go; Langfuse's `meta`;
ClickHouse's `rows_before_limit_at_least`.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from typing import Any, Final

import msgspec

from spanproof.errors import TraceError
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.formats.answers import first_message
from spanproof.formats.json_values import Members, Text, opened

_AROUND: Final = (
    "result", "responses", "rawResponse", "response", "docs", "results", "series", "frames",
    "schema", "data", "targets", "snapshot",
)  # fmt: skip
INCOMPLETE: Final = "the answer is incomplete: "
_DEPTH_MAX: Final = 8
_SMALL: Final = 2**16  # bytes of a member that is decoded
_SEARCH_FLAGS: Final = {
    "timed_out": "the search timed out",
    "terminated_early": "the search was terminated early",
    "is_partial": "the search has partial results",
    "isPartial": "the search has partial results",
}
_TRUNCATED: Final = re.compile(rb"trace has more than \d++ spans, showing first \d++ spans only")
_NOTES: Final = {"hit": "more_hits", "row": "more_rows"}


class IncompleteError(TraceError):
    """An answer says that it lacks something."""

    server_error: str = ""  # the reason, if it is an error that the server sent beside the data


def incomplete(reason: str, place: str = "", *, is_server_error: bool = False) -> TraceError:
    """What stands among the parts that were left out."""
    gap = IncompleteError(INCOMPLETE + reason, place)
    if is_server_error:
        gap.server_error = reason
    return gap


def tempo_partial(message: str) -> str:
    """The reason, for Tempo's status PARTIAL."""
    return "Tempo returned a partial trace" + (f': "{printable(message)}"' if message else "")


def find_gaps(data: Any, notes: Counter[str]) -> list[TraceError]:
    """What the answers in a JSON text lack, as `Answers.gaps` gives it."""
    answers = Answers()
    for line, document in Text(data).documents():
        answers.add(document, line)
    return answers.gaps(notes)


class Answers:
    """The answers in one file."""

    def __init__(self) -> None:
        self._reasons: dict[str, str] = {}  # with the first place of each
        self._server_errors: set[str] = set()  # some of the reasons
        self._returned: dict[tuple[str, int], set[object]] = {}  # by noun and declared total
        self._n_rows: Counter[int] = Counter()
        self._last_has_cursor = False

    def add(self, answer: Any, place: str = "") -> None:
        """Look at one JSON value. Reads each byte once a level, eight at most."""
        reasons = list(self._reasons_in(answer, 0))
        if truncated := _TRUNCATED.search(answer):
            reasons.append(f'Jaeger truncated a trace: "{truncated[0].decode()}"')
        for reason in reasons:
            self._reasons.setdefault(reason, place)

    def add_rows(self, total: int, n_returned: int) -> None:
        """Count a page of a query that has `total` rows."""
        self._n_rows[total] += n_returned

    def gaps(self, notes: Counter[str]) -> list[TraceError]:
        """All that they lack; hits and rows are counted in `notes` too."""
        found = [
            incomplete(reason, place, is_server_error=reason in self._server_errors)
            for reason, place in self._reasons.items()
        ]
        pages = {key: len(items) for key, items in self._returned.items()}
        pages |= {("row", total): n for total, n in self._n_rows.items()}
        for (noun, total), n in pages.items():
            if n < total:
                notes[_NOTES[noun]] += total - n
                advice = "raise the query's limit, or put all its pages in one file"
                found.append(incomplete(f"it has {n:,} of {plural(total, noun)}; {advice}"))
        if self._last_has_cursor:
            found.append(incomplete("its last page has a cursor; put all pages in one file"))
        return found

    def _reasons_in(self, value: Any, depth: int, key: str = "") -> Iterator[str]:
        members = opened(value) if depth < _DEPTH_MAX else None
        if isinstance(members, list):
            for item in members:
                yield from self._reasons_in(item, depth + 1)
        elif members and key == "results":  # Grafana: a member for each query
            for item in members.values():
                yield from self._reasons_in(item, depth + 1)
        elif members and _is_answer(members):
            yield from _failures(members)
            yield from self._of_state(members)
            yield from _of_frame(members)
            self._count_page(members)
            if "hits" in members:
                yield from self._of_hits(members["hits"])
            for inner in filter(members.__contains__, _AROUND):
                if inner != "data" or "state" in members:  # else it holds records
                    yield from self._reasons_in(members[inner], depth + 1, inner)

    def _of_state(self, members: Members) -> Iterator[str]:
        if errors := _small(members, "errors") or _small(members, "error"):
            more = f" and {len(errors) - 1:,} more" if type(errors) is list and errors[1:] else ""
            message = first_message(errors) or "without a message"
            reason = f"the server reports an error: {message}{more}"
            self._server_errors.add(reason)
            yield reason
        elif (state := _small(members, "state")) in ("Error", "Loading", "Streaming"):
            yield f"Grafana's query is in the state {state}"

    def _of_hits(self, value: Any) -> Iterator[str]:
        members = opened(value)
        if not isinstance(members, dict):
            return
        hits, total = opened(members.get("hits", b"")), _small(members, "total")
        if isinstance(total, dict):
            if total.get("relation") == "gte":
                yield "the search did not count all hits; set track_total_hits to true"
            total = total.get("value")
        if type(total) is int and isinstance(hits, list):
            self._returned.setdefault(("hit", total), set()).update(map(_identity, hits))

    def _count_page(self, members: Members) -> None:
        meta = _small(members, "meta")
        if isinstance(meta, dict) and isinstance(rows := opened(members.get("data", b"")), list):
            self._last_has_cursor = bool(meta.get("cursor"))
            if type(total := meta.get("totalItems", meta.get("total_items"))) is int:
                self._returned.setdefault(("row", total), set()).update(map(_identity, rows))


def _is_answer(members: Members) -> bool:
    """Whether it is no span, whose `error` or `status` is the application's."""
    return members.keys().isdisjoint(("id", "spanID", "spanId", "SpanId")) or "response" in members


def _identity(record: Any) -> object:
    """What is equal where two pages hold the same record."""
    members = opened(record)
    if isinstance(members, dict) and (key := next((k for k in ("_id", "id") if k in members), "")):
        return bytes(members.get("_index", b"")), bytes(members[key])
    return hash(bytes(record))


def _small(members: Members, key: str) -> Any:
    """A member's value; None where it is absent, and True where it is too large to be a flag."""
    if key not in members:
        return None
    try:
        return len(members[key]) > _SMALL or msgspec.json.decode(members[key])
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError):
        return True


def _failures(members: Members) -> Iterator[str]:
    yield from (reason for key, reason in _SEARCH_FLAGS.items() if _small(members, key) is True)
    for noun, states in (("shard", ("failed",)), ("cluster", ("failed", "skipped", "partial"))):
        if isinstance(counts := _small(members, f"_{noun}s"), dict):
            n = sum(counts[state] for state in states if type(counts.get(state)) is int)
            if noun == "shard" and all(type(counts.get(k)) is int for k in ("total", "successful")):
                n = max(n, counts["total"] - counts["successful"])  # unassigned ones do not fail
            if n > 0:
                why = first_message(counts.get("failures"))
                yield f"{plural(n, noun)} did not answer in full" + (f": {why}" if why else "")
        elif counts is True:
            yield f"{noun}s failed"
    status = _small(members, "status")
    if status == "PARTIAL" or (status == 1 and "trace" in members):
        message = _small(members, "message")
        yield tempo_partial(message if isinstance(message, str) else "")
    if "_id" in members and _small(members, "found") is False:
        yield "a document was not found"


def _of_frame(members: Members) -> Iterator[str]:
    meta = _small(members, "meta") if "fields" in members else None
    if not isinstance(meta, dict):
        return
    if isinstance(custom := meta.get("custom"), dict) and custom.get("partial") is True:
        yield tempo_partial(str(custom.get("message") or ""))
    for notice in meta["notices"] if isinstance(meta.get("notices"), list) else ():
        if isinstance(notice, dict) and notice.get("severity") in ("warning", "error"):
            yield f'Grafana warns: "{printable(str(notice.get("text")))}"'

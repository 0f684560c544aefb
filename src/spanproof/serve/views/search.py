"""`/api/view/search`: the whole store in steps, the last records to arrive first.

A cursor is the position of the last record that was read, so the server keeps nothing between
steps. Memory: one batch with its table, and a row for each trace that the step finds.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import astuple
from itertools import islice
from typing import Final, Protocol

import numpy as np

from spanproof.errors import LimitError, TraceError, UsageError
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.formats.otlp.outline import Outline, read_outline
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.records import Record
from spanproof.report.viewer.documents.search import Hit, Hits
from spanproof.serve.api.budget import Deadline
from spanproof.serve.api.matching import TIME_END
from spanproof.serve.api.parameters import Search, read_view_search
from spanproof.serve.views.search_matches import (
    MATCH,
    NO_NAME,
    NO_SERVICE,
    UNKNOWN,
    choose_best,
    find_ids,
    find_matches,
    list_search_bytes,
)
from spanproof.serve.web import Request, Response, error_response, json_response
from spanproof.table.hashes import hash_columns
from spanproof.table.schema import TIME_MAX

PATH: Final = "/api/view/search"
FIRST_STEP_SECONDS: Final = 0.1
STEP_SECONDS: Final = 0.45
HITS_MAX: Final = 1000
OUTLIERS_MAX: Final = 100  # each of the newest, the slowest and the failed
BATCH_BYTES: Final = 8 << 20
ROOT_BATCHES_MAX: Final = 32  # one trace may be spread over the whole store
_RECORD_BYTES: Final = 4096  # reading a record takes about as long as searching this much
_ROOTS_NOT_FOUND: Final = (
    "some traces are spread too widely to find their roots; they are shown by their longest span"
)


class Faults(Protocol):
    """Which traces have cases of which findings. Trace ids are in hex. Raises UsageError."""

    def find_faults(self, trace_ids: Sequence[str], /) -> dict[str, list[str]]:
        """The ids of the findings, by trace."""

    def list_traces(
        self, finding_id: str, since_ns: int, until_ns: int, /
    ) -> tuple[list[str], str | None]:
        """The traces of a finding, and a note if some are missing."""


class SearchRoute:
    """Thread-safe."""

    def __init__(
        self, reader: StoreReader, faults: Faults, clock: Callable[[], float] = time.monotonic
    ) -> None:
        self._reader, self._faults, self._clock = reader, faults, clock

    def answer(self, request: Request) -> Response:
        try:
            search = read_view_search(request.query)
        except UsageError as error:
            return error_response(400, error.message)
        try:
            return json_response(self._take_step(search))
        except UsageError as error:
            return error_response(500, str(error))
        except (TraceError, OSError) as error:
            cause = error.found if isinstance(error, TraceError) else error.strerror
            return error_response(500, f"the store cannot be read: {cause}")

    def _take_step(self, search: Search) -> Hits:
        since, until = min(search.times.since, TIME_MAX), min(search.times.until, TIME_MAX)
        notes, wanted = [], None
        if search.finding:
            trace_ids, note = self._faults.list_traces(search.finding, since, until)
            wanted = [bytes.fromhex(trace_id) for trace_id in trace_ids]
            notes += [note] if note else []
        matches, cursor = self._scan(search, wanted)
        if search.shows_roots:
            matches, is_certain = self._drop_rooted_elsewhere(matches)
            notes += [] if is_certain else [_ROOTS_NOT_FOUND]
        hits = self._describe(_sample(matches), notes)
        if cursor is None:
            return Hits(hits, matches.size, None, 1.0, [*notes, *self._describe_losses(since)])
        progress = self._reader.estimate_progress(since, until, cursor)
        return Hits(hits, matches.size, str(cursor), progress, notes)

    def _scan(self, search: Search, wanted: list[bytes] | None) -> tuple[np.ndarray, int | None]:
        """A MATCH for each trace, and the next cursor. At least one batch is read."""
        seconds = FIRST_STEP_SECONDS if search.cursor is None else STEP_SECONDS
        deadline, required = Deadline(seconds, self._clock), list_search_bytes(search)
        wanted_ids = np.array(wanted or [], "S16")
        since, until = search.times.since, search.times.until
        parts, cursor = [np.zeros(0, MATCH)], None
        records = self._reader.newest_spans(since, until - 1, search.cursor, wanted)
        for batch, is_last in _make_batches(records):
            data, outline = _join([r for r in batch if all(text in r.data for text in required)])
            eligible = ~outline.invalid
            if wanted is not None:
                eligible &= find_ids(outline.trace_ids, wanted_ids)
            parts.append(find_matches(search, data, outline, eligible))
            if not is_last and deadline.has_passed():
                cursor = batch[-1].position
                break
        matches = np.concatenate(parts)
        merits = matches["is_root"] & search.shows_roots, matches["duration_ns"]
        return matches[choose_best(matches["trace_id"], *merits)], cursor

    def _drop_rooted_elsewhere(self, matches: np.ndarray) -> tuple[np.ndarray, bool]:
        """Without the traces whose root is in another step or time; and whether that is all."""
        rootless = matches["trace_id"][~matches["is_root"]]
        records = self._reader.newest_spans(0, TIME_END, None, rootless.tolist())
        roots, is_certain = [np.zeros(0, "S16")], True
        for batch, is_last in islice(_make_batches(records), ROOT_BATCHES_MAX):
            _data, outline = _join(batch)
            roots.append(outline.trace_ids[outline.is_root])
            is_certain = is_last
        has_root = find_ids(matches["trace_id"], np.concatenate(roots))
        return matches[matches["is_root"] | ~has_root], is_certain

    def _describe(self, matches: np.ndarray, notes: list[str]) -> list[Hit]:
        try:
            findings = self._faults.find_faults([one.hex() for one in matches["trace_id"].tolist()])
        except UsageError as error:
            findings = {}
            notes.append(f"findings are not marked: {printable(error.message)}")
        return [
            Hit(
                trace_id=trace.hex(),
                span_id=span.hex(),
                service=printable(service) or NO_SERVICE,
                name=printable(name) or NO_NAME,
                start_us=None if start_ns == UNKNOWN else start_ns // 1000,
                duration_ns=None if duration_ns == UNKNOWN else duration_ns,
                failed=failed,
                findings=findings.get(trace.hex(), []),
            )
            for trace, span, service, name, start_ns, duration_ns, failed, _ in matches.tolist()
        ]

    def _describe_losses(self, since: int) -> Iterator[str]:
        usage = self._reader.usage()
        if usage.evicted_spans and since <= (usage.evicted_until or 0):
            yield f"not searched: {plural(usage.evicted_spans, 'span')} that the server has evicted"
        if usage.damage:
            yield f"not searched: {plural(len(usage.damage), 'damaged part')} of the store"


def _make_batches(records: Iterable[Record]) -> Iterator[tuple[list[Record], bool]]:
    """Each batch, and whether it is the last."""
    batch: list[Record] = []
    size = 0
    for record in records:
        if size >= BATCH_BYTES:
            yield batch, False
            batch, size = [], 0
        batch.append(record)
        size += len(record.data) + _RECORD_BYTES
    yield batch, True


def _join(records: list[Record]) -> tuple[bytes, Outline]:
    """One request with the spans of all."""
    data = b"".join(record.data for record in records)
    try:
        return data, read_outline("traces", data)
    except LimitError:  # the bound on rows holds for each request, but not for their sum
        outlines = (astuple(read_outline("traces", record.data)) for record in records)
        counts, *columns = zip(*outlines, strict=True)
        return data, Outline(sum(counts), *map(np.concatenate, columns))


def _sample(matches: np.ndarray) -> np.ndarray:
    """Newest first. The sample is by a hash of the id, since every nth would follow a rhythm."""
    newest = np.argsort(-matches["start_ns"], kind="stable")
    slowest = np.argsort(-matches["duration_ns"], kind="stable")
    words = np.ascontiguousarray(matches["trace_id"]).view(np.int64)
    shuffled = np.argsort(hash_columns(words[::2], words[1::2]), kind="stable")
    chosen = np.zeros(matches.size, np.bool_)
    for rows in (newest, slowest, shuffled[matches["failed"][shuffled]]):
        chosen[rows[:OUTLIERS_MAX]] = True
    chosen[shuffled[~chosen[shuffled]][: HITS_MAX - chosen.sum()]] = True
    return matches[newest[chosen[newest]]]

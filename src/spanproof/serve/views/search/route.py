"""`/api/view/search`: the whole store in steps, the last records to arrive first.

A cursor is the position of the last record that was read, so the server keeps nothing between
steps. Memory: one batch with its table, its traces where a condition needs them whole, and a row
for each trace that the step finds.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from typing import Final, Protocol

import numpy as np

from spanproof.errors import UsageError
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.formats.store.reader import StoreReader
from spanproof.page.documents.search import Hit, Hits
from spanproof.serve.api.budget import Deadline
from spanproof.serve.api.matching import match_times
from spanproof.serve.api.parameters import STATUSES, Search, read_view_search
from spanproof.serve.api.schemas import (
    DIGITS,
    PERIOD,
    TEXT,
    list_of,
    one_of,
)
from spanproof.serve.routing import (
    Answer,
    Parameter,
    Route,
    describe_errors,
)
from spanproof.serve.views.search.batches import (
    UNKNOWN,
    choose_best,
    find_ids,
    join_records,
    make_batches,
    measure_spans,
    read_traces,
)
from spanproof.serve.views.search.matches import (
    MATCH,
    NO_NAME,
    NO_SERVICE,
    complete_labels,
    find_matches,
    list_search_bytes,
)
from spanproof.serve.views.search.traces import TraceFetcher
from spanproof.serve.web import Request, Response, error_response, json_response
from spanproof.table.hashes import hash_columns
from spanproof.table.schema import TIME_MAX

FIRST_STEP_SECONDS: Final = 0.1
STEP_SECONDS: Final = 0.45
HITS_MAX: Final = 1000
OUTLIERS_MAX: Final = 100  # each of the newest, the slowest and the failed
_ROOTS_NOT_FOUND: Final = (
    "some traces are spread too widely to find their roots; they are shown by their longest span"
)
_TRACES_NOT_READ: Final = "some traces are too large to read whole, so matches may be missing"
_DURATION: Final = TEXT | {"examples": ["250ms", "1.5 s", "300\u00b5s"]}
_PARAMETERS: Final = (
    Parameter("service", TEXT, "The span's service."),
    Parameter("operation", TEXT, "The span's name or label; {id} stands for any word."),
    Parameter("match", one_of("label"), "Compare `operation` only with labels."),
    Parameter("min_duration", _DURATION, "The span lasts at least this long."),
    Parameter("max_duration", _DURATION, "The span lasts at most this long."),
    Parameter("status", one_of(*STATUSES), "It failed, or ended without error."),
    Parameter(
        "attribute",
        list_of(TEXT | {"pattern": "^[^=]"}),
        "key=value, or a key that is present. The keys are those of /api/v3/traces.",
    ),
    Parameter("finding", TEXT, "The id of a finding that has a case in the trace."),
    *PERIOD,
    Parameter("cursor", DIGITS, "From the previous step, which had the same conditions."),
)
_DESCRIPTION: Final = (
    "One span must meet every condition, and start in the period. Without a service, operation"
    " or attribute, that span is the root, or the longest span of a trace without one; but an"
    " error may be in any span. Names match as they were sent, and as the page shows them."
    " Steps go from the last spans to arrive to the first, and take about half a second each."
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

    def list_routes(self) -> list[Route]:
        route = Route(
            "/api/view/search",
            self._answer,
            "One step of a search of the whole store",
            Answer("The traces of this step, newest first.", Hits),
            description=_DESCRIPTION,
            parameters=_PARAMETERS,
            errors=describe_errors(500),
            pool="search",
        )
        return [route]

    def _answer(self, request: Request) -> Response:
        search = read_view_search(request.query)
        try:
            return json_response(self._take_step(search))
        except UsageError as error:
            return error_response(500, str(error))

    def _take_step(self, search: Search) -> Hits:
        since, until = min(search.times.since, TIME_MAX), min(search.times.until, TIME_MAX)
        notes, wanted = [], None
        if search.finding:
            trace_ids, note = self._faults.list_traces(search.finding, since, until)
            wanted = [bytes.fromhex(trace_id) for trace_id in trace_ids]
            notes += [note] if note else []
        fetcher = TraceFetcher(self._reader)
        matches, cursor = self._scan(search, wanted, fetcher)
        notes += [_TRACES_NOT_READ] if fetcher.is_partial else []
        if search.shows_roots:
            matches, is_certain = self._drop_rooted_elsewhere(search, matches)
            notes += [] if is_certain else [_ROOTS_NOT_FOUND]
        hits = self._describe(_sample(matches), notes)
        if cursor is None:
            return Hits(hits, matches.size, None, 1.0, [*notes, *self._describe_losses(since)])
        progress = self._reader.estimate_progress(since, until, cursor)
        return Hits(hits, matches.size, str(cursor), progress, notes)

    def _scan(
        self, search: Search, wanted: list[bytes] | None, fetcher: TraceFetcher
    ) -> tuple[np.ndarray, int | None]:
        """A MATCH for each trace, and the next cursor. At least one batch is read."""
        seconds = FIRST_STEP_SECONDS if search.cursor is None else STEP_SECONDS
        deadline, required = Deadline(seconds, self._clock), list_search_bytes(search)
        wanted_ids = np.array(wanted or [], "S16")
        since, until = search.times.since, search.times.until
        parts, cursor = [np.zeros(0, MATCH)], None
        records = self._reader.newest_spans(since, until - 1, search.cursor, wanted)
        for batch, is_last in make_batches(records):
            data, outline = join_records(
                [r for r in batch if all(text in r.data for text in required)]
            )
            eligible = ~outline.invalid
            if wanted is not None:
                eligible &= find_ids(outline.trace_ids, wanted_ids)
            parts.append(find_matches(search, data, outline, eligible, fetcher))
            if not is_last and deadline.has_passed():
                cursor = batch[-1].position
                break
        matches = np.concatenate(parts)
        merits = matches["is_root"] & search.shows_roots, matches["duration_ns"]
        return matches[choose_best(matches["trace_id"], *merits)], cursor

    def _drop_rooted_elsewhere(
        self, search: Search, matches: np.ndarray
    ) -> tuple[np.ndarray, bool]:
        """Without the spans that a root or a longer span replaces; and whether that is all."""
        rootless, is_certain = matches[~matches["is_root"]], True
        for _data, outline, is_last in read_traces(self._reader, rootless["trace_id"]):
            rootless = rootless[~find_ids(rootless["trace_id"], outline.trace_ids[outline.is_root])]
            if rootless.size and (search.status or search.limits_duration):
                rivals = match_times(search.period, outline.starts, outline.ends)
                durations = measure_spans(outline.starts, outline.ends)[1]
                best = choose_best(
                    np.concatenate([rootless["trace_id"], outline.trace_ids[rivals].view("V16")]),
                    np.concatenate([rootless["duration_ns"], durations[rivals]]),
                )
                rootless = rootless[best[best < rootless.size]]
            is_certain = is_last
        is_kept = matches["is_root"] | find_ids(matches["trace_id"], rootless["trace_id"])
        return matches[is_kept], is_certain

    def _describe(self, matches: np.ndarray, notes: list[str]) -> list[Hit]:
        try:
            findings = self._faults.find_faults([one.hex() for one in matches["trace_id"].tolist()])
        except UsageError as error:
            findings = {}
            notes.append(f"findings are not marked: {printable(error.message)}")
        complete_labels(matches, TraceFetcher(self._reader))
        return [
            Hit(
                trace_id=trace.hex(),
                span_id=span.hex(),
                service=printable(service) or NO_SERVICE,
                name=printable(label) or NO_NAME,
                start_us=None if start == UNKNOWN else start // 1000,
                duration_ns=None if duration == UNKNOWN else duration,
                failed=failed,
                findings=findings.get(trace.hex(), []),
            )
            for trace, span, service, label, _, start, duration, failed, _ in matches.tolist()
        ]

    def _describe_losses(self, since: int) -> Iterator[str]:
        usage = self._reader.usage()
        if usage.evicted_spans and since <= (usage.evicted_until or 0):
            yield f"not searched: {plural(usage.evicted_spans, 'span')} that the server has evicted"
        if usage.damage:
            yield f"not searched: {plural(len(usage.damage), 'damaged part')} of the store"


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

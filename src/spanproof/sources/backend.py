"""What a trace backend provides: searches within a window of time, and traces by their ids."""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from types import MappingProxyType
from typing import ClassVar, NamedTuple, TypeVar

import msgspec
import numpy as np

from spanproof.errors import NotATraceError, TraceError
from spanproof.formats.filter import Condition
from spanproof.formats.how import How
from spanproof.formats.incomplete import IncompleteError
from spanproof.formats.moments import DAY_NS
from spanproof.formats.readers import read_bytes
from spanproof.formats.reading import Reading
from spanproof.guards.http import Client
from spanproof.guards.transport import CONNECTIONS, Answer
from spanproof.sources.limits import Limits
from spanproof.table import Table
from spanproof.table.hashes import id_words

T = TypeVar("T")


class Window(NamedTuple):
    """From `start_ns` up to, but without, `end_ns`."""

    start_ns: int
    end_ns: int


class Page(NamedTuple):
    """The answer to a search.

    - `starts`: when each trace that it found begins, by its id in 32 digits.
    - `traces`: those traces, if the answer has them whole and unadjusted.
    - `lacking`: why the server did not finish the search. It may finish a shorter one.
    - `ends`: when the traces end, where that is known.
    - `is_large`: whether it is so near a cap on spans that traces may have been cut off.
    """

    starts: dict[str, int]
    traces: Reading | None = None
    lacking: str = ""
    ends: Mapping[str, int] = MappingProxyType({})
    is_large: bool = False

    @staticmethod
    def of(traces: Reading | None) -> Page:
        """An error beside the data is about the search; other gaps are about its traces."""
        if traces is None:
            return Page({})
        errors = [
            gap for gap in traces.left_out if isinstance(gap, IncompleteError) and gap.server_error
        ]
        rest = tuple(gap for gap in traces.left_out if gap not in errors)
        lacking = errors[0].server_error if errors else ""
        starts, places = index_traces(traces.table)
        ends = dict(zip(starts, find_ends(traces.table, places), strict=True))
        return Page(starts, replace(traces, left_out=rest), lacking, ends)


Search = Callable[[Window, int], Page]
"""Returns at most so many of the traces that have a matching span in the window."""


class OutdatedSearchError(Exception):
    """An answer has shown that other searches are needed. `list_searches` now gives those."""


class Backend(ABC):
    """One server, asked for the traces that meet one condition. Its methods raise TraceError."""

    title: ClassVar[str]
    port: ClassVar[int]  # the usual one, for messages
    loses: ClassVar[str]  # what it does not keep of OpenTelemetry's data, as a sentence
    limits: Limits

    def __init__(self, client: Client, condition: Condition) -> None:
        self.client, self.condition = client, condition
        client.address_hint = f"check the URL; {self.title}'s is usually http://HOST:{self.port}"
        self.gaps: list[str] = []
        self.remarks: list[str] = []

    def ask_for_limits(self) -> None:  # noqa: B027 - most servers do not tell
        """Adopt those that the server has been configured with."""

    @abstractmethod
    def list_searches(self, window: Window) -> list[Search]:
        """Together they find all traces in the window that meet the condition, and maybe more."""

    @abstractmethod
    def fetch(self, trace_ids: Sequence[str]) -> Reading | None:
        """Those of the traces that it has, whole and with their raw times."""

    def list_services(self) -> Sequence[str]:
        """For advice if nothing is found. May be empty."""
        return ()

    def describe_losses(self, table: Table) -> str:  # noqa: ARG002 - for subclasses
        return self.loses

    def vary(self, search: Search, page: Page) -> Search:  # noqa: ARG002 - likewise
        """A search that may find other traces than the page has, if that was cut short."""
        return search

    def list_further_searches(self, search: Search) -> list[Search]:  # noqa: ARG002 - likewise
        """Searches for the traces that none of the parts of a split window may find."""
        return []

    @property
    def horizon_ns(self) -> int:
        """How far beyond a window it is asked whether there are more traces."""
        return min(type(self).limits.window_ns_max, 7 * DAY_NS)

    def read(self, answers: Sequence[bytes]) -> Reading | None:
        """Several answers with traces as one input."""
        if not answers:
            return None
        how = How(max_bytes=sum(map(len, answers)) + len(answers) + self.client.max_bytes)
        try:
            return read_bytes(self.client.name, b"\n".join(answers), how)
        except NotATraceError as error:
            raise self.refuse_stranger(error.found) from None

    def decode(self, answer: Answer, shape: type[T]) -> T:
        try:
            return msgspec.json.decode(answer.body, type=shape)
        except (msgspec.DecodeError, UnicodeDecodeError, RecursionError):
            raise self.refuse_stranger(self.client.describe(answer)) from None

    def check_ids(self, starts: dict[str, int]) -> dict[str, int]:
        """With the ids in 32 digits. They go into URLs, so anything else is refused."""
        if not all(re.fullmatch(r"[0-9a-fA-F]{1,32}", each) for each in starts):
            raise self.refuse_stranger("a trace id is not hexadecimal")
        return {each.lower().zfill(32): start_ns for each, start_ns in starts.items()}

    def refuse_stranger(self, reason: str) -> TraceError:
        found = f"this is not {self.title}'s API: {reason}"
        return self.client.refuse(found, self.client.address_hint)


def is_missing(answer: Answer) -> bool:
    return answer.status == 404


def fetch_each(fetch: Callable[[str], bytes], trace_ids: Iterable[str]) -> list[bytes]:
    """The answers that are not empty, in order; a few requests run at a time."""
    pool = ThreadPoolExecutor(CONNECTIONS)
    try:
        return [answer for answer in pool.map(fetch, trace_ids) if answer]
    finally:
        pool.shutdown(wait=False, cancel_futures=True)


def index_traces(table: Table) -> tuple[dict[str, int], np.ndarray]:
    """(the first start of each trace by its id, the place among those of each span's trace)."""
    words = np.ascontiguousarray(id_words(table, "spans", "trace_id"))
    ids, places = np.unique(words.view("V16").reshape(-1), return_inverse=True)
    times = table.numbers("spans", "start_time_unix_nano")
    starts = np.full(ids.size, 2**63 - 1)
    np.minimum.at(starts, places[times > 0], times[times > 0])
    return dict(zip(map(bytes.hex, ids.tolist()), starts.tolist(), strict=True)), places


def find_ends(table: Table, places: np.ndarray) -> list[int]:
    """The last time of each trace, in the order of `index_traces`."""
    times = (table.numbers("spans", f"{side}_time_unix_nano") for side in ("start", "end"))
    ends = np.zeros(places.max(initial=-1) + 1, np.int64)
    np.maximum.at(ends, places, np.maximum(*times))
    return list(map(int, ends))

"""The document of one endpoint."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, Protocol

import numpy as np

from spanproof.calls.trees import calls_of
from spanproof.page.breakdown import count_calls, share_time
from spanproof.page.documents.endpoints import Endpoint
from spanproof.page.documents.findings import Location
from spanproof.page.endpoints import FINDINGS_INCOMPLETE, PARTS_MAX, Name, describe_sampling
from spanproof.serve.query.spans import KeySet, hash_traces
from spanproof.serve.views.endpoints.listing import EndpointList
from spanproof.serve.views.endpoints.requests import RequestFinder
from spanproof.serve.views.endpoints.series import list_steps
from spanproof.serve.views.services.sample import SampleReader, find_rows, take_traces
from spanproof.serve.views.services.survey import Survey

_CASES_MAX: Final = 500_000  # traces of all findings together


class Faults(Protocol):
    def list_locations(self, since_ns: int, until_ns: int, /) -> Sequence[Location]:
        """Of the findings with a case in that period, worst first."""

    def list_traces(
        self, finding_id: str, since_ns: int, until_ns: int, /
    ) -> tuple[list[str], str]:
        """The traces of a finding, and a note if some are missing."""


def count_endpoint(survey: Survey, name: Name, samples: SampleReader) -> Endpoint | None:
    """Without what needs its traces. None if the period has no such request."""
    return _count(survey, name, EndpointList(survey, samples))


def describe_endpoint(
    survey: Survey, name: Name, samples: SampleReader, finder: RequestFinder, faults: Faults
) -> Endpoint | None:
    """None if the period has no such request. Raises UsageError if findings cannot be read."""
    endpoints = EndpointList(survey, samples)
    if (counted := _count(survey, name, endpoints)) is None:
        return None
    row, cases = counted.endpoint, _Cases(faults, survey.asked_ns)
    sample, is_reached = finder.find(survey.homes, endpoints.groups[name], cases.traces)
    traces = take_traces((one.trace_id, one.n_spans) for one in sample)
    recording = samples.read_once(traces)
    requests = find_rows(recording, sample)
    requests, calls = (
        np.unique(requests[requests >= 0]).astype(np.int32),
        calls_of(recording.identity),
    )
    time, outgoing = share_time(recording, calls, requests), count_calls(recording, calls, requests)
    findings, is_complete = cases.list_findings(is_reached)

    notes = describe_sampling(row, requests.size, time, outgoing)
    if not is_complete:
        notes.append(FINDINGS_INCOMPLETE)
    return Endpoint(
        row,
        counted.steps,
        requests.size,
        time[:PARTS_MAX],
        outgoing[:PARTS_MAX],
        findings,
        notes + endpoints.notes,
    )


def _count(survey: Survey, name: Name, endpoints: EndpointList) -> Endpoint | None:
    if name not in endpoints.groups:
        return None
    (row,) = endpoints.describe_rows([name])
    return Endpoint(row, list_steps(survey, endpoints.groups[name]), 0, [], [], [], endpoints.notes)


class _Cases:
    """The traces of the findings of a period."""

    def __init__(self, faults: Faults, period_ns: tuple[int, int]) -> None:
        self._findings: list[tuple[str, slice, bool]] = []  # and whether it has further traces
        hashes, n = [np.zeros(0, np.int64)], 0
        for location in faults.list_locations(*period_ns):
            has_room = n < _CASES_MAX
            ids, note = faults.list_traces(location.finding, *period_ns) if has_room else ([], "")
            hashes.append(hash_traces(np.frombuffer(bytes.fromhex("".join(ids)), "S16")))
            self._findings.append(
                (location.finding, slice(n, n + len(ids)), bool(note) or not has_room)
            )
            n += len(ids)
        self.traces = KeySet(np.concatenate(hashes))

    def list_findings(self, is_reached: np.ndarray) -> tuple[list[str], bool]:
        """Those with one of these `traces`, and whether no other can have one."""
        findings, is_complete = [], True
        for finding, places, has_more in self._findings:
            if is_reached[self.traces.number[places]].any():
                findings.append(finding)
            else:
                is_complete &= not has_more
        return findings, is_complete

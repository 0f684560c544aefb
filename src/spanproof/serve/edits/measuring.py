"""The requests of a window that `dev` has marked, and the cases of faults in them."""

from __future__ import annotations

import re
import zlib
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import lru_cache
from pathlib import Path, PurePath
from typing import Final

import numpy as np

from spanproof.calls.keys import find_keys
from spanproof.calls.routes import name_requests
from spanproof.calls.tables import read_query
from spanproof.findings import Finding, Harm, Judgement
from spanproof.findings.faults import NamedFinding
from spanproof.findings.printable import printable
from spanproof.findings.spans import SourceLine
from spanproof.recording import Recording
from spanproof.report.project.excerpts import shorten_names
from spanproof.report.project.files import read_source
from spanproof.serve.edits.doubts import list_doubts, name_index
from spanproof.serve.edits.records import Call, Case, CodeLine, Request
from spanproof.serve.faults.cases import spell_ids
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.table.hashes import id_words
from spanproof.topics.registry import BUILT_IN
from spanproof.vocabulary import calls as names

_AFTER_START: Final = "Only the first request after a start has it. Send the request again."
OF_GROWTH: Final = ("index", "shape", "size", "stream", "pool", "connection")  # measures
_CALLS_MAX: Final = 300  # kinds in one request
_REPEATS_MIN: Final = 3


def excuse_first_requests(judgement: Judgement, recording: Recording) -> Judgement:
    """Make the slowness minor that only first requests have, even if no other has come yet.

    A first request imports code, fills caches and connects.
    """

    def excuse(finding: Finding) -> Finding:
        if not (finding.cases and (seconds := BUILT_IN.about(finding.code).warm_up_s)):
            return finding
        is_brief = finding.impact.cost_ns < seconds * 1e9 * finding.cases.n
        kinds = ("process", "route") if is_brief else ("process",)
        requests = recording.requests
        spans = np.concatenate([finding.rows[:1], *(one.span for one in finding.cases.columns)])
        first_of = requests.attributes.texts(names.FIRST_REQUEST)
        entries = requests.entry[recording.find_rows(spans)]
        if not first_of.take(entries).matches(kinds.__contains__).all():
            return finding
        impact = finding.impact._replace(harm=Harm.MINOR)
        return replace(finding, impact=impact, details=(_AFTER_START,), is_after_start=True)

    return replace(judgement, findings=tuple(map(excuse, judgement.findings)))


def hash_line(text: str) -> int:
    return zlib.crc32(text.strip().encode(errors="replace"))


class Measurements:
    """A request is known by the row of its entry."""

    def __init__(self, recording: Recording, project: Path, version: int) -> None:
        self._version = version
        self._recording, self._project, self._requests = recording, project, recording.requests
        self._attributes = self._requests.attributes
        self._calls = rows_where(self._requests.is_call & (self._requests.local_parent >= 0))
        self._keys = find_keys(self._requests, self._calls)
        self._loops: dict[int, dict[Call, CodeLine]] = {}  # by the id of a finding

    def list_requests(self, positions: Mapping[str, int]) -> Iterator[tuple[int, int, Request]]:
        """Those of these traces, as they ended: its row, its trace's position, and the request."""
        requests, attributes = self._requests, self._attributes
        version = attributes.texts(names.CODE_VERSION)
        rows = rows_where(version.matches(re.compile("[0-9]{19}").fullmatch))
        rows = rows[np.argsort(requests.end[rows], kind="stable")]
        ids = id_words(self._recording.spans, "spans", "trace_id")[rows].view("S16").reshape(-1)
        position = np.array([positions.get(one, -1) for one in spell_ids(ids)], np.int64)
        rows, position = rows[position >= 0], position[position >= 0]
        if not rows.size:
            return
        routes, n_queries = name_requests(requests, rows), attributes.counts(names.N_QUERIES)
        calls, times = self._count_calls(rows), requests.delays.time_spans(rows)
        queries = rows_where(attributes.catalog.present)
        entries = requests.entry[queries]
        for nth, row in enumerate(rows.tolist()):
            route = f"{requests.service.at(row)} · {routes.at(nth)}"
            method, url = attributes.method.at(row), attributes.read_target(row)
            request = Request(
                name=printable(f"{method} {url}" if method and url else routes.at(nth)),
                route=printable(shorten_names(self._project, route)),
                status=int(attributes.http_status[row]),
                has_failed=bool(attributes.failed[row]),
                duration_ns=int(requests.duration[row]),
                n_queries=max(int(n_queries[row]), 0),
                version=int(version.at(row)),
                calls=dict(calls[row].most_common(_CALLS_MAX)),
                rows=_parse_sizes(attributes.texts(names.ROW_COUNTS).at(row)),
                doubts=list_doubts(attributes, row, queries[entries == row].tolist()),
                lost_ns=int(times.lost[nth]),
                unclear_ns=int(times.unclear[nth]),
            )
            yield row, int(position[nth]), request

    def describe_case(self, finding: NamedFinding, request: Request) -> Case:
        """The finding has a case in this request."""
        every = finding.series or (finding,)
        in_route = [s for s in every if request.route.endswith(s.clues.get("operation", ""))]
        own = (in_route or every)[0]
        places = [frame.place for frame in finding.excerpts]
        files = sorted(
            {place.path for place in (*places, *([finding.fix.place] if finding.fix else ()))}
        )
        if finding.about.measure == "index":  # one serves all routes, so it needs no signature
            index = name_index(own.clues["table"], own.clues["column"])
            return Case(request, queries=self._find_loops(own), files=files, index=index)
        if finding.about.measure in OF_GROWTH:
            line = self._read_line(own.source)
            return Case(
                request,
                queries=self._find_loops(own),
                lines=[line],
                files=files,
                signature=frozenset({line.text}),
            )
        if finding.about.measure != "loops":
            return Case(
                request,
                n_repeats=own.clues.get("queries", 0),
                cost_ns=own.impact.cost_ns // own.n_cases,
                files=files,
                signature=frozenset({self._read_line(own.source).text}),
            )
        loops = {
            call: line
            for call, line in self._find_loops(finding).items()
            if request.calls.get(call, 0) >= _REPEATS_MIN
        }
        return Case(
            request,
            loops,
            n_distinct=own.clues.get("distinct_calls", 0),
            lines=[] if finding.fix or len(loops) > 1 else [*map(self._read_line, places)],
            files=files,
            signature=frozenset(call.statement for call in loops),
        )

    def _find_loops(self, finding: NamedFinding) -> dict[Call, CodeLine]:
        if id(finding) not in self._loops:
            spans = [at for one in finding.series or (finding,) for at in one.positions]
            rows = self._requests.wrapped[self._recording.find_rows(np.array(spans, np.int64))]
            places = rows_where(np.isin(self._calls, rows)).tolist()
            examples = {self._name_call(place): self._calls[place] for place in places}
            self._loops[id(finding)] = {
                call: self._read_line(self._attributes.read_source(row))
                for call, row in examples.items()
            }
        return self._loops[id(finding)]

    def _count_calls(self, entries: np.ndarray) -> dict[int, Counter[Call]]:
        entry, counts = self._requests.entry, {row: Counter[Call]() for row in entries.tolist()}
        places = rows_where(mask_of(entries, len(self._requests))[entry[self._calls]])
        rows = self._calls[places]
        keys = names.SOURCE_FILE, names.SOURCE_FUNCTION, names.RELATION
        columns = (self._attributes.texts(key).codes[rows] for key in keys)
        alike = Groups.by(places, entry[rows], self._keys.number[places], *columns)
        for place, n in zip(alike.first.tolist(), alike.sizes.tolist(), strict=True):
            counts[int(entry[self._calls[place]])][self._name_call(place)] += n
        return counts

    def _name_call(self, place: int) -> Call:
        keys = names.SOURCE_FILE, names.SOURCE_FUNCTION, names.RELATION
        file, function, relation = (self._attributes.texts(k).at(self._calls[place]) for k in keys)
        return Call(
            *_read_key(self._keys.spell(place)),
            f"{PurePath(file).name} {function}",
            relation,
            bool(self._attributes.is_batch[self._calls[place]]),
        )

    def _read_line(self, source: SourceLine | None) -> CodeLine:
        path, line = source or ("", 0)
        if (file := read_source(self._project, path, self._version)) and 0 < line <= len(
            file.lines
        ):
            return CodeLine(file.path, line, hash_line(file.lines[line - 1]))
        return CodeLine(path, line, 0)


@lru_cache(1024)
def _read_key(key: str) -> tuple[int, tuple[str, ...]]:
    return hash_line(key), read_query(key).tables


def _parse_sizes(text: str) -> dict[str, list[int]]:
    sizes: dict[str, list[int]] = {}
    for name, n in re.findall(r"(?<!\S)([^\s=]++)=([0-9]{1,9})", text):
        sizes.setdefault(name, []).append(int(n))
    return sizes

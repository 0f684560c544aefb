"""The requests of a window under `dev`, and the cases of faults in them."""

from __future__ import annotations

import re
import zlib
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import lru_cache
from pathlib import Path, PurePath
from typing import Final

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.calls.funnels import Stack
from spanproof.calls.keys import find_keys
from spanproof.calls.origins import decode_origin
from spanproof.calls.routes import name_requests
from spanproof.calls.tables import read_query
from spanproof.findings import Finding, Harm, Judgement
from spanproof.findings.faults import NamedFinding
from spanproof.findings.printable import printable
from spanproof.findings.spans import SourceLine
from spanproof.probe.bodies import drop_tokens
from spanproof.recording import Recording
from spanproof.report.project.excerpts import shorten_names
from spanproof.report.project.files import read_source
from spanproof.serve.edits.doubts import list_doubts, name_index
from spanproof.serve.edits.origins import choose_origins, keep_origins
from spanproof.serve.edits.records import Call, Case, CodeLine, Request
from spanproof.serve.faults.cases import spell_ids
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.table.hashes import id_words
from spanproof.topics.registry import BUILT_IN
from spanproof.topics.requests.n_plus_one.places import choose_place
from spanproof.topics.requests.n_plus_one.relations import is_batch_load
from spanproof.vocabulary import calls as names
from spanproof.vocabulary.otlp import SpanKind

_AFTER_START: Final = "Only the first request after a start has it. Send the request again."
OF_GROWTH: Final = ("index", "shape", "size", "stream", "pool", "connection")  # measures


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
        self._examples: dict[int, dict[tuple[Call, int], int]] = {}  # by the id of a finding
        self._stacks: dict[Stack, int] = {}  # their origins
        self._lines: dict[SourceLine | None, CodeLine] = {}

    def list_requests(self, positions: Mapping[str, int]) -> Iterator[tuple[int, int, Request]]:
        """Those of these traces, as they ended: its row, its trace's position, and the request."""
        requests, attributes = self._requests, self._attributes
        version = attributes.texts(names.CODE_VERSION)
        is_marked = version.matches(re.compile("[0-9]{19}").fullmatch)
        rows = rows_where(is_marked | self._find_exported(is_marked))
        rows = rows[np.argsort(requests.end[rows], kind="stable")]
        ids = id_words(self._recording.spans, "spans", "trace_id")[rows].view("S16").reshape(-1)
        position = np.array([positions.get(one, -1) for one in spell_ids(ids)], np.int64)
        rows, position = rows[position >= 0], position[position >= 0]
        if not rows.size:
            return
        routes, n_queries = name_requests(requests, rows), attributes.counts(names.N_QUERIES)
        if not is_marked[rows].all():
            n_queries = np.where(is_marked, n_queries, self._count_queries())
        calls, times = self._count_calls(rows), requests.delays.time_spans(rows)
        queries = rows_where(attributes.catalog.present)
        entries = requests.entry[queries]
        of_calls = requests.delays.doubt_calls(self._calls).unclear  # which differs between runs
        unclear = np.bincount(requests.entry[self._calls], of_calls, len(requests))[rows]
        for nth, row in enumerate(rows.tolist()):
            route = f"{requests.service.at(row)} · {routes.at(nth)}"
            method, url = attributes.method.at(row), attributes.read_target(row)
            every = Counter({call: own.total() for call, own in calls[row].items()})
            counts = dict(every.most_common())
            request = Request(
                name=printable(f"{method} {url}" if method and url else routes.at(nth)),
                route=printable(shorten_names(self._project, route)),
                status=int(attributes.http_status[row]),
                has_failed=bool(attributes.failed[row]),
                duration_ns=int(requests.duration[row]),
                n_queries=max(int(n_queries[row]), 0),
                version=int(version.at(row)) if is_marked[row] else self._version,
                calls=counts,
                rows=_parse_sizes(attributes.texts(names.ROW_COUNTS).at(row)),
                doubts=list_doubts(attributes, row, queries[entries == row].tolist()),
                lost_ns=int(times.lost[nth]),
                unclear_ns=int(max(times.unclear[nth], unclear[nth])),
                origins={call: dict(calls[row][call]) for call in counts},
                start_ns=int(requests.start[row]),
                url_hash=self._hash_url(row),
                body_hash=attributes.texts(names.BODY_HASH).at(row),
            )
            yield row, int(position[nth]), request

    def _hash_url(self, row: int) -> int:
        """A probe adds a hash of the query if it has masked or cut that."""
        keys = names.PATH, names.QUERY_STRING, names.QUERY_HASH
        path, query, of_query = (self._attributes.texts(key).at(row) for key in keys)
        return zlib.crc32(drop_tokens(f"{path}?{of_query or query}".encode(errors="replace")))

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
            return Case(request, queries=self._find_queries(own), files=files, index=index)
        if finding.about.measure in OF_GROWTH:
            line = self._read_line(own.source)
            return Case(
                request,
                queries=self._find_queries(own),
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
        return self._describe_loops(finding, request, files, own.clues.get("distinct_calls", 0))

    def _describe_loops(
        self, finding: NamedFinding, request: Request, files: list[str], n_distinct: int
    ) -> Case:
        shown = self._find_examples(finding)
        is_of_origin = bool(finding.fix) and "lookup" not in finding.clues
        # An origin is named after its service and its query, and primes tell equal ones apart.
        queries = filter(None, map(self._name_query, shown.values() if is_of_origin else ()))
        own = (hash_line(one) for one in queries if finding.identity.rstrip("'").endswith(one))
        chosen = choose_origins(request, shown, next(own, None))
        request, calls = keep_origins(request, chosen), {call for call, _origin in chosen}
        # A call's example is one of its loop, unless those that are shown are of another request.
        examples = sorted(shown, key=chosen.__contains__)
        rows = {call: shown[call, origin] for call, origin in examples if call in calls}
        n_rows = self._attributes.lazy_loads.n_rows[[*rows.values()]].max(initial=0)
        lines = []
        if not is_of_origin and len(rows) == 1:  # the callers that it shows may be a bystander's
            callers = self._attributes.read_stack(*rows.values())[1:]
            places = [
                *(frame.place for frame in finding.excerpts),
                *(SourceLine(one.file, one.line) for one in callers),
            ]
            lines = [*map(self._read_line, dict.fromkeys(places))]
        return Case(
            request,
            {call: self._read_line(self._attributes.read_source(rows[call])) for call in rows},
            n_distinct=n_distinct,
            lines=lines,
            files=sorted({*files, *(line.path for line in lines if line.text)}),
            signature=frozenset(call.statement for call in rows),
            bystanders={
                call: [origin for origin in request.origins[call] if (call, origin) not in chosen]
                for call in rows
            },
            selected=(finding.clues.get("model", ""), int(n_rows)) if is_of_origin else None,
        )

    def _find_queries(self, finding: NamedFinding) -> dict[Call, CodeLine]:
        return {
            call: self._read_line(self._attributes.read_source(row))
            for (call, _origin), row in self._find_examples(finding).items()
        }

    def _find_examples(self, finding: NamedFinding) -> dict[tuple[Call, int], int]:
        """Return a row for each call and origin among the spans that the finding shows."""
        if id(finding) not in self._examples:
            spans = [at for one in finding.series or (finding,) for at in one.positions]
            rows = self._requests.wrapped[self._recording.find_rows(np.array(spans, np.int64))]
            self._examples[id(finding)] = {
                (self._name_call(place), self._name_origin(row)): row
                for place in rows_where(np.isin(self._calls, rows)).tolist()
                for row in [int(self._calls[place])]
            }
        return self._examples[id(finding)]

    def _find_exported(self, is_marked: Mask) -> Mask:
        """Return the requests and tasks of the processes that have an SDK instead of a probe."""
        requests = self._requests
        is_request = requests.is_served | requests.of_kind(SpanKind.CONSUMER)
        is_probed = is_marked | self._attributes.has(names.UNFINISHED)
        has_probe = np.isin(requests.process, requests.process[is_probed])
        return is_request & requests.ordinary & (requests.local_parent < 0) & ~has_probe

    def _count_queries(self) -> Int64:
        """Return their number by request. A query that an ORM and its driver record counts once."""
        requests = self._requests
        rows = self._calls[self._attributes.statement.present[self._calls]]
        rows = rows[~np.isin(rows, requests.caller[rows])]
        return np.bincount(requests.entry[rows], minlength=len(requests))

    def _count_calls(self, entries: np.ndarray) -> dict[int, dict[Call, Counter[int]]]:
        """Return the numbers by request, call and origin."""
        entry, attributes = self._requests.entry, self._attributes
        counts = {row: defaultdict[Call, Counter[int]](Counter) for row in entries.tolist()}
        places = rows_where(mask_of(entries, len(self._requests))[entry[self._calls]])
        rows = self._calls[places]
        origins = np.array([*map(self._name_origin, rows.tolist())], np.int64)
        texts = (
            attributes.sender.file,
            attributes.sender.function,
            attributes.relation,
            attributes.eager_path,
        )
        columns = (one.codes[rows] for one in texts)
        alike = Groups.by(places, entry[rows], self._keys.number[places], origins, *columns)
        for place, n in zip(alike.first.tolist(), alike.sizes.tolist(), strict=True):
            row = int(self._calls[place])
            counts[int(entry[row])][self._name_call(place)][self._name_origin(row)] += n
        return {row: dict(own) for row, own in counts.items()}

    def _name_call(self, place: int) -> Call:
        """By its sender, since its source depends on the other requests of the window."""
        row, attributes = self._calls[place], self._attributes
        return Call(
            *_read_key(self._keys.spell(place)),
            f"{PurePath(attributes.sender.file.at(row)).name} {attributes.sender.function.at(row)}",
            attributes.relation.at(row),
            bool(attributes.is_batch[row] or attributes.eager_path.at(row))
            or is_batch_load(self._requests, row),
        )

    def _name_origin(self, row: int) -> int:
        if query := self._name_query(row):
            return hash_line(query)
        if (stack := self._attributes.read_stack(row)) not in self._stacks:
            texts = (self._read_line(SourceLine(one.file, one.line)).text for one in stack)
            named = zip((one.function for one in stack), texts, strict=True)
            self._stacks[stack] = hash_line(repr([*named]))
        return self._stacks[stack]

    def _name_query(self, row: int) -> str:
        """Return the name of the query that selected the object of a lazy load, or ""."""
        return _name_place(self._attributes.lazy_loads.origin.at(row))

    def _read_line(self, source: SourceLine | None) -> CodeLine:
        if source not in self._lines:
            path, line = source or ("", 0)
            file = read_source(self._project, path, self._version)
            if file and 0 < line <= len(file.lines):
                self._lines[source] = CodeLine(file.path, line, hash_line(file.lines[line - 1]))
            else:
                self._lines[source] = CodeLine(path, line, 0)
        return self._lines[source]


@lru_cache(1024)
def _name_place(text: str) -> str:
    origin = decode_origin(text) if text else None
    place = choose_place(origin) if origin else None
    return place.name if place else ""


@lru_cache(1024)
def _read_key(key: str) -> tuple[int, tuple[str, ...]]:
    return hash_line(key), read_query(key).tables


def _parse_sizes(text: str) -> dict[str, list[int]]:
    sizes: dict[str, list[int]] = {}
    for name, n in re.findall(r"(?<!\S)([^\s=]++)=([0-9]{1,9})", text):
        sizes.setdefault(name, []).append(int(n))
    return sizes

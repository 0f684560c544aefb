"""Double instrumentation: two libraries each make a span for one request or call.

    SERVER GET /seats      ━━━━━━━━━━      CLIENT GET /rates     ━━━━━━━━
    └ SERVER GET /seats    ━━━━━━━━━━      └ SERVER GET /rates    ━━━━━━
                                           CLIENT GET /rates     ━━━━━━━━

*Twins* have the same process, kind, method and path, and nearly the same times. One is below the
other, or they are siblings that cannot be two calls. An SDK's span above its HTTP call is no twin.
The spans of two libraries for one call of a language model are twins too, if they are nested.
"""

from __future__ import annotations

from collections import Counter
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Integers, Mask
from spanproof.calls.gen_ai import find_model_calls
from spanproof.calls.keys import number_endpoints
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.findings import Finding
from spanproof.findings.durations import plural
from spanproof.recording import Recording
from spanproof.rules.searches import Rule, describe_each
from spanproof.rules.shares import Key, keep_usual
from spanproof.rules.tallies import Example, Tally, Total, tally
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.topics.requests.codes import CODES
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS, Threshold, Thresholds

SPANS: Final = Threshold("twice-spans", 3, "requests or calls that have two spans", 1)
SHARE: Final = Threshold(
    "twice-share", 0.8, "their share of those that the library records in the service", most=1
)

_KINDS: Final = ("", "SERVER", "CLIENT", "LLM")
_APART_NS: Final = 2 * MS  # by which the starts and ends of twins may always differ in all


def tally_twins(part: Recording) -> Tally:
    """By service, kind and the library of the first twin. A case is a request or a call."""
    requests, library = part.requests, part.requests.attributes.library
    first, second = requests.remember(_find_twins)

    def describe(case: int) -> Example:
        span, twin = Operation(requests, first[case]), int(second[case])
        senders = (row for row in (span.row, twin) if requests.answer[row] not in (-1, twin))
        facts = {
            "service": span.service,
            "operation": span.label,
            "kind": _name_kind(requests, span.row)[1],
            "libraries": [library.at(span.row), library.at(twin)],
            "sends_context": next((library.at(row) for row in senders), None),
        }
        key = _name_kind(requests, span.row)
        return Example(key, [span.row, twin], facts, culprit=1, roles=("", "twin"))

    keys = (
        requests.service.codes[first],
        requests.remember(_find_kinds)[first],
        library.codes[first],
    )
    has_callee = (requests.answer[first] >= 0) | (requests.answer[second] >= 0)
    return tally(requests, first, keys, describe, marked=(second, first), sizes=(has_callee,))


def _find_kinds(requests: Requests) -> Integers:
    """By row: the place in `_KINDS` of a span that can have a twin; else 0."""
    attributes = requests.attributes
    is_http = attributes.method.present & requests.ordinary
    is_server, is_client = (requests.of_kind(SpanKind[kind]) & is_http for kind in _KINDS[1:3])
    is_model = find_model_calls(attributes) & requests.ordinary
    return np.select([is_server, is_model, is_client], [np.int8(1), np.int8(3), np.int8(2)])


def _find_twins(requests: Requests) -> tuple[Int32, Int32]:
    """(the first twin of each request or call, a second one)."""
    kind = requests.remember(_find_kinds)
    if np.count_nonzero(kind) < 2:
        return np.zeros(0, np.int32), np.zeros(0, np.int32)
    pairs = _pair_http(requests, (kind == 1) | (kind == 2)), _pair_models(requests, kind == 3)
    first, second = map(np.concatenate, zip(*pairs, strict=True))
    chosen = ~mask_of(second, len(requests))[first]  # of three spans, one pair counts
    twins = requests.by_start(Groups.by(second[chosen], first[chosen]))
    partner = np.zeros(len(requests), np.int32)
    partner[second[chosen]] = first[chosen]
    return partner[twins.first], twins.first


def _pair_models(requests: Requests, is_model: Mask) -> tuple[Int32, Int32]:
    inner, library = rows_where(is_model), requests.attributes.library
    inner = inner[np.append(is_model, False)[requests.caller[inner]]]
    outer = requests.caller[inner]
    chosen = (library.codes[outer] != library.codes[inner]) & (requests.local_parent[inner] >= 0)
    chosen &= _are_simultaneous(requests, outer, inner)
    return outer[chosen], inner[chosen]


def _pair_http(requests: Requests, is_http: Mask) -> tuple[Int32, Int32]:
    library = requests.attributes.library
    rows = rows_where(is_http & (requests.caller >= 0))
    above = requests.caller[rows]
    above = np.where(requests.kind[rows] == SpanKind.SERVER, requests.entry[rows], above)
    is_nested = is_http[above] & (above != rows) & (requests.kind[above] == requests.kind[rows])
    is_nested &= (requests.kind[rows] == SpanKind.SERVER) | (requests.n_steps[above] == 1)
    elder, younger = _pair_siblings(requests, rows)
    # Among twins side by side, the first by its library's name stands for the call.
    names = zip(library.take(elder).to_list(), library.take(younger).to_list(), strict=True)
    swap = np.array([one > other for one, other in names], np.bool_)
    first = np.append(above[is_nested], np.where(swap, younger, elder))
    second = np.append(rows[is_nested], np.where(swap, elder, younger))
    chosen = _are_alike(requests, first, second)
    return first[chosen], second[chosen]


def _pair_siblings(requests: Requests, rows: Int32) -> tuple[Int32, Int32]:
    """Siblings in a row that are one request, or that are of two libraries or have one callee."""
    attributes, parent = requests.attributes, requests.caller
    rows = rows[np.bincount(parent[rows])[parent[rows]] >= 2]
    place = attributes.read_urls(rows).codes
    alike = requests.by_start(Groups.by(rows, parent[rows], requests.kind[rows], place))
    follows = alike.position[1:] > 0
    elder, younger = alike.rows[:-1][follows], alike.rows[1:][follows]
    n_callees = (requests.answer[elder] >= 0).astype(np.int8) + (requests.answer[younger] >= 0)
    library = attributes.library.codes
    is_one_call = (n_callees == 1) | ((n_callees == 0) & (library[elder] != library[younger]))
    is_one_request = requests.of_kind(SpanKind.CLIENT)[parent[elder]]
    chosen = np.where(requests.kind[elder] == SpanKind.SERVER, is_one_request, is_one_call)
    chosen[chosen] = _are_simultaneous(requests, elder[chosen], younger[chosen])
    return elder[chosen], younger[chosen]


def _are_simultaneous(requests: Requests, first: Int32, second: Int32) -> Mask:
    start, end = requests.start, requests.end
    apart = abs(start[first] - start[second]) + abs(end[first] - end[second])
    overlap = (start[second] < end[first]) & (start[first] < end[second])
    longer = np.maximum(requests.duration[first], requests.duration[second])
    library = requests.attributes.library.codes
    # One library may record a call from an earlier step, and until its body has been read.
    most = np.where(library[first] != library[second], longer // 2, longer // 10)
    return overlap & (apart <= np.maximum(_APART_NS, most))


def _are_alike(requests: Requests, first: Int32, second: Int32) -> Mask:
    chosen = (requests.process[first] == requests.process[second]) & _are_simultaneous(
        requests, first, second
    )
    if chosen.any():
        attributes, both = requests.attributes, np.append(first, second)
        endpoint = number_endpoints(requests, both).reshape(2, -1)
        is_sdk = attributes.is_database | attributes.is_broker_or_model
        is_sdk |= attributes.rpc_method.present
        chosen &= (endpoint[0] == endpoint[1]) & ~is_sdk[first] & ~is_sdk[second]
    return np.asarray(chosen)


def _name_kind(requests: Requests, row: int) -> Key:
    kind = _KINDS[requests.remember(_find_kinds)[row]]
    return requests.service.at(row), kind, requests.attributes.library.at(row)


def _count_spans(part: Recording, _wanted: frozenset[Key]) -> Counter[Key]:
    """Those that are no second twin."""
    requests = part.requests
    is_second = mask_of(requests.remember(_find_twins)[1], len(requests))
    kind = requests.remember(_find_kinds)
    rows = rows_where((kind > 0) & ~is_second)
    keys = requests.service.codes, kind, requests.attributes.library.codes
    alike = Groups.by(rows, *(key[rows] for key in keys))
    counts = Counter[Key]()
    for row, n in zip(alike.first.tolist(), alike.sizes.tolist(), strict=True):
        counts[_name_kind(requests, row)] += n
    return counts


def _is_usual(n_twice: int, n_all: int, limits: Thresholds) -> bool:
    return n_twice >= max(limits[SPANS], limits[SHARE] * n_all)


def _describe(total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    noun, (first, second) = "request" if facts["kind"] == "SERVER" else "call", facts["libraries"]
    message = (
        f"{facts['service'] or 'a service'} makes two {facts['kind']} spans for each of "
        f"{plural(n, noun)}, such as {facts['operation']}"
    )
    details, advice = tuple[str, ...](), ""
    if first and first == second:
        details = (f"Both are made by {first}.",)
        advice = "set up that instrumentation once: the SDK starts twice, or it is installed twice"
    elif first and second:
        details = (f"They are made by {first} and {second}.",)
        if (kept := facts["sends_context"]) in (first, second):
            other = second if kept == first else first
            advice = f"switch off {other}, and keep {kept}, which sends the trace context"
    evidence = {f"{noun}s": n}
    return total.finding(
        CODES, "convention.instrumented_twice", message, evidence, details=details, advice=advice
    )


RULE: Final = Rule(
    {"spans": keep_usual("double instrumentation", tally_twins, _count_spans, _is_usual)},
    describe_each(_describe),
    (SPANS, SHARE),
)

"""Silent services: calls to a service still succeed, but its spans have stopped arriving.

    CLIENT GET /stock     ━━━━ 200    ━━━━ 200    ━━━━ 200    ━━━━ 200
      SERVER GET /stock    ━━          ━━

The first pass counts the calls to each peer. Only if a peer has many of both kinds do further
passes learn which service it is (calls/peers.py), and bring its calls together in the order of
time (calls/silences.py). The key is the silent service.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from functools import partial
from operator import add, or_
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.calls import peers
from spanproof.calls.operation import Operation
from spanproof.calls.peers import Endpoint, Link
from spanproof.calls.requests import Requests
from spanproof.calls.silences import ANSWERED_MIN, Calls, find_silences
from spanproof.findings import Finding
from spanproof.findings.durations import plural, roughly, time_of_day
from spanproof.recording import Recording
from spanproof.recording.steps import (
    Columns,
    Sent,
    Steps,
    collect,
    keep_first,
    reduce_groups,
    scatter,
    together,
)
from spanproof.rules.cases import group_rows
from spanproof.rules.searches import Across, Rule
from spanproof.rules.stretches import STRETCH_SPANS
from spanproof.rules.tallies import (
    Example,
    Tally,
    Total,
    add_tallies,
    describe_with_template,
    merge_tallies,
    tally,
)
from spanproof.table.grouping import Groups, rows_where
from spanproof.table.hashes import hash_columns
from spanproof.table.identity import MISSING
from spanproof.topics.requests.codes import CODES
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import Threshold, Thresholds

CALLS: Final = Threshold("silent-calls", 10, "calls in a row that lack their SERVER span", 2)
_NEVER: Final = 2**63 - 1
_ROLES: Final = ("no server span", "last server span")

_Served = Counter[tuple[int, bool]]
"""The service's requests during each silence, by whether they are strays, without a call."""


class _Streams(NamedTuple):
    """A *stream* is the calls of a link that one service answers. It is known by its place here.

    Of a long stream, only one call in `strides` is compared.
    """

    services: Mapping[Endpoint, str]
    names: list[tuple[Link, str]]
    strides: list[int]


class _Silence(NamedTuple):
    """The starts of the answered calls on either side, and then those of their SERVER spans.

    `last_served` is the position of the last SERVER span before it.
    """

    stream: int
    after_ns: int
    before_ns: int
    served_after_ns: int
    served_before_ns: int
    last_served: int


def search_silent() -> Steps[tuple[Tally, dict[str, Any]]]:
    counts, (limits, is_partial) = yield from together(
        [collect(_count_links, add), collect(_look_over, keep_first)]
    )
    n_calls = {
        link: n + counts[link, True]
        for (link, is_answered), n in counts.items()
        if not is_answered and n >= limits[CALLS] and counts[link, True] >= ANSWERED_MIN
    }
    if not n_calls or is_partial:  # the spans may be in the input that could not be read
        return {}, {}
    answering = yield from collect(partial(_list_answering, frozenset(n_calls)), or_)
    services = peers.keep_certain(answering)
    names = sorted({(endpoint.link, service) for endpoint, service in services.items()})
    strides = [-(-n_calls[link] // limits[STRETCH_SPANS]) for link, _service in names]
    streams = _Streams(services, names, strides)
    rows, _nothing = yield from scatter(partial(_send_calls, streams))
    silences = sorted((yield from reduce_groups(rows, partial(_list_silences, limits), add)))
    if not silences:
        return {}, {}
    found, n_served = yield from together(
        [
            collect(partial(_tally_calls, streams, silences), merge_tallies),
            collect(partial(_count_served, streams, silences), add),
        ]
    )
    whole = add_tallies(_keep_silent(found, silences, n_served, limits))
    unseen = {service: total.n_cases for (service,), total in whole.items()}
    return whole, {"unseen_requests": unseen} if unseen else {}


def _keep_silent(
    found: Tally, silences: list[_Silence], n_served: _Served, limits: Thresholds
) -> Iterator[Tally]:
    """Yield each silence under the name of its service."""
    for total in found.values():
        nth = int(total.worst.part)
        n_strays, n_called = n_served[nth, True], n_served[nth, False]
        if 2 * n_strays >= total.n_cases:  # it has lost the context, and not its spans
            continue
        more = {"has_other_spans": n_strays + n_called >= limits[CALLS]}
        rows = *total.worst.rows, silences[nth].last_served
        worst = total.worst._replace(
            rows=rows, roles=_ROLES, facts=total.worst.facts | more, part=""
        )
        yield {worst.key: total._replace(worst=worst)}


def _count_links(part: Recording) -> Counter[tuple[Link, bool]]:
    return peers.count_links(part.requests)


def _look_over(part: Recording) -> tuple[Thresholds, bool]:
    return part.thresholds, bool(part.left_out)


def _list_answering(links: frozenset[Link], part: Recording) -> set[tuple[Endpoint, str]]:
    return peers.list_answering(part.requests, links)


def _find_calls(requests: Requests, streams: _Streams) -> tuple[Int32, Int32]:
    """Return the calls of all streams, and the stream of each."""
    rows, number, names = peers.assign_services(requests, streams.services)
    places = {name: place for place, name in enumerate(streams.names)}
    stream = np.array([places[name] if name else -1 for name in names], np.int32)[number]
    return rows[stream >= 0], stream[stream >= 0]


def _send_calls(streams: _Streams, part: Recording) -> Sent:
    requests = part.requests
    rows, stream = _find_calls(requests, streams)
    chosen = _are_independent(requests, rows, stream)
    chosen &= hash_columns(requests.tiebreak[rows]) % np.array(streams.strides, int)[stream] == 0
    rows, stream = rows[chosen], stream[chosen]
    server = requests.answer[rows]
    columns: Columns = {
        "stream": stream,
        "id": requests.tiebreak[rows],
        "start": requests.start[rows],
        "duration": requests.duration[rows],
        "is_answered": server >= 0,
        "server": requests.positions[server],
        "server_start": requests.start[server],
        "server_duration": np.where(server >= 0, requests.duration[server], 0),
    }
    return Sent(hash_columns(stream), columns)


def _are_independent(requests: Requests, rows: Int32, stream: Int32) -> Mask:
    """A sampler decides for a whole trace, so its calls count once if they fare alike."""
    alike = Groups.by(np.arange(rows.size), stream, requests.identity.trace[rows])
    alike = alike.sort(requests.start[rows], requests.tiebreak[rows], requests.tiebreak[rows])
    n_answered = alike.sum(requests.answer[rows[alike.rows]] >= 0)
    is_mixed = (n_answered > 0) & (n_answered < alike.sizes)
    counts = np.zeros(rows.size, np.bool_)
    counts[alike.rows] = is_mixed[alike.number] | (alike.position == 0)
    return counts


def _list_silences(limits: Thresholds, rows: Columns) -> list[_Silence]:
    found = []
    streams = group_rows(rows["stream"]).sort(rows["start"], rows["id"], rows["duration"])
    for own in map(streams.members, range(len(streams))):
        names = "start", "duration", "is_answered", "server_duration"
        calls = Calls._make(rows[name][own] for name in names)
        for run in find_silences(calls, limits[CALLS]):
            bounds = [
                int(rows[name][own[at]]) if at < own.size else _NEVER
                for name in ("start", "server_start")
                for at in (run.start - 1, run.stop)
            ]
            last = own[run.start - 1]
            found.append(
                _Silence._make((int(rows["stream"][last]), *bounds, int(rows["server"][last])))
            )
    return found


def _tally_calls(streams: _Streams, silences: list[_Silence], part: Recording) -> Tally:
    """By silence. A case is a call without its SERVER span, and the example is the first."""
    requests = part.requests
    rows, stream = _find_calls(requests, streams)
    start, number = requests.start[rows], np.full(rows.size, -1, np.int32)
    for nth, one in enumerate(silences):
        number[(stream == one.stream) & (one.after_ns <= start) & (start <= one.before_ns)] = nth
    chosen = (number >= 0) & (requests.answer[rows] < 0)
    rows, number = rows[chosen], number[chosen]

    def describe(case: int) -> Example:
        call, silence = Operation(requests, rows[case]), silences[number[case]]
        service = streams.names[silence.stream][1]
        facts: dict[str, Any] = {
            "service": service,
            "caller": call.service,
            "call": call.label,
            "stopped_unix_ns": silence.after_ns,
        }
        if silence.before_ns != _NEVER:
            facts["silence_ns"] = silence.before_ns - silence.after_ns
        return Example((service,), [call.row], facts, part=str(number[case]))

    return tally(requests, rows, (number,), describe, sizes=(-requests.start[rows],))


def _count_served(streams: _Streams, silences: list[_Silence], part: Recording) -> _Served:
    requests = part.requests
    lacks_kind = requests.kind == SpanKind.UNSPECIFIED
    is_request = requests.of_kind(SpanKind.SERVER) | lacks_kind
    is_request |= requests.identity.parent == MISSING
    rows = rows_where(is_request & requests.timed & (requests.local_parent < 0))
    start, is_stray = requests.start[rows], ~requests.under(requests.is_call | lacks_kind)[rows]
    counts = _Served()
    for nth, one in enumerate(silences):
        is_own = requests.service.take(rows).matches(streams.names[one.stream][1].__eq__)
        is_during = (one.served_after_ns < start) & (start < one.served_before_ns)
        counts.update((nth, stray) for stray in is_stray[is_own & is_during].tolist())
    return counts


def _list_findings(found: Mapping[str, Tally], _limits: Thresholds) -> Iterator[Finding]:
    return (describe_with_template(_describe, total) for total in found["calls"].values())


def _describe(total: Total) -> Finding:
    facts = total.worst.facts
    service, caller = facts["service"] or "the callee", facts["caller"] or "its caller"
    message = (
        f"the spans of {service} stopped arriving at {time_of_day(facts['stopped_unix_ns'])}: "
        f"{plural(total.n_cases, 'call')} to it succeed with no server span"
    )
    ending = "They do not come back in this input."
    if "silence_ns" in facts:
        ending = f"They come back after {roughly(facts['silence_ns'])}."
    details = [f"The first is {facts['call']}, from {caller}. {ending}"]
    if facts["has_other_spans"]:
        details.append(f"Other spans of {service} still arrive, so it may be one instance.")
    return total._replace(requests=Counter()).finding(  # those of the callers do not suffer
        CODES,
        "propagation.silent_service",
        message,
        {"calls": total.n_cases},
        details=tuple(details),
        advice=f"read the log of the exporter in {service}, and check that it reaches its "
        "Collector or backend; a restart may also have switched its tracing off",
        services=(facts["service"],),
    )


RULE: Final = Rule(
    {"calls": Across("services whose spans stop arriving", search_silent)}, _list_findings, (CALLS,)
)

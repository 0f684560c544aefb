"""The search for the holders of an empty pool, in spans that the probe did not record.

The first pass finds the victims, and the earliest of each service gives a moment. The holders are
in other traces, so a second pass lists what the victim's process holds at that moment. Routes
that first fail after that wait get a moment of their own.

Go's database/sql has no span for the wait. If its process has left rows open, a request also counts
as a victim if it fails after a long wait, and no query of that process begins any more. If those
rows are closed with their request, it is enough that none begins in the second half of the wait.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from functools import partial
from operator import add
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.calls import unclosed_rows
from spanproof.calls.database_errors import find_pool_errors
from spanproof.calls.holdings import find_open_begins, find_waiting, list_holdings
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.calls.unended_transactions import Sign, are_leaked, find_unended
from spanproof.findings import ROWS_MAX
from spanproof.findings.frames import parse_place
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect, together
from spanproof.rules.tallies import Example, Tally, Total, find_worst, merge_tallies, tally
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.vocabulary.thresholds import MS

HOLDERS_MAX: Final = 5
_MOMENTS_MAX: Final = 3  # of a service; each takes a pass
_OF_ENDED: Final = ("rows", "unended")  # the signs of requests that have ended
_SILENCE_NS: Final = 500 * MS  # for which a victim without a span for its wait has waited
_REVISION_OF_UNENDED: Final = 3


class _Moment(NamedTuple):
    """A victim's process, its position and its wait. `begins_at` is when BEGINs are counted."""

    process: int
    request: int
    since: int
    until: int
    begins_at: int
    is_silent: bool

    @property
    def time(self) -> int:
        return (self.since + self.until) // 2


class _Held(NamedTuple):
    """A connection. `place` is a `file:line`, and `position` is that of the request."""

    service: str
    request: str
    place: str
    age: int
    position: int
    known_by: str
    asks_again: bool = False
    revision: int = 1  # report/revisions.py
    library: str = ""  # the scope of its span


class _Survey(NamedTuple):
    """`doubtful` ones count only if their service and route is in `querying`.

    `unended` transactions count only if the `signs` of their service say that they have leaked.
    """

    held: list[_Held]
    doubtful: list[_Held]
    querying: set[tuple[str, str]]
    served: set[str]  # the services in which a query began after their victim had begun to wait
    served_meanwhile: set[str]  # and those in which one began in the second half of that wait
    unended: tuple[_Held, ...] = ()
    signs: frozenset[tuple[str, Sign, str]] = frozenset()

    def plus(self, other: _Survey) -> _Survey:
        held, doubtful = self.held + other.held, self.doubtful + other.doubtful
        served = self.served | other.served, self.served_meanwhile | other.served_meanwhile
        unended, signs = self.unended + other.unended, self.signs | other.signs
        return _Survey(held, doubtful, self.querying | other.querying, *served, unended, signs)


def search_holders() -> Steps[tuple[Tally, dict[str, int]]]:
    victims, reads = yield from together(
        [collect(_tally_errors, merge_tallies), collect(_count_reads, add)]
    )
    leaking = frozenset(process for process, is_closed in reads if reads[process, not is_closed])
    if leaking:
        silent = yield from collect(partial(_tally_silent, leaking), merge_tallies)
        services = {name[0] for name in victims}
        victims |= {name: one for name, one in silent.items() if name[0] not in services}
    if not victims:
        return {}, {}
    found: Tally = {}
    for _ in range(_MOMENTS_MAX):
        by_rank = sorted(victims.values(), key=lambda total: total.rank)
        moments = {total.worst.key[0]: total.worst.facts["moment"] for total in by_rank}
        survey = yield from collect(partial(_survey, moments, leaking), _Survey.plus)
        for name, total in _find_holders(victims, moments, survey):
            if name not in found or name_holding(total) != name_holding(found[name]):
                found[name] = total
        victims = {name: one for name, one in victims.items() if _is_later(one, moments[name[0]])}
        if not victims:
            break
    return found, {}


def name_holding(total: Total) -> str:
    """Return the route that holds most of the connections that these victims lack."""
    return str(total.worst.facts["holders"][0]["request"])


def _find_holders(
    victims: Tally, moments: dict[str, _Moment], survey: _Survey
) -> Iterator[tuple[tuple[str, ...], Total]]:
    every = survey.held + [one for one in survey.doubtful if one[:2] in survey.querying]
    for name, total in victims.items():
        own = [one for one in every if one.service == name[0]]
        if not moments[name[0]].is_silent:
            own += _list_leaked(name[0], own, survey)
        if own and (not moments[name[0]].is_silent or _is_starved(own, survey)):
            yield name, _add_holders(total, own)


def _list_leaked(service: str, held: list[_Held], survey: _Survey) -> list[_Held]:
    unended = [one for one in survey.unended if one.service == service]
    routes = Counter((one.request, one.library) for one in unended)
    # A request of such a route that still runs is on its way to leak too.
    leaking = {route for route, _library in routes}
    n_others = sum(one.request not in leaking for one in held)

    def is_leaking(route: str, library: str) -> bool:
        about = {sign: route if sign is Sign.ROUTE_ENDS else library for sign in Sign}
        signs = {sign for sign in Sign if (service, sign, about[sign]) in survey.signs}
        return are_leaked(routes[route, library], n_others, signs)

    leaked = {key for key in routes if is_leaking(*key)}
    return [one for one in unended if (one.request, one.library) in leaked]


def _is_later(victim: Total, surveyed: _Moment) -> bool:
    """Whether the pool may have been emptied again, by others, before this route first failed."""
    own: _Moment = victim.worst.facts["moment"]
    return not own.is_silent and own.since > surveyed.until


def _is_starved(held: list[_Held], survey: _Survey) -> bool:
    """Whether open rows explain a wait that has neither a span nor a telling error."""
    service, signs = held[0].service, {one.known_by for one in held}
    if "rows" in signs and service not in survey.served:
        return True
    return "open rows" in signs and service not in survey.served_meanwhile


# Victims


def _tally_errors(part: Recording) -> Tally:
    requests = part.requests
    if not (rows := (errors := find_pool_errors(requests)).rows).size:
        return {}
    entries = requests.entry[rows]
    rows = rows[~requests.attributes.checkouts.take(entries).may_contain([b'"holders"'])]
    is_stated = mask_of(errors.stated, len(requests))
    ranks = [is_stated, -requests.end, requests.start]
    rows = find_worst(Groups.by(rows, requests.entry[rows]), ranks)
    return _tally_victims(requests, rows, is_stated[rows], is_silent=False)


def _count_reads(part: Recording) -> Counter[tuple[int, bool]]:
    """By process, and by whether the rows were closed."""
    requests, counts = part.requests, Counter[tuple[int, bool]]()
    if unclosed_rows.shows_rows(requests):
        reads = *unclosed_rows.list_reads(requests), unclosed_rows.list_expired(requests)
        for rows, is_closed in zip(reads, (True, False, False), strict=True):
            first = Groups.by(rows, requests.process[rows]).first
            counts.update((one, is_closed) for one in requests.hashes.of_processes(first).tolist())
    return counts


def _tally_silent(leaking: frozenset[int], part: Recording) -> Tally:
    """Requests that fail after a wait of their own, which takes most of their time."""
    requests, failed = part.requests, part.requests.attributes.failed
    rows = requests.list_entries()
    rows = rows[failed[rows] & (requests.duration[rows] >= _SILENCE_NS)]
    rows = rows[np.isin(requests.hashes.of_processes(rows), list(leaking))]
    inner = rows_where((requests.local_parent >= 0) & requests.timed)
    busy_until = requests.start.copy()
    calls = inner[requests.is_call[inner]]
    np.maximum.at(busy_until, requests.entry[calls], requests.end[calls])
    silence = requests.end[rows] - busy_until[rows]
    rows = rows[(silence >= _SILENCE_NS) & (2 * silence > requests.duration[rows])]
    return _tally_victims(requests, rows, np.zeros(rows.size, np.bool_), is_silent=True)


def _tally_victims(requests: Requests, rows: Int32, is_stated: Mask, *, is_silent: bool) -> Tally:
    """By service and route. A case is a request; its cost, the time of its first failed span."""

    def describe(case: int) -> Example:
        victim = Operation(requests, rows[case])
        process = int(requests.hashes.of_processes(rows[case : case + 1])[0])
        since, until = _find_wait(requests, victim.row)
        begins_at = int(requests.end[victim.row]) if is_stated[case] else (since + until) // 2
        position = int(requests.positions[victim.entry])
        facts: dict[str, Any] = {"service": victim.service, "operation": victim.request}
        facts["moment"] = _Moment(process, position, since, until, begins_at, is_silent)
        facts["silent_span"] = victim.name if is_silent else ""
        example = Example((victim.service,), [victim.entry], facts, route=victim.request)
        return example._replace(operations=frozenset({victim.in_request}))

    keys = requests.service.codes[rows], name_requests(requests, rows).codes
    # The earliest is the example: when the last ones fail, the holders may be gone.
    earliness, cost = -requests.end[rows], requests.duration[rows]
    return tally(requests, requests.entry[rows], keys, describe, sizes=(earliness,), cost_ns=cost)


def _find_wait(requests: Requests, row: int) -> tuple[int, int]:
    """Return the longest time within a failed span in which none of its request's calls runs."""
    start, end = int(requests.start[row]), int(requests.end[row])
    calls = rows_where((requests.entry == requests.entry[row]) & requests.is_call)
    calls = calls[(requests.start[calls] > start) & (requests.end[calls] <= end) & (calls != row)]
    calls = calls[np.argsort(requests.start[calls])]
    since = np.maximum.accumulate(np.append(start, requests.end[calls]))
    until = np.append(requests.start[calls], end)
    longest = int(np.argmax(until - since))
    return int(since[longest]), int(until[longest])


# Holders


def _survey(moments: dict[str, _Moment], leaking: frozenset[int], part: Recording) -> _Survey:
    requests, found = part.requests, _Survey([], [], set(), set(), set())
    entries = requests.list_entries()
    processes = requests.hashes.of_processes(entries)
    for service, moment in moments.items():
        own = entries[processes == moment.process]
        found.held.extend(_list_held(requests, service, moment, own))
        found = found.plus(_survey_unended(part, service, moment, own))
        if unclosed_rows.shows_rows(requests):
            is_own = mask_of(own, len(requests))[requests.entry]
            found = found.plus(_survey_rows(requests, service, moment, is_own, leaking))
    return found


def _list_held(requests: Requests, service: str, moment: _Moment, own: Int32) -> Iterator[_Held]:
    def find_running(time: int) -> Int32:
        return own[(requests.start[own] < time) & (time <= requests.busy_until[own])]

    running = find_running(moment.begins_at)
    begins = [*find_open_begins(requests, running, moment.begins_at)] if running.size else []
    held = [(row, moment.begins_at - int(requests.start[row]), "transactions", 1) for row in begins]
    others = np.setdiff1d(find_running(moment.time), requests.entry[begins]).astype(np.int32)
    signs = dict.fromkeys(unclosed_rows.list_expired(requests).tolist(), "open rows")
    held += (
        (
            one.row,
            min(one.until, moment.until) - one.since,
            signs.get(one.row, "connections"),
            one.revision,
        )
        for one in list_holdings(requests, others, moment.time)
        # One that is returned soon is not why the victim waits for so long.
        if 2 * (one.until - one.since) >= moment.until - moment.since
    )
    is_waiting = find_waiting(requests, moment.time) | (requests.positions == moment.request)
    for row, age, known_by, revision in held:
        one_held = _describe_held(requests, service, row, age, known_by)
        yield one_held._replace(asks_again=bool(is_waiting[requests.entry[row]]), revision=revision)


def _survey_unended(part: Recording, service: str, moment: _Moment, own: Int32) -> _Survey:
    requests = part.requests
    begins, signs = find_unended(requests, own, moment.time, moment.until)
    rows = np.array([] if part.left_out else begins, np.int32)  # their ends may be left out
    unended = (
        _describe_held(requests, service, row, moment.until - int(requests.start[row]), "unended")
        for row in rows[~part.find_cut(rows)].tolist()
    )
    return _Survey([], [], set(), set(), set())._replace(
        unended=tuple(one._replace(revision=_REVISION_OF_UNENDED) for one in unended),
        signs=frozenset((service, *sign) for sign in signs),
    )


def _survey_rows(
    requests: Requests, service: str, moment: _Moment, is_own: Mask, leaking: frozenset[int]
) -> _Survey:
    def describe(rows: Int32) -> list[_Held]:
        # A request that is still running may yet use its connection, or close its rows.
        rows = rows[is_own[rows] & (requests.end[requests.entry[rows]] < moment.time)]
        ages = (moment.until - requests.start[rows]).tolist()
        pairs = zip(rows.tolist(), ages, strict=True)
        return [_describe_held(requests, service, row, age, "rows") for row, age in pairs]

    acquired, reads = unclosed_rows.list_acquired(requests), unclosed_rows.list_reads(requests)
    held = describe(acquired.prepared)
    if moment.process in leaking:
        held += describe(reads.unclosed)
    doubtful = describe(np.setdiff1d(acquired.unused, acquired.prepared).astype(np.int32))
    confirming = np.append(acquired.used, acquired.prepared)
    routes = name_requests(requests, confirming[is_own[confirming]])
    examples = Groups.by(confirming[is_own[confirming]], routes.codes).first
    querying = {(service, Operation(requests, row).request) for row in examples}
    starts = requests.start[is_own & requests.attributes.own_statement.present]
    later = starts > moment.since, (starts > moment.time) & (starts < moment.until)
    served, served_meanwhile = ({service} if one.any() else set() for one in later)
    return _Survey(held, doubtful, querying, served, served_meanwhile)


def _describe_held(requests: Requests, service: str, row: int, age: int, known_by: str) -> _Held:
    span = Operation(requests, row)
    position = int(requests.positions[span.entry])
    held = _Held(service, span.request, str(span.source or ""), age, position, known_by)
    return held._replace(library=requests.attributes.library.at(row))


def _add_holders(total: Total, held: list[_Held]) -> Total:
    groups: dict[tuple[str, str, bool], list[_Held]] = {}
    for one in sorted(held):
        groups.setdefault((one.request, one.place, one.known_by in _OF_ENDED), []).append(one)
    ranked = sorted(groups.values(), key=lambda own: -sum(one.age for one in own))
    holders: list[dict[str, Any]] = [
        {
            "request": own[0].request,
            "at": own[0].place,
            "n": len(own),
            "held_ns": max(one.age for one in own),
            "ended": own[0].known_by in _OF_ENDED,
        }
        for own in ranked[:HOLDERS_MAX]
    ]
    worst, oldest_first = total.worst, sorted(held, key=lambda one: (-one.age, one))
    rows = [*dict.fromkeys([*worst.rows, *(one.position for one in oldest_first)])][:ROWS_MAX]
    facts = {key: worst.facts[key] for key in ("service", "operation")}
    facts |= {"known_by": ranked[0][0].known_by, "holders": holders}
    if any(one.asks_again for one in ranked[0]):
        facts["asks_again"] = True
    if worst.facts["silent_span"]:
        facts["silent_span"] = worst.facts["silent_span"]
    worst = worst._replace(
        rows=tuple(rows),
        roles=("gets no connection", *["holds a connection"] * (len(rows) - 1)),
        facts=facts,
        source=parse_place(holders[0]["at"]),
    )
    return total._replace(worst=worst, revision=min(one.revision for one in held))

"""The requests of each service, and the calls between services. O(spans · log spans).

A *request* is a span without a parent, or an *answer*: a span whose parent is in another service,
or a server or consumer below a client or producer. A span whose parent is missing is a request
unless its kind says otherwise. A record of `dev --races` is none. A *call* is one of these:

- An answer. It has the duration and status of its parent if that is a client with no other answer.
- A link to another service, from a request or a consumer or to a producer. The spans of one trace
  and service that name the same span make one call. A missing target is taken to be in the service
  that has all other targets of this operation. In a service with consumers, the links of clients
  do not count, since they receive the same messages.
- A client with neither an answer nor another client below it. It called the service that gave all
  other answers to this operation, or else the database or host that its attributes name.
"""

from __future__ import annotations

from collections import Counter
from functools import partial
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.calls.attributes import CallAttributes, name_callees
from spanproof.calls.labels import Labels
from spanproof.calls.trees import Calls
from spanproof.findings import replays
from spanproof.recording import Recording
from spanproof.recording.derived import Derived
from spanproof.recording.steps import Sent, Steps, collect, scatter
from spanproof.table.grouping import mask_of, number_keys
from spanproof.table.hashes import hash_texts
from spanproof.table.identity import MISSING, Identity
from spanproof.topics.speed.critical.contexts import Operation
from spanproof.topics.speed.critical.operations import OPERATIONS_MAX, merge_by_key
from spanproof.topics.speed.critical.quantiles import find_quantiles, send_amounts
from spanproof.topics.speed.critical.totals import number_operations
from spanproof.vocabulary.otlp import SpanKind

FLOWS_MAX: Final = 1000  # services, and again pairs
QUANTILES: Final = (0.5, 0.99)
_Ends = tuple[str, ...]
_Partners = dict[Operation, str | None]  # None: several


class Flow(NamedTuple):
    """`ends` are (service,) for its requests, or (caller, callee)."""

    ends: _Ends
    calls: int
    errors: int
    quantiles_ns: tuple[int, ...]  # QUANTILES of the durations; empty: no call has one
    is_asynchronous: bool  # all calls are messages or links
    is_inferred: bool  # the callee has no spans


class Flows(NamedTuple):
    """Those with most errors, then with most calls."""

    services: tuple[Flow, ...]
    pairs: tuple[Flow, ...]
    n_services: int
    n_pairs: int
    n_unplaced: int  # clients and links whose other end is unknown


class _Survey(NamedTuple):
    services: frozenset[str]
    consuming: frozenset[str]
    callees: _Partners
    link_targets: _Partners


class _Tally(NamedTuple):
    calls: Counter[_Ends]
    errors: Counter[_Ends]
    timed: Counter[_Ends]
    asynchronous: Counter[_Ends]
    n_unplaced: int
    longest_ns: int


class _Events(NamedTuple):
    """Calls, or with the caller −1 requests. `row` is the span that gives duration and status."""

    row: Integers
    caller: Integers
    callee: Integers
    is_asynchronous: Mask


def analyse_traffic(labels: Derived[Labels], calls: Derived[Calls]) -> Steps[Flows | None]:
    """None for more than `OPERATIONS_MAX` services and pairs."""
    roles = Derived(_Roles, labels, calls)
    survey = yield from collect(partial(_survey_part, roles), _merge_surveys)
    if survey is None:
        return None
    rows, tally = yield from scatter(partial(_tally_part, roles, survey), _merge_tallies)
    if tally is None:
        return None
    ranked = sorted(
        {*tally.calls, *((service,) for service in survey.services)},
        key=lambda ends: (-tally.errors[ends], -tally.calls[ends], ends),
    )
    services, pairs = ([ends for ends in ranked if len(ends) == n] for n in (1, 2))
    chosen = services[:FLOWS_MAX] + pairs[:FLOWS_MAX]
    keys = dict(zip(chosen, _hash_ends(chosen).tolist(), strict=True))
    sizes = {key: tally.timed[ends] for ends, key in keys.items()}
    quantiles = yield from find_quantiles(rows, sizes, tally.longest_ns, QUANTILES)
    flows = tuple(
        Flow(
            ends, tally.calls[ends], tally.errors[ends], quantiles.get(key, ()),
            0 < tally.calls[ends] == tally.asynchronous[ends], ends[-1] not in survey.services,
        )
        for ends, key in keys.items()
    )  # fmt: skip
    n = min(len(services), FLOWS_MAX)
    return Flows(flows[:n], flows[n:], len(services), len(pairs), tally.n_unplaced)


class _Roles:
    """What each span of a part is to the traffic. `numbers` has those of services and peers."""

    def __init__(self, labels: Derived[Labels], calls: Derived[Calls], part: Recording) -> None:
        self.calls, linked = calls(part), part.linked.identity
        self._label, self._operations = number_operations(part.identity, labels(part))
        self.numbers: dict[str, int] = {}
        names = ["" if name is None else str(name) for name in linked.service_names]
        # These two also cover the targets of links in other parts.
        self._service = np.array([*map(self._number, names)], np.int32)[linked.service]
        self._kind = linked.table.numbers("spans", "kind")
        above = self.calls.above
        kind, service = self._kind[: above.size], self._service[: above.size]
        self._is_client = kind == SpanKind.CLIENT
        sends = self._is_client | (kind == SpanKind.PRODUCER)
        receives = (kind == SpanKind.SERVER) | (kind == SpanKind.CONSUMER)
        is_answer = (above >= 0) & ((service != service[above]) | (receives & sends[above]))
        is_inner = (part.identity.parent == MISSING) & (sends | (kind == SpanKind.INTERNAL))
        self._is_request = is_answer | ((above < 0) & ~is_inner)
        is_replay = np.array([one.name == replays.SPAN for one in self._operations], np.bool_)
        if is_replay.any():
            self._is_request &= ~is_replay[self._label]
        self._answers = np.flatnonzero(is_answer)
        has_callee = mask_of(above[(is_answer | self._is_client) & (above >= 0)], above.size)
        self._unanswered = np.flatnonzero(self._is_client & ~has_callee)
        self._linking, self._targets = self._choose_links(linked)

    def survey(self) -> _Survey:
        is_known = self._targets >= 0
        consumers = np.unique(self._label[self._kind[: self._label.size] == SpanKind.CONSUMER])
        return _Survey(
            frozenset(operation[0] for operation in self._operations),
            frozenset(self._operations[label][0] for label in consumers.tolist()),
            self._find_partners(self.calls.above[self._answers], self._answers),
            self._find_partners(self._linking[is_known], self._targets[is_known]),
        )

    def list_events(self, survey: _Survey, attributes: CallAttributes) -> tuple[_Events, int]:
        """(all requests and calls, the number of calls whose other end is unknown)."""
        service, clients, linking = self._service, self._unanswered, self._linking
        callee = self._infer(survey.callees, clients)
        callee[callee < 0] = self._name_peers(attributes, clients[callee < 0])
        sender = self._infer(survey.link_targets, linking)
        sender[self._targets >= 0] = service[self._targets[self._targets >= 0]]
        has_no_spans = np.array([*(name not in survey.services for name in self.numbers), False])
        requests = np.flatnonzero(self._is_request)

        def select(chosen: Mask, *columns: Integers | int) -> _Events:
            return _Events._make(np.broadcast_to(each, chosen.size)[chosen] for each in columns)

        consumes = np.array([name in survey.consuming for name in self.numbers])
        counts = ~(self._is_client[linking] & consumes[service[linking]])
        crosses = counts & (sender >= 0) & (sender != service[linking])
        events = (
            self._list_answers(),
            select(requests >= 0, requests, -1, service[requests], False),
            select(has_no_spans[callee], clients, -1, callee, False),
            select(callee >= 0, clients, service[clients], callee, False),
            select(crosses, linking, sender, service[linking], True),
        )
        n_unplaced = int((callee < 0).sum() + (sender[counts] < 0).sum())
        return _Events._make(map(np.concatenate, zip(*events, strict=True))), n_unplaced

    def _number(self, name: str) -> int:
        return self.numbers.setdefault(name, len(self.numbers))

    def _list_answers(self) -> _Events:
        child, parent = self._answers, self.calls.above[self._answers]
        is_message = self._is_message(parent, child)
        has_client = self._is_client[parent] & (np.bincount(parent)[parent] == 1) & ~is_message
        row = np.where(has_client, parent, child)
        return _Events(row, self._service[parent], self._service[child], is_message)

    def _is_message(self, sender: Integers, receiver: Integers) -> Mask:
        is_produced = (sender >= 0) & (self._kind[np.maximum(sender, 0)] == SpanKind.PRODUCER)
        return np.asarray(is_produced | (self._kind[receiver] == SpanKind.CONSUMER))

    def _choose_links(self, linked: Identity) -> tuple[Int32, Int32]:
        """(the linking span, its target or a negative number), without repeats of a call."""
        owner, target = linked.table.numbers("links", "parent_id"), linked.target
        links = np.flatnonzero(self._is_request[owner] | self._is_message(target, owner))
        links = links[np.lexsort((owner[links], self._is_client[owner[links]]))]
        if links.size:
            answers, rows = self._answers, np.append(self._answers, owner[links])
            call = number_keys(
                linked.trace[rows],
                self._service[rows],
                np.append(linked.trace[answers], linked.link_trace[links]),
                np.append(linked.named[answers], linked.link_span[links]),
            )
            first = np.unique(call, return_index=True)[1] - answers.size
            links = links[first[first >= 0]]
        return owner[links], target[links]

    def _find_partners(self, rows: Integers, others: Integers) -> _Partners:
        names, partners = list(self.numbers), _Partners()
        pairs = np.unique(self._label[rows] * np.int64(len(names)) + self._service[others])
        for label, service in (divmod(pair, len(names)) for pair in pairs.tolist()):
            operation = self._operations[label]
            partners[operation] = None if operation in partners else names[service]
        return partners

    def _infer(self, partners: _Partners, rows: Integers) -> Int64:
        """For each row, the only partner of its operation, or −1."""
        names = map(partners.get, self._operations)
        numbers = [-1 if name is None else self._number(name) for name in names]
        return np.array(numbers, np.int64)[self._label[rows]]

    def _name_peers(self, attributes: CallAttributes, rows: Integers) -> Integers:
        return name_callees(attributes, rows).evaluate(lambda name: self._number(name) + 1) - 1


def _survey_part(roles: Derived[_Roles], part: Recording) -> _Survey | None:
    return roles(part).survey()


def _merge_surveys(one: _Survey | None, other: _Survey | None) -> _Survey | None:
    if one is None or other is None:
        return None
    partners = (
        merge_by_key(a, b, lambda first, second: first if first == second else None)
        for a, b in zip(one[2:], other[2:], strict=True)
    )
    survey = _Survey(one.services | other.services, one.consuming | other.consuming, *partners)
    return survey if max(map(len, survey)) <= OPERATIONS_MAX else None


def _tally_part(roles_of: Derived[_Roles], survey: _Survey, part: Recording) -> Sent:
    """The duration of each request and call, with the value `_Tally`."""
    roles = roles_of(part)
    events, n_unplaced = roles.list_events(survey, part.call_attributes)
    flow, names = number_keys(events.caller, events.callee), list(roles.numbers)
    example = np.zeros(flow.max(initial=-1) + 1, np.int64)
    example[flow] = np.arange(flow.size)
    pairs = zip(events.caller[example].tolist(), events.callee[example].tolist(), strict=True)
    ends = [tuple(names[number] for number in pair if number >= 0) for pair in pairs]

    def count(some: Int32) -> Counter[_Ends]:
        return Counter(dict(zip(ends, np.bincount(some).tolist(), strict=False)))

    is_timed = roles.calls.usable[events.row]
    duration_ns = (roles.calls.end - roles.calls.start)[events.row[is_timed]]
    tally = _Tally(
        count(flow), count(flow[part.call_attributes.failed[events.row]]), count(flow[is_timed]),
        count(flow[events.is_asynchronous]), n_unplaced, int(duration_ns.max(initial=0)),
    )  # fmt: skip
    return send_amounts(_hash_ends(ends)[flow[is_timed]], duration_ns, _limit(tally))


def _merge_tallies(one: _Tally | None, other: _Tally | None) -> _Tally | None:
    if one is None or other is None:
        return None
    counts = (a + b for a, b in zip(one[:4], other[:4], strict=True))
    longest_ns = max(one.longest_ns, other.longest_ns)
    return _limit(_Tally._make((*counts, one.n_unplaced + other.n_unplaced, longest_ns)))


def _limit(tally: _Tally) -> _Tally | None:
    return tally if len(tally.calls) <= OPERATIONS_MAX else None


def _hash_ends(flows: list[_Ends]) -> Int64:
    return hash_texts(map(ascii, flows))

"""Stopped consumers: messages are still sent to a queue, but no longer processed.

    send      ╹ ╹ ╹ ╹ ╹ ╹ ╹ ╹ ╹ ╹ ╹ ╹
    process   ━ ━ ━ ━

The first pass finds each queue's sends, and each consumer's last work. Only if sends go on long
after that does a second pass count them. A queue that no span ever consumes is named as not
checked, since its consumer may just not be traced.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Any, Final, NamedTuple, TypeVar

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.calls.messages import find_queued, list_sources, name_queues
from spanproof.calls.requests import Requests
from spanproof.findings import Finding, Harm
from spanproof.findings.durations import roughly, time_of_day
from spanproof.findings.harm import Impact
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect
from spanproof.rules.tallies import (
    Example,
    Tally,
    Total,
    describe_with_template,
    join_series,
    merge_tallies,
    tally,
)
from spanproof.table.grouping import Groups
from spanproof.table.texts import Texts
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.wording import join_route_names
from spanproof.vocabulary.thresholds import MS, Threshold

K = TypeVar("K")
MESSAGES: Final = Threshold("backlog-messages", 10, "messages of one queue that wait", 1)
_EXPORT_NS: Final = 6000 * MS  # SDKs export every 5 s by default (OTEL_BSP_SCHEDULE_DELAY)
_PROCESSED_MIN: Final = 5
_PROCESSED_SHARE: Final = 0.5  # of the earlier messages; with fewer, the rest may be sampled out


class _Activity(NamedTuple):
    """So many spans, with their first and last end. `longest_ns` is from a send to that end."""

    n: int
    first_ns: int
    last_ns: int
    longest_ns: int


class _Survey(NamedTuple):
    sent: dict[str, _Activity]  # by queue
    processed: dict[tuple[str, str], _Activity]  # by queue and service
    n_min: int


def search_stopped() -> Steps[tuple[Tally, dict[str, Any]]]:
    sent, processed, n_min = yield from collect(_survey, _merge_surveys)
    sent = {queue: own for queue, own in sorted(sent.items()) if own.n >= n_min}
    consumed: dict[str, list[_Activity]] = {}
    for (queue, _service), own in processed.items():
        consumed.setdefault(queue, []).append(own)
    unseen = {queue: own.n for queue, own in sent.items() if queue not in consumed}
    covered = {"unprocessed_messages": unseen} if unseen else {}
    silent = {
        (queue, service): own
        for (queue, service), own in processed.items()
        if queue in sent and own.n >= _PROCESSED_MIN
        if sent[queue].last_ns - own.last_ns >= _EXPORT_NS + own.longest_ns
    }
    found = (yield from collect(partial(_tally_later, silent), merge_tallies)) if silent else {}

    def has_stopped(total: Total) -> bool:
        service, queue, _how = total.worst.key
        n_sent, own = sent[queue].n, processed[queue, service]
        n_done = sum(one.n for one in consumed[queue])
        # Services that share a queue add up to what was sent. A successor, such as a release under
        # a new name, begins late and goes on.
        is_taken_over = abs(n_done - n_sent) < min(total.n_cases, own.n) / 2 or any(
            2 * one.first_ns > own.first_ns + own.last_ns and one.last_ns > own.last_ns + _EXPORT_NS
            for one in consumed[queue]
        )
        n_by_stopped = sum(
            one.n for one in consumed[queue] if one.last_ns <= own.last_ns + _EXPORT_NS
        )
        was_usual = n_by_stopped >= _PROCESSED_SHARE * (n_sent - total.n_cases)
        return total.n_cases >= n_min and was_usual and not is_taken_over

    return {name: total for name, total in found.items() if has_stopped(total)}, covered


def _survey(part: Recording) -> _Survey:
    requests, linked, n_min = part.requests, part.linked.requests, part.thresholds[MESSAGES]
    sends = requests.remember(find_queued)
    sent = _sum_up(requests, sends, name_queues(requests, sends), requests.duration[sends])
    rows, source = list_sources(requests, linked)
    # A consumer whose clock is behind seems to end before the send, and to have stopped early.
    delay = abs(requests.end[rows] - linked.start[source])
    processed = _sum_up(requests, rows, name_queues(linked, source), delay)
    return _Survey(_add({}, ((key[0], own) for key, own in sent)), dict(processed), n_min)


def _sum_up(
    requests: Requests, rows: Int32, queues: Texts, delay: Int64
) -> Iterator[tuple[tuple[str, str], _Activity]]:
    alike = Groups.by(np.arange(rows.size), queues.codes, requests.service.codes[rows])
    keys = queues.take(alike.first).to_list(), requests.service.take(rows[alike.first]).to_list()
    end = requests.end[rows[alike.rows]]
    figures = alike.sizes, -alike.max(-end), alike.max(end), alike.max(delay[alike.rows])
    activities = map(_Activity, *(column.tolist() for column in figures))
    return zip(zip(*keys, strict=True), activities, strict=True)


def _add(known: dict[K, _Activity], more: Iterator[tuple[K, _Activity]]) -> dict[K, _Activity]:
    for key, own in more:
        old = known.get(key, own._replace(n=0))
        latest = max(old.last_ns, own.last_ns), max(old.longest_ns, own.longest_ns)
        known[key] = _Activity(old.n + own.n, min(old.first_ns, own.first_ns), *latest)
    return known


def _merge_surveys(first: _Survey, second: _Survey) -> _Survey:
    _add(first.sent, iter(second.sent.items()))
    _add(first.processed, iter(second.processed.items()))
    return first


def _tally_later(silent: dict[tuple[str, str], _Activity], part: Recording) -> Tally:
    """By consumer and queue. A case is a message that was sent after the consumer's last work."""
    requests, keys = part.requests, list(silent)
    sends = requests.remember(find_queued)
    queues, start = name_queues(requests, sends), requests.start
    alike = Groups.by(np.arange(sends.size), queues.codes)
    names = queues.take(alike.first).to_list()
    of_queue = {name: sends[alike.members(nth)] for nth, name in enumerate(names)}
    each = ((of_queue.get(key[0], sends[:0]), silent[key].last_ns) for key in keys)
    later = [own[start[own] > last_ns] for own, last_ns in each]
    rows, number = np.concatenate(later), np.repeat(np.arange(len(keys)), [*map(len, later)])

    def describe(case: int) -> Example:
        (queue, service), own = keys[number[case]], silent[keys[number[case]]]
        facts = {
            "service": service,
            "operation": queue,
            "sender": requests.service.at(rows[case]),
            "processed": own.n,
            "stopped_unix_ns": own.last_ns,
            "wait_ns": int(start[rows[case]]) - own.last_ns,
        }
        return Example((service, queue, "stopped"), [rows[case]], facts)

    return tally(requests, rows, (number,), describe, sizes=(start[rows],))


def list_stopped(found: Tally) -> Iterator[Finding]:
    """One finding for each consumer, with a series for each of several queues."""
    consumers: dict[str, list[Total]] = {}
    for total in sorted(found.values(), key=lambda total: (-total.n_cases, total.worst.key)):
        consumers.setdefault(total.worst.key[0], []).append(total)
    for totals in consumers.values():
        finding = describe_with_template(_describe, totals[0])
        if others := [total.worst.key[1] for total in totals[1:]]:
            also = f"It also stopped processing {join_route_names(others)}."
            finding = join_series(finding, [*map(_describe, totals)], also)
        yield finding


def _describe(total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    service, queue = facts["service"] or "the consumer", facts["operation"]
    what = f"stopped processing {queue} at {time_of_day(facts['stopped_unix_ns'])}"
    detail = (
        f"It had processed {facts['processed']:,}, and {facts['sender'] or 'the sender'} goes on "
        f"sending for at least {roughly(facts['wait_ns'])}."
    )
    return total.finding(
        CODES,
        "pattern.backlog",
        f"{service} {what}, and {n:,} messages were sent after that",
        {"messages": n},
        details=(detail,),
        advice=f"check that {service} runs, takes these messages and exports its spans; "
        "if it runs, look for other work that occupies all its workers",
        impact=Impact(Harm.DAMAGE),
        headline=f"{service} stopped processing {queue}",
        brief=f"it {what}",
        services=(facts["service"],),
    )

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
_REVISION: Final = 2


class _Activity(NamedTuple):
    """So many spans, of which the last ends then. `longest_ns` is from a send to its work's end."""

    n: int
    last_ns: int
    longest_ns: int


class _Survey(NamedTuple):
    sent: dict[str, _Activity]  # by queue
    processed: dict[tuple[str, str], _Activity]  # by queue and service
    n_min: int


def search_stopped() -> Steps[tuple[Tally, dict[str, Any]]]:
    sent, processed, n_min = yield from collect(_survey, _merge_surveys)
    sent = {queue: own for queue, own in sorted(sent.items()) if own.n >= n_min}
    consumed = {queue for queue, _service in processed}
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
        n_sent, n_done = sent[queue].n, processed[queue, service].n
        # Services that share a queue, as in a release under a new name, add up to what was sent.
        n_by_others = sum(own.n for key, own in processed.items() if key[0] == queue) - n_done
        is_taken_over = abs(n_done + n_by_others - n_sent) < min(total.n_cases, n_done) / 2
        was_usual = n_done >= _PROCESSED_SHARE * (n_sent - total.n_cases)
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
    figures = alike.sizes, alike.max(requests.end[rows[alike.rows]]), alike.max(delay[alike.rows])
    activities = map(_Activity, *(column.tolist() for column in figures))
    return zip(zip(*keys, strict=True), activities, strict=True)


def _add(known: dict[K, _Activity], more: Iterator[tuple[K, _Activity]]) -> dict[K, _Activity]:
    for key, own in more:
        n, last_ns, longest_ns = known.get(key, (0, 0, 0))
        known[key] = _Activity(
            n + own.n, max(last_ns, own.last_ns), max(longest_ns, own.longest_ns)
        )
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
    later = [sends[queues.matches(k[0].__eq__) & (start[sends] > silent[k].last_ns)] for k in keys]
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

    revisions = np.full(rows.size, _REVISION)
    return tally(requests, rows, (number,), describe, sizes=(start[rows],), revisions=revisions)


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
        advice=f"check that {service} runs, reads {queue} and exports its spans; "
        "if it runs, look for other work that occupies all its workers",
        impact=Impact(Harm.DAMAGE),
        headline=f"{service} stopped processing {queue}",
        brief=f"it {what}",
        services=(facts["service"],),
    )

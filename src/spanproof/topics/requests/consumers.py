"""What the rules about queued work share: the deliveries of each consumer meet in one place.

A *consumer* is a service, a consumer group and the name of a span.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.calls.deliveries import (
    describe_deliveries,
    describe_senders,
    find_deliveries,
    read_groups,
    read_sharing,
)
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.calls.timeline import Timeline
from spanproof.recording import Recording
from spanproof.recording.steps import Columns, Sent, Steps, reduce_groups, regroup, scatter
from spanproof.rules.cases import (
    Describe,
    Description,
    Facts,
    describe_cases,
    group_rows,
    identify_spans,
    number_rows,
    sort_rows,
    stack_rows,
    take_rows,
)
from spanproof.rules.searches import Across
from spanproof.rules.stretches import Members, Stretches, survey_groups
from spanproof.rules.tallies import Tally, Total, merge_tallies
from spanproof.table.grouping import Groups, number_keys, rows_where
from spanproof.table.hashes import hash_columns, match_keys
from spanproof.topics.requests.wording import advise
from spanproof.vocabulary.thresholds import MS, Thresholds

Find = Callable[[Thresholds, Timeline, Columns], Tally]
"""Is given the columns of `describe_deliveries` and `read_sharing`, and "stretch", "group", "queue"
and "process". "group" is the consumer, and "queue" its service with the destination."""

_AT_ONCE_NS: Final = 100 * MS  # within which the copies of a broadcast arrive
_OVERLAP_NS: Final = 500 * MS  # between two clocks
_SPELLINGS: Final = {  # Temporal's settings in plain words (under ""), and in each of its SDKs
    "concurrency": {
        "": "limit of concurrent activities",
        "go": "MaxConcurrentActivityExecutionSize",
        "java": "maxConcurrentActivityExecutionSize",
        "nodejs": "maxConcurrentActivityTaskExecutions",
        "python": "max_concurrent_activities",
    },
    "attempts": {
        "": "the maximum attempts",
        **dict.fromkeys(("dotnet", "go"), "MaximumAttempts"),
        **dict.fromkeys(("java", "nodejs"), "maximumAttempts"),
        "python": "maximum_attempts",
    },
    "policy": {
        "": "retry policy",
        **dict.fromkeys(("dotnet", "go", "python"), "RetryPolicy"),
        "java": "RetryOptions",
    },
    "timeout": {
        "": "start-to-close timeout",
        **dict.fromkeys(("dotnet", "go"), "StartToCloseTimeout"),
        **dict.fromkeys(("java", "nodejs"), "startToCloseTimeout"),
        "python": "start_to_close_timeout",
    },
}


def search_deliveries(
    subject: str, find: Find, describe: Describe, *, with_senders: bool = False
) -> Across:
    """With `with_senders`, a message whose context was not passed on finds its sender by its id."""
    return Across(subject, partial(_search, find, describe, with_senders=with_senders))


def _search(
    find: Find, describe: Describe, *, with_senders: bool
) -> Steps[tuple[Tally, dict[str, int]]]:
    stretches = yield from survey_groups(_find_members, _have_several)
    if not stretches.wanted:
        return {}, {}
    rows, _ = yield from scatter(partial(_send_deliveries, stretches, with_senders=with_senders))
    if with_senders:
        rows, _ = yield from regroup(rows, _add_senders)
    found = yield from reduce_groups(rows, partial(_apply, find, stretches.limits), merge_tallies)
    return (yield from describe_cases(found, describe)), {}


def _find_members(requests: Requests) -> Members:
    def survey(some: Int32) -> Columns:
        group = requests.hashes.of_texts(read_groups(requests, some))
        return {"group": hash_columns(requests.hashes.of_services(some), group)}

    rows = requests.remember(find_deliveries)
    number = number_keys(requests.service.codes[rows], read_groups(requests, rows).codes)
    return Members.of(rows, number, requests.start, survey)


def _have_several(services: Groups, classes: Columns, _limits: Thresholds) -> Mask:
    return services.sum(classes["n"][services.rows]) >= 2


def _send_deliveries(stretches: Stretches, part: Recording, *, with_senders: bool) -> Sent:
    requests, hashes = part.requests, part.requests.hashes
    members, stretch = stretches.select(requests.remember(_find_members))
    rows, owner = members.rows, members.classes["group"][members.number]
    name = hashes.of_texts(requests.masked_name.take(rows))
    destination = hashes.of_texts(requests.attributes.destination.take(rows))
    columns = identify_spans(requests, rows) | {
        "stretch": stretch,
        "group": hash_columns(owner, name),
        "queue": hash_columns(owner, destination, np.where(destination < 0, name, -1)),
        "process": hashes.of_processes(rows),
        **read_sharing(requests, rows),
        "start": requests.start[rows],
        "end": requests.end[rows],
        "in_test": requests.in_tests[rows],
    }
    every = requests.remember(_find_members).rows
    described = requests.remember(
        describe_deliveries, None if part.linked is part else part.linked.requests
    )
    columns |= take_rows(described, np.searchsorted(every, rows))
    if not with_senders:
        return Sent(stretch, columns)
    columns = stack_rows(
        columns | {"is_delivery": np.ones(rows.size, np.bool_)}, describe_senders(requests)
    )
    return Sent(np.where(columns["own_id"] >= 0, columns["own_id"], columns["stretch"]), columns)


def _add_senders(rows: Columns) -> Sent:
    """The deliveries, each without a scheduler with the only span that sent its id, if any."""
    senders = rows_where(~rows["is_delivery"])
    alike = group_rows(rows["own_id"][senders])
    senders, deliveries = (
        senders[alike.keep(alike.sizes == 1).rows],
        rows_where(rows["is_delivery"]),
    )
    found = take_rows(rows, deliveries)
    wanted = np.where(found["scheduler"] < 0, found["own_id"].clip(0), 0)
    own, sender = match_keys(wanted, rows["own_id"][senders])
    for name in ("scheduler", "sent_from", "sent_until", "sender"):
        found[name][own] = rows[name][senders[sender]]
    found["is_delayed"][own] |= rows["is_delayed"][senders[sender]]
    return Sent(found["stretch"], found)


def _apply(find: Find, limits: Thresholds, rows: Columns) -> Tally:
    if not rows["position"].size:
        return {}
    rows = sort_rows(rows)
    return find(limits, Timeline(rows["start"], rows["end"], rows["id"]), rows)


def group_messages(spans: Timeline, rows: Columns, column: str) -> Groups:
    """The deliveries of each "message" or "job" to each consumer, by start."""
    known = rows_where(rows[column] >= 0)
    own = take_rows({name: rows[name] for name in ("stretch", "group", column)}, known)
    # In a declared broadcast, each process has a message of its own.
    alike = group_rows(*own.values(), np.where(rows["is_for_each"], rows["process"], -1)[known])
    return spans.by_start(Groups(known[alike.rows], alike.bounds))


def find_overtaken(spans: Timeline, rows: Columns, messages: Groups) -> Mask:
    """By place: the deliveries that begin well after the one before, while that still runs."""
    later, earlier = messages.rows, np.roll(messages.rows, 1)
    is_sure = (rows["process"][later] == rows["process"][earlier]) | ~rows["failed"][earlier]
    overlaps = spans.end[earlier] - spans.start[later] > np.where(is_sure, MS, _OVERLAP_NS)
    is_late = spans.start[later] - spans.start[earlier] >= _OVERLAP_NS
    return np.asarray((messages.position > 0) & overlaps & is_late)


def are_broadcasts(spans: Timeline, rows: Columns, messages: Groups) -> Mask:
    """By message: whether its consumer gets most messages once in each replica, without a group.

    Replicas may lack a name of their own; then their copies arrive at once.
    """
    if not len(messages):
        return np.zeros(0, np.bool_)
    first, last = messages.first, messages.last
    process = number_rows(rows["stretch"], rows["process"])
    is_spread = messages.count_distinct(process[messages.rows]) == messages.sizes
    # A process that begins after another one has stopped is its successor, and no replica.
    lives = Groups.numbered(np.arange(process.size), process, int(process.max()) + 1)
    born, died = -lives.max(-spans.start[lives.rows]), lives.max(spans.end[lives.rows])
    is_spread &= born[process[last]] < died[process[first]] + _OVERLAP_NS
    is_spread &= messages.sum(find_overtaken(spans, rows, messages)) == 0
    is_retried = messages.sum(rows["failed"][messages.rows]) >= messages.sizes - 1
    is_spread &= ~is_retried | (spans.start[last] - spans.start[first] < _AT_ONCE_NS)
    at_once = spans.start[last] - spans.start[first] < _AT_ONCE_NS
    at_once &= spans.start[last] < spans.end[first]
    at_once |= rows["is_for_each"][first] & ~is_retried
    is_copied = (messages.sizes > 1) & (is_spread | at_once) & ~rows["is_for_one"][first]
    consumers = group_rows(rows["stretch"][first], rows["group"][first])
    is_usual = np.empty(len(messages), np.bool_)
    is_usual[consumers.rows] = (2 * consumers.sum(is_copied[consumers.rows]) > consumers.sizes)[
        consumers.number
    ]
    return is_usual & is_copied


def describe_consumer(
    libraries: Iterable[str], requests: Requests, span: Operation, facts: Facts
) -> Description:
    """A case that is known by its consumer."""
    group = read_groups(requests, np.array([span.row], np.int32)).at(0)
    facts = {"service": span.service, "operation": span.label, **facts}
    facts["library"] = span.find_library(libraries)
    return Description(facts, (span.service, span.name, group))


def advise_consumer(general: str, by_library: Mapping[str, str], total: Total) -> str:
    """Return what `advise` does, with Temporal's settings spelt as in the consumer's language.

    The advice names a setting by its key in `_SPELLINGS`, in braces.
    """
    settings = {key: names.get(total.language, names[""]) for key, names in _SPELLINGS.items()}
    return advise(general, by_library, total).format_map(settings)

"""What became of the data on which a component failed, by where each error ends.

An error is counted once, at its origin, although every component on its way back may log it.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from spanproof.topics.processes.collector.balance.failures import (
    UNSENT,
    Failure,
    list_discarded,
    list_given_up,
    list_returned,
    quote_log,
    read_counter,
    read_log,
    reduce_to_parts,
)
from spanproof.topics.processes.collector.balance.layout import Ends, Layout, Queueing
from spanproof.topics.processes.collector.balance.result import Amount, Entry, Fate, count_items
from spanproof.topics.processes.collector.balance.telemetry import Life, Subject, Topic


def list_failures(life: Life, layout: Layout) -> list[Entry]:
    """An entry for each error of one process."""
    entries: list[Entry] = []
    for subject in (*layout.list_subjects("processor"), *layout.list_subjects("exporter")):
        entries += _of_origin(life, layout, subject)
    entries = [_check_retries(_check_disk(entry, layout), layout) for entry in entries]
    entries = [_add_statuses(entry, life) for entry in entries]
    entries += _of_holders(life, layout, entries)
    entries += _of_receivers(life, layout, entries)
    entries += _of_limiter(life, entries)
    return entries


def _of_origin(life: Life, layout: Layout, subject: Subject) -> Iterator[Entry]:
    queueing = layout.find_queueing(subject)
    for failure in list_discarded(life, layout, subject):
        if fate := _judge_discarded(failure, queueing):
            yield _make_entry(fate, subject, failure)
    for failure in list_returned(life, layout, subject):
        entry = _follow(life, layout, failure, subject)
        if entry.fate == "lost" and queueing == "waits":
            entry = _follow(life, layout, reduce_to_parts(life, subject, failure), subject)
        yield _confirm(entry, life) if entry.fate == "lost" else entry


def _confirm(entry: Entry, life: Life) -> Entry:
    """An upper bound proves no loss, unless receivers have counted one."""
    if entry.amount.bound != "at_most":
        return entry
    if n_lost := min(_count_receivers_losses(life, entry.holders), entry.amount.n):
        return replace(entry, amount=Amount(n_lost, entry.amount.unit))
    return replace(entry, fate="doubtful")


def _count_receivers_losses(life: Life, losers: Sequence[Subject]) -> int:
    """0 if a processor is among them, since that has no such counter."""
    if not life.scrape or any(one.role != "receiver" for one in losers):
        return 0
    return sum(life.scrape.count("refused", one) for one in losers)


def _make_entry(fate: Fate, origin: Subject, failure: Failure) -> Entry:
    cause, amount, evidence, n_later, _ = failure
    return Entry(fate, origin, cause, amount, evidence, n_later=n_later)


def _judge_discarded(failure: Failure, queueing: Queueing) -> Fate | None:
    if failure.cause == "partial" and not failure.amount.n:  # the backend only warns
        return None
    if failure.cause != "shutdown":
        return "lost"
    if queueing == "stored":  # it logs as dropped what it keeps for the next start
        return None
    return "doubtful" if queueing == "unseen" else "lost"


def _follow(life: Life, layout: Layout, failure: Failure, origin: Subject) -> Entry:
    ends = layout.find_ends(origin)
    if ends.has_failover:
        return _make_entry("rerouted", origin, failure)
    if not ends.losers:
        return _make_entry("refused", origin, failure)
    if ends.keepers or ends.is_guessed:
        reports = layout.find_reports(origin, ends.losers, failure.cause)
        return _divide(life, failure, origin, ends, reports)
    return replace(_make_entry("lost", origin, failure), holders=ends.losers)


def _divide(
    life: Life, failure: Failure, origin: Subject, ends: Ends, reports: Sequence[Topic]
) -> Entry:
    """An error that can reach both a buffer and a client, by what each of them has reported."""
    reporting = (topic.subject._replace(signal=origin.signal) for topic in reports)
    holders = tuple(dict.fromkeys(reporting)) or ends.losers
    lost = replace(_make_entry("lost", origin, failure), holders=holders)
    refused, unit = _make_entry("refused", origin, failure), failure.amount.unit
    if not (life.scrape and life.scrape.is_whole):
        if sum(life.messages[topic].n_lines for topic in reports) >= failure.n_lines > 0:
            return lost  # the buffer has logged each error
        return replace(lost, amount=Amount(0, unit, "at_least")) if reports else refused
    n_refused = sum(life.scrape.count("refused", one) for one in ends.keepers)
    n_unheard = max(failure.amount.n - failure.n_later - n_refused, 0)
    if not n_refused and (reports or not failure.n_later):  # no client has heard of any
        return lost
    if reports or _count_receivers_losses(life, ends.losers):
        return replace(lost, amount=Amount(n_unheard, unit, "at_least"), n_later=0)
    if life.has_start or not n_unheard:  # a whole log would have the buffer's warning
        return refused
    return replace(lost, fate="doubtful", amount=Amount(n_unheard, unit, "at_most"), n_later=0)


def _check_retries(entry: Entry, layout: Layout) -> Entry:
    """A bare error means that retries are off, unless the exporter retries in a way of its own."""
    is_own_timeout = entry.cause == "deadline" and entry.fate != "refused" and not entry.holders
    is_bare = entry.cause in ("not_retried", "other") or is_own_timeout
    if entry.origin.role != "exporter" or not is_bare:
        return entry
    if not (component := layout.find(entry.origin)):
        return replace(entry, cause=UNSENT) if entry.cause == "other" else entry
    has_no_retries = component.behaviour == "send" and component.retry == "off"
    return replace(entry, cause="not_retried" if has_no_retries else UNSENT)


def _check_disk(entry: Entry, layout: Layout) -> Entry:
    """Without a stored queue, the disk is that of the exporter's own output."""
    is_own = entry.cause == "disk_full" and layout.find_queueing(entry.origin) != "stored"
    return replace(entry, cause="unwritable") if is_own else entry


def _add_statuses(entry: Entry, life: Life) -> Entry:
    """Remote write calls every status from 400 to 499 permanent, and logs it in another message."""
    topics = [one for one in life.find("answered", entry.origin) if one.cause != "outage"]
    if entry.cause != "permanent" or not topics:
        return entry
    cause = entry.cause if topics[1:] else topics[0].cause
    statuses = (quote_log(life, topic) for topic in topics)
    return replace(entry, cause=cause, evidence=(*entry.evidence, *statuses))


def _of_holders(life: Life, layout: Layout, entries: Sequence[Entry]) -> Iterator[Entry]:
    """The losses that a holder reports, and that no entry of an origin has."""
    explained = {holder for entry in entries if entry.fate == "lost" for holder in entry.holders}
    causes = {(holder, entry.cause) for entry in entries for holder in entry.holders}
    for holder in layout.list_reporting_holders():
        if layout.counts_after_retries(holder) or _only_relays(life, holder, entries):
            continue
        for failure in (*read_log(life, "unsent", holder), *read_log(life, "dropped", holder)):
            has_own_origin = failure.cause in ("limiter", "other")  # not that of an exporter
            if (holder, failure.cause) in causes or (holder in explained and not has_own_origin):
                continue
            yield _make_loss(holder, failure)


def _make_loss(holder: Subject, failure: Failure) -> Entry:
    """A message without a number shows that some data was lost."""
    amount = failure.amount if failure.amount.n else failure.amount._replace(bound="at_least")
    return _make_entry("lost", holder, failure._replace(amount=amount))


def _only_relays(life: Life, holder: Subject, entries: Sequence[Entry]) -> bool:
    """Whether its errors are those of another signal, which a connector made from its data."""
    behind = [one for one in entries if one.origin.signal != holder.signal]
    own = [one for one in behind if holder._replace(signal=one.origin.signal) in one.holders]
    errors = {said.error for one in own for said in life.find("rejected", one.origin).values()}
    return bool(errors) and {said.error for said in life.find("unsent", holder).values()} <= errors


def _of_receivers(life: Life, layout: Layout, entries: Sequence[Entry]) -> Iterator[Entry]:
    """What a receiver counts as refused, if no other entry has it."""
    lost = [entry for entry in entries if entry.fate == "lost"]
    losers = {one for entry in lost for one in entry.holders or [entry.origin]}
    signals = {entry.origin.signal for entry in entries if entry.fate in ("refused", "doubtful")}
    for receiver in layout.list_subjects("receiver"):
        if receiver in losers:
            continue
        if layout.counts_after_retries(receiver):
            yield from (_make_loss(receiver, one) for one in list_given_up(life, receiver))
            continue
        counter, keeps = read_counter(life, "refused", receiver), layout.keeps_refused(receiver)
        if not (counter and counter.value):
            continue
        amount = count_items(counter.value, receiver.signal)
        if keeps is None:
            yield Entry("doubtful", receiver, "other", amount._replace(bound="at_most"), (counter,))
        elif not (keeps and receiver.signal in signals):
            yield Entry("refused" if keeps else "lost", receiver, "other", amount, (counter,))


def _of_limiter(life: Life, entries: Sequence[Entry]) -> Iterator[Entry]:
    """Without its counter. It logs neither its name nor a number."""
    if any(entry.cause == "limiter" for entry in entries):
        return
    limiter, some = Subject("processor", "memory_limiter", ""), count_items(0, "", "at_least")
    for topic in life.find("limited"):
        yield Entry("refused", limiter, "limiter", some, (quote_log(life, topic),))

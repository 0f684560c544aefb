"""The errors in the log and the counters of one process, each read by where it ends.

An error is counted once, at its origin, although every component on its way back may log it. The
counter gives the number, and the log gives the cause. The log alone gives a number too, but only a
lower bound if it is sampled or has no beginning.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from spanproof.topics.processes.collector.balance.layout import BUFFERED, Ends, Layout, Queueing
from spanproof.topics.processes.collector.balance.result import (
    Amount,
    Counted,
    Entry,
    Evidence,
    Fate,
    Logged,
    count_items,
)
from spanproof.topics.processes.collector.balance.telemetry import (
    Life,
    Mark,
    MessageKind,
    Messages,
    Series,
    Subject,
    Topic,
)

UNSENT: Final = "send_failed"  # the causes of errors for which there is only a counter
UNQUEUED: Final = "enqueue_failed"


class Failure(NamedTuple):
    """Items on which a component failed for one cause."""

    cause: str
    amount: Amount
    evidence: tuple[Evidence, ...]
    n_later: int = 0
    n_lines: int = 0


def read_counter(life: Life, name: str, subject: Subject) -> Counted | None:
    """None without a scrape."""
    if not (scrape := life.scrape):
        return None
    earlier = life.scrapes[-2].count(name, subject) if life.scrapes[1:] else None
    spelling = scrape.spellings.get(Series(name, subject), name)
    return Counted(spelling, scrape.path, scrape.count(name, subject), earlier)


def quote_log(life: Life, topic: Topic) -> Logged:
    said = life.messages[topic]
    first, is_sampled = Mark(said.path, said.line), topic.kind in life.sampled
    return Logged(first, said.n_lines, said.n_items, said.error, is_sampled)


def list_failures(life: Life, layout: Layout) -> list[Entry]:
    entries: list[Entry] = []
    for subject in (*layout.list_subjects("processor"), *layout.list_subjects("exporter")):
        entries += _of_own_work(life, layout, subject)
        ends = layout.find_ends(subject)
        entries += (_follow(life, one, subject, ends) for one in _returned(life, layout, subject))
    entries = [_check_retries(entry, layout) for entry in entries]
    entries += _of_holders(life, layout, entries)
    entries += _of_receivers(life, layout, entries)
    return entries


def _check_retries(entry: Entry, layout: Layout) -> Entry:
    """A bare error means that retries are off, unless the exporter retries in a way of its own."""
    is_abandoned = entry.cause == "deadline" and entry.fate != "refused" and not entry.holders
    if entry.origin.role != "exporter" or not (
        entry.cause in ("not_retried", "other") or is_abandoned
    ):
        return entry
    if not (component := layout.find(entry.origin)):
        return replace(entry, cause=UNSENT) if entry.cause == "other" else entry
    has_no_retries = component.behaviour == "send" and component.retry == "off"
    return replace(entry, cause="not_retried" if has_no_retries else UNSENT)


def _of_own_work(life: Life, layout: Layout, subject: Subject) -> Iterator[Entry]:
    """What a component loses after it has told its caller that all is well."""
    failures = [*_read_log(life, "partial", subject), *_read_log(life, "unsplit", subject)]
    queueing = layout.find_queueing(subject)
    if subject.role == "exporter" and queueing in BUFFERED:
        counter = read_counter(life, "send_failed", subject)
        failures += _reconcile(life, "dropped", subject, counter, _guess_unsent(layout, subject))
    for cause, amount, evidence, n_later, _ in failures:
        if fate := _judge_drop(cause, amount, queueing):
            yield Entry(fate, subject, cause, amount, evidence, n_later=n_later)


def _judge_drop(cause: str, amount: Amount, queueing: Queueing) -> Fate | None:
    if cause == "partial" and not amount.n:  # the backend only warns
        return None
    if cause == "shutdown" and queueing == "stored":  # it logs what it keeps for the next start
        return None
    return "doubtful" if cause == "shutdown" and queueing == "unseen" else "lost"


def _returned(life: Life, layout: Layout, subject: Subject) -> list[Failure]:
    """The errors that begin at a component, and go back to its caller."""
    queueing = layout.find_queueing(subject)
    if subject.role == "processor":
        if own := _of_processor(life, subject):
            return [own]
        if queueing not in BUFFERED:  # it only passes on the errors of others
            return []
    if queueing == "none":
        counter, guess = read_counter(life, "send_failed", subject), _guess_unsent(layout, subject)
    else:  # with wait_for_result, this counter has the failures of both kinds
        counter = read_counter(life, "enqueue_failed", subject)
        guess = UNSENT if queueing == "waits" else _guess_unqueued(layout, subject)
    return _reconcile(life, "rejected", subject, counter, guess)


def _of_processor(life: Life, subject: Subject) -> Failure | None:
    """A processor that fails counts the request as incoming only (core, processorhelper)."""
    names = ("refused", "incoming", "outgoing", "filtered")
    limited, incoming, outgoing, filtered = (read_counter(life, name, subject) for name in names)
    if not (limited and incoming and outgoing and filtered):
        return None
    if limited.value:
        return Failure("limiter", count_items(limited.value, subject.signal), (limited,))
    n_missing = incoming.value - outgoing.value - filtered.value
    errors = list(life.find("unknown", subject))  # without one, the difference may be in flight
    if n_missing <= 0 or not errors or not _has_returned_error(life, subject.signal):
        return None
    evidence = (incoming, outgoing, quote_log(life, errors[0]))
    return Failure("other", count_items(n_missing, subject.signal), evidence)


def _has_returned_error(life: Life, signal: str) -> bool:
    """Whether a holder or a receiver got one; a processor may also log an error and go on."""
    reports = (*life.find("unsent"), *life.find("dropped"))
    if any(topic.cause == "other" for topic in reports):
        return True
    counts = life.scrape.values.items() if life.scrape else ()
    return any(
        n
        for (name, one), n in counts
        if (name, one.role, one.signal) == ("refused", "receiver", signal)
    )


def _guess_unsent(layout: Layout, subject: Subject) -> str:
    """Behind a queue, endless retries leave only one way to fail."""
    component = layout.find(subject)
    is_endless = component and component.retry == "endless"
    return "permanent" if is_endless and layout.find_queueing(subject) in BUFFERED else UNSENT


def _guess_unqueued(layout: Layout, subject: Subject) -> str:
    component = layout.find(subject)
    if not (queue := component and (component.front or component.queue)):
        return UNQUEUED
    if queue.storage or queue.sizer != "requests":  # the disk or one large request may be at fault
        return UNQUEUED
    return "deadline" if queue.blocks else "queue_full"


def _read_log(life: Life, kind: MessageKind, subject: Subject) -> list[Failure]:
    """A failure for each cause, by the log alone."""
    is_whole = life.has_start and kind not in life.sampled
    return [
        Failure(
            topic.cause or kind,
            count_items(said.n_items, subject.signal, "exactly" if is_whole else "at_least"),
            (quote_log(life, topic),),
            _count_later(topic, said),
            said.n_lines,
        )
        for topic, said in life.find(kind, subject).items()
    ]


def _count_later(topic: Topic, said: Messages) -> int:
    """A shutdown follows the last scrape, even if the log's times cannot show that."""
    return said.n_items if topic.cause == "shutdown" else said.n_items_later


def _reconcile(
    life: Life, kind: MessageKind, subject: Subject, counter: Counted | None, guess: str
) -> list[Failure]:
    """What the log says, and what the counter has beyond that."""
    logged = _read_log(life, kind, subject)
    if not (counter and counter.value):
        return logged
    later = [one for one in logged if one.n_later == one.amount.n > 0]
    counted = [one for one in logged if one not in later]
    n_unlogged = counter.value - sum(one.amount.n - one.n_later for one in counted)
    if len(counted) == 1:
        is_recent = any(said.is_recent for said in life.find(kind, subject).values())
        may_go_on = is_recent and kind in life.sampled
        return [_complete(counted[0], counter, n_unlogged, may_go_on=may_go_on), *later]
    if n_unlogged <= 0:
        return logged
    if counted:  # the log names several causes, and does not say which of them the rest had
        guess = UNSENT if kind == "dropped" else UNQUEUED
    return [*logged, Failure(guess, count_items(n_unlogged, subject.signal), (counter,))]


def _complete(failure: Failure, counter: Counted, n_unlogged: int, *, may_go_on: bool) -> Failure:
    """The only cause in the log gets the counter's number."""
    amount = failure.amount
    if n_unlogged >= 0:  # otherwise the log goes on after the scrape, and knows more
        amount = Amount(amount.n + n_unlogged, amount.unit, "at_least" if may_go_on else "exactly")
    n_later = max(amount.n - counter.value, 0)
    return failure._replace(amount=amount, evidence=(counter, *failure.evidence), n_later=n_later)


def _follow(life: Life, failure: Failure, origin: Subject, ends: Ends) -> Entry:
    cause, amount, evidence, n_later, _ = failure
    entry = Entry("refused", origin, cause, amount, evidence, n_later=n_later)
    if ends.has_failover:  # if the last level fails too, those before the connector say so
        return replace(entry, fate="rerouted")
    if not (ends.keepers or ends.is_guessed):
        return replace(entry, fate="lost", holders=ends.losers) if ends.losers else entry
    if not ends.losers:
        return entry
    return _divide(life, entry, failure, ends)


def _divide(life: Life, entry: Entry, failure: Failure, ends: Ends) -> Entry:
    """An error that can reach both a buffer and a client, by what each of them has reported."""
    n_refused = (
        sum(life.scrape.count("refused", one) for one in ends.keepers)
        if life.scrape and life.scrape.is_whole
        else None
    )
    reports = [topic for one in ends.losers for topic in _find_reports(life, one)]
    reports = [topic for topic in reports if topic.cause == failure.cause]
    n_reports = sum(life.messages[topic].n_lines for topic in reports)
    holders = tuple(dict.fromkeys(topic.subject for topic in reports)) or ends.losers
    lost = replace(entry, fate="lost", holders=holders)
    if n_refused == 0 and not failure.n_later:  # no client has heard of it
        return lost
    if n_reports >= failure.n_lines > 0:  # the buffer has logged each error
        return lost
    if reports:
        n_unheard = 0 if n_refused is None else failure.amount.n - failure.n_later - n_refused
        amount = Amount(max(n_unheard, 0), failure.amount.unit, "at_least")
        return replace(lost, amount=amount, n_later=0)
    if life.is_logged and all(one.role != "receiver" for one in ends.losers):  # they would say so
        return entry
    return replace(lost, fate="doubtful", amount=failure.amount._replace(bound="at_most"))


def _find_reports(life: Life, holder: Subject) -> list[Topic]:
    return [*life.find("unsent", holder), *life.find("dropped", holder)]


def _of_holders(life: Life, layout: Layout, entries: Sequence[Entry]) -> Iterator[Entry]:
    """The losses that a holder reports, and whose origin has left no trace."""
    explained = {holder for entry in entries if entry.fate == "lost" for holder in entry.holders}
    causes = {(holder, entry.cause) for entry in entries for holder in entry.holders}
    for holder in layout.list_reporting_holders():
        failures = [*_read_log(life, "unsent", holder), *_read_log(life, "dropped", holder)]
        for cause, amount, evidence, n_later, _ in failures:
            has_own_origin = cause in ("limiter", "other")  # neither comes from an exporter
            if (holder, cause) in causes or (holder in explained and not has_own_origin):
                continue
            known = amount if amount.n else amount._replace(bound="at_least")
            yield Entry("lost", holder, cause, known, evidence, n_later=n_later)


def _of_receivers(life: Life, layout: Layout, entries: Sequence[Entry]) -> Iterator[Entry]:
    """Refusals whose origin has left no trace, such as the errors of a processor."""
    returned = [
        one for one in entries if one.fate in ("refused", "doubtful") or _ends_at_receiver(one)
    ]
    signals = {entry.origin.signal for entry in returned}
    for receiver in layout.list_subjects("receiver"):
        counter = read_counter(life, "refused", receiver)
        if counter and counter.value and receiver.signal not in signals:
            amount = count_items(counter.value, receiver.signal)
            yield Entry("refused", receiver, "other", amount, (counter,))
    if not any(entry.cause == "limiter" for entry in entries):
        for topic in life.find("limited"):  # it logs neither its name nor a number
            limiter, some = (
                Subject("processor", "memory_limiter", ""),
                count_items(0, "", "at_least"),
            )
            yield Entry("refused", limiter, "limiter", some, (quote_log(life, topic),))


def _ends_at_receiver(entry: Entry) -> bool:
    return any(holder.role == "receiver" for holder in entry.holders)

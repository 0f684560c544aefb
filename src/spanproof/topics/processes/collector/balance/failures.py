"""On how many items each component of one process failed, and why.

The counter gives the number, and the log gives the cause. The log alone gives a number too, but
only a lower bound if it is sampled or has no beginning.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from spanproof.topics.processes.collector.balance.layout import BUFFERED, Layout
from spanproof.topics.processes.collector.balance.result import (
    Amount,
    Counted,
    Evidence,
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
# Counters are read one after another, so a smaller share of the data may be between two of them.
SHARE_IN_FLIGHT: Final = 0.1
_WITH_STATEMENTS: Final = ("filter", "transform")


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


def list_discarded(life: Life, layout: Layout, subject: Subject) -> list[Failure]:
    """What a component gives up after it has told its caller that all is well."""
    failures = [*read_log(life, "partial", subject), *read_log(life, "unsplit", subject)]
    if subject.role == "exporter" and layout.find_queueing(subject) in BUFFERED:
        counter = read_counter(life, "send_failed", subject)
        failures += _reconcile(life, "dropped", subject, counter, _guess_unsent(layout, subject))
    for cause in ("stream_limit", "out_of_order"):
        if (counter := read_counter(life, cause, subject)) and counter.value:
            failures.append(Failure(cause, count_items(counter.value, subject.signal), (counter,)))
    return failures


def reduce_to_parts(life: Life, subject: Subject, failure: Failure) -> Failure:
    """With wait_for_result, a request that was split is rejected whole if one part of it fails."""
    counter = read_counter(life, "send_failed", subject)
    for part in _reconcile(life, "dropped", subject, counter, UNSENT):
        if part.cause == failure.cause and part.amount.n < failure.amount.n:
            is_exact = part.cause != UNSENT  # otherwise the rest may have met a full queue
            return (
                part if is_exact else part._replace(amount=part.amount._replace(bound="at_least"))
            )
    return failure


def list_given_up(life: Life, receiver: Subject) -> list[Failure]:
    """What a reader of logs lost, with or without retries."""
    kind: MessageKind = "dropped" if life.find("dropped", receiver) else "unsent"
    return _reconcile(life, kind, receiver, read_counter(life, "refused", receiver), "other")


def list_returned(life: Life, layout: Layout, subject: Subject) -> list[Failure]:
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
    errors = [quote_log(life, topic) for topic in life.find("unknown", subject)]
    is_reported = errors and _has_returned_error(life, subject.signal)
    # These two pass on every span or record that they do not count as filtered.
    passes_all = subject.name.partition("/")[0] in _WITH_STATEMENTS and subject.signal != "metrics"
    is_evident = passes_all and n_missing > SHARE_IN_FLIGHT * incoming.value
    if n_missing <= 0 or not (is_reported or is_evident):
        return None
    amount = count_items(n_missing, subject.signal, "exactly" if is_reported else "at_most")
    return Failure("other", amount, (incoming, outgoing, *errors))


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


def read_log(life: Life, kind: MessageKind, subject: Subject) -> list[Failure]:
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
    # A request can be empty, but a holder's message never has a number.
    logged = [one for one in read_log(life, kind, subject) if one.amount.n or kind == "unsent"]
    if not (counter and counter.value):
        return logged
    later = [one for one in logged if one.n_later == one.amount.n > 0]
    counted = [one for one in logged if one not in later]
    n_unlogged = counter.value - sum(one.amount.n - one.n_later for one in counted)
    can_give_up = kind == "dropped" and guess == UNSENT
    is_mixed = n_unlogged > 0 and can_give_up and _may_hide_outage(life, subject, counted)
    if len(counted) == 1 and not is_mixed:
        is_recent = any(said.is_recent for said in life.find(kind, subject).values())
        may_go_on = is_recent and kind in life.sampled
        return [_complete(counted[0], counter, n_unlogged, may_go_on=may_go_on), *later]
    if n_unlogged <= 0:
        return logged
    if counted:  # there are several causes, and the log does not say which of them the rest had
        guess = UNSENT if kind == "dropped" else UNQUEUED
    return [*logged, Failure(guess, count_items(n_unlogged, subject.signal), (counter,))]


def _may_hide_outage(life: Life, subject: Subject, logged: Sequence[Failure]) -> bool:
    """A sampled log may show only the first cause, while retries show that there is another."""
    is_never_retried = all(one.cause in ("permanent", "oversized") for one in logged)
    return is_never_retried and bool(life.find("retried", subject))


def _complete(failure: Failure, counter: Counted, n_unlogged: int, *, may_go_on: bool) -> Failure:
    """The only cause in the log gets the counter's number."""
    amount = failure.amount
    if n_unlogged >= 0:  # otherwise the log goes on after the scrape, and knows more
        amount = Amount(amount.n + n_unlogged, amount.unit, "at_least" if may_go_on else "exactly")
    n_later = max(amount.n - counter.value, 0)
    return failure._replace(amount=amount, evidence=(counter, *failure.evidence), n_later=n_later)

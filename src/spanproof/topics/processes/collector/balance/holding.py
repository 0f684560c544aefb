"""What no error reports: data that waits, is dropped or repeated, or ends with its process."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from spanproof.topics.processes.collector.balance.failures import (
    SHARE_IN_FLIGHT,
    quote_log,
    read_counter,
)
from spanproof.topics.processes.collector.balance.flow import Flow
from spanproof.topics.processes.collector.balance.layout import Layout
from spanproof.topics.processes.collector.balance.result import (
    Amount,
    Counted,
    Entry,
    Evidence,
    Fate,
    Restarted,
    count_items,
)
from spanproof.topics.processes.collector.balance.telemetry import (
    Life,
    MessageKind,
    Messages,
    Scrape,
    Subject,
    Topic,
)
from spanproof.topics.processes.collector.configuration import Configuration

COLLECTOR: Final = Subject("Collector", "", "")
_OF_STORAGE: Final[dict[MessageKind, tuple[Fate, str]]] = {
    "abandoned": ("lost", "abandoned"),
    "unrestored": ("lost", "unrestored"),
    "unretrieved": ("lost", "unrestored"),
    "unfetched": ("doubtful", "unfetched"),
}
_OF_DISK: Final[tuple[MessageKind, ...]] = ("undeleted", *_OF_STORAGE)
_FILLING: Final = 0.5  # of its capacity; a queue that is this full is named without another sign
_GROWTH_MIN: Final = 10  # requests; the consumers alone can hold that many, by default
_REQUEST_ITEMS: Final = 512  # the SDKs' largest batch; early on, one request is a large share
# With these, a trace that was decided early can be counted as evicted (contrib, processor.go).
_DECIDING_EARLY: Final = ("decision_wait_after_root_received", "sampling_strategy")


class Holdings:
    """The entries that need the last scrape of a process."""

    def __init__(self, life: Life, scrape: Scrape, layout: Layout, flow: Flow) -> None:
        self._life, self._scrape, self._layout, self._flow = life, scrape, layout, flow

    def list_entries(self, failures: Sequence[Entry]) -> Iterator[Entry]:
        for processor in self._layout.list_subjects("processor"):
            yield from self._of_selection(processor)
            yield from self._of_evictions(processor)
            yield from self._of_large_traces(processor)
            yield from self._of_groups(processor)
        for exporter in self._layout.list_subjects("exporter"):
            yield from self._of_disk(exporter)
            yield from self._of_translation(exporter)
            yield from self._of_remainder(exporter)
            yield from self._of_duplicates(exporter, failures)
            if not self._life.has_ended or self._has_grown(exporter):
                yield from self._of_backlog(exporter)

    def list_in_memory(self) -> Iterator[tuple[Subject, Amount]]:
        """What a kill right after the scrape would have lost."""
        for passage in self._flow.passages.values():
            yield from ((one, count_items(n, one.signal)) for one, n in passage.in_batch.items())
        for processor in self._layout.list_subjects("processor"):
            yield processor, self.count_undecided(processor)
        for subject in (
            *self._layout.list_subjects("processor"),
            *self._layout.list_subjects("exporter"),
        ):
            if self._layout.find_queueing(subject) in ("memory", "unseen"):
                yield from (
                    (subject, amount) for amount in filter(None, [self._count_queued(subject)])
                )

    def count_undecided(self, sampler: Subject) -> Amount:
        n_seen, n_decided, n_evicted = self._count_traces(sampler)
        n_grouped = self._scrape.count("groups_held", sampler)
        return Amount(max(n_seen - n_decided - n_evicted, 0) + n_grouped, "trace")

    def has_uncounted_holder(self, exporter: Subject) -> bool:
        """Whether data can wait before it in a component that does not say how much it holds."""
        return not all(
            self._scrape.has("traces_seen", one) or self._scrape.has("groups_held", one)
            for one in self._layout.list_holders(exporter)
        )

    def _count_traces(self, sampler: Subject) -> tuple[int, int, int]:
        """Those seen, decided and evicted. The sampler does not count a large one as decided."""
        names = ("traces_seen", "traces_decided", "traces_oversized", "traces_evicted")
        n_seen, n_decided, n_large, n_evicted = (self._scrape.count(one, sampler) for one in names)
        return n_seen, n_decided + n_large, n_evicted

    def _of_selection(self, processor: Subject) -> Iterator[Entry]:
        n, signal = self._flow.count_dropped(processor), processor.signal
        if n and self._scrape.has("filtered", processor):
            evidence = self._cite(processor, "filtered")
            yield Entry("dropped", processor, "filtered", count_items(n, signal), evidence)
        elif n:
            sampler = processor._replace(name="probabilistic_sampler")
            cause = "unhashable" if self._scrape.count("unhashable", sampler) else "sampled"
            evidence = self._cite(processor, "incoming", "outgoing") + self._cite(
                sampler, "unhashable"
            )
            yield Entry("dropped", processor, cause, count_items(n, signal), evidence)
        if n := self._scrape.count("traces_unsampled", processor):
            evidence = self._cite(processor, "traces_unsampled")
            yield Entry("dropped", processor, "sampled", Amount(n, "trace"), evidence)

    def _of_evictions(self, sampler: Subject) -> Iterator[Entry]:
        n_seen, n_decided, n_evicted = self._count_traces(sampler)
        if not n_evicted:
            return
        component, evidence = self._layout.find(sampler), self._cite(sampler, "traces_evicted")
        decides_early = component and not component.body.fields.keys().isdisjoint(_DECIDING_EARLY)
        if decides_early or n_decided + n_evicted > n_seen:
            yield Entry(
                "doubtful", sampler, "evicted", Amount(n_evicted, "trace", "at_most"), evidence
            )
        else:
            yield Entry("lost", sampler, "evicted", Amount(n_evicted, "trace"), evidence)

    def _of_large_traces(self, sampler: Subject) -> Iterator[Entry]:
        """No policy has seen them (contrib, tailsamplingprocessor/processor.go)."""
        if n := self._scrape.count("traces_oversized", sampler):
            evidence = self._cite(sampler, "traces_oversized")
            yield Entry("lost", sampler, "large_trace", Amount(n, "trace"), evidence)

    def _of_groups(self, grouper: Subject) -> Iterator[Entry]:
        """With `emit_strategy: service`, it passes on what it evicts (contrib, processor.go)."""
        if not (n := self._scrape.count("groups_evicted", grouper)):
            return
        component, evidence = self._layout.find(grouper), self._cite(grouper, "groups_evicted")
        if not component:
            yield Entry("doubtful", grouper, "evicted", Amount(n, "trace", "at_most"), evidence)
        elif component.body.at("emit_strategy").word != "service":
            yield Entry("lost", grouper, "evicted", Amount(n, "trace"), evidence)

    def _of_disk(self, exporter: Subject) -> Iterator[Entry]:
        """A queue that cannot write skips requests. Once it is empty, they are what is missing."""
        for topic in self._life.find("undeleted", exporter):
            logged, queue = quote_log(self._life, topic), self._flow.measure_queue(exporter)
            n_queued = self._count_reached(exporter)
            if n_queued is None or queue is None or queue.n:
                yield doubt_disk(exporter, logged)
            elif n_queued > 0:
                evidence: tuple[Evidence, ...] = (
                    *self._cite(exporter, "sent", "queue_size"),
                    logged,
                )
                yield Entry(
                    "lost", exporter, "skipped", count_items(n_queued, exporter.signal), evidence
                )

    def _of_translation(self, exporter: Subject) -> Iterator[Entry]:
        """Remote write counts requests, and also those in which a metric merely has no points."""
        if self._scrape.count("untranslated", exporter):
            some = count_items(0, exporter.signal, "at_least")
            evidence = self._cite(exporter, "untranslated")
            yield Entry("doubtful", exporter, "untranslated", some, evidence)

    def _of_remainder(self, exporter: Subject) -> Iterator[Entry]:
        """Too much is missing to be in flight, and the exporter holds nothing."""
        scrape, flow = self._scrape, self._flow
        is_idle = not (scrape.count("queue_size", exporter) or scrape.count("in_flight", exporter))
        has_bad_disk = any(self._life.find(kind, exporter) for kind in _OF_DISK)
        is_explained = has_bad_disk or not flow.is_exact(exporter)
        if not (is_idle and scrape.has("sent", exporter)) or is_explained:
            return
        n_missing = self._count_reached(exporter) or 0
        if n_missing > max(SHARE_IN_FLIGHT * (flow.count_offered(exporter) or 0), _REQUEST_ITEMS):
            amount = count_items(n_missing, exporter.signal, "at_most")
            evidence = self._cite(exporter, "sent", "queue_size")
            yield Entry("doubtful", exporter, "unaccounted", amount, evidence)

    def _of_duplicates(self, exporter: Subject, failures: Sequence[Entry]) -> Iterator[Entry]:
        """It has sent more than was accepted, while another branch made the receiver refuse."""
        if (n_offered := self._flow.count_offered(exporter)) is None:
            return
        n_extra = self._scrape.count("sent", exporter) - n_offered
        pipelines = self._flow.list_pipelines(exporter)
        receivers = {name for one in pipelines for name, _ in one.receivers}
        for entry in failures:
            other = entry.origin
            is_sibling = (
                other.role == "exporter" and other != exporter and other.signal == exporter.signal
            )
            if not (n_extra > 0 and is_sibling and entry.fate == "refused"):
                continue
            keepers = {one.name for one in self._layout.find_ends(other).keepers}
            if keepers & (
                receivers | {one.name for one in self._layout.find_ends(exporter).keepers}
            ):
                amount = count_items(min(n_extra, entry.amount.n), exporter.signal)
                evidence = self._cite(exporter, "sent")
                yield Entry("duplicated", exporter, "resent", amount, evidence, refuser=other.name)
                return

    def _of_backlog(self, exporter: Subject) -> Iterator[Entry]:
        """Only with a sign of trouble: every busy exporter holds some data."""
        life, scrape = self._life, self._scrape
        n_queued = scrape.count("queue_size", exporter)
        n_sending = scrape.count("in_flight", exporter)
        has_failed_writes = any(one.cause == "disk_full" for one in life.find("rejected", exporter))
        if not n_sending and (not n_queued or has_failed_writes):  # the gauge counts those too
            return
        retries = life.find("retried", exporter) | _find_silent_retries(life, exporter)
        recent = [topic for topic, said in retries.items() if said.is_recent or not life.has_start]
        is_filling = n_queued > _FILLING * scrape.count("queue_capacity", exporter)
        if not (recent or is_filling or self._has_grown(exporter)):
            return
        evidence: list[Evidence] = [*self._cite(exporter, "queue_size", "queue_capacity")]
        evidence += (quote_log(life, topic) for topic in recent)
        amount = self._count_waiting(exporter)
        yield Entry("held", exporter, "retrying" if recent else "behind", amount, tuple(evidence))

    def _count_waiting(self, exporter: Subject) -> Amount:
        """Without a queue, the data waits in the holders before it, or with its clients."""
        if queued := self._count_queued(exporter):
            return queued
        n_pending = self._flow.count_pending(exporter) or 0
        if n_pending > 0 and not self._flow.has_refusals(exporter):
            return count_items(n_pending, exporter.signal)
        return Amount(self._scrape.count("in_flight", exporter), "request")

    def _has_grown(self, exporter: Subject) -> bool:
        """A queue that batches grows until each flush, so that is no sign."""
        size, component = (
            read_counter(self._life, "queue_size", exporter),
            self._layout.find(exporter),
        )
        if not size or size.earlier is None:
            return False
        if component and "batch" in component.body.at(component.facts.queue_key).fields:
            return False
        queue = self._flow.measure_queue(exporter)
        counts_requests = queue and queue.unit in ("request", "queue slot")
        return bool(counts_requests) and size.value - size.earlier > _GROWTH_MIN

    def _count_queued(self, subject: Subject) -> Amount | None:
        """In items if the balance gives them, and otherwise in the unit of its gauge."""
        queue, n_pending = self._flow.measure_queue(subject), self._flow.count_pending(subject)
        if not (queue and queue.n) or queue.unit == count_items(0, subject.signal).unit:
            return queue
        if n_pending is None or self._flow.has_refusals(subject):
            return queue
        if (n_reached := self._count_reached(subject)) is None:  # a part may be in a processor
            return count_items(n_pending, subject.signal, "at_most") if n_pending > 0 else queue
        return count_items(n_reached, subject.signal) if n_reached > 0 else queue

    def _count_reached(self, exporter: Subject) -> int | None:
        """The items that have reached it, and that it has neither sent nor reported as lost."""
        if (n_pending := self._flow.count_pending(exporter)) is None:
            return None
        n_before = self._flow.count_in_batches(exporter)
        return None if n_before is None else n_pending - n_before

    def _cite(self, subject: Subject, *names: str) -> tuple[Counted, ...]:
        counters = (
            read_counter(self._life, name, subject)
            for name in names
            if self._scrape.has(name, subject)
        )
        return tuple(filter(None, counters))


def _find_silent_retries(life: Life, exporter: Subject) -> dict[Topic, Messages]:
    """Remote write does not log that it retries, only a backend's status and its giving up."""
    messages = life.find("answered", exporter) | life.find("dropped", exporter)
    causes = ("outage", "retry_exhausted")
    return {topic: said for topic, said in messages.items() if topic.cause in causes}


def doubt_disk(exporter: Subject, logged: Evidence) -> Entry:
    return Entry(
        "doubtful", exporter, "skipped", count_items(0, exporter.signal, "at_least"), (logged,)
    )


def list_unrestored(life: Life) -> Iterator[Entry]:
    """The requests that a stored queue did not get back from its disk."""
    for kind, (fate, cause) in _OF_STORAGE.items():
        for topic, said in life.find(kind).items():
            if kind == "unfetched" and life.find("undeleted", topic.subject):
                continue  # they are the ones that a full disk made it skip
            is_exact = kind == "unrestored" and kind not in life.sampled
            n = {"unrestored": said.n_items, "unretrieved": said.n_lines}.get(kind, 0)
            amount = Amount(n, "request", "exactly" if is_exact else "at_least")
            yield Entry(fate, topic.subject, cause, amount, (quote_log(life, topic),))


def list_unfinished(life: Life, layout: Layout, holdings: Holdings | None) -> Iterator[Entry]:
    """A process that did not shut down. No file shows how much it sent after its last scrape."""
    if not (cause := _name_ending(life)):
        return
    evidence = (Restarted(life.stopping, life.panic, life.replaced),) if life.is_logged else ()
    held = [pair for pair in holdings.list_in_memory() if pair[1].n] if holdings else []
    if life.is_logged and not held:  # more may have arrived since
        held = [(one, count_items(0, "", "at_least")) for one in _list_memory(layout.config)]
    for subject, amount in held:
        yield Entry("doubtful", subject, cause, amount, evidence)


def _name_ending(life: Life) -> str:
    if life.panic:
        return "panic"
    if life.stopping:
        return "hang"
    if life.replaced:
        return "crash"
    return "vanished" if life.has_successor and not life.is_logged else ""


def _list_memory(config: Configuration | None) -> Iterator[Subject]:
    """The components that acknowledge data while it is only in memory."""
    if not config:
        yield COLLECTOR
    for one in sorted(config.components.values()) if config else ():
        queue = one.front or one.queue
        is_volatile = queue and not (queue.storage or queue.waits)
        if is_volatile or one.holds or one.behaviour in ("hold", "aggregate"):
            yield Subject(one.role, one.name, "")

"""Where an error ends: in a buffer that has acknowledged the data, or with whoever sent it.

The configuration says so exactly. For a component that it lacks, and for a process that may have
run with an earlier configuration, the layout is what the log and the counters give away.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Final, Literal, NamedTuple

from spanproof.topics.processes.collector import flows
from spanproof.topics.processes.collector.balance.telemetry import Life, Scrape, Subject, Topic
from spanproof.topics.processes.collector.catalogue import facts_of
from spanproof.topics.processes.collector.configuration import Component, Configuration, Pipeline
from spanproof.topics.processes.collector.folding import fold
from spanproof.topics.processes.collector.queueing import holds_data, list_callers

Queueing = Literal[
    "none",  # its caller gets the backend's error
    "waits",  # the same, by wait_for_result
    "memory",
    "stored",
    "unseen",  # in memory or stored: the files do not say which
]
BUFFERED: Final = ("memory", "stored", "unseen")
_QUEUE_CAUSES: Final = ("queue_full", "too_large")
_BACKEND_CAUSES: Final = ("permanent", "oversized", "retry_exhausted", "not_retried")
_OF_HOLDERS: Final = ("batchers", "batched", "traces_seen", "groups_held", "queue_capacity")


class Ends(NamedTuple):
    """All that can get a component's error, and does not pass it on."""

    losers: tuple[Subject, ...] = ()  # they only log it
    keepers: tuple[Subject, ...] = ()  # receivers whose client or source still has the data
    has_failover: bool = False
    is_guessed: bool = False  # whether there may be others, since there is no configuration


class Layout:
    def __init__(self, config: Configuration | None, life: Life) -> None:
        self.config, self._life = config, life
        self._uses: dict[tuple[str, str], list[flows.Stage]] = {}  # by role and name
        for stage in flows.stages(config) if config else ():
            self._uses.setdefault((stage.component.role, stage.component.name), []).append(stage)
        self.is_contradicted = bool(config) and not life.reloaded and self._contradicts_log()
        self.is_outdated = self.is_contradicted or bool(config and life.reloaded)

    def find(self, subject: Subject) -> Component | None:
        """The component, if the configuration uses it for that signal."""
        return next((stage.component for stage in self._stages(subject)), None)

    def list_subjects(self, role: str) -> list[Subject]:
        """Those that the log or the counters name."""
        counted = (
            (series.subject for series in self._life.scrape.values) if self._life.scrape else ()
        )
        logged = (topic.subject for topic in self._life.messages)
        return sorted({one for one in (*counted, *logged) if one.role == role and one.name})

    def list_reporting_holders(self) -> list[Subject]:
        """All but exporters that have logged a loss of what they had acknowledged or read."""
        topics = (*self._life.find("unsent"), *self._life.find("dropped"))
        return sorted(filter(self._can_hold, {topic.subject for topic in topics}))

    def find_queueing(self, subject: Subject) -> Queueing:
        component = self.find(subject)
        if not component or component.assumed or self.is_outdated:
            return self._guess_queueing(subject)
        if not (queue := component.front or component.queue):
            return self._guess_queueing(subject)  # "none", unless the file is not the one that ran
        if queue.waits:
            return "waits"
        return "stored" if queue.storage else "memory"

    def keeps_refused(self, receiver: Subject) -> bool | None:
        """Whether its client or source still has what it counts as refused; None if not known."""
        facts = facts_of("receiver", receiver.name)
        if not facts or facts.behaviour in ("", "push"):
            return True
        return None if facts.retry and not self.counts_after_retries(receiver) else False

    def counts_after_retries(self, receiver: Subject) -> bool:
        """The readers of logs count a refusal when they give up (contrib, pkg/stanza/adapter)."""
        facts = facts_of("receiver", receiver.name) if receiver.role == "receiver" else None
        return bool(facts and facts.retry and facts.behaviour in ("tail", "listen"))

    def list_holders(self, subject: Subject) -> list[Subject]:
        """All processors and connectors before it that hold data, and not only the nearest."""
        if not (self.config and (stages := list(self._stages(subject)))):
            return [one for one in self._guess_holders(subject) if one.role != "receiver"]
        passed = {one for stage in stages for one in list_callers(self.config, stage)}
        holders = (one for one in sorted(passed) if holds_data(one, subject.signal))
        return [Subject(one.role, one.name, subject.signal) for one in holders]

    def find_ends(self, subject: Subject) -> Ends:
        return (
            self._guess_ends(subject) if self.is_outdated else self._find_configured_ends(subject)
        )

    def find_reports(self, origin: Subject, holders: Sequence[Subject], cause: str) -> list[Topic]:
        """What those holders have logged of the origin's errors."""
        return [
            topic
            for topic in (*self._life.find("unsent"), *self._life.find("dropped"))
            if topic.cause == cause and topic.subject._replace(signal=origin.signal) in holders
            if self._may_call(topic.subject, origin)
        ]

    def _contradicts_log(self) -> bool:
        """A holder is missing, or batch has not logged the errors that would have reached it."""
        life = self._life
        reporting = {topic.subject for topic in life.find("unsent")}
        if any(one.role == "processor" and not self.find(one) for one in reporting):
            return True
        if reporting or not (life.has_start and life.has_stopped):
            return False
        failing = (topic.subject for topic in life.find("rejected") if self.find(topic.subject))
        return any(self._is_behind_batch(one) for one in failing)

    def _is_behind_batch(self, subject: Subject) -> bool:
        ends = self._find_configured_ends(subject)
        holders = filter(None, map(self.find, ends.losers))
        return not ends.keepers and any(one.batch for one in holders)

    def _find_configured_ends(self, subject: Subject) -> Ends:
        if not (self.config and (stages := list(self._stages(subject)))):
            return self._guess_ends(subject)
        config = self.config
        failovers = {one for stage in stages for one in _find_failovers(config, stage.pipeline)}

        def is_end(one: Component) -> bool:
            return holds_data(one, subject.signal) or one in failovers

        def name(components: Iterable[Component]) -> tuple[Subject, ...]:
            return tuple(Subject(one.role, one.name, subject.signal) for one in components)

        passed = sorted({one for stage in stages for one in flows.upstream(config, stage, is_end)})
        receivers = flows.origins(passed)
        losers = [one for one in passed if holds_data(one, subject.signal)]
        losers += [one for one in receivers if not _keeps(one)]
        return Ends(name(losers), name(filter(_keeps, receivers)), bool(failovers & {*passed}))

    def _guess_ends(self, subject: Subject) -> Ends:
        receivers = [one for one in self.list_subjects("receiver") if one.signal == subject.signal]
        keepers = tuple(one for one in receivers if self.keeps_refused(one) is not False)
        return Ends(self._guess_holders(subject), keepers, is_guessed=True)

    def _stages(self, subject: Subject) -> Iterator[flows.Stage]:
        uses = self._uses.get((subject.role, subject.name), ())
        return (stage for stage in uses if subject.signal in ("", stage.pipeline.signal))

    def _guess_queueing(self, subject: Subject) -> Queueing:
        life = self._life
        rejections = {topic.cause for topic in life.find("rejected", subject)}
        has_gauge = life.scrape and life.scrape.has("queue_capacity", subject)
        is_queue_on_disk = "disk_full" in rejections and self._may_have_queue(subject)
        if life.find("stored", subject) or life.find("abandoned", subject) or is_queue_on_disk:
            return "stored"
        if not (has_gauge or life.find("dropped", subject) or rejections & {*_QUEUE_CAUSES}):
            return "none"
        if rejections & {*_BACKEND_CAUSES} or self._has_each_failure_twice(subject):
            return "waits"
        return "memory" if life.has_start else "unseen"  # a stored queue reports at its start

    def _may_have_queue(self, subject: Subject) -> bool:
        """The file exporter has none, so a full disk is that of its output."""
        facts = facts_of("exporter", subject.name)
        return not facts or bool(facts.queue)

    def _has_each_failure_twice(self, subject: Subject) -> bool:
        """With wait_for_result, the queue's consumer and its caller both report a failure."""
        life = self._life
        rejected = {said.error for said in life.find("rejected", subject).values()}
        if rejected or not life.scrape:
            return any(said.error in rejected for said in life.find("dropped", subject).values())
        return self._counts_more_than_received(subject, life.scrape)

    def _counts_more_than_received(self, subject: Subject, scrape: Scrape) -> bool:
        receivers = [one for one in self.list_subjects("receiver") if one.signal == subject.signal]
        n_received = sum(
            scrape.count("accepted", one) + scrape.count("refused", one) for one in receivers
        )
        n_sent, n_unsent, n_unqueued = (
            scrape.count(name, subject) for name in ("sent", "send_failed", "enqueue_failed")
        )
        n_extra = n_sent + n_unsent + n_unqueued - n_received
        # The other half of the failures allows for the data in flight.
        return 0 < n_unsent <= n_unqueued and n_extra > n_unsent / 2

    def _guess_holders(self, subject: Subject) -> tuple[Subject, ...]:
        """Those that have logged a failure, or else all that have the counters of a holder."""
        found = self.list_reporting_holders()
        if self._life.scrape and not found:
            counted = (one.subject for one in self._life.scrape.values if one.name in _OF_HOLDERS)
            found = list(filter(self._can_hold, counted))
        # A receiver that says how much it dropped has retries, so an error is not yet its loss.
        found = [one for one in found if one.role != "receiver" or self._life.find("unsent", one)]
        fitting = (one for one in found if self._may_call(one, subject))
        return tuple(sorted({one._replace(signal=subject.signal) for one in fitting} - {subject}))

    def _may_call(self, holder: Subject, subject: Subject) -> bool:
        """A connector can bring it an error of another signal."""
        if holder.signal in ("", subject.signal):
            return True
        rejected = self._life.find("rejected")
        if any(topic.subject.signal == holder.signal for topic in rejected):
            return False
        errors = {said.error for said in self._life.find("rejected", subject).values()}
        return any(said.error in errors for said in self._life.find("unsent", holder).values())

    def _can_hold(self, subject: Subject) -> bool:
        """With wait_for_result, a queue logs that it drops data, but returns the error."""
        return subject.role != "exporter" and self.find_queueing(subject) != "waits"


def _find_failovers(config: Configuration, pipeline: Pipeline) -> Iterator[Component]:
    """Those that have another level after the one which leads to this pipeline."""
    for connector in config.used("connector").values():
        if connector.behaviour != "failover":
            continue
        reached: dict[Pipeline, None] = {}
        names = {reference.id for level in connector.routes[:-1] for reference in level}
        for first in (one for one in config.pipelines if one.id in names):
            fold(first, config.graph.__getitem__, lambda _: None, reached)
        if pipeline in reached:
            yield connector


def _keeps(receiver: Component) -> bool:
    """One with limited retries keeps the data at first, so a single error is no proof of a loss."""
    return receiver.behaviour == "push" or receiver.retry != "off"

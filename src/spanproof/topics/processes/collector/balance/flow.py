"""How much data passed each point of each pipeline, by the last scrape of one process.

No counter says how much was offered to an exporter, so it follows from the configuration's graph:
what the receivers accepted, less what the processors dropped or lost. What was offered, and neither
sent nor lost, is held. That is no loss: a busy Collector always has data in flight.
"""

from __future__ import annotations

from collections.abc import Sequence
from graphlib import TopologicalSorter
from typing import NamedTuple

from spanproof.topics.processes.collector.balance.layout import Layout
from spanproof.topics.processes.collector.balance.result import Amount, Counted, Entry, count_items
from spanproof.topics.processes.collector.balance.telemetry import Life, Scrape, Subject
from spanproof.topics.processes.collector.configuration import Component, Configuration, Pipeline


class Passage(NamedTuple):
    """The items of one pipeline. None is a number that no counter gives."""

    entered: int | None
    left: int | None  # what its exporters were offered, or will be
    in_batch: dict[Subject, int]  # the part of `left` that each batch processor still holds


class Flow:
    """`failures` are the entries of that process for errors."""

    def __init__(
        self, life: Life, scrape: Scrape, layout: Layout, failures: Sequence[Entry]
    ) -> None:
        self._life, self._scrape, self._layout, self._failures = life, scrape, layout, failures
        self.passages: dict[Pipeline, Passage] = {}
        if config := layout.config:
            for pipeline in reversed(list(TopologicalSorter(config.graph).static_order())):
                self.passages[pipeline] = self._follow(config, pipeline)

    def count_dropped(self, processor: Subject) -> int:
        """A filter has a counter of its own; `incoming` and `outgoing` are read at two moments."""
        if self._scrape.has("filtered", processor):
            return self._scrape.count("filtered", processor)
        component = self._layout.find(processor)
        kind = component.facts.type if component else processor.name.partition("/")[0]
        if kind != "probabilistic_sampler":
            return 0
        n_in, n_out = (self._scrape.count(name, processor) for name in ("incoming", "outgoing"))
        return max(n_in - n_out, 0)

    def count_offered(self, exporter: Subject) -> int | None:
        """What clients were told is on its way to it, and what it found on disk at its start."""
        counts = [self.passages[one].left for one in self.list_pipelines(exporter)]
        if not counts or None in counts:
            return None
        n_restored = sum(said.n_items for said in self._life.find("stored", exporter).values())
        return sum(filter(None, counts)) + n_restored

    def count_pending(self, exporter: Subject) -> int | None:
        """Offered, and neither sent nor lost. Below 0 if it also sent data that was refused."""
        if (n_offered := self.count_offered(exporter)) is None:
            return None
        return n_offered - self._scrape.count("sent", exporter) - self._count_lost(exporter)

    def count_in_batches(self, exporter: Subject) -> int | None:
        """Of what is pending, the part that has not reached it; None if a holder does not say."""
        assert self._layout.config
        pipelines = self.list_pipelines(exporter)
        counts = {
            holder: n for one in pipelines for holder, n in self.passages[one].in_batch.items()
        }
        holders = self._layout.find_ends(exporter).losers
        is_known = all(one in counts for one in holders if one.role != "receiver")
        return sum(counts.values()) if is_known else None

    def has_refusals(self, exporter: Subject) -> bool:
        """Whether data that was not accepted has gone part of its way, and so upsets the balance.

        That happens if another exporter refuses it, or if its own does so behind a filter.
        """
        refusers = {one.origin for one in self._failures if one.fate != "lost"}
        others = {
            one for one in refusers if one.role == "exporter" and one.signal == exporter.signal
        }
        passages = [self.passages[one] for one in self.list_pipelines(exporter)]
        is_filtered = any(one.entered != one.left for one in passages)
        return bool(others if is_filtered else others - {exporter})

    def is_exact(self, exporter: Subject) -> bool:
        """Whether all its losses have a number; any others would count as pending."""
        lost = [one for one in self._failures if one.fate in ("lost", "doubtful")]
        logged = [one for one in lost if not any(isinstance(e, Counted) for e in one.evidence)]
        holders = self._layout.find_ends(exporter).losers
        own = [
            one for one in logged if one.origin in (exporter, *holders) and one.cause != "partial"
        ]
        return all(one.amount.bound == "exactly" or one.n_later == one.amount.n > 0 for one in own)

    def measure_queue(self, subject: Subject) -> Amount | None:
        """By its gauge, in the unit of its sizer."""
        if not self._scrape.has("queue_size", subject):
            return None
        component, size = self._layout.find(subject), self._scrape.count("queue_size", subject)
        if not (queue := component and (component.front or component.queue)):
            return Amount(size, "queue slot")
        if queue.sizer == "items":
            return count_items(size, subject.signal)
        return Amount(size, "byte" if queue.sizer == "bytes" else "request")

    def list_pipelines(self, exporter: Subject) -> list[Pipeline]:
        listing = self._layout.config.exporting if self._layout.config else {}
        return [one for one in listing.get(exporter.name, ()) if one.signal == exporter.signal]

    def _follow(self, config: Configuration, pipeline: Pipeline) -> Passage:
        entered = n = self._count_entered(config, pipeline)
        in_batch: dict[Subject, int] = {}
        for name, _ in pipeline.processors:
            if n is None:
                break
            processor, subject = config.components["processor", name], _subject(name, pipeline)
            uses = [one for one in config.pipelines if name in dict(one.processors)]
            if processor.batch and len(uses) == 1:  # its counter has no signal and no pipeline
                in_batch[subject] = self._count_in_batch(subject, n)
            is_shared = sum(one.signal == pipeline.signal for one in uses) > 1
            n = self._pass(processor, subject, n, is_shared=is_shared)
        return Passage(entered, n, in_batch)

    def _count_entered(self, config: Configuration, pipeline: Pipeline) -> int | None:
        counts: list[int | None] = [] if self._scrape.is_whole else [None]
        for name, _ in pipeline.receivers:
            if not (connector := config.components.get(("connector", name))):
                counts.append(
                    self._scrape.count("accepted", Subject("receiver", name, pipeline.signal))
                )
            elif connector.facts.type == "forward":
                senders = (one for one in config.exporting[name] if one.signal == pipeline.signal)
                counts += (self.passages[one].left for one in senders)
            else:  # it routes or makes data, and counts neither
                return None
        return None if None in counts else sum(filter(None, counts))

    def _pass(
        self, processor: Component, subject: Subject, n: int, *, is_shared: bool
    ) -> int | None:
        if processor.drops or not processor.known:  # it counts traces, if anything
            return None
        is_counted = self._scrape.has("incoming", subject) or self._scrape.has("filtered", subject)
        if n and processor.behaviour in ("filter", "sample") and not is_counted:  # older releases
            return None
        n_removed = self.count_dropped(subject) + self._count_lost(subject)
        if n_removed and is_shared:  # its pipelines have one series
            return None
        if processor.behaviour != "limit" and self._changes_count(subject):
            return None
        return max(n - n_removed, 0)

    def _changes_count(self, processor: Subject) -> bool:
        """Processors of metrics may merge points, or make new ones."""
        n_in, n_out = (self._scrape.count(name, processor) for name in ("incoming", "outgoing"))
        return processor.signal == "metrics" and n_in - self.count_dropped(processor) != n_out

    def _count_in_batch(self, batch: Subject, n_entered: int) -> int:
        """Its counter has only the batches that no exporter refused."""
        by_origin: dict[Subject, int] = {}
        for entry in self._failures:
            if entry.fate == "lost" and batch in entry.holders:
                n = entry.amount.n - entry.n_later
                by_origin[entry.origin] = by_origin.get(entry.origin, 0) + n
        n_passed = self._scrape.count("batched", batch._replace(signal=""))
        return max(n_entered - n_passed - max(by_origin.values(), default=0), 0)

    def _count_lost(self, origin: Subject) -> int:
        """Of what was accepted: partial successes count as sent, a receiver's losses as refused."""
        return sum(
            entry.amount.n - entry.n_later
            for entry in self._failures
            if (entry.fate, entry.origin) == ("lost", origin)
            and entry.cause != "partial"
            and all(holder.role != "receiver" for holder in entry.holders)
        )


def _subject(processor: str, pipeline: Pipeline) -> Subject:
    return Subject("processor", processor, pipeline.signal)

"""The setting that prevents what an entry reports: the model's advice where it has some."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from spanproof.topics.processes.collector import advice
from spanproof.topics.processes.collector.balance.result import Entry
from spanproof.topics.processes.collector.balance.telemetry import Subject
from spanproof.topics.processes.collector.configuration import Component, Configuration
from spanproof.topics.processes.collector.hazards.excluded import bounding_queue
from spanproof.topics.processes.collector.queueing import Site
from spanproof.topics.processes.collector.terms import Event

_STORAGE: Final = "set sending_queue.storage to a file_storage extension"
_IN_QUEUE: Final = (
    "remove batch, and set sending_queue.batch and sending_queue.storage on the exporters"
)
_BELOW_DISK: Final = (
    "free disk space, and set sending_queue: {sizer: bytes, queue_size: …} well below it"
)
_ENDLESS: Final = "set retry_on_failure: {enabled: true, max_elapsed_time: 0}"
_GIVE_LOG: Final = "the errors in the log of that time name the cause"
_GENERAL: Final = {  # by cause; they need no configuration
    "queue_full": f"{_IN_QUEUE}, so that clients hear of a full queue; raise queue_size",
    "too_large": "raise sending_queue.queue_size above the largest request",
    "retry_exhausted": _ENDLESS,
    "not_retried": _ENDLESS,
    "shutdown": _STORAGE,
    "crash": "let the Collector shut down, and keep data in queues with storage, not in memory",
    "hang": "run spanproof collector CONFIG --shutdown, which shows what a shutdown can wait for",
    "limiter": "put memory_limiter first in the pipeline, before any processor that holds data",
    "disk_full": _BELOW_DISK,
    "skipped": _BELOW_DISK,
    "permanent": "no retry helps; fix what the error names, such as the credentials or the URL",
    "oversized": (
        "set sending_queue.batch: {sizer: bytes, max_size: …} below the backend's limit, "
        "or raise that limit"
    ),
    "unsplit": "shorten values with truncate_all in a transform processor, or raise batch.max_size",
    "partial": "no setting prevents this; fix what the backend's message names",
    "evicted": "raise num_traces above the number of traces that arrive during decision_wait",
    "resent": "give the refusing exporter a large queue with storage, which does not block",
    "retrying": "bring the backend back before the queue fills or the retries end",
    "behind": "send larger batches or more at once (num_consumers), or make the backend faster",
    "other": "fix what the error in the log names",
    "unaccounted": "scrape again; if they are still missing, look for a full disk in the log",
    "unhashable": "set attribute_source: record and from_attribute, or fail_closed: false",
    "panic": "report the panic with its stack, and keep data in queues with storage",
    "vanished": "add the log, which shows whether it shut down",
    "send_failed": _GIVE_LOG,
    "enqueue_failed": _GIVE_LOG,
}
_OF_REFUSALS: Final = {
    "queue_full": "raise sending_queue.queue_size, and make sure that clients retry",
    "limiter": "give the Collector more memory or less data, and make sure that clients retry",
    "deadline": "give the exporter a large queue with storage, which does not make clients wait",
    "not_retried": "turn on sending_queue and retry_on_failure, or make sure that clients retry",
    "retry_exhausted": "make sure that clients retry",
}
_MODELLED: Final = (
    "queue_full", "too_large", "retry_exhausted", "not_retried", "shutdown", "crash", "limiter",
)  # fmt: skip


class Remedies:
    def __init__(self, config: Configuration | None, sites: Mapping[Component, Site]) -> None:
        self._config, self._sites = config, sites

    def choose(self, entry: Entry) -> str:
        """ "" for what is meant to happen."""
        general = _GENERAL.get(entry.cause, "")
        if entry.fate == "rerouted":
            return ""
        if entry.cause == "other" and entry.origin.name.startswith(("filter", "transform")):
            return "fix the statement or condition that the error names, or set error_mode: ignore"
        if entry.fate == "refused":
            return _OF_REFUSALS.get(entry.cause, general)
        origin = self._find(entry.origin)
        return (self._advise(entry, origin) if origin and origin.known else "") or general

    def _advise(self, entry: Entry, origin: Component) -> str:
        assert self._config
        loser = next(filter(None, map(self._find, entry.holders)), origin)
        if entry.cause in ("disk_full", "skipped"):
            return bounding_queue(origin, self._sites, about=loser)
        if entry.cause == "oversized":
            return self._advise_on_size(origin)
        if entry.cause == "hang":
            return self._advise_on_hang(origin)
        is_blame_unknown = (
            origin.role == "processor" and not entry.holders
        )  # only a holder has logged it
        if entry.cause not in _MODELLED or (is_blame_unknown and entry.cause != "crash"):
            return ""
        event = Event("lost", loser, entry.cause, frozenset([origin]))
        return advice.remedy(event, self._config.used("exporter").values(), self._sites)

    def _advise_on_size(self, exporter: Component) -> str:
        if not (most := self._sites.get(exporter, Site()).batch_bytes):
            return ""
        setting = f"sending_queue.batch: {{sizer: bytes, max_size: {most}}} on {exporter.name}"
        return f"set {setting}, or less if the backend takes less; or raise the backend's limit"

    def _advise_on_hang(self, holder: Component) -> str:
        after = [one for one, site in self._sites.items() if holder in site.holders]
        awaited = [one for one in after if one.holds_caller]
        return advice.ending_waits(awaited, self._sites, about=holder) if awaited else ""

    def _find(self, subject: Subject) -> Component | None:
        return self._config.components.get((subject.role, subject.name)) if self._config else None

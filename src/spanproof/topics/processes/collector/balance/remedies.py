"""The setting that prevents what an entry reports: the model's advice where it has some."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from spanproof.topics.processes.collector import advice
from spanproof.topics.processes.collector.balance.failures import UNQUEUED, UNSENT
from spanproof.topics.processes.collector.balance.messages import is_timeout
from spanproof.topics.processes.collector.balance.result import Entry, Logged
from spanproof.topics.processes.collector.balance.telemetry import TRACE_GROUPER, Subject
from spanproof.topics.processes.collector.catalogue import facts_of
from spanproof.topics.processes.collector.configuration import Component, Configuration
from spanproof.topics.processes.collector.hazards.excluded import bounding_queue
from spanproof.topics.processes.collector.hazards.sizes import find_batch_bytes
from spanproof.topics.processes.collector.queueing import Site
from spanproof.topics.processes.collector.terms import Event

_STORAGE: Final = "set sending_queue.storage to a file_storage extension"
_IN_QUEUE: Final = (
    "remove batch, and set sending_queue.batch and sending_queue.storage on the exporters"
)
_BELOW_DISK: Final = (
    "free disk space, and set sending_queue: {sizer: bytes, queue_size: …} well below it"
)
_REPAIR: Final = (
    "check the storage's disk for errors and free space, and let the queue drain before an upgrade"
)
_ENDLESS: Final = "set retry_on_failure: {enabled: true, max_elapsed_time: 0}"
_RECEIVER_RETRIES: Final = f"{_ENDLESS} on the receiver"
_GIVE_LOG: Final = "the errors in the log of that time name the cause, unless sampling hides them"
_GENERAL: Final = {  # by cause; they need no configuration
    "queue_full": f"{_IN_QUEUE}, so that clients hear of a full queue; raise queue_size",
    "too_large": "raise sending_queue.queue_size above the largest request",
    "retry_exhausted": _ENDLESS,
    "not_retried": _ENDLESS,
    "shutdown": _STORAGE,
    "crash": "let the Collector shut down, and keep data in queues with storage, not in memory",
    "hang": "run spanproof collector CONFIG, which shows what a shutdown can wait for",
    "limiter": "put memory_limiter first in the pipeline, before any processor that holds data",
    "disk_full": _BELOW_DISK,
    "skipped": _BELOW_DISK,
    "abandoned": _REPAIR,
    "unrestored": _REPAIR,
    "unfetched": _REPAIR,
    "large_trace": "raise maximum_trace_size_bytes, or set it to 0, which keeps traces of any size",
    "unwritable": "free disk space; the file exporter can limit its files with rotation",
    "throttled": (
        "start the Collector with --feature-gates=exporter.prometheusremotewritexporter.RetryOn429"
        ", or raise the backend's limit"
    ),
    "untranslated": (
        "convert delta metrics in a delta_to_cumulative processor; at the level debug, the log "
        "names each metric that was left out"
    ),
    "permanent": "no retry helps; fix what the error names, such as the credentials or the URL",
    "oversized": (
        "set sending_queue.batch: {sizer: bytes, max_size: …} below the backend's limit, "
        "or raise that limit"
    ),
    "unsplit": "shorten values with truncate_all in a transform processor, or raise batch.max_size",
    "partial": "no setting prevents this; fix what the backend's message names",
    "evicted": "raise num_traces above the number of traces that arrive during decision_wait",
    "stream_limit": "raise max_streams, or shorten max_stale",
    "out_of_order": "give each sender its own resource attributes, and send its points in order",
    "resent": "give the refusing exporter a large queue with storage, which does not block",
    "retrying": "if the backend is still down, restore it before the queue fills or retries end",
    "behind": "send larger batches or more at once (num_consumers), or make the backend faster",
    "other": "fix what the error in the log names",
    "unaccounted": "scrape again; if they are still missing, look for a full disk in the log",
    "unhashable": "set attribute_source: record and from_attribute, or fail_closed: false",
    "panic": "report the panic with its stack, and keep data in queues with storage",
    "vanished": "add a log at the level info, which shows whether it shut down",
    "send_failed": _GIVE_LOG,
    "enqueue_failed": _GIVE_LOG,
}
_OF_REFUSALS: Final = {
    "queue_full": "raise sending_queue.queue_size, and make sure that clients retry",
    "limiter": "give the Collector more memory or less data, and make sure that clients retry",
    "deadline": "give the exporter a large queue with storage, which does not make clients wait",
    "not_retried": "turn on retry_on_failure behind a queue, or make sure that clients retry",
    "retry_exhausted": "make sure that clients retry",
}
_OF_OUTAGES: Final = ("retry_exhausted", "not_retried", "retrying", "shutdown")
_LASTING: Final = {  # by their errors (Go's crypto/tls, crypto/x509 and net); they pass for outages
    "https://.*(?:like a TLS handshake|HTTP response to HTTPS client)": (
        "begin the endpoint with http://, or turn on the backend's TLS"
    ),
    "like a TLS handshake": "set tls.insecure: true, or turn on the backend's TLS",
    "x509: ": "give the backend a valid certificate for the endpoint, and trust it in tls.ca_file",
    "no such host|produced zero addresses": "check the endpoint, whose host name was not found",
}
_SLOW: Final = "raise the exporter's timeout if the backend is only slow"
_MODELLED: Final = (
    "queue_full", "too_large", "retry_exhausted", "not_retried", "shutdown", "crash", "limiter",
)  # fmt: skip


def _needs_receivers_retries(entry: Entry) -> bool:
    loser = entry.holders[0] if entry.holders else entry.origin
    facts = facts_of("receiver", loser.name)
    can_retry = loser.role == "receiver" and bool(facts and facts.retry)
    return can_retry and entry.cause in ("queue_full", "limiter", UNQUEUED)


def _choose_by_error(entry: Entry) -> str:
    """What comes first where more retries would only repeat the error."""
    errors = [one.error for one in entry.evidence if isinstance(one, Logged)]
    if not errors or entry.cause not in _OF_OUTAGES:
        return ""
    if is_timeout(errors[0]):
        return _SLOW if entry.fate == "lost" else ""
    return next((hint for mark, hint in _LASTING.items() if re.search(mark, errors[0])), "")


class Remedies:
    def __init__(self, config: Configuration | None, sites: Mapping[Component, Site]) -> None:
        self._config, self._sites = config, sites

    def choose(self, entry: Entry) -> str:
        """ "" for what is meant to happen."""
        usual, first = self._choose_by_cause(entry), _choose_by_error(entry)
        if first and entry.fate == "lost":
            return f"{first}; against outages, {usual}"
        return first or usual

    def _choose_by_cause(self, entry: Entry) -> str:
        general = _GENERAL.get(entry.cause, "")
        if entry.fate == "rerouted":
            return ""
        if entry.cause == "other" and entry.origin.name.startswith(("filter", "transform")):
            return "fix the statement or condition that the error names, or set error_mode: ignore"
        if entry.cause == "evicted" and entry.origin.name.startswith(TRACE_GROUPER.name):
            return general.replace("decision_wait", "wait_duration")
        if entry.fate == "refused":
            return _OF_REFUSALS.get(entry.cause, general)
        origin = self._find(entry.origin)
        if not (origin and origin.known):
            return _RECEIVER_RETRIES if _needs_receivers_retries(entry) else general
        return self._advise(entry, origin) or general

    def _advise(self, entry: Entry, origin: Component) -> str:
        assert self._config
        loser = next(filter(None, map(self._find, entry.holders)), origin)
        if entry.cause in ("disk_full", "skipped"):
            return bounding_queue(origin, self._sites, about=loser)
        if entry.cause == "oversized":
            return self._advise_on_size(origin)
        if entry.cause == "hang":
            return self._advise_on_hang(origin)
        if entry.cause == UNSENT and origin.retry == "finite":
            endless = self._advise(replace(entry, cause="retry_exhausted"), origin)
            return f"{_GIVE_LOG}; against outages, {endless}" if endless else ""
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
        if 0 < find_batch_bytes(exporter.body) <= most:
            key = f"sending_queue.batch.max_size on {exporter.name}"
            return f"lower {key} to what the backend takes, or raise the backend's limit"
        setting = f"sending_queue.batch: {{sizer: bytes, max_size: {most}}} on {exporter.name}"
        return f"set {setting}, or less if the backend takes less; or raise the backend's limit"

    def _advise_on_hang(self, holder: Component) -> str:
        after = [one for one, site in self._sites.items() if holder in site.holders]
        awaited = [one for one in after if one.holds_caller]
        return advice.ending_waits(awaited, self._sites, about=holder) if awaited else ""

    def _find(self, subject: Subject) -> Component | None:
        return self._config.components.get((subject.role, subject.name)) if self._config else None

"""The Collector's messages about data, and the causes in their errors.

In core: exporter/exporterhelper/internal, the two OTLP exporters, processor/batchprocessor,
internal/memorylimiter, otelcol/collector.go and service/service.go. In contrib:
processor/tailsamplingprocessor, exporter/prometheusremotewriteexporter, pkg/stanza/adapter,
extension/storage/filestorage and internal/coreinternal/consumerretry.
"""

from __future__ import annotations

import re
from typing import Final, Literal

from spanproof.topics.processes.collector.balance.telemetry import MessageKind, Subject

LineKind = MessageKind | Literal["start", "reloading", "stopping", "stopped"]

OLDEST: Final = 100  # earlier releases have other messages, and another sampler of them

BEGINNINGS: Final[dict[str, LineKind]] = {
    "Exporting failed. Will retry": "retried",
    "Exporting failed. Dropping data": "dropped",
    "Exporting failed. Rejecting data": "rejected",
    "Max elapsed time expired. Dropping data": "dropped",  # these two: a receiver's own retries
    "ConsumeLogs() failed. The error is not retryable. Dropping data": "dropped",
    "failed to send WriteRequest to remote endpoint": "answered",
    "ConsumeLogs() failed. Enable retry_on_failure": "unsent",
    "ConsumeLogs() failed": "repeated",
    "Sender failed": "unsent",
    "Error sending spans to destination": "unsent",
    "Partial success response": "partial",
    "Failed to split request": "unsplit",
    "Memory usage is above soft limit. Refusing data": "limited",
    "Error deleting item from queue": "undeleted",
    # These are of queue/persistent_queue.go, which counts none of them in a metric.
    "Failed getting metadata, starting with new ones": "abandoned",
    "Failed getting read/write index, starting with new ones": "abandoned",  # older releases
    "Errors occurred while moving items for dispatching back to queue": "unrestored",
    "Failed unmarshalling item": "unrestored",
    "Failed retrieving items left by consumers": "unretrieved",
    "Failed retrieving item": "unfetched",  # also if only the list of such items is out of date
    "Failed to dispatch item": "unfetched",
    "Database corruption detected": "unknown",  # these two warnings do not say whose file it was
    "panic during on_start compaction": "unknown",
    "Loaded queue metadata": "stored",
    "Initializing new persistent queue": "stored",
    "Config updated, restart service": "reloading",
    "Starting shutdown...": "stopping",
    "Shutdown complete.": "stopped",
    "Starting ": "start",  # only with a version; the name of the program follows
    "Traces": "printed",
}
_HARMLESS: Final = (
    "Error scraping ",  # nothing was collected (core, scraper/scraperhelper)
    "OpenTelemetry internal telemetry error",
    "Error closing the storage client",
    "Error writing queue size to storage",  # these two only concern the gauge, in older releases
    "Failed to read the queue size snapshot",
    "Config watch failed",  # a shutdown follows
    "error found during service initialization",  # with these three, it does not start
    "Failed to start component",
    "Failed to start extension",
    "kafka records export failed",  # the error is returned, and counted (contrib, kafkaexporter)
    "failed to commit offsets",  # the records come again (contrib, kafkareceiver)
    "compaction failure",  # the old file stays (contrib, filestorage)
)
_DISCARDING: Final = re.compile(r"(?i)\b(?:drop(?:s|ped|ping)?|discard(?:s|ed|ing)?)\b")
# The retry sender wraps the backend's error, which may quote any error of another Collector.
_WRAPPERS: Final = {
    "interrupted due to shutdown": "shutdown",
    "no more retries left": "retry_exhausted",
    "backoff: maximum elapsed time exceeded": "retry_exhausted",  # remote write's own retries
    "request will be cancelled": "deadline",
    "request is cancelled or timed out": "deadline",
    "sending queue is full": "queue_full",
    "element size too large": "too_large",
    "data refused due to high memory usage": "limiter",
}
_STATUSES: Final = {"429": "throttled", "413": "oversized", "5": "outage"}  # by their beginnings
_PERMANENT: Final = re.compile(r"(?i)not retryable error|(?:backoff: )?permanent error")
_OVERSIZED: Final = re.compile(
    r"(?i)larger than max|Status Code 413|(?:entity|message|body) too large"
)
_REMOTE: Final = re.compile(r"rpc error|HTTP|dial tcp")
_DISK: Final = re.compile(
    r"no space left|quota exceeded|file too large|reached maximum size|is full"
)
_ABANDONED: Final = re.compile(r"context (?:canceled|deadline exceeded)")
_TIMEOUT: Final = re.compile(r"DeadlineExceeded|deadline exceeded|Client\.Timeout")
_UNSPLIT: Final = re.compile(r"dropping items: (\d{1,18})")


def classify_other(level: str, message: str, subject: Subject) -> MessageKind | None:
    """A message that is not known may mean a loss, unless something says that it cannot."""
    if level == "warn":
        is_discarding = _DISCARDING.search(message) and "deprecated" not in message
        return "unknown" if is_discarding else None
    if level not in ("error", "fatal"):
        return None
    is_beside_data = subject.role == "extension" and "storage" not in subject.name
    return "harmless" if is_beside_data or message.startswith(_HARMLESS) else "unknown"


def find_cause(kind: MessageKind, error: str) -> str:
    """The cause as the model names it; "" where the kind of message has none."""
    if kind == "retried":
        return "timeout" if is_timeout(error) else "outage"
    if kind == "answered":
        causes = (cause for status, cause in _STATUSES.items() if error.startswith(status))
        return next(causes, "permanent")
    if kind not in ("dropped", "rejected", "unsent"):
        return ""
    for beginning, cause in _WRAPPERS.items():
        if error.startswith(beginning):
            return cause
    return _find_unwrapped_cause(error)


def _find_unwrapped_cause(error: str) -> str:
    if _OVERSIZED.search(error):
        return "oversized"
    if _PERMANENT.match(error):
        return "permanent"
    if _REMOTE.search(error):  # no retry sender has seen it
        return "not_retried"
    if _DISK.search(error):
        return "disk_full"
    return "deadline" if _ABANDONED.match(error) else "other"


def is_timeout(error: str) -> bool:
    """Whether the backend may have got the request, but did not answer in time."""
    return bool(_TIMEOUT.search(error)) and "dial" not in error


def count_unsplit(error: str) -> int:
    return sum(map(int, _UNSPLIT.findall(error)))

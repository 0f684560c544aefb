"""The Collector's messages about data, and the causes in their errors.

In core: exporter/exporterhelper/internal, the two OTLP exporters, processor/batchprocessor,
internal/memorylimiter, otelcol/collector.go and service/service.go. In contrib:
processor/tailsamplingprocessor, exporter/prometheusremotewriteexporter, pkg/stanza/adapter and
internal/coreinternal/consumerretry.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final, Literal

from spanproof.topics.processes.collector.balance.telemetry import MessageKind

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
    "Loaded queue metadata": "stored",
    "Initializing new persistent queue": "stored",
    "Config updated, restart service": "reloading",
    "Starting shutdown...": "stopping",
    "Shutdown complete.": "stopped",
    "Starting ": "start",  # only with a version; the name of the program follows
    "Traces": "printed",
}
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


@lru_cache(maxsize=1024)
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

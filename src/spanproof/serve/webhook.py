"""Posts findings to a URL, from a thread of its own.

The URL is often a secret, so no message contains it.
"""

from __future__ import annotations

import html
import threading
from collections.abc import Callable, Sequence
from functools import partial
from queue import Queue
from typing import TYPE_CHECKING, Final
from urllib.parse import urlsplit

import msgspec

from spanproof.errors import UsageError
from spanproof.guards.transport import Cause, Request, RequestError, Transport, repeat
from spanproof.serve.announcing import to_json

if TYPE_CHECKING:
    from spanproof.serve.faults.findings import StoredFinding

WAITING_MAX: Final = 1000
_TIMEOUT_S: Final = 10
_HEADERS: Final = {"Content-Type": "application/json"}


class Webhook:
    """A failed delivery is tried again after each of `pauses`, and then reported to `notify`."""

    def __init__(
        self, url: str, notify: Callable[[str], None], pauses: Sequence[float] = (1, 5, 25)
    ) -> None:
        if not _is_valid(url):
            raise UsageError("the webhook must be an http or https URL without a user name")
        self._url, self._notify, self._pauses = url, notify, pauses
        self._waiting: Queue[tuple[str, StoredFinding] | None] = Queue()
        self._transport, self._closing = Transport(), threading.Event()
        self._thread = threading.Thread(target=self._deliver_all, name="webhook", daemon=True)
        self._thread.start()

    def send(self, line: str, finding: StoredFinding) -> None:
        if self._waiting.qsize() < WAITING_MAX:
            self._waiting.put((line, finding))
        else:
            self._notify(f"the webhook did not get {finding.code}: too many findings are waiting")

    def close(self) -> None:
        """Try once to deliver what is waiting, for a limited time."""
        self._closing.set()
        self._waiting.put(None)
        self._thread.join(_TIMEOUT_S)
        if self._thread.is_alive():
            self._notify("the webhook did not get the last findings: it does not answer")

    def _deliver_all(self) -> None:
        for line, finding in iter(self._waiting.get, None):
            # Slack reads <…> in `text` as links and mentions:
            # https://api.slack.com/reference/surfaces/formatting#escaping
            text = html.escape(line, quote=False)
            body = msgspec.json.encode({"text": text, "finding": to_json(finding)})
            request = Request(self._url, body, _HEADERS, {}, _TIMEOUT_S, lambda _response: b"")
            try:
                repeat(partial(self._post, request), self._pauses, self._wait)
            except RequestError as error:
                self._notify(f"the webhook did not get {finding.code}: {error}")
        self._transport.close()

    def _post(self, request: Request) -> None:
        status = self._transport.send(request).status
        if not 200 <= status < 300:
            cause = Cause.BUSY if status >= 500 or status == 429 else Cause.INVALID
            raise RequestError(cause, f"it answered with status {status}")

    def _wait(self, error: RequestError, seconds: float) -> bool:
        return error.cause is not Cause.INVALID and not self._closing.wait(seconds)


def _is_valid(url: str) -> bool:
    try:
        parts = urlsplit(url)
        has_address = bool(parts.hostname) and parts.port != 0 and parts.username is None
    except ValueError:
        return False
    return has_address and parts.scheme in ("http", "https") and url.isascii() and " " not in url

"""Posts findings to a URL, from a thread of its own.

The URL is often a secret, so no message contains it.
"""

from __future__ import annotations

import html
import threading
from collections.abc import Callable, Sequence
from http.client import HTTPException
from queue import Queue
from typing import TYPE_CHECKING, Final
from urllib.error import HTTPError
from urllib.parse import urlsplit
from urllib.request import HTTPRedirectHandler, Request, build_opener

import msgspec

from spanproof.errors import UsageError
from spanproof.serve.announcing import to_json

if TYPE_CHECKING:
    from spanproof.serve.faults.findings import StoredFinding

WAITING_MAX: Final = 1000
_TIMEOUT_S: Final = 10


class _NoRedirects(HTTPRedirectHandler):
    def redirect_request(self, *_arguments: object, **_options: object) -> None:
        return None


class Webhook:
    """A failed delivery is tried again after each of `pauses`, and then reported to `notify`."""

    def __init__(
        self, url: str, notify: Callable[[str], None], pauses: Sequence[float] = (1, 5, 25)
    ) -> None:
        if not _is_valid(url):
            raise UsageError("the webhook must be an http or https URL without a user name")
        self._url, self._notify, self._pauses = url, notify, pauses
        self._waiting: Queue[tuple[str, StoredFinding] | None] = Queue()
        self._closing = threading.Event()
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
            if failure := self._deliver(body):
                self._notify(f"the webhook did not get {finding.code}: {failure}")

    def _deliver(self, body: bytes) -> str | None:
        """Why it failed, if it did."""
        request = Request(self._url, body, {"Content-Type": "application/json"})  # noqa: S310 - http(s)
        pauses = list(self._pauses)
        while True:
            try:
                build_opener(_NoRedirects).open(request, timeout=_TIMEOUT_S).close()
            except HTTPError as error:
                error.close()
                failure = f"it answered with status {error.code}"
                if error.code < 500 and error.code != 429:
                    return failure
            except (OSError, HTTPException, UnicodeError) as error:
                cause = getattr(error, "reason", error)
                failure = getattr(cause, "strerror", None) or type(cause).__name__
            else:
                return None
            if not pauses or self._closing.wait(pauses.pop(0)):
                return failure


def _is_valid(url: str) -> bool:
    try:
        parts = urlsplit(url)
        has_address = bool(parts.hostname) and parts.port != 0 and parts.username is None
    except ValueError:
        return False
    return has_address and parts.scheme in ("http", "https") and url.isascii() and " " not in url

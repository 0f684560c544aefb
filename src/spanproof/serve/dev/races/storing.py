"""Stores what `--races` has found as spans, and why it could not look. It needs no Linux."""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Callable
from typing import Final

import msgspec

from spanproof.findings.replays import RECORD, SPAN, Record, encode_record
from spanproof.probe.races.model import NotReplayedError
from spanproof.vocabulary.otlp import SpanKind

Store = Callable[[str, bytes], object]
"""Gets a signal and its OTLP/JSON."""

_TICK_S: Final = 0.1


def store_record(store: Store, record: Record, service: str, moment_ns: int) -> None:
    span = {
        "traceId": os.urandom(16).hex(),
        "spanId": os.urandom(8).hex(),
        "name": SPAN,
        "kind": SpanKind.INTERNAL,
        "startTimeUnixNano": str(moment_ns),
        "endTimeUnixNano": str(moment_ns),
        "attributes": [{"key": RECORD, "value": {"stringValue": encode_record(record)}}],
    }
    resource = {"attributes": [{"key": "service.name", "value": {"stringValue": service}}]}
    scope = {"scope": {"name": "spanproof.races"}, "spans": [span]}
    body = {"resourceSpans": [{"resource": resource, "scopeSpans": [scope]}]}
    store("traces", msgspec.json.encode(body))


class Obstacles:
    """Warns once of each reason for no replay at all, and stores it for the report and the page.

    It stores nothing while the application `is_silent`, or `dev` would take our span for one of
    the application's, and not say that nothing is traced.
    """

    def __init__(
        self, store: Store, service: str, warn: Callable[[str], None], is_silent: Callable[[], bool]
    ) -> None:
        self._store, self._service, self._warn, self._is_silent = store, service, warn, is_silent
        self._announced: dict[str, NotReplayedError] = {}  # by its sentence
        self._is_stored: dict[str, bool] = {}  # the sentences of those that have cost something
        self._lock, self._has_ended = threading.Lock(), threading.Event()

    def announce(self, obstacle: NotReplayedError) -> str:
        """Only warn, since it may not concern any request. Return the sentence."""
        sentence = f"races are not looked for: {obstacle.text} ({obstacle.hint})"
        if sentence not in self._announced:
            self._announced[sentence] = obstacle
            self._warn(sentence)
        return sentence

    def add(self, obstacle: NotReplayedError) -> None:
        """It makes the verdict unknown."""
        sentence = self.announce(obstacle)
        with self._lock:
            if sentence in self._is_stored:
                return
            self._is_stored[sentence] = False
        if not (self.flush() or self._has_ended.is_set()):
            threading.Thread(target=self._flush_later, name="obstacles", daemon=True).start()

    def add_announced(self) -> bool:
        """For a run in which nothing was raced. Return whether any explains that."""
        for obstacle in [*self._announced.values()]:
            self.add(obstacle)
        return bool(self._announced)

    def stop(self) -> None:
        """From now on, only `add` and `flush` store anything."""
        self._has_ended.set()

    def _flush_later(self) -> None:
        while not (self._has_ended.wait(_TICK_S) or self.flush()):
            pass

    def flush(self) -> bool:
        """Store those that wait, unless the application is silent. Return whether none is left."""
        with self._lock:
            waiting = [text for text, is_stored in self._is_stored.items() if not is_stored]
            if waiting and self._is_silent():
                return False
            for sentence in waiting:
                store_record(self._store, Record(skipped=sentence), self._service, time.time_ns())
                self._is_stored[sentence] = True
        return True

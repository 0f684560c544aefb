"""Decides which spans count for the running test, and keeps them.

A span counts if it starts while the test function runs, outside any fixture, and does not come from
another test: by its thread, task or job, or by its parent.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from dataclasses import dataclass, field
from importlib import import_module
from typing import Any, Final

from opentelemetry.trace import Span

from spanproof.guards.stopwatch import Stopwatch, read_this_process
from spanproof.probe.places import walk_frames
from spanproof.runtime.patching import Patches
from spanproof.runtime.places import USER, rank_of
from spanproof.testing.ownership import SHARED, Owner, Ownership
from spanproof.testing.spans import CapturedSpan, Started, copy_span, identify
from spanproof.testing.taps import stand_in_for_provider, tap_tracers

_REMEMBERED_MAX: Final = 100_000  # spans whose owners are known, at least
_GRACE_S: Final = 0.25


@dataclass(eq=False)
class Capture:
    """The spans of one test, and the numbers of those that it did not get."""

    owner: Owner = field(default_factory=Owner)
    is_wanted: bool = False
    is_called: bool = True
    needs_own_calls: bool = True  # those of the test and its `setUp`, which no rule of ours checks
    n_fixtures: int = 0  # that are being set up just now
    started: list[Started] = field(default_factory=list)
    n_unsampled: int = 0
    n_foreign: int = 0
    list_unseen: Callable[[], list[str]] = list  # what the probe does not trace
    _awaited: list[Span] = field(default_factory=list)

    def clear(self) -> None:
        """Forget the spans so far."""
        self.started, self._awaited, self.n_unsampled, self.n_foreign = [], [], 0, 0

    def add(self, started: Started) -> None:
        """Keep a span."""
        self.started.append(started)
        if getattr(started.span.kind, "name", "") == "SERVER":
            self._awaited.append(started.span)

    def copy_spans(self) -> list[CapturedSpan]:
        """Return the spans in the order of their starts."""
        return [copy_span(started) for started in self.started[:]]

    def wait_for_servers(self) -> None:
        """Wait briefly for open SERVER spans: a server's thread ends them after it has answered."""
        awaited, self._awaited = self._awaited, []

        def have_ended() -> bool:
            return not any(span.is_recording() for span in awaited)

        if not have_ended():
            Stopwatch(read_this_process).wait(_GRACE_S, have_ended, period_s=0.002)


class Capturing:
    """Sorts the spans of the process from its creation until `close`."""

    def __init__(self, *, instruments: bool = False) -> None:
        self._patches, self._stand_in = Patches(), Patches()
        self.ownership = Ownership(self._patches)
        self.current: Capture | None = None
        self._owners: dict[tuple[int, int], Owner] = {}  # by the ids of a span
        self._older_owners: dict[tuple[int, int], Owner] = {}
        self._probe = import_module("spanproof.testing.probed") if instruments else None
        listen = self._sort
        if self._probe:
            listen = self._probe.tap_probe(self._sort, self._wants_own_calls, self._patches)
        tap_tracers(listen, self._patches)

    def begin(self) -> Capture:
        """Return the capture of the running test, and begin it if necessary."""
        if self.current is None:
            self.current = Capture(list_unseen=self._probe.list_unseen if self._probe else list)
            self.ownership.switch(self.current.owner)
        return self.current

    def keep_spans(self) -> Capture:
        """As `begin`, for a test whose spans are wanted."""
        capture = self.begin()
        if not capture.is_wanted:
            capture.is_wanted = True
            stand_in_for_provider(self._stand_in)
        return capture

    def end(self) -> None:
        """End the running test, if there is one."""
        self.current = None
        self._stand_in.undo()
        if self._probe:
            self._probe.forget_copies()
        self.ownership.switch(SHARED)
        if len(self._owners) > _REMEMBERED_MAX:
            self._older_owners, self._owners = self._owners, {}

    def close(self) -> None:
        """Undo all patches."""
        self.end()
        self._patches.undo()

    def _wants_own_calls(self) -> bool:
        """The first one shows in any case that the test is traced."""
        capture = self.current
        if capture is None or not capture.is_called or capture.n_fixtures:
            return False
        return capture.needs_own_calls or not capture.started

    def _sort(self, span: Any, parent: Span, resource: Any) -> None:
        capture, ids = self.current, identify(span.get_span_context())
        parent_ids = identify(parent.get_span_context())
        if capture is None or ids == parent_ids:  # a tracer that is disabled returns the parent
            return
        by_parent = self._owners.get(parent_ids) or self._older_owners.get(parent_ids, SHARED)
        owner = self.ownership.find()
        if owner is SHARED or by_parent is capture.owner:
            owner = by_parent
        is_called = capture.is_called and not capture.n_fixtures
        if owner is SHARED and is_called:
            owner = capture.owner
        self._owners[ids] = owner
        if not (is_called and capture.is_wanted):
            return
        if owner is not capture.owner:
            capture.n_foreign += 1
        elif not hasattr(span, "name"):  # a `NonRecordingSpan`
            capture.n_unsampled += 1
        else:
            place = ("", 0) if getattr(span, "has_place", False) else _find_user_line()
            capture.add(Started(span, resource, getattr(parent, "name", ""), place))


def _find_user_line() -> tuple[str, int]:
    for frame in walk_frames(sys._getframe()):  # noqa: SLF001 - documented
        if rank_of(frame) == USER:
            return frame.f_code.co_filename, frame.f_lineno
    return "", 0

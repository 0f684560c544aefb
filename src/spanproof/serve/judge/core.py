"""The judge: when the open window is checked, closed and committed. It never waits."""

from __future__ import annotations

import sqlite3
from collections.abc import Callable
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Final

import msgspec

from spanproof.errors import SpanproofError, locate
from spanproof.formats.store.reader import StoreReader
from spanproof.report.failures import MISTAKE
from spanproof.serve.judge.database import Database
from spanproof.serve.judge.fetching import TooLargeError
from spanproof.serve.judge.inspection import HISTORIES, TRACES, EvictedError, Inspection
from spanproof.serve.judge.intake import Intake
from spanproof.serve.judge.messages import Checking, Message, NewFinding, Notice, Progress
from spanproof.serve.judge.options import JudgeOptions
from spanproof.serve.judge.state import State
from spanproof.serve.judge.window import WEIGHT_MAX, count_spans

_BEAT_NS: Final = 10**9
_PAUSES: Final = {TRACES: 4, HISTORIES: 8}  # as multiples of what the checks last took
_PAUSE_NS_MAX: Final = 60 * 10**9
_FATAL: Final = "checking them ended the checking process three times"


class Judge:
    """Follows a store. `clock` gives ns since the epoch, and `send` gets all that it has to say.

    The window numbered `fatal_window` is skipped. Raises SpanproofError, OSError and sqlite3.Error
    for what is wrong with the directory, and nothing for what is wrong with the spans.
    """

    def __init__(
        self,
        directory: Path,
        options: JudgeOptions,
        send: Callable[[Message], None],
        clock: Callable[[], int],
        fatal_window: int | None = None,
    ) -> None:
        self._send, self._clock, self._fatal_window = send, clock, fatal_window
        self._waits_ns = {True: int(options.quiet * 1e9), False: int(options.rootless * 1e9)}
        reader = StoreReader(directory)
        self._database = Database(directory)
        self._database.hide_known(options.plan.known)
        saved = self._database.read_state()
        self._state = State() if saved is None else msgspec.msgpack.decode(saved, type=State)
        self._intake = Intake(reader, options, self._state)
        self._inspection = Inspection(reader, self._database, options, self._state)
        self._pauses = {TRACES: range(0), HISTORIES: range(0)}  # the times at which each rests
        self._progress: Progress | None = None
        self._broken_checks: set[str] = set()

    def close(self) -> None:
        self._database.close()

    def step(self) -> bool:
        """Do the next piece of work, of one window at most. Return whether more is waiting."""
        if self._intake.notice_eviction():
            self._leave_evicted()
        is_full = self._intake.fill_window(self._clock())
        has_more = is_full or self._intake.is_behind
        self._report_progress()
        if is_full or not has_more:
            try:
                self._check_window(is_full=is_full)
            except EvictedError:
                has_more = True
            except TooLargeError as error:
                self._intake.leave_out(error.keys)
                has_more = True
        self._report_progress()
        return has_more

    def _check_window(self, *, is_full: bool) -> None:
        window = self._state.window
        if window.n_checked < len(window.entries) or self._is_conflict_due(is_full=is_full):
            check = partial(self._inspection.check_traces, is_full=is_full)
            if not (is_full or self._is_due(TRACES)) or not self._run_part(TRACES, check):
                return
            if window.has_unchecked_histories or not is_full:
                self._commit()
        if window.has_unchecked_histories and (is_full or self._is_due(HISTORIES)):
            if not self._run_part(HISTORIES, self._inspection.check_histories):
                return
            if not is_full:
                self._commit()
        if is_full:
            self._close_window()
            self._commit()

    def _is_conflict_due(self, *, is_full: bool) -> bool:
        return self._state.window.is_withholding and (is_full or not self._state.pending.active)

    def _is_due(self, part: str) -> bool:
        return self._clock() not in self._pauses[part]

    def _run_part(self, part: str, check: Callable[[], None]) -> bool:
        """Run one part of the checks. Return False if the window had to be given up."""
        number, started = self._state.window.number, self._clock()
        if number == self._fatal_window:
            self._give_up(_FATAL)
            return False
        self._send(Checking(number))
        try:
            check()
        except (EvictedError, TooLargeError, OSError, sqlite3.Error):
            self._send(Checking(None))
            raise
        except Exception as error:  # noqa: BLE001 - one window must not stop all later ones
            self._send(Checking(None))
            is_bug = not isinstance(error, SpanproofError | MemoryError)
            self._give_up(
                f"{type(error).__name__} at {locate(error)}"
                if is_bug
                else str(error) or "out of memory"
            )
            return False
        self._send(Checking(None))
        ended = self._clock()
        pause = min(max(_BEAT_NS, _PAUSES[part] * (ended - started)), _PAUSE_NS_MAX)
        self._pauses[part] = range(ended, ended + pause)
        return True

    def _give_up(self, reason: str) -> None:
        state, window = self._state, self._state.window
        n_spans = count_spans(window.entries[window.n_checked :])
        state.add_unchecked("all", reason, n_spans)
        self._send(
            Notice(f"some checks were skipped for {count_spans(window.entries):,} spans: {reason}")
        )
        del window.entries[window.n_checked :]
        self._close_window(reason)
        state.window.context, state.window.has_past = [], True
        self._commit()

    def _leave_evicted(self) -> None:
        """Close the window as it was checked, since checking it again might lose findings."""
        state, window = self._state, self._state.window
        state.ready[:0] = window.entries[window.n_checked :]
        del window.entries[window.n_checked :]
        self._close_window("their window was closed by an eviction")
        window = state.window
        window.context = [e for e in window.context if e.first >= state.first_stored]
        window.has_past = True
        self._commit()

    def _close_window(self, why_early: str = "") -> None:
        state, window = self._state, self._state.window
        n_spans = count_spans(window.entries)
        if window.has_unchecked_histories:
            left = window.entries[window.n_in_histories :]
            state.add_unchecked(HISTORIES, why_early, count_spans(left))
        if window.is_withholding:
            state.add_unchecked("skew", why_early, n_spans)
        if window.has_histories and window.entries:
            credit = state.count_history_credit(window.arrival)
            state.history_credit = credit - n_spans * (credit >= WEIGHT_MAX), window.arrival
        state.spans_checked += n_spans
        state.unchecked, state.open_unchecked = state.list_unchecked(), {}
        state.window = window.open_next()
        if n_dropped := self._database.compact():
            self._send(Notice(f"too many findings: dropped the {n_dropped:,} seen longest ago"))

    def _commit(self) -> None:
        for finding in self._database.commit(msgspec.msgpack.encode(self._state)):
            self._send(NewFinding(finding))
        for gap in chain(*self._state.open_unchecked.values()):
            if gap.reason.startswith(MISTAKE) and gap.check not in self._broken_checks:
                self._broken_checks.add(gap.check)  # once, since it may fail in every window
                self._send(Notice(f"{gap.check}: {gap.reason}"))

    def _report_progress(self) -> None:
        state, window = self._state, self._state.window
        left = [*window.entries[window.n_checked :], *state.ready]
        due = [entry.arrival + self._waits_ns[entry.has_root] for entry in left[:1]]
        due += [state.pending.clock] * self._intake.is_behind
        progress = Progress(
            due_since=min(due, default=None),
            spans_checked=state.spans_checked + count_spans(window.entries[: window.n_checked]),
            spans_waiting=state.pending.spans + count_spans(left),
            unchecked=state.list_unchecked(),
            position=state.position,
        )
        if progress != self._progress:
            self._progress = progress
            self._send(progress)

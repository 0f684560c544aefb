"""The judge: when the open window is checked, closed and committed. It never waits."""

from __future__ import annotations

import sqlite3
from collections.abc import Callable
from functools import cache, partial
from pathlib import Path
from typing import Final

import msgspec

from spanproof.errors import SpanproofError, locate
from spanproof.formats.store.directory import Listing
from spanproof.formats.store.reader import StoreReader
from spanproof.serve.edits.remarks import describe_visit
from spanproof.serve.faults.database import Database, locate_unreadable, remove_database
from spanproof.serve.faults.tables import is_damage
from spanproof.serve.judge.fetching import TooLargeError
from spanproof.serve.judge.incidents import IncidentWatch
from spanproof.serve.judge.inspection import HISTORIES, EvictedError, Inspection
from spanproof.serve.judge.intake import Intake
from spanproof.serve.judge.messages import (
    Checking,
    Message,
    NewFinding,
    NewState,
    Notice,
    Progress,
    Served,
)
from spanproof.serve.judge.options import JudgeOptions
from spanproof.serve.judge.schedule import Schedule, Step
from spanproof.serve.judge.state import State
from spanproof.serve.judge.window import WEIGHT_MAX, Window, count_spans

_FATAL: Final = "checking them ended the checking process three times"


class Judge:
    """Follows a store. `clock` gives ns since the epoch, and `send` gets all that it has to say.

    The window numbered `fatal_window` is skipped. Raises SpanproofError, OSError and sqlite3.Error
    for what is wrong with the directory, and nothing for what is wrong with the spans. Findings
    that cannot be read are set aside, and the stored spans are checked again.
    """

    def __init__(
        self,
        directory: Path,
        options: JudgeOptions,
        send: Callable[[Message], None],
        clock: Callable[[], int],
        fatal_window: int | None = None,
    ) -> None:
        self._directory, self._options = directory, options
        self._send, self._clock, self._fatal_window = send, clock, fatal_window
        self._waits_ns = {True: int(options.quiet * 1e9), False: int(options.rootless * 1e9)}
        self._reader = StoreReader(directory)
        self._progress: Progress | None = None
        self._broken_checks: set[str] = set()
        try:
            self._open()
        except (sqlite3.Error, msgspec.DecodeError) as error:
            self._set_aside(error)
        self._report_progress()

    def close(self) -> None:
        self._database.close()

    def is_awaiting_tests(self) -> bool:
        return self._intake.has_only_tests(self._clock())

    def stop_awaiting_tests(self) -> None:
        self._intake.stop_awaiting_tests()
        self._schedule.is_ending = True

    def step(self) -> bool:
        """Do the next piece of work, of one window at most. Return whether more is waiting."""
        try:
            return self._take_step()
        except (sqlite3.Error, msgspec.DecodeError) as error:
            self.close()
            self._set_aside(error)
            return True

    def _open(self, state: State | None = None) -> None:
        database = Database(self._directory, self._options.bytes_max)
        try:
            saved = database.read_state()
            self._state = msgspec.msgpack.decode(saved, type=State) if saved else state or State()
            self._database, self._schedule = database, Schedule(is_watched=self._options.is_watched)
            self._intake = Intake(self._reader, self._options, self._state)
            self._inspection = Inspection(self._reader, database, self._options, self._state)
            self._incidents = IncidentWatch(self._directory, database, self._options, self._state)
            database.hide_known(self._options.plan.known)
            self._commit()
        except BaseException:
            database.close()
            raise

    def _set_aside(self, error: Exception) -> None:
        """Raises the error if it does not show damage."""
        if not is_damage(error):
            raise error
        remove_database(self._directory, keeps_copy=True)
        self._send(
            Notice(
                f"the stored findings cannot be read ({error}); they were set aside as "
                f"{locate_unreadable(self._directory)}, and the stored spans are checked again"
            )
        )
        self._open(_skip_deleted(self._reader.files.refresh(), 0, 0))

    def _take_step(self) -> bool:
        if not self._database.is_in_place():
            raise SpanproofError("the file of the findings was deleted or replaced")
        self._follow_clearing(self._reader.files.refresh())
        if self._intake.notice_eviction():
            self._leave_evicted()
        is_full = self._intake.fill_window(self._clock())
        has_more = is_full or self._intake.is_behind
        self._report_progress()
        # Each run of the checks has a fixed cost, which would add half to the time of a test suite.
        is_due = not (has_more or self.is_awaiting_tests())
        if is_full or is_due:
            try:
                self._check_window(is_full=is_full)
            except EvictedError:
                has_more = True
            except TooLargeError as error:
                self._intake.leave_out(error.keys)
                has_more = True
        self._report_progress()
        if is_due and not has_more and self._incidents.is_due(self._clock()):
            self._look_for_incidents()
        return has_more

    def _look_for_incidents(self) -> None:
        try:
            self._incidents.look(self._clock())
        except (OSError, sqlite3.Error, msgspec.DecodeError):
            raise
        except Exception as error:  # noqa: BLE001 - the checks must go on
            reason = _explain(error)
            if reason not in self._broken_checks:
                self._broken_checks.add(reason)
                self._send(Notice(f"cannot look for incidents: {reason}"))
        self._commit()

    def _follow_clearing(self, listing: Listing) -> None:
        """Deleted findings go with their file, so that nothing of them stays on the disk."""
        if listing.deletion.before.end > self._state.deleted_end:
            state = _skip_deleted(listing, self._state.window.number + 1, self._count_checked())
            self.close()
            remove_database(self._directory, keeps_copy=False)
            self._open(state)
        if listing.hidden.end != self._state.hidden_end:
            self._state.hidden_end = listing.hidden.end
            if self._state.window.is_checked:  # only whole windows are left out of cases and rates
                self._close_window()
            self._database.show_from(listing.hidden.end)
            self._commit()

    def _check_window(self, *, is_full: bool) -> None:
        window, schedule, inspection = self._state.window, self._schedule, self._inspection
        step = self._choose_step(is_full=is_full)
        if step == "new":
            if not self._run_step("new", self._check_new_traces):
                return
            self._commit()
        elif step == "whole":
            if not self._run_step("whole", partial(inspection.check_window, is_full=is_full)):
                return
            if window.has_unchecked_histories or not is_full:
                self._commit()
        is_due = is_full or schedule.is_over("histories", self._clock())
        if window.has_unchecked_histories and window.n_in_histories < window.n_checked and is_due:
            if not self._run_step("histories", inspection.check_histories):
                return
            if not is_full:
                self._commit()
        if is_full:
            self._close_window()
            self._commit()

    def _choose_step(self, *, is_full: bool) -> Step | None:
        window, is_waiting = self._state.window, bool(self._state.pending.active)
        is_conflict_due = window.is_withholding and (is_full or not is_waiting)
        if window.n_checked == len(window.entries) and not is_conflict_due:
            return None
        if is_full:
            return "whole"
        return self._schedule.choose(window, self._clock(), is_waiting=is_waiting)

    def _check_new_traces(self) -> None:
        self._schedule.is_out_of_date |= self._inspection.check_new_traces()

    def _run_step(self, step: Step, check: Callable[[], None]) -> bool:
        """Return False if the window had to be given up."""
        window, started = self._state.window, self._clock()
        if window.number == self._fatal_window:
            self._give_up(_FATAL)
            return False
        self._send(Checking(window.number))
        try:
            check()
        except (EvictedError, TooLargeError, OSError, sqlite3.Error, msgspec.DecodeError):
            self._send(Checking(None))
            raise
        except Exception as error:  # noqa: BLE001 - one window must not stop all later ones
            self._send(Checking(None))
            self._give_up(_explain(error))
            return False
        self._send(Checking(None))
        self._schedule.record(step, window, started, self._clock())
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
        if n_dropped := self._database.close_window(window.number):
            state.add_unchecked("all", "too many findings, so older ones were dropped", n_spans)
            self._send(Notice(f"too many findings: dropped the {n_dropped:,} seen longest ago"))

    def _commit(self) -> None:
        news = self._database.commit(msgspec.msgpack.encode(self._state), self._state.window.number)
        if follower := self._inspection.follower:
            matters = cache(self._database.matters)
            for visit in follower.visits:
                self._send(describe_visit(visit, matters))
            for fault, change in (one for one in follower.replayed if matters(one[0])):
                faults = [fault] if change in ("back", "same") else []  # its advice may be new
                self._send(Served("", "", 0, False, 0, 0, 0, "", "", faults, {fault: change}))
            follower.visits.clear()
            follower.replayed.clear()
        if news.revised:
            self._send(Served("", "", 0, False, 0, 0, 0, "", "", news.revised, {}))
        for finding in news.new:
            self._send(NewFinding(finding))
        for finding in news.changed:
            self._send(NewState(finding))
        notices = {
            check: f"the check {check} keeps its findings, but can miss new ones: {reason}"
            for check, reason in self._inspection.stopped.items()
        }
        notices |= {check: f"{check}: {reason}" for check, reason in self._state.list_mistakes()}
        for check, notice in notices.items():
            if check not in self._broken_checks:
                self._broken_checks.add(check)  # once, since it may fail in every window
                self._send(Notice(notice))

    def _count_checked(self) -> int:
        window = self._state.window
        return self._state.spans_checked + count_spans(window.entries[: window.n_counted])

    def _report_progress(self) -> None:
        state, window = self._state, self._state.window
        left = [*window.entries[window.n_counted :], *state.ready]
        unseen = left[window.n_seen - window.n_counted :]
        due = [entry.arrival + self._waits_ns[entry.has_root] for entry in unseen[:1]]
        # A trace may have become complete while the checks ran on others.
        if oldest := next(iter(state.pending.active.values()), None):
            due.append(oldest.arrival + self._waits_ns[True])
        if self._intake.is_behind:
            due.append(state.pending.clock)
        progress = Progress(
            due_since=min(due, default=None),
            spans_checked=self._count_checked(),
            spans_waiting=state.pending.spans + count_spans(left),
            unchecked=state.list_unchecked(),
            position=state.position,
            has_set_aside=locate_unreadable(self._directory).exists(),
        )
        if progress != self._progress:
            self._progress = progress
            self._send(progress)


def _explain(error: Exception) -> str:
    if isinstance(error, SpanproofError | MemoryError):
        return str(error) or "out of memory"
    return f"{type(error).__name__} at {locate(error)}"


def _skip_deleted(listing: Listing, window: int, spans_checked: int) -> State:
    """The state in which a judge without findings begins."""
    deleted = listing.deletion.before
    return State(
        position=deleted.end,
        window=Window(window, has_past=bool(deleted.end)),
        spans_read=deleted.spans,
        spans_checked=spans_checked,
        first_stored=deleted.end,
        evicted_until=deleted.until,
        deleted_end=deleted.end,
    )

"""Answers for histories as they were recorded, above all by spans.

Decides what the recording leaves open: which clocks timed what, changes that nobody knows in full,
sessions that do two things at once, answers that never came.
Refuses to know how spans became operations.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from functools import cached_property, partial
from typing import NamedTuple

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int32, Int64, Mask, distinct
from spanproof.errors import LimitError, UsageError
from spanproof.findings import Verdict
from spanproof.history import History, Outcome, Transactions
from spanproof.history.recorded import Recorded
from spanproof.history.recorded.excerpts import Excerpt
from spanproof.order.clocks import Clocks as Domains
from spanproof.order.clocks import clocks_of
from spanproof.order.skew.reconciling import Reconciled
from spanproof.order.skew.system import system_of
from spanproof.recording import Recording
from spanproof.topics.stores.decision import Answer, Budget, doubted
from spanproof.topics.stores.first_values import with_unless
from spanproof.topics.stores.levels import decide, levels_of
from spanproof.topics.stores.missing import excused
from spanproof.topics.stores.real_time import Clocks, decide_timed
from spanproof.topics.stores.servers import name_servers
from spanproof.topics.stores.together import jointly, with_joint
from spanproof.topics.stores.untested import is_open, untested
from spanproof.vocabulary.consistency import OBJECTS


class Timing:
    """The clocks of one trace; how they differ is worked out when it is first asked for."""

    def __init__(self, recording: Recording) -> None:
        self._recording = recording
        self._cut: Callable[[], Excerpt] | None = None
        self._coarse_ns = recording.resolution_ns
        self._tries_left = 16  # of `_find_near`, each of which goes through all spans

    def within(self, cut: Callable[[], Excerpt]) -> Timing:
        """The same clocks, compared by an excerpt alone: they may be set between runs."""
        timing = Timing(self._recording)
        timing._cut, timing._domains = cut, self._domains
        return timing

    def clocks(self, recorded: Recorded) -> Clocks:
        """Those of a history's operations, as far as its mapping trusts them."""
        history = recorded.history
        domain, names = self._domains.of, self._domains.names
        late_ns = self._coarse_ns[history.row] - 1 if history.row.size else 0
        of = domain[history.row] if history.row.size else np.zeros(len(history), np.int32)
        if recorded.clock != "trust" and (shared := self._shared(of)).any():
            return self._by_session(recorded, of, shared, late_ns)
        if recorded.clock == "trust" or distinct(of).size < 2:
            return Clocks(of=np.zeros_like(of), widen_ns=recorded.widen_ns, late_ns=late_ns)
        skew = self._reconciled.skew if self._reconciled and recorded.clock == "order" else None
        if skew is not None and (near := self._find_near(history.row)):
            return near.clocks(recorded)
        if skew is None:
            return Clocks(
                of=of,
                names=tuple(names),
                estimate=np.zeros(len(names), np.int64),
                widen_ns=recorded.widen_ns,
                late_ns=late_ns,
            )
        return Clocks(
            of=of,
            names=tuple(names),
            estimate=np.array([domain.corrected_ns or 0 for domain in skew.domains], np.int64),
            between=skew.between,
            widen_ns=recorded.widen_ns,
            late_ns=late_ns,
        )

    def _find_near(self, rows: Int64) -> Timing | None:
        """By the traces that began while a history ran, if the clocks conflict only elsewhere."""
        if not self.has_conflicts or not self._tries_left:
            return None
        self._tries_left -= 1
        start = self._recording.spans.numbers("spans", "start_time_unix_nano")
        excerpt = self._cut() if self._cut else Excerpt.of_all(self._recording.identity)
        begun = start[excerpt.rows]
        is_near = excerpt.find_traces((begun >= start[rows].min()) & (begun <= start[rows].max()))
        if is_near.all():
            return None
        near = self.within(partial(excerpt.keep, is_near))
        return None if near.has_conflicts else near

    @property
    def has_conflicts(self) -> bool:
        """Whether no offsets fit the clocks."""
        return self._reconciled is not None and bool(self._reconciled.conflicts)

    def _shared(self, of: Int32) -> Mask:
        """bool: operations under a service name that is shown to be several clocks."""
        if not of.size or not self._domains.assumed[of].any() or self._reconciled is None:
            return np.zeros(of.size, np.bool_)
        return self._reconciled.shared[of]

    def _by_session(
        self, recorded: Recorded, of: Int32, shared: Mask, late_ns: Int64 | int
    ) -> Clocks:
        """Each session of such a name has a clock of its own, and no offset is known."""
        history, names = recorded.history, self._domains.names
        session = history.process if isinstance(history, History) else history.session
        who = np.where(session < 0, -1 - np.arange(of.size), session)[shared]
        keys, number = np.unique(np.stack([of[shared], who]), axis=1, return_inverse=True)
        of = of.copy()
        of[shared] = len(names) + number.reshape(-1)
        every = (*names, *(f"a machine of {names[name]}" for name in keys[0].tolist()))
        estimate = np.zeros(len(every), np.int64)
        return Clocks(
            of=of, names=every, estimate=estimate, widen_ns=recorded.widen_ns, late_ns=late_ns
        )

    @cached_property
    def _domains(self) -> Domains:
        return clocks_of(self._recording.identity, self._recording.vouched.same_clock)

    @cached_property
    def _reconciled(self) -> Reconciled | None:
        """None where there are more clocks than can be compared."""
        self._recording.expect_all_spans()
        identity, clocks = self._recording.identity, self._domains
        if self._cut is not None:
            excerpt = self._cut()
            identity, clocks = excerpt.identity, clocks._replace(of=clocks.of[excerpt.rows])
        try:
            found = Reconciled(system_of(identity, self._recording.vouched, clocks=clocks))
            _ = found.skew
        except LimitError:
            return None
        return found


def decide_recorded(
    recorded: Recorded,
    timing: Timing,
    levels: Collection[str] = (),
    budget: Budget | None = None,
) -> dict[str, Answer]:
    """As `decide`, but that nothing holds by what the trace does not say.

    Raises UsageError where a file that nobody named would have a specification imported.
    """
    if recorded.found_at and recorded.history.object not in OBJECTS:
        raise UsageError(
            f"{recorded.found_at}: {recorded.history.object!r} is Python code, which is imported "
            "only if you name this file on the command line",
            "if you trust the file, name it with --config FILE",
        )
    clocks = timing.clocks(recorded)
    return _apart(
        recorded.history,
        recorded.overlaps,
        recorded.lacking,
        _Asked(levels, budget, lambda history, *asked: decide_timed(history, clocks, *asked)),
    )


def decide_read(
    history: History | Transactions,
    overlaps: Int64,
    levels: Collection[str] = (),
    budget: Budget | None = None,
) -> dict[str, Answer]:
    """As `decide`, of a history in which sessions did these pairs at once."""
    return _apart(history, overlaps, history.remarks.lacking, _Asked(levels, budget, decide))


class _Asked(NamedTuple):
    """Levels that are promised together, or none for all; and who decides each of them."""

    levels: Collection[str]
    budget: Budget | None
    decide: Callable[[History | Transactions, Collection[str], Budget | None], dict[str, Answer]]

    def answers(
        self, history: History | Transactions, only: Collection[str] = ()
    ) -> dict[str, Answer]:
        """`only`: those that are needed, where no level was named."""
        if not self.levels:
            return self.decide(history, only, self.budget)
        found = self.decide(
            history, with_joint(self.levels, levels_of(history.object)), self.budget
        )
        return found | jointly(history, found, self.budget)


def _apart(
    history: History | Transactions, overlaps: Int64, lacking: Sequence[str], asked: _Asked
) -> dict[str, Answer]:
    """Answers without what is not known. Of single operations, judges see overlaps themselves.

    A history that tests nothing for want of answers has no level. One that is asked for by name
    holds as its definition says, unless all is open; that is no pass either (`Judged.verdict`).
    """
    unanswered = not asked.levels and (history.outcome != Outcome.OK).any()
    if not lacking and (unanswered or is_open(history)) and (why := untested(history)):
        lacking = [why]
    if isinstance(history, Transactions) and overlaps.size:
        lacking = [*lacking, _at_once(history, overlaps)]
        history = _without_sessions(history)
    answers = excused(history, asked.answers(history), asked.answers)
    answers = with_unless(history, answers, asked.answers)
    answers = {level: name_servers(history, answer) for level, answer in answers.items()}
    if not lacking:
        return answers
    silent = is_open(history)  # which is then the one reason for all
    return {
        level: doubted(answer, "; ".join(lacking))
        if answer.verdict is Verdict.HOLDS or (silent and answer.verdict is Verdict.UNKNOWN)
        else answer
        for level, answer in answers.items()
    }


def _at_once(history: Transactions, overlaps: Int64) -> str:
    name = history.sessions[int(history.session[overlaps[0, 0]])].as_py()
    more = f", and {len(overlaps) - 1:,} more such pairs were found" if len(overlaps) > 1 else ""
    return (
        f"session {name!r} ran two transactions concurrently{more}; help: give each client its "
        "own session"
    )


def _without_sessions(history: Transactions) -> Transactions:
    """Each transaction in a session of its own: what is violated then is violated with any."""
    n = len(history)
    names = pa.array([f"transaction {i + 1}" for i in range(n)], pa.string())
    return replace(history, session=np.arange(n, dtype=np.int32), sessions=names)

"""The `skew` check on parts: judge the condensed constraints, and return for what they lack.

After the digest, an input with no time in the wrong order needs no further pass. Any other needs
one, for the spans of the condensed constraints, and more for each `Detail` that is asked for.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from functools import partial
from operator import add
from typing import Any, Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.errors import LimitError, UsageError
from spanproof.findings import Judgement
from spanproof.guards.budget import check_deadline
from spanproof.order.resolution import ROUND_STARTS, ROUND_TIMES
from spanproof.order.skew.condensing import join_edges
from spanproof.order.skew.reconciling import UNSEARCHED, Reconciled
from spanproof.order.skew.summary import Detail, DetailError, Keys
from spanproof.recording import Recording
from spanproof.recording.steps import (
    Scattered,
    Steps,
    collect,
    gather,
    keep_first,
    regroup,
    reserve,
    scatter,
)
from spanproof.table.facts import LATEST, latest_ns
from spanproof.table.identity import Identity
from spanproof.table.part import Survey
from spanproof.topics.clocks import digest as digests
from spanproof.topics.clocks.adjusted import moved, restored
from spanproof.topics.clocks.conflicts import IMPOSSIBLE
from spanproof.topics.clocks.devices import Visitors, count_devices
from spanproof.topics.clocks.digest import Collected, Digest, PartConstraints, Request, digest_part
from spanproof.topics.clocks.judgement import (
    add_findings,
    describe_coverage,
    give_up,
    has_conflicts,
    judge_whole,
)
from spanproof.topics.clocks.narrowing import narrow_spans
from spanproof.topics.clocks.restarts import prove_one_run

CONSTRAINT_BYTES: Final = 900  # of memory in the search for a step, with the constraint's spans
_BINS: Final = 4096  # into which one round divides the range of a median


def judge_parts(digest: Digest, devices: Scattered) -> Steps[Judgement]:
    """Continues from the first digest, and the rows of devices that were sent with it."""
    for name in (name for name, there in digest.same_clock.items() if not there):
        raise UsageError(f"no clock is called {name!r}", "spanproof skew lists the clocks")
    try:
        rounds = _Rounds(digest, devices)
        yield from rounds.settle_reading()
        judgement = yield from rounds.judge()
        if not has_conflicts(judgement) or (yield from prove_one_run(digest.restarts)):
            return judgement
        return (yield from rounds.judge_runs(judgement))
    except LimitError as error:
        return give_up(digest.n_spans, error)


class _Rounds:
    """The latest digest, and what else the parts were asked."""

    def __init__(self, digest: Digest, devices: Scattered) -> None:
        self._digest, self._devices = digest, devices
        self._news: Scattered | None = None
        self._visitors = Visitors(0, Counter(), has_news=False)
        self._medians_ns: dict[Keys, int] = {}
        self._refusal: LimitError | None = None  # why some clocks have only their hulls

    def _digest_again(self, **changes: Any) -> Steps[None]:
        work = partial(digest_part, self._digest.request._replace(**changes))
        self._devices, self._digest = yield from scatter(work, Digest.plus, self._news)

    def _join_edges(self) -> Collected:
        digest = self._digest
        if digest.condensed is None:
            raise LimitError(
                f"the clocks have more than {digests.EDGES_MAX:,} distinct constraints",
                hint="join clocks with --same-clock A,B, or check a shorter period",
            )
        edges = join_edges([digest.condensed, *digest.kept])
        bare = digest._replace(condensed=None, kept=())
        return Collected(bare, edges, self._visitors, self._medians_ns)

    def settle_reading(self) -> Steps[None]:
        """Digest again where the first digest assumed something about other parts, and erred."""
        if self._digest.moves:
            surveys = yield from collect(_survey_restored, _merge_surveys)
            yield from self._digest_again(surveys=surveys)
        digest = self._digest
        if digest.looks_round and not digest.violated and _has_findings(self._join_edges()):
            yield from self._digest_again(rounded=False)
        if self._digest.has_devices:
            news, self._visitors = yield from regroup(self._devices, count_devices, Visitors.plus)
            if self._visitors.has_news:
                self._news = news
                yield from self._digest_again()

    def judge(self, *, one_run: bool = True) -> Steps[Judgement]:
        while _has_findings(collected := self._join_edges()):
            check_deadline()
            work = partial(
                _judge_condensed, collected, self._describe_unsearched(), one_run=one_run
            )
            detail = collected.digest.request.detail
            try:
                select = partial(_select, *collected.find_needed_spans())
                answer = yield from gather(select, work, keep_first, narrow_spans)
            except LimitError as error:
                if not detail.complete:
                    raise
                self._refusal = error
                detail = detail._replace(complete=(), hulls=detail.hulls + detail.complete)
                yield from self._digest_again(detail=detail)
                continue
            if isinstance(answer, Judgement):
                return answer
            if answer.median:
                self._medians_ns[answer.median] = yield from _find_median(collected, answer.median)
            else:
                detail = yield from self._add_detail(collected, answer)
                yield from self._digest_again(detail=detail)
        return _describe_coverage(collected)

    def _describe_unsearched(self) -> str:
        """Return what is lacking if no step can be searched for, with the limit that forbids it."""
        return _describe_doubt(UNSEARCHED, self._refusal) if self._refusal else UNSEARCHED

    def _add_detail(self, collected: Collected, wanted: Detail) -> Steps[Detail]:
        """Where all constraints of the clocks do not fit in memory, their hulls are kept."""
        known, edges = collected.digest.request.detail, collected.edges
        complete, hulls = tuple(sorted({*known.complete, *wanted.complete})), known.hulls
        if wanted.complete and not self._refusal:
            n = int(edges.weight[edges.find_searched(complete)].sum())
            task = f"{n:,} constraints must be searched together, which"
            try:
                yield from reserve(n * CONSTRAINT_BYTES, task)
            except LimitError as error:
                self._refusal = error
        if self._refusal:
            complete, hulls = known.complete, tuple(sorted({*hulls, *wanted.complete}))
        cuts_ns = known.cuts_ns + wanted.cuts_ns
        return Detail(complete, hulls, cuts_ns, wanted.listed or known.listed)

    def judge_runs(self, as_one_run: Judgement) -> Steps[Judgement]:
        """With all spans together if they fit, and otherwise with only the errors of any run."""
        work = partial(judge_whole, self._digest.request.limit)
        try:
            return (yield from gather(_select_all, work, keep_first, narrow_spans))
        except LimitError as error:
            lacking = _describe_doubt("the input may hold several runs", error)
        if IMPOSSIBLE in as_one_run.counts:
            as_one_run = yield from self.judge(one_run=False)
        return replace(as_one_run, lacking=as_one_run.lacking or lacking)


def _describe_doubt(doubt: str, error: LimitError) -> str:
    return f"{doubt}; to tell, {error.found} ({error.hint})"


def _has_findings(collected: Collected) -> bool:
    return bool(collected.digest.moves or (collected.edges.face_ns < 0).any())


def _describe_coverage(collected: Collected) -> Judgement:
    digest = collected.digest
    n_clocks = digest.named.n_spans.size + collected.visitors.n_devices
    return describe_coverage(digest.n_spans, n_clocks, digest.n, digest.left_out)


def _select(alone: Int64, with_traces: Int64, part: Recording) -> Int64:
    wanted, rows = np.zeros(len(part.spans) + 1, np.bool_), part.find_rows(with_traces)
    if (rows := rows[rows >= 0]).size:
        wanted[:-1] = np.isin(part.identity.trace, part.identity.trace[rows])
    wanted[part.find_rows(alone)] = True
    return np.where(wanted[:-1], 0, -1)


def _select_all(part: Recording) -> Int64:
    return np.zeros(len(part.spans), np.int64)


def _judge_condensed(
    collected: Collected, why_unsearched: str, spans: Recording, *, one_run: bool
) -> Judgement | Detail:
    """The judgement, or the detail that it needs first."""
    system, by = collected.build_system(spans)
    start = spans.spans.numbers("spans", "start_time_unix_nano")
    covered, limit = _describe_coverage(collected), collected.digest.request.limit
    try:
        reconciled = Reconciled(system, is_window=spans.is_window, why_unsearched=why_unsearched)
        return add_findings(covered, reconciled, by, start, limit, one_run=one_run)
    except DetailError as error:
        return error.wanted
    except LimitError as error:
        return give_up(collected.digest.n_spans, error)


def _find_latest_ns(identity: Identity) -> int:
    return latest_ns(replace(identity.table, part=None))


_OF_TIMES: Final[tuple[Survey[Any], ...]] = (
    ROUND_STARTS,
    ROUND_TIMES,
    Survey(LATEST, _find_latest_ns, max),
)


def _survey_restored(part: Recording) -> dict[str, Any]:
    identity = restored(part.identity, moved(part.spans))
    return {survey.name: survey.take(identity) for survey in _OF_TIMES}


def _merge_surveys(first: dict[str, Any], second: dict[str, Any]) -> dict[str, Any]:
    return {each.name: each.merge(first[each.name], second[each.name]) for each in _OF_TIMES}


def _find_median(collected: Collected, classes: Keys) -> Steps[int]:
    """Of the violated constraints of these classes, at face value, by ever finer histograms."""
    edges = collected.edges.take(np.isin(collected.edges.group, classes))
    n, least = int(edges.weight.sum()), int(edges.face_ns.min())
    lows, ranks, width = [least, least], [(n - 1) // 2, n // 2], -least
    while width > 1:
        check_deadline()
        width = -(-width // _BINS)
        work = partial(_count_faces, collected.digest.request, classes, tuple(lows), width)
        for nth, counts in enumerate((yield from collect(work, add))):
            at = int(np.searchsorted(np.cumsum(counts), ranks[nth], side="right"))
            lows[nth] += at * width
            ranks[nth] -= int(counts[:at].sum())
    return int(np.median(lows))


def _count_faces(
    request: Request, classes: Keys, lows: tuple[int, ...], width: int, part: Recording
) -> Int64:
    """int64[lows, bins]"""
    edges = PartConstraints(request, part).classify()
    face_ns = edges.face_ns[np.isin(edges.group, classes)]
    bins = ((face_ns[face_ns >= low] - low) // width for low in lows)
    return np.array([np.bincount(at[at < _BINS], minlength=_BINS) for at in bins])

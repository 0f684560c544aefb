"""Race: can two threads access one location at the same moment, one of them writing?

Sound where a schedule is given, which was run again: `schedulable`, `sync_preserving` and
`predictable`. `happens_before` may be the consequence of an earlier race, `lockset` is a hint.
Complete for what each code names, not for every schedule: that is NP-hard. Where spans were lost,
only races that none of them can have ordered; else unknown. Refuses to know where events come from.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import partial
from itertools import repeat
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from spanproof.arrays import Int32
from spanproof.errors import UsageError
from spanproof.execution import Execution, Op
from spanproof.execution.sections import matched
from spanproof.findings import Finding, Judgement
from spanproof.guards.budget import check_deadline
from spanproof.recording import Recording
from spanproof.recording.extracts import judge_processes
from spanproof.recording.steps import Steps
from spanproof.topics.threads.certainty import missing
from spanproof.topics.threads.executions import of_each
from spanproof.topics.threads.race import happens_before
from spanproof.topics.threads.race.containers import drop_repeats, list_gaps
from spanproof.topics.threads.race.locksets import unguarded

if TYPE_CHECKING:
    from spanproof.topics.threads.race.search import Races, Search
    from spanproof.topics.threads.race.sentences import RaceFindings

EXACT_MAX: Final = 30
_NO_ACCESS: Final = "no access to shared memory was recorded"
SCHEDULED: Final = ("race.schedulable", "race.sync_preserving")


def analyse(limit: int | None) -> Steps[Judgement]:
    """`judge` on the spans of threads."""
    return judge_processes(partial(judge, limit=limit), limit, [_NO_ACCESS])


def judge(recording: Recording, *, limit: int | None = None) -> Judgement:
    """Run the `race` check on every execution in the recording.

    The result lists at most `limit` findings of each code.
    """
    exact = recording.threads.exact
    judgement = of_each(recording, partial(judge_execution, exact=exact), limit)
    if windows := judgement.figures.get("race.windows"):
        windows["events"] = exact  # the length of each, which does not add up
    lacking = filter(None, [*list_gaps(recording), judgement.lacking])
    return replace(judgement, lacking="; ".join(lacking))


def judge_execution(execution: Execution, *, limit: int | None = None, exact: int = 0) -> Judgement:
    """Every code of `race`; at most `limit` findings each, all of them counted.

    With a limit one finding for the first race of each location and pair of places, under the
    strongest code that finds it; without, one for every racy event under each code.
    `exact`: also try every reordering of windows of so many events, at most 30.
    O(events) where every shared location has its lock; else O(events · threads) and more for
    accesses without one. Raises UsageError for a window that is too large.
    """
    check_deadline()
    if not 0 <= exact <= EXACT_MAX:
        raise UsageError(f"a window of {exact} events", f"at most {EXACT_MAX} can be searched")
    where = happens_before.room(execution)
    bare = unguarded(execution, where)
    covered = _covered(execution, bare)
    lacking = []  # why silence would prove nothing
    if not covered["accesses"]:
        lacking.append(_NO_ACCESS)
    if execution.lossy:
        lacking.append(missing(execution))
    guarded = not (bare >= 0).any()
    if not guarded and where.n_bytes > happens_before.BYTES_MAX:
        lacking.append(f"vector clocks for {where.width:,} concurrent threads do not fit in memory")
    if guarded or where.n_bytes > happens_before.BYTES_MAX:
        return Judgement(check="race", covered=covered, lacking="; ".join(lacking))
    from spanproof.topics.threads.race.search import Search
    from spanproof.topics.threads.race.sentences import RaceFindings

    sections = matched(execution)
    if sections.wrong >= 0:
        lacking.append(f"the recorded lock operations are inconsistent from event {sections.wrong}")
        execution = happens_before.picked(execution, slice(sections.wrong))
    ends, whole = sections.ends[: len(execution)], limit is None
    search = Search(execution, where, ends, bare, exact=exact, whole=whole)
    wording = RaceFindings(execution, search.laid)
    found = [*(search.every() if whole else search.strongest()), search.hints()]
    if not whole:
        found = list(drop_repeats(execution, found))
    findings = [finding for races in found for finding in _told(search, wording, races, limit)]
    counts = {races.code: int(races.event.size) for races in found if races.event.size}
    if search.withheld:
        lacking.append("missing operations may order accesses that seem to race")
    tried = search.exhausted
    windows = {
        "events": exact,
        "exhausted": tried.n_windows - tried.n_cut,
        "too many states": tried.n_cut,
    }
    return Judgement(
        check="race",
        findings=tuple(findings),
        counts=counts,
        covered=covered,
        figures={"race.windows": windows} if exact else {},
        lacking="; ".join(filter(None, [*lacking, search.lacking])),
    )


def _covered(execution: Execution, bare: Int32) -> dict[str, int]:
    return {
        "spans": int(np.count_nonzero(np.bincount(execution.row))) if execution.row.size else 0,
        "events": len(execution),
        "accesses": int(np.count_nonzero(execution.op <= Op.WRITE)),
        "threads": len(execution.threads),
        "locations": len(execution.variables),
        "shared without a common lock": int(np.count_nonzero(bare >= 0)),
    }


def _told(
    search: Search, wording: RaceFindings, races: Races, limit: int | None
) -> Iterator[Finding]:
    """One finding a race; where the code promises a schedule, only if it runs."""
    pairs = np.stack([races.event, races.earlier], axis=1)[:limit]
    witnesses: Iterable[dict[str, Any] | None] = repeat({})
    if races.code in SCHEDULED:
        witnesses = (
            wording.schedule(event, until) if runs else None
            for event, (until, runs) in zip(
                pairs[:, 0].tolist(), search.schedules(pairs), strict=True
            )
        )
    elif races.code == "race.predictable":
        met = search.exhausted.met
        witnesses = (wording.window(met[event]) for event in pairs[:, 0].tolist())
    for (event, earlier), n_events, witness in zip(
        pairs.tolist(), races.times.tolist(), witnesses, strict=False
    ):
        if witness is not None:
            more = {"witness": witness} if witness else {}
            revision = search.find_revision(races.code, event)
            yield wording.finding(races.code, event, earlier, revision, events=n_events, **more)

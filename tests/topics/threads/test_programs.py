"""1,000 generated programs: no false deadlock or race, and none missed that the definitions have.

The definitions are exhausted: every reordering of what each run recorded.
"""

from __future__ import annotations

import numpy as np
import pytest
from tests.oracles import deadlocks as oracle
from tests.oracles import races, std
from tests.support import programs
from tests.support.deadlock_verdicts import agree, execution, groups
from tests.support.properties import count_examples, draw_seeds

from spanproof.execution import Execution, Op
from spanproof.topics.threads.deadlock import judge as deadlock
from spanproof.topics.threads.race import judge as race

pytestmark = [pytest.mark.integration, pytest.mark.kernels]


@pytest.mark.parametrize("seed", draw_seeds(10))
def test_deadlocks_are_those_of_all_schedules(seed: int) -> None:
    for run in programs.runs(seed, count_examples(100), n_threads=3, n_steps=7):
        found = execution(run.text)
        judgement = deadlock.judge_execution(found)
        events = oracle.parse(run.lines)
        cycles = {"lock_cycle", "lock_join_cycle", "join_cycle"}
        happened = set().union(*(groups(judgement, "actual", kind=kind) for kind in cycles))
        predicted = groups(judgement, "predicted")
        row = {
            "goodlock": oracle.goodlock(events, ordered=False),
            "goodlock_fork_join": oracle.goodlock(events, ordered=True),
            "sync_preserving": oracle.Trace(events, follows(found)).deadlocks(),
            "predictable": oracle.Trace(events).deadlocks(),
        }
        assert happened == programs.knots(run.waits_for), run.text
        assert bool(run.hung) == any(f.code == "deadlock.actual" for f in judgement.findings)
        agree(judgement, row)
        assert predicted <= row["sync_preserving"]


def follows(found: Execution) -> dict[int, int]:
    """Wake → the notification that the recording says it followed."""
    gives = np.isin(found.op, [int(Op.NOTIFY), int(Op.NOTIFY_ALL)]) & (found.token >= 0)
    by = {int(found.token[e]): int(e) for e in np.flatnonzero(gives)}
    woken = np.flatnonzero((found.op == Op.WAKE) & (found.token >= 0))
    return {int(e): by[int(found.token[e])] for e in woken}


@pytest.mark.extended
@pytest.mark.parametrize("seed", draw_seeds(10))
def test_races_are_those_of_all_schedules(seed: int) -> None:
    for run in programs.runs(seed, count_examples(100), n_threads=3, n_steps=6):
        findings = race.judge_execution(execution(run.text)).findings
        schedulable, preserving = (
            {f.evidence["event"] for f in findings if f.code == code}
            for code in ("race.schedulable", "race.sync_preserving")
        )
        events = std.events("\n".join(run.lines))
        assert schedulable == races.happens_before(events, schedulable=True), run.text
        assert preserving == races.sync_preserving(events), run.text
        if found := schedulable | preserving:
            assert found <= {later for _earlier, later in races.predictable(events)}, run.text

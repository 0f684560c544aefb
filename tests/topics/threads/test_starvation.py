"""`lock.starvation`, and who does not starve: scripted waits with times of our own."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
from tests.support.deadlock_verdicts import execution

from spanproof.topics.threads.lock.judge import judge_execution

STEP_NS = 20_000_000


def starving(*lines: str, step_ns: int = STEP_NS) -> list[dict]:
    """STD events, `thread|operation|place`, one each step."""
    events = execution("\n".join(lines) + "\n")
    timed = replace(events, time_ns=np.arange(len(events), dtype=np.int64) * step_ns)
    return [f.evidence for f in judge_execution(timed).findings if f.code == "lock.starvation"]


def greedy(n_rounds: int) -> list[str]:
    again = ["T1|rel(l)|2", "T1|acq(l)|1"] * n_rounds
    return ["T1|acq(l)|1", "T2|req(l)|1", *again, "T1|rel(l)|2", "T2|acq(l)|1", "T2|rel(l)|2"]


def test_a_thread_starves_at_a_lock_that_another_takes_again_and_again() -> None:
    (found,) = starving(*greedy(15))
    assert found["starved"] == [{"thread": "T2", "wait_ns": 32 * STEP_NS, "served": True}]
    assert found["went_round"] == [{"thread": "T1", "times": 15}]
    assert not starving(*greedy(15)[:-3])[0]["starved"][0]["served"]


@pytest.mark.parametrize(("n_rounds", "step_ns"), [(9, 10**9), (15, 10**6)])
def test_few_rounds_or_a_short_wait_are_no_starvation(n_rounds: int, step_ns: int) -> None:
    assert not starving(*greedy(n_rounds), step_ns=step_ns)


def test_a_long_fair_queue_is_no_starvation() -> None:
    asks = [f"T{n}|req(l)|1" for n in range(1, 30)]
    turns = [line for n in range(1, 30) for line in (f"T{n}|acq(l)|1", f"T{n}|rel(l)|2")]
    assert not starving("T0|acq(l)|1", *asks, "T0|rel(l)|2", *turns)


@pytest.mark.parametrize(("n_longer", "revision"), [(999, 1), (1000, 2)])
def test_longer_waits_elsewhere_hide_no_starvation(n_longer: int, revision: int) -> None:
    waiting = [f"W{n}|req(other)|3" for n in range(n_longer)]
    events = execution("\n".join(["T0|acq(other)|3", *waiting, *greedy(15)]) + "\n")
    timed = replace(events, time_ns=np.arange(len(events), dtype=np.int64) * STEP_NS)
    (found,) = [f for f in judge_execution(timed).findings if f.code == "lock.starvation"]
    assert (found.evidence["lock"], found.impact.revision) == ("l", revision)


def at_a_condition(first_place: int) -> list[str]:
    """T2 is woken in vain twelve times; T1 passes `first_place` before each notification."""
    passes = [f"T1|acq(l)|{first_place}", f"T1|rel(l)|{first_place}"]
    gives = ["T1|acq(l)|7", "T1|notify(c)|7", "T1|rel(l)|7"]
    in_vain = ["T2|wake(c,l)|1", "T2|wait(c,l)|1"]
    return ["T2|acq(l)|1", "T2|wait(c,l)|1", *(passes + gives + in_vain) * 12]


def test_a_thread_starves_at_a_pool_but_not_at_a_queue_that_others_fill() -> None:
    (found,) = starving(*at_a_condition(1))
    assert [one["thread"] for one in found["starved"]] == ["T2"]
    assert not starving(*at_a_condition(5))

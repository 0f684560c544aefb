"""What is said of an answer follows from how it was reached, whatever its words are."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

import spanproof
from spanproof.history import Operation, history_of
from spanproof.topics.stores.decision import holds, unknown, violated
from spanproof.topics.stores.lattice import settled
from spanproof.topics.stores.levels import decide
from spanproof.topics.stores.missing import advise_unique, excused
from spanproof.topics.stores.real_time import Clocks, decide_timed
from spanproof.topics.stores.report.sentences import headline
from spanproof.topics.stores.report.wording import decided
from spanproof.vocabulary.consistency import Edge

LINEARIZABLE = "linearizable"
STALE = history_of(
    "register",
    [
        Operation("write", 1, None, 0, 100, "a"),
        Operation("write", 2, None, 200, 300, "a"),
        Operation("read", None, 1, 400, 500, "b"),
    ],
)
WINDOW = replace(STALE, complete=False)
CHAIN = [Edge("strong", "middle", ""), Edge("middle", "weak", "")]


def test_an_implied_answer_names_the_level_that_was_decided():
    answers = settled([holds("strong", "search")], CHAIN)
    assert {level: (decided(answer), answer.algorithm) for level, answer in answers.items()} == {
        "strong": ("strong", "search"),
        "middle": ("strong", "implied by strong (search)"),
        "weak": ("strong", "implied by strong (search)"),
    }


def test_an_excused_violation_still_names_the_level_that_was_decided():
    answers = settled([violated("weak", "search", "why", (2,))], CHAIN)
    answer = excused(WINDOW, answers, lambda _history, _levels: {})["strong"]
    assert (answer.verdict.word, decided(answer)) == ("unknown", "weak")


def test_unique_values_are_advised_only_where_a_missing_operation_is_the_excuse():
    stale = excused(WINDOW, decide(STALE, [LINEARIZABLE]), decide)[LINEARIZABLE]
    assert "declare the values unique" in advise_unique(WINDOW, replace(stale, reason="reworded"))
    assert advise_unique(WINDOW, unknown(LINEARIZABLE, "search", stale.reason)) == ""


def test_a_violation_is_told_by_the_likely_times_although_widened_ones_prove_it():
    """Widened, all three overlap; but no order takes one element out twice."""
    history = history_of(
        "queue",
        [
            Operation("enq", 1, None, 0, 100, "a"),
            Operation("deq", None, 1, 105, 110, "b"),
            Operation("deq", None, 1, 115, 120, "b"),
        ],
    )
    clocks = Clocks(of=np.zeros(3, np.int32), widen_ns=20)
    answer = decide_timed(history, clocks, [LINEARIZABLE])[LINEARIZABLE]
    assert "which began after" in answer.reason
    assert answer.reason == decide(history, [LINEARIZABLE])[LINEARIZABLE].reason


def test_the_headline_of_a_history_that_tests_nothing_has_no_advice():
    (judged,) = spanproof.consistency(history_of("register", [Operation("write", 1, None, 0, 1)]))
    assert headline(judged) == "no operation returned a value to check"
    assert judged.untested == f"{headline(judged)}; help: add reads to the workload"

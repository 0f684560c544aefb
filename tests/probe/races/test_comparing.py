"""Which outcomes of an interleaving count as those of a serial order."""

import pytest
from tests.support.race_worlds import make_answer, make_step

from spanproof.probe.races.comparing import Oracle, list_leftovers
from spanproof.probe.races.model import DEADLOCK, DUPLICATE, Change, Outcome, Run, Schedule

OLD = {"state": "open", "note": "", "seen": "2020-01-01 00:00:00"}


def change(table="order", key="1", **values):
    return Change(table, (("id", key),), OLD, OLD | values)


def add(table="payment", key="7", **values):
    return Change(table, (("id", key),), {}, values or {"amount": "10"})


def remove(key="1"):
    return Change("order", (("id", key),), OLD, {})


def end(*changes, a=200, b=200, effects=()):
    given = {"A": a, "B": b}
    answers = {
        name: make_answer(answer) if isinstance(answer, int) else answer
        for name, answer in given.items()
        if answer
    }
    return Outcome(answers, tuple(effects), changes)


def make_oracle(make_outcomes, n_repetitions=2):
    """`make_outcomes(repetition)` gives those of A alone, A then B, B alone, and B then A."""
    runs = []
    for repetition in range(n_repetitions):
        a_alone, a_then_b, b_alone, b_then_a = make_outcomes(repetition)
        runs.append(Run(Schedule("A"), (), a_then_b, a_alone, False, 0))
        runs.append(Run(Schedule("B"), (), b_then_a, b_alone, False, 0))
    return Oracle(runs)


def allows(oracle, outcome, *steps):
    return oracle.allows(Run(Schedule("A", 1), steps, outcome, None, False, 0))


def learn(make_outcome):
    """Return the oracle of two functions that end alike in both orders."""
    return make_oracle(lambda n: [make_outcome(n)] * 4)


PAID, MAIL = change(state="paid"), ("mail",)
PAYING = make_oracle(  # the second to come is told that the order is paid already
    lambda _n: (
        end(PAID, add(), b=None, effects=MAIL),
        end(PAID, add(), b=400, effects=MAIL),
        end(PAID, add(), a=None, effects=MAIL),
        end(PAID, add(), a=400, effects=MAIL),
    )
)


@pytest.mark.parametrize(
    ("outcome", "is_allowed"),
    [
        (end(PAID, add(), b=400, effects=MAIL), True),
        (end(PAID, add(), a=400, effects=MAIL), True),
        (end(add(key="8"), PAID, a=400, effects=MAIL), True),
        (end(PAID, add(), effects=MAIL), False),
        (end(PAID, add(), b=400, effects=MAIL * 2), False),
        (end(PAID, add(), b=400), False),
        (end(PAID, add(), add(key="8"), b=400, effects=MAIL), False),
        (end(PAID, b=400, effects=MAIL), False),
        (end(PAID, add(amount="20"), b=400, effects=MAIL), False),
        (end(change(key="2", state="paid"), add(), b=400, effects=MAIL), False),
        (end(change(state="paid", note="x"), add(), b=400, effects=MAIL), False),
        (end(remove(), add(), b=400, effects=MAIL), False),
    ],
)
def test_rows_answers_and_effects_must_all_be_those_of_one_order(outcome, is_allowed):
    assert allows(PAYING, outcome) is is_allowed


@pytest.mark.parametrize(
    ("outcome", "is_allowed"),
    [
        (end(PAID, add(), b=409, effects=MAIL), True),
        (end(PAID, add(), a=409, effects=MAIL), True),
        (end(PAID, add(), b=make_answer(200, "/elsewhere"), effects=MAIL), True),
        (end(PAID, add(), b=500, effects=MAIL), False),
        (end(PAID, add(), a=409, b=409, effects=MAIL), False),
        (end(PAID, add(), b=409, effects=MAIL * 2), False),
        (end(PAID, add(), add(key="8"), b=409, effects=MAIL), False),
    ],
)
def test_one_function_may_decline_if_it_leaves_nothing_behind(outcome, is_allowed):
    assert allows(PAYING, outcome) is is_allowed


@pytest.mark.parametrize(("error", "is_allowed"), [(DUPLICATE, True), (DEADLOCK, False)])
def test_a_deadlock_is_no_way_to_decline(error, is_allowed):
    outcome = end(PAID, add(), b=409, effects=MAIL)
    assert allows(PAYING, outcome, make_step(error=error)) is is_allowed


def test_a_function_that_only_reads_cannot_decline():
    oracle = make_oracle(lambda _n: (end(PAID, b=None), end(PAID), end(a=None), end(PAID)))
    assert not allows(oracle, end(PAID, b=404))
    assert allows(oracle, end(a=409))


def test_leftovers_are_named_only_for_a_function_that_has_declined():
    outcome = PAYING.mask(end(PAID, add(), add(key="8"), b=409, effects=MAIL * 2))
    assert list_leftovers("B", outcome, PAYING.serial) == ["payment", "mail"]
    assert list_leftovers("A", outcome, PAYING.serial) == []


def stamp(second):
    return f"2027-01-01 12:00:{second:02}"


@pytest.mark.parametrize(
    ("leftover", "is_allowed"),
    [
        (change("user", "B", seen=stamp(30)), True),
        (change("user", "B", seen=stamp(30), note="x"), False),
        (change("user", "B", seen=None), False),
        (add("visit", seen=stamp(30)), False),
        (remove("2"), False),
    ],
)
def test_a_function_that_declines_may_only_note_the_time(leftover, is_allowed):
    def make_outcomes(n):
        a, b = ([change("user", name, seen=stamp(n)), add("visit", seen=stamp(n))] for name in "AB")
        return end(*a, b=None), end(*a, *b), end(*b, a=None), end(*a, *b)

    done_by_a = change("user", "A", seen=stamp(30)), add("visit", seen=stamp(30))
    assert allows(make_oracle(make_outcomes), end(*done_by_a, leftover, b=409)) is is_allowed


def test_only_what_varies_between_the_serial_runs_is_masked():
    oracle = learn(lambda n: end(add(token=f"x{n}", amount="10")))
    assert not oracle.find_disagreement()
    assert allows(oracle, end(add(token="x9", amount="10")))
    assert not allows(oracle, end(add(token="x9", amount="20")))
    assert not allows(oracle, end(add(token=None, amount="10")))


def test_nothing_is_masked_before_the_serial_orders_are_repeated():
    oracle = make_oracle(lambda n: [end(add(token=f"x{n}"))] * 4, n_repetitions=1)
    assert not allows(oracle, end(add(token="x9")))


def test_a_column_that_varies_in_new_rows_stays_exact_in_old_ones():
    oracle = learn(lambda n: end(add("order", note=f"x{n}"), change(note="done")))
    assert allows(oracle, end(add("order", note="x9"), change(note="done")))
    assert not allows(oracle, end(add("order", note="x9"), change(note="lost")))


def test_a_value_that_only_some_serial_runs_set_is_ignored():
    oracle = learn(lambda n: end(add(), *([change(seen=stamp(n))] if n else [])))
    assert not oracle.find_disagreement()
    assert allows(oracle, end(add()))
    assert allows(oracle, end(add(), change(seen=stamp(9))))
    assert not allows(oracle, end(add(), remove()))


def test_a_redirect_is_compared_unless_its_path_varies():
    def redirect(path):
        return end(PAID, a=make_answer(302, path), b=make_answer(302, path))

    assert not allows(learn(lambda _n: redirect("/thanks")), redirect("/cart"))
    assert allows(learn(lambda n: redirect(f"/{'ab'[n]}")), redirect("/cart"))

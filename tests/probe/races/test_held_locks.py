"""A lock in memory prevents a race only if it is held from the check to the write."""

import threading

import pytest

from spanproof.probe.races.held_locks import Locks


def list_just_taken(script, kind=threading.Lock):
    """A capital letter acquires that lock, a small one releases it, and a dot is a step."""
    by_name = {name: kind() for name in "ab"}
    locks, steps = Locks([*by_name.values()]), []
    for letter in script:
        if letter == ".":
            steps.append("".join("ab"[number] for number in sorted(locks.pop_just_taken())))
        elif letter.isupper():
            locks.note_use(by_name[letter.lower()])
            by_name[letter.lower()].acquire()
        else:
            by_name[letter].release()
    return steps


@pytest.mark.parametrize("kind", [threading.Lock, threading.RLock, threading.Semaphore])
@pytest.mark.parametrize(
    ("script", "steps"),
    [
        ("A..", ["a", ""]),
        ("A.aA.", ["a", "a"]),
        ("Aa.", [""]),
        ("AB.bB.", ["ab", "b"]),
        ("A.aB.", ["a", "b"]),
        ("A.Ba.", ["a", ""]),  # hand over hand
        ("A.BabB.", ["a", "b"]),
    ],
)
def test_a_worker_can_pause_without_the_locks_that_it_has_just_taken(kind, script, steps):
    assert list_just_taken(script, kind) == steps


def test_to_enter_a_held_lock_again_does_not_take_it():
    assert list_just_taken("A.A.aA.aaA.", threading.RLock) == ["a", "", "", "a"]


def test_a_semaphore_with_a_place_left_is_not_held():
    assert list_just_taken("A.A.", lambda: threading.Semaphore(2)) == ["", "a"]


@pytest.mark.parametrize(
    "cases",
    [
        pytest.param("module", marks=pytest.mark.integration),
        pytest.param("not module", marks=pytest.mark.extended),
    ],
)
def test_in_a_suite(run_suite, cases):
    run_suite("with_locks.py", "sqlite", "-k", cases)

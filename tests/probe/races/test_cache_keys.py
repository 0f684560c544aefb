"""Which keys of a cache two runs are compared by, and how they are named."""

import pickle

import pytest
from tests.support.race_worlds import make_step
from tests.support.staged_races import make_change, make_outcome, make_run

from spanproof.probe.races.cache_keys import choose_keys, describe_change, name_key, show_value
from spanproof.probe.races.model import CACHE, READ, WRITE, Schedule

ROW = make_change("door", {"n": 1}, {"n": 2})
THROTTLE = "/venv/site-packages/rest_framework/throttling.py"


@pytest.mark.parametrize(
    ("key", "pattern"),
    [
        (":1:tries:7", "tries:?"),
        (b"shop:1:tries:7", "shop:tries:?"),
        ("stock", "stock"),
        ("reset/" + "x" * 32, "reset/?"),
        ("login-code:KXWQPZRT", "login-code:?"),
        ("tries:jane.doe@example.org", "tries:?"),
        ("user:7:alice", "user:?"),
        ("login_tries_alice", "login_tries_?"),
        (":1:django.contrib.sessions.cachek3j", "django.contrib.sessions.?"),
        ("Zq81", "?"),
    ],
)
def test_a_key_is_named_without_its_ids(key, pattern):
    assert name_key(key) == pattern


def test_keys_with_one_pattern_are_different_rows():
    assert describe_change("a:1", None, "1").row != describe_change("a:2", None, "1").row


class Explosive:
    def __reduce__(self):
        return pytest.fail, ("it was loaded",)


@pytest.mark.parametrize(
    ("data", "text"),
    [
        (None, None),
        (b"12", "12"),
        (pickle.dumps(12), "12"),
        (pickle.dumps({"a": [1.5, True], "b": None}), "a 1.5 true b null"),
        (b"\x80\xff", "\ufffd\ufffd"),
    ],
)
def test_a_value_is_shown_as_words(data, text):
    assert show_value(data) == text


def test_a_pickle_is_not_loaded_and_a_long_value_is_only_hashed():
    assert "it was loaded" in show_value(pickle.dumps(Explosive()))
    assert len({show_value(b"a" * 10**4 + end)[:20] for end in (b"x", b"y")}) == 2


def make_serial(first, second, *, key="tries:7", rows=(), reads=True, **of_steps):
    """A serial order after whose two functions the key has these values."""
    actions = [READ, WRITE] if reads else [WRITE]
    fields = {"system": CACHE, **of_steps}
    steps = [make_step(act, name_key(key), worker=w, **fields) for w in "AB" for act in actions]
    alone, both = (make_outcome(*rows, describe_change(key, None, v)) for v in (first, second))
    return make_run(steps, both, Schedule("A"), alone)


@pytest.mark.parametrize(
    ("runs", "is_compared"),
    [
        ([make_serial("1", "2")], True),
        ([make_serial("1", "1")], True),
        ([make_serial("1", "2", rows=[ROW])], True),
        ([make_serial("1", "1", rows=[ROW])], False),  # it is only filled
        ([make_serial("1", "2", rows=[ROW], reads=False)], False),  # a copy of the row
        ([make_serial("1", None, rows=[ROW])], False),
        ([make_serial("1", "2", path=THROTTLE)], False),
        ([make_serial("1", "2", key="django.sessions.cache7")], False),
        ([make_serial("1", "2", key="rq:queue:default")], False),
        ([make_serial("1", "2", key=f"code:{n}") for n in (1, 2)], False),
    ],
)
def test_which_keys_are_compared(runs, is_compared):
    assert bool(choose_keys([runs])) == is_compared

"""How `dev --races` words why a request was not raced."""

from pathlib import Path

import pytest

from spanproof.probe.races import reasons
from spanproof.probe.races.model import CodeLine, NotReplayedError
from spanproof.probe.races.serving.messages import Request, Result
from spanproof.serve.dev.races.explaining import explain_error, explain_result

TRACEBACK = """Traceback (most recent call last):
  File "/lib/outer.py", line 1, in outer
  File "/lib/inner.py", line 2, in inner
KeyError: 'id'
"""


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({}, "waits"),
        ({"workers": ("B",)}, "it waits"),
        ({"hint": "install it"}, "waits (install it)"),
        ({"test_hint": "use a mock"}, "waits"),
        (
            {"lines": (CodeLine("/lib/a.py", 3, ""), CodeLine("/b.py", 4, ""))},
            "waits at /lib/a.py:3",
        ),
        ({"lines": (CodeLine("<string>", 3, ""),)}, "waits"),
        ({"traceback": TRACEBACK}, "waits: KeyError: 'id' at inner.py:2"),
    ],
)
def test_a_reason_speaks_of_requests_and_has_no_advice_for_tests(fields, reason):
    assert explain_error(NotReplayedError("waits", **fields)) == reason


def test_a_reason_about_both_names_the_requests():
    assert explain_error(NotReplayedError("wait", workers=("A", "B"))) == "the requests wait"


def test_a_file_of_the_project_is_named_from_its_folder():
    lines = (CodeLine(f"{Path.cwd()}/shop/views.py", 3, ""),)
    assert explain_error(NotReplayedError("waits", lines=lines)) == "waits at shop/views.py:3"


@pytest.mark.parametrize(
    ("body", "is_time", "has_advice"),
    [(b"user=a&password=b", True, True), (b"image=1", True, False), (b"password=b", False, False)],
)
def test_only_a_slow_request_with_a_password_gets_advice_on_hashers(body, is_time, has_advice):
    error = reasons.describe_limit(3, 9, 60, is_time=is_time, has_race=True)
    reason = explain_error(error, (Request("POST", "/", "", (), body),))
    assert ("hasher" in reason, reason.count("(")) == (has_advice, 1)


@pytest.mark.parametrize("kind", ["LEAVES_REPLAY", "NOT_AS_SENT", "TOO_LARGE", "TOO_SLOW"])
def test_a_reason_has_a_remedy_which_its_own_hint_replaces(kind):
    kind = getattr(reasons, kind)
    assert explain_error(NotReplayedError("waits", kind=kind)).startswith("waits (")
    assert explain_error(NotReplayedError("waits", "do this", kind=kind)) == "waits (do this)"


@pytest.mark.parametrize(("n_schedules", "says_so"), [(0, False), (2, True)])
def test_a_search_that_is_cut_short_says_what_it_has_covered(n_schedules, says_so):
    error = NotReplayedError("waits", kind=reasons.TOO_SLOW)
    result = Result(n_schedules=n_schedules, n_covered=3, n_listed=9, error=error)
    assert ("3 of 9" in explain_result(result, ())) == says_so


def test_a_reason_is_short_and_cannot_control_the_terminal():
    reason = explain_error(NotReplayedError("\x1b[2J" + "long " * 500))
    assert "\x1b" not in reason
    assert len(reason) < 650

"""How `dev --races` words why a request was not raced."""

from pathlib import Path

import pytest

from spanproof.probe.races.model import CodeLine, NotReplayedError
from spanproof.probe.races.reasons import describe_limit
from spanproof.serve.dev.races.explaining import explain_error

pytestmark = pytest.mark.every_case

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


def test_a_slow_request_gets_advice_on_passwords():
    assert explain_error(describe_limit(3, 9, 60, 120, has_race=True)) == (
        "only 3 of 9 schedules were tried, the limits are 60 schedules and 120 s "
        "(if it hashes a password, choose a fast hasher for development)"
    )


def test_a_reason_is_short_and_cannot_control_the_terminal():
    reason = explain_error(NotReplayedError("\x1b[2J" + "long " * 500))
    assert "\x1b" not in reason
    assert len(reason) < 650

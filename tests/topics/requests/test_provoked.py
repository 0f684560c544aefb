"""Errors and slow code are minor if tests cause all their cases."""

import pytest
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, PRODUCER, SERVER, host
from tests.support.request_worlds import Script, asks

from spanproof import Harm

WEB, API = host("web"), host("api")
CASE, SUITE = {"test.case.name": "test_cart"}, {"test.suite.name": "jest"}


def crash(world, at, marks):
    world.add(WEB, "GET /cart", SERVER, at, 9, None, marks, error="no cart")


def crash_in_another_service(world, at, marks):
    test = world.add(WEB, "check", INTERNAL, at, 20, None, marks)
    call = world.add(WEB, "GET", CLIENT, at + 1, 9, test, asks("api/cart", 500), error="")
    answer = {"http.response.status_code": 500}
    world.add(API, "GET /cart", SERVER, at + 2, 5, call, answer, error="no cart")


def stall(world, at, marks):
    for start in (at, at + 2000):  # the first request of a route is excused anyway
        entry = world.add(WEB, "GET /report", SERVER, start, 1000, None, marks)
        world.add(WEB, "GET", CLIENT, start + 900, 100, entry, asks("mail/send"))


def poison(world, at, marks):
    sent = world.add(WEB, "send", PRODUCER, at, 1, None, marks)
    for delay in range(100, 600, 100):
        world.add(API, "run", CONSUMER, at + delay, 50, sent, error="no")


@pytest.mark.parametrize(
    ("cause", "code"),
    [
        (crash, "status.origin"),
        (crash_in_another_service, "status.origin"),
        (stall, "pattern.gap"),
        (poison, "pattern.poison_message"),
    ],
)
@pytest.mark.parametrize(
    ("cases", "is_minor"),
    [
        ([CASE, CASE], True),
        ([SUITE], True),
        ([CASE, {}], False),
        ([{}, CASE], False),
        ([{}], False),
    ],
)
def test_a_finding_is_minor_if_all_its_cases_are_in_tests(cause, code, cases, is_minor):
    world = Script()
    for nth, marks in enumerate(cases):
        cause(world, 10_000 * nth, marks)
    [finding] = world.findings(code)
    assert (finding.harm is Harm.MINOR) == is_minor

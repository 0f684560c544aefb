"""`explore` with clocks finds what happens only between two ticks, or says that it is unknown."""

import operator

import pytest
from tests.support.random_protocols import MS, setup_of

from spanproof import Verdict
from spanproof.experiments.explorations import content, replayed, verdict_of
from spanproof.experiments.verdicts import judged
from spanproof.protocols import Node, Protocol, Space
from spanproof.simulation.clocks import Timing
from spanproof.simulation.exploration import Bounds, explored

pytestmark = pytest.mark.integration


def explore(is_free, is_held, **timing):
    """Node 2 takes a lock once it seems free. Later, node 1 writes if it seems to hold it."""

    class Party(Node):
        def on_start(self, io):
            self.since, self.acted = io.now, False

        def on_request(self, io, _request):
            if is_free(io.now - self.since):
                io.send(1, "taken")

        def on_message(self, io, _source, _message):
            self.acted = is_held(io.now - self.since)

    space = Space(
        always={"fenced": lambda nodes: not nodes[0].acted}, requests=lambda _ids: [(2, ("take",))]
    )
    setup = setup_of(Protocol(name="lock", node=Party, space=space), 2)
    bounds = Bounds(timing=Timing(10 * MS, horizon_ns=50 * MS, **timing))
    return explored(setup, bounds, lambda _n: None)


@pytest.mark.parametrize("timing", [{}, {"tick_ns": 5 * MS}])
@pytest.mark.parametrize(
    ("after", "free_ns", "before", "held_ns", "fails"),
    [
        (operator.ge, 31 * MS, operator.lt, 32 * MS, True),
        (operator.gt, 30 * MS, operator.lt, 35 * MS, True),
        (operator.gt, 30 * MS, operator.le, 32 * MS, True),
        (operator.ge, 31_234_567, operator.lt, 31_234_568, True),
        (operator.ge, 30 * MS, operator.le, 30 * MS, True),
        (operator.ge, 30 * MS, operator.lt, 30 * MS, False),
        (operator.gt, 36 * MS, operator.lt, 29 * MS, False),
    ],
)
def test_leases_that_overlap_between_two_ticks(after, free_ns, before, held_ns, fails, timing):
    found = explore(lambda ns: after(ns, free_ns), lambda ns: before(ns, held_ns), **timing)
    assert verdict_of(found) is (Verdict.VIOLATED if fails else Verdict.HOLDS)
    if fails:
        assert judged(replayed(found).world).first_of(["fenced"])


@pytest.mark.parametrize(
    ("held_ns", "verdict"), [(29_600_000, Verdict.VIOLATED), (29 * MS, Verdict.HOLDS)]
)
def test_a_margin_that_is_a_little_less_than_the_drift_needs(held_ns, verdict):
    found = explore(lambda ns: ns >= 30 * MS, lambda ns: ns < held_ns, drift_ppm=10_000)
    assert verdict_of(found) is verdict  # 30 / 1.01 < 29.6 / 0.99


@pytest.mark.parametrize(
    ("is_held", "verdict"),
    [
        (lambda ns: ns // MS == 32, Verdict.VIOLATED),
        (lambda ns: 0.031 < ns / 1e9 < 0.033, Verdict.VIOLATED),
        (lambda ns: abs(32 * MS - ns) < MS, Verdict.VIOLATED),
        (lambda ns: ns % (5 * MS) == MS, Verdict.UNKNOWN),
        (lambda ns: int(ns / MS) == 32, Verdict.UNKNOWN),
    ],
)
def test_arithmetic_on_a_reading_is_followed_or_named(is_held, verdict):
    found = explore(lambda _ns: True, is_held)
    assert verdict_of(found) is verdict
    assert ("notes" in content(found, None)) == (verdict is Verdict.UNKNOWN)


def test_a_random_delay_may_be_written_with_floats():
    class Waiter(Node):
        def on_start(self, io):
            io.set_timer("wait", 5e6 + io.random(10 * MS))

    space = Space(always={"any": lambda _nodes: True})
    setup = setup_of(Protocol(name="waiter", node=Waiter, space=space), 1)
    found = explored(setup, Bounds(timing=Timing(10 * MS)), lambda _n: None)
    assert verdict_of(found) is Verdict.HOLDS

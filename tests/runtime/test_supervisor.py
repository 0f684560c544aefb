"""Supervision without I/O: what the real OTP did, the rules as worded, time-outs, bad input."""

from __future__ import annotations

import gzip
import json
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.oracles import supervisor as oracle
from tests.support.paths import OURS

from spanproof import cli
from spanproof.errors import TraceError, UsageError
from spanproof.runtime.actors.children import AutoShutdown, ChildSpec, Policy, Restart, Strategy
from spanproof.runtime.actors.decisions import Decided, End, Kill, Ready, Settled, Start, Stop
from spanproof.runtime.actors.supervision import Supervision
from spanproof.topics.messages.actor.scenarios import supervise

DATA = OURS / "concurrency" / "supervisor"
SECOND = 10**9


def outcomes(path: Path) -> list[dict]:
    return [json.loads(line) for line in supervise(str(path))]


@pytest.mark.integration
@pytest.mark.parametrize("name", ["golden", "golden_mixed"])
def test_children_fare_as_under_the_real_otp(name):
    path = DATA / f"{name}.ndjson.gz"
    wanted = [json.loads(line) for line in gzip.decompress(path.read_bytes()).splitlines()]
    told = outcomes(path)
    assert len(told) == len(wanted) > 200
    for mine, otp in zip(told, wanted, strict=True):
        assert mine == {field: otp[field] for field in mine}, otp["id"]


# -- the rules as worded, with restarts that leave the period as well


@st.composite
def scenarios(draw):
    auto = draw(st.sampled_from([mode.value for mode in AutoShutdown]))
    specs = []
    for name in "abcd"[: draw(st.integers(1, 4))]:
        restart = draw(st.sampled_from([restart.value for restart in Restart]))
        may = auto != "never" and restart != "permanent"
        specs.append([name, restart, may and draw(st.booleans())])
    names = st.sampled_from([name for name, *_ in specs])
    reasons = st.sampled_from(["normal", "shutdown", ["shutdown", "x"], "boom"])
    return {
        "id": 1,
        "strategy": draw(st.sampled_from([strategy.value for strategy in Strategy])),
        "auto_shutdown": auto,
        "intensity": draw(st.integers(0, 4)),
        "period": draw(st.integers(1, 5)),
        "gap_ms": draw(st.sampled_from([0, 40, 700, 1000, 1999, 6000])),
        "specs": specs,
        "start_failures": [[draw(names), draw(st.integers(0, 3))]],
        "steps": draw(st.lists(st.tuples(names, reasons).map(list), max_size=12)),
    }


@given(scenarios())
def test_scenarios_go_as_the_manual_words_them(tmp_path_factory, scenario):
    path = tmp_path_factory.getbasetemp() / "scenario.ndjson"
    path.write_text(json.dumps(scenario))
    told = outcomes(path)
    for event in told:  # children alike have no order in which they stop
        if scenario["strategy"] == "simple_one_for_one":
            event["shutdown_events"].sort()
    wanted = oracle.play(scenario)
    if scenario["strategy"] == "simple_one_for_one":
        wanted["shutdown_events"].sort()
    assert told == [wanted]


@pytest.mark.parametrize(
    ("gap_ms", "survives"),
    # Whole seconds count: the ends at 5.4 and 10.8 s are 5 s apart, those at 5.5 and 11 s 6.
    [(40, False), (5000, False), (5400, False), (5500, True), (6000, True)],
)
def test_a_restart_counts_until_the_period_has_passed(tmp_path, gap_ms, survives):
    path = tmp_path / "scenarios"
    scenario = {"id": 1, "strategy": "one_for_one", "intensity": 1, "period": 5, "gap_ms": gap_ms}
    path.write_text(json.dumps(scenario | {"reasons": ["boom", "boom"]}))
    (told,) = outcomes(path)
    assert (told["supervisor"] == "alive") is survives


# -- waiting


def spec(name: str, **options) -> ChildSpec:
    return ChildSpec(id=name, **options)


def running(policy: Policy, *children: ChildSpec) -> Supervision:
    """A supervisor whose children have all started."""
    core = Supervision(policy, children)
    told = core.begin(0)
    for child in children:
        assert told == [Start(child.id, 1)]
        told = core.started(child.id, 0)
    assert told == [Ready()]
    return core


def test_a_child_that_does_not_stop_in_time_is_killed():
    core = running(Policy(), spec("a", shutdown_s=2), spec("b", shutdown_s=0), spec("c"))
    decided, *told = core.stop("shutdown", 0)
    assert decided == Decided("stop", "", "shutdown", 0, "shutdown")
    assert told == [Stop("c")]
    assert core.wakes_ns == 5 * SECOND
    assert core.exited("c", "shutdown", 0) == [Kill("b")]
    assert core.wakes_ns is None
    assert core.exited("b", "killed", SECOND) == [Stop("a")]
    assert core.wakes_ns == 3 * SECOND
    assert core.passed(3 * SECOND - 1) == []
    assert core.passed(3 * SECOND) == [Kill("a")]
    assert core.passed(9 * SECOND) == []
    assert core.exited("a", "killed", 9 * SECOND) == [Settled(), End("shutdown")]
    assert core.exited


def test_a_child_that_never_starts_holds_up_no_end():
    core = Supervision(Policy(), [spec("a"), spec("b", shutdown_s=2)])
    core.begin(0)
    assert core.started("a", 0) == [Start("b", 1)]
    assert core.stop("shutdown", 0) == [Stop("b")]
    assert core.passed(2 * SECOND) == [Kill("b")]
    assert core.not_started("b", "killed", 2 * SECOND)[1:] == [Stop("a")]
    assert core.exited("a", "shutdown", 2 * SECOND)[-1] == End("shutdown")


def test_a_child_that_starts_while_its_supervisor_ends_is_stopped():
    core = running(Policy(), spec("a"))
    assert core.exited("a", "boom", 0)[1:] == [Start("a", 2)]
    assert core.stop("shutdown", 0) == [Stop("a")]
    assert core.started("a", 0) == []
    assert core.exited("a", "shutdown", 0)[-1] == End("shutdown")


def test_ends_queue_up_while_a_sibling_stops():
    policy = Policy(strategy=Strategy.ONE_FOR_ALL, intensity=9)
    core = running(policy, spec("a"), spec("b"), spec("c"))
    assert core.exited("a", "boom", 0)[1:] == [Stop("c")]
    assert core.exited("b", "boom", 0) == []  # it is to be stopped anyway
    assert core.exited("c", "shutdown", 0) == [Start("a", 2)]
    assert core.started("a", 0) == [Start("b", 2)]
    assert core.exited("a", "boom", 0) == []
    assert core.started("b", 0) == [Start("c", 2)]
    *rest, decided, stop = core.started("c", 0)
    assert (rest, decided.child, decided.restarts, stop) == ([Settled()], "a", 2, Stop("c"))


def test_children_that_are_alike_stop_together():
    policy = Policy(strategy=Strategy.SIMPLE_ONE_FOR_ONE)
    core = running(policy, spec("a"), spec("b"))
    assert set(core.stop("shutdown", 0)[1:]) == {Stop("a"), Stop("b")}
    assert core.passed(5 * SECOND) == [Kill("b"), Kill("a")]
    assert core.exited("a", "killed", 0) == []
    assert core.exited("b", "killed", 0)[-1] == End("shutdown")


def test_if_one_child_does_not_start_none_stays():
    core = Supervision(Policy(), [spec("a"), spec("b"), spec("c")])
    core.begin(0)
    assert core.started("a", 0) == [Start("b", 1)]
    assert core.not_started("b", "no", 0)[1:] == [Stop("a")]
    assert core.exited("a", "shutdown", 0)[-1] == End(("shutdown", "b did not start: no"))


def test_children_come_and_go():
    core = running(Policy(), spec("a"))
    assert core.add(spec("b"), 0) == [Start("b", 1)]
    core.started("b", 0)
    with pytest.raises(UsageError, match="a child 'b' already"):
        core.add(spec("b"), 0)
    assert core.remove("a", 0) == [Stop("a")]
    core.exited("a", "shutdown", 0)
    assert [child.id for child, _state in core.children()] == ["b"]


def test_what_cannot_be_is_refused():
    with pytest.raises(UsageError, match="permanent child cannot be significant"):
        spec("a", significant=True)
    with pytest.raises(UsageError, match="never stops for that"):
        Supervision(Policy(), [spec("a", restart=Restart.TRANSIENT, significant=True)])
    with pytest.raises(UsageError, match="not a valid shutdown time"):
        spec("a", shutdown_s=-1)
    with pytest.raises(UsageError, match="0 or more"):
        Policy(intensity=-1)


# -- the command

GOOD = '{"id": 1, "strategy": "one_for_one", "intensity": 1, "period": 5}'


@pytest.mark.integration
@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("{", "line 3: invalid scenario: Input data was truncated"),
        ('{"id": 1}', "missing required field `strategy`"),
        (GOOD.replace("one_for_one", "all"), "Invalid enum value 'all' - at `$.strategy`"),
        (GOOD.replace("1,", "-1,", 2), "Expected `int` >= 0 - at `$.intensity`"),
        (GOOD.replace(": 5", ': 0, "reasons": []'), "the period whole seconds, 1 or more"),
        (GOOD[:-1] + ', "victim": "z", "reasons": ["boom"]}', "there is no child 'z'"),
        (GOOD[:-1] + ', "start_failures": [["z", 1]]}', "there is no child 'z'"),
        (GOOD[:-1] + ', "specs": [["a", "permanent", true]]}', "cannot be significant"),
        ("[" * 100_000, "invalid scenario"),
        ("\xff", "invalid scenario"),
    ],
)
def test_bad_scenarios_are_named_by_their_line(tmp_path, line, message):
    path = tmp_path / "scenarios"
    path.write_text(f"{GOOD}\n\n{line}\n", "latin-1")
    told = supervise(str(path))
    assert json.loads(next(told))["supervisor"] == "alive"
    with pytest.raises(TraceError) as error:
        next(told)
    assert str(error.value).startswith(f"{path}:line 3: ")
    assert message in str(error.value)


@pytest.mark.integration
def test_a_scenario_without_end_is_cut(tmp_path):
    path = tmp_path / "scenarios"
    endless = ', "start_failures": [["a", 2000000000]], "reasons": ["boom"]}'
    path.write_text(GOOD.replace('"intensity": 1', '"intensity": 2000000000')[:-1] + endless)
    with pytest.raises(TraceError, match="over 100,000 events"):
        list(supervise(str(path)))


def test_the_command_prints_a_line_for_each(tmp_path, capfdbinary):
    path = tmp_path / "scenarios"
    path.write_text(f"{GOOD}\n{GOOD}\n")
    assert cli.main(["run", "supervisor", str(path)]) == 0
    assert len(capfdbinary.readouterr().out.splitlines()) == 2
    assert cli.main(["run", "supervisor", str(tmp_path / "none")]) == 2
    out = tmp_path / "out"
    assert cli.main(["run", "supervisor", str(path), "-o", str(out)]) == 0
    assert len(out.read_text().splitlines()) == 2
    with pytest.raises(SystemExit, match="2"):
        cli.main(["run"])

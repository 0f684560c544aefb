"""`spanproof conform`: maps, the recorded order, gaps, streams, bounds and bad input."""

import json
from pathlib import Path

import pytest
from tests.support.notation import table_of
from tests.support.paths import ROOT
from tests.support.shared import shared

from spanproof.cli import main
from spanproof.recording.conversion import write_traces
from spanproof.topics.processes.conformance.judges import Judges
from spanproof.topics.processes.conformance.monitor import Monitor
from spanproof.topics.processes.conformance.windows import settled
from spanproof.topics.processes.lts.bounds import DEFAULT

EXAMPLES = ROOT / "examples"
SCRIPT = """channel a, b, c, never
channel take, give : {0..7}
SPEC = a -> b -> c -> SKIP
LOCK = take?i -> give.i -> LOCK
EACH = ||| i : {0..7} @ let P = take.i -> give.i -> P within P
COUNT(n) = a -> COUNT(n + 1) [] n > 0 & b -> COUNT(n - 1)
CROSS = a -> b -> STOP [| {a, b} |] b -> a -> STOP
"""
ALWAYS, RACE, NEVER = ("holds", "holds"), ("holds", "violated"), ("violated", "violated")
UNKNOWN = ("unknown", "unknown")


@pytest.fixture
def conform(tmp_path, monkeypatch, capsys):
    """Judges a path, spans in the tests' notation, or JSON; the answers, or the error."""
    monkeypatch.chdir(tmp_path)
    Path("s.csp").write_text(SCRIPT)

    def run(given, *more, spec="s.csp", toml=""):
        Path("m.toml").write_text(toml)
        if isinstance(given, str):
            write_traces(table_of(given), "t.json")
        elif not isinstance(given, Path):
            Path("t.json").write_bytes(
                given if isinstance(given, bytes) else json.dumps(given).encode()
            )
        path = str(given) if isinstance(given, Path) else "t.json"
        status = main(["conform", path, f"--spec={spec}", "--map=m.toml", "--format=ndjson", *more])
        out, err = capsys.readouterr()
        return err if status == 2 else [json.loads(line) for line in out.splitlines()]

    return run


def case(*chains, edges=()):
    events = [(c, event) for c, chain in enumerate(chains) for event in chain.split()]
    listed = [{"id": k, "chain": c, "event": event} for k, (c, event) in enumerate(events)]
    return {"events": listed, "edges": edges}


def verdicts(answers):
    (answer,) = answers
    return answer["exists"], answer["forall"]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("spans", "trace", "expected"),
    [
        ("a@x 1-2; b@x 2-4", "", ALWAYS),
        ("b@x 1-2; a@x 3-4", "", NEVER),
        ("b@x 1-4; a@x 3-5", "", RACE),
        ("b@x 1-4; a@x 3-5", "timed = true", NEVER),
        ("b@x 1-4 <a; a@x 1-4", "timed = true", ALWAYS),
        ("b@x 1-1; a@x 1-1", "", RACE),
        ("b@x 1-2; a@y 3-4", "", RACE),
        ("b@x 1-2; a@y 3-4", 'process = "span:trace"', NEVER),
        ("b@x 1-2; a@x 3-4", 'edges = "usual"', RACE),
        ("a@x 5-9; other@y 3-4 <a; b@z 1-2 ~other", "", ALWAYS),
        ("a@x 1-2 ~b; b@y 1-2 ~a", "", UNKNOWN),
        ("a@x 1-2; never@x 3-4", "", NEVER),
        ("a@x 1-2; c@x 3-4", "", NEVER),
        ("a@x 1-2; c@x 3-4", 'lossy = "b"', ALWAYS),
        ("a@x 1-2; c@x 3-4; b@x 5-6", 'lossy = "b"', NEVER),
        ("a@x 1-2; c@x 3-4; b@x 5-6", 'hidden = "b"', ALWAYS),
        ("a@x 1-2; c@x 3-4 <gone", "", UNKNOWN),
        ("a@x 1-2; c@x 3-4 <gone", 'gaps = "pass"', ("holds", "unknown")),
        ("a@x 1-2; c@x 3-4 <gone", 'gaps = "fail"', NEVER),
        ("c@x 1-2 <gone", "", UNKNOWN),
        ("c@x 1-2; a@x 3-4 <gone", "", NEVER),
        ("a@x 1-2; b@x 3-4", "complete = true", NEVER),
        ("a@x 1-2; b@x 3-4; c@x 5-6", "complete = true", ALWAYS),
        ("s/a@x 1-2; t/b@x 3-4", 'by = "all"', ALWAYS),
        ("s/a@x 1-2; t/b@x 3-4", 'by = "resource:service.name"', ALWAYS),
        ("a@x 1-2", 'by = "attr:absent"', UNKNOWN),
    ],
)
def test_order_and_observation(conform, spans, trace, expected):
    assert verdicts(conform(spans, toml=f"[trace]\n{trace}")) == expected


def test_messages_order_their_ends(conform):
    rule = '[event.{0}]\nselect = {{ name = "{0}" }}\n{1} = "span:trace"\n'.format
    toml = rule("a", "sends") + rule("b", "receives")
    assert verdicts(conform("b@x 1-2; a@y 3-4", toml=toml)) == ALWAYS


def test_span_events_carry_numbered_data(conform):
    events = [
        {"name": name, "attributes": [{"key": "who", "value": {"stringValue": who}}]}
        for name, who in (("take", "zoe"), ("give", "zoe"), ("take", "al"), ("give", "zoe"))
    ]
    span = {"traceId": "1" * 32, "spanId": "2" * 16, "name": "work", "events": events}
    otlp = {"resourceSpans": [{"scopeSpans": [{"spans": [span]}]}]}
    rule = '[event.{0}]\nat = "event:{0}"\ndata = {{ from = "attr:{1}", number = "n" }}\n'.format
    (found,) = conform(otlp, spec="s.csp:LOCK", toml=rule("take", "who") + rule("give", "who"))
    assert (found["refused"][0]["id"], found["offered"]) == ("2" * 16 + ":4", ["give.1"])
    (found,) = conform(otlp, spec="s.csp:LOCK", toml=rule("take", "user"))
    assert found["reason"] == "a span of the rule take has no attr:user"


@pytest.mark.integration
@pytest.mark.parametrize("spec", ["s.csp:COUNT(0)", "c.ccs"])
def test_infinite_specifications(conform, spec):
    Path("c.ccs").write_text("Spec = a.(Spec | b.0);")
    assert verdicts(conform("a@x 1-2; b@y 3-4", "--max-states=50", spec=spec)) == RACE
    assert verdicts(conform(case("a b b"), "--max-states=50", spec=spec)) == NEVER
    endless = conform(case("b"), "--max-states=50", spec=spec, toml='trace.hidden = "a"')
    assert verdicts(endless) == UNKNOWN


def test_projection_is_weaker_than_exists(conform):
    (found,) = conform(case("a", "b"), spec="s.csp:CROSS")
    assert (found["exists"], found["projection"]) == ("violated", "holds")


@pytest.mark.parametrize("process", ["LOCK", "EACH"])
def test_a_wide_trace_is_rejected_without_trying_its_schedules(conform, process):
    chains = [f"take.{i} give.{i} " * 50 for i in range(8)]
    (found,) = conform(case("take.0 " + chains[0], *chains[1:]), spec=f"s.csp:{process}")
    assert (found["exists"], len(found["run"]), found["optimal"]) == ("violated", 701, True)
    assert (len(found["repair"]["edits"]), found["repair"]["minimal"]) == (1, True)


def test_overlapping_sections_are_rejected_within_a_small_bound(conform):
    given = case(*(f"take.{i} give.{i} " * 20 for i in range(8)), edges=[[10, 50], [50, 11]])
    (found,) = conform(given, "--max-states=1000", spec="s.csp:LOCK")
    assert (found["exists"], found["optimal"]) == ("violated", False)


def test_a_search_is_unknown_at_its_bound(conform):
    given = case(*("a b " * k for k in range(1, 7)), "b")
    (found,) = conform(given, "--max-states=100", spec="s.csp:COUNT(0)")
    assert (found["exists"], "--max-states" in found["reason"]) == ("unknown", True)


def test_a_simulated_run_conforms_to_its_process(conform, capsys):
    spec = f"{EXAMPLES}/conformance/order.csp:SPEC"
    main(["run", "process", spec, "--seed", "1", "--emit-trace", "run.json"])
    capsys.readouterr()
    assert verdicts(conform(Path("run.json"), spec=spec)) == ALWAYS


@pytest.mark.integration
def test_a_stream_gives_the_answers_of_the_file(conform):
    order, path = EXAMPLES / "conformance/order", EXAMPLES / "shop/recorded/doubled.jsonl.gz"
    how = {"spec": f"{order}.csp", "toml": order.with_suffix(".toml").read_text()}
    whole, streamed = conform(path, **how), conform(path, "--stream", "--window=30", **how)
    assert len(whole) == 8
    assert sorted(map(str, streamed)) == sorted(map(str, whole))


def test_a_trace_leaves_memory_after_a_window_without_it():
    windows = map(table_of, ["s/a@x 1-2; t/a@x 1-2", "t/b@x 3-4", "u/a@x 1-2", "u/b@x 3-4"])
    assert list(map(len, settled(windows))) == [1, 2, 2]


@pytest.mark.integration
def test_the_monitor_forgets_what_every_chain_has_heard_of():
    monitor = Monitor(Judges().named(f"{EXAMPLES}/conformance/lock.csp").spec, ["p", "q"], DEFAULT)
    for k in range(2500):
        monitor.add({"chain": "p", "event": "take.0", "after": {"q": k}})
        monitor.add({"chain": "q", "event": "give.0", "after": {"p": k + 1}})
        assert monitor.size < 1000
    assert verdicts([monitor.judged(0).data()]) == ALWAYS


@pytest.mark.parametrize(
    ("toml", "said"),
    [
        ("[trace]\nlosy = []", "m.toml:2: trace.losy: 'losy' is not known here"),
        ("[event.a]", "the rule does not select any spans"),
        ('[event.a]\nat = "ends"', "did you mean end?"),
        ('[event.a]\nselect = {}\ndata = "user"', "is not a field or attribute"),
        ('[spans]\ncart.get = "a"', "quote a span name that contains dots"),
        ("spans:\n  a: b", "write the map in TOML"),
        pytest.param("a = " + "[" * 5000, "too deeply nested", id="deep"),
    ],
)
def test_mistakes_in_a_map(conform, toml, said):
    assert said in conform(case("a"), toml=toml)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("given", "said"),
    [
        (case("a b", edges=[[1, 0]]), "t.json: case 1: its chains and edges form a cycle"),
        (case("a b", edges=[[0, -1]]), "the event -1, which does not exist"),
        (case("a b", edges=[0, 1]), "not pairs"),
        ({"events": [{"id": 0, "event": "a"}]}, 'an event has no "chain"'),
        ({"events": [{"id": 0}, {"id": 0}]}, "the same id"),
        (b'[{"events": []},', "broken JSON"),
        (b'{"chains": ["p"]}\n{"chain": "q", "event": "a"}', "t.json:2: unknown chain 'q'"),
        (b'{"chains": ["p"]}\n{"chain": "p", "after": {"p": 1}}', "has not arrived"),
    ],
)
def test_mistakes_in_cases(conform, given, said):
    assert said in conform(given, "--stream")


@pytest.mark.integration
def test_the_shared_cases(capsys):
    path = shared("algebra/conformance/cases.json")
    main(["conform", str(path), "--format=ndjson"])
    answers = map(json.loads, capsys.readouterr().out.splitlines())
    for known, found in zip(json.loads(path.read_text()), answers, strict=True):
        assert verdicts([found]) == (NEVER, RACE, ALWAYS)[known["exists"] + known["forall"]]
        assert len(found["run"]) == known["witness"].get("longest_accepted", len(known["events"]))

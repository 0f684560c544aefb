"""`spanproof consistency`: what it answers, in which form, and with which status."""

from __future__ import annotations

import json
import os
import re
import sys

import jsonschema
import pytest
from tests.support.paths import ROOT

import spanproof
from spanproof import UsageError, Verdict
from spanproof.cli import main
from spanproof.history import Operation, Transaction, history_of, transactions_of
from spanproof.report.schema import schema
from spanproof.vocabulary.consistency import LEVELS, OPERATIONS, TRANSACTIONS

EXAMPLES = ROOT / "examples" / "consistency"
STALE = [str(EXAMPLES / "stale-read.jsonl"), "--mapping", str(EXAMPLES / "spanproof.toml")]
FIXED = [str(EXAMPLES / "stale-read-fixed.jsonl"), *STALE[1:]]
UPDATE = str(EXAMPLES / "lost-update.jsonl")


def told(capsys, *arguments):
    """(exit status, standard output, standard error)."""
    status = main(["consistency", *arguments])
    return status, *capsys.readouterr()


def test_a_line_a_history_says_every_level(capsys):
    status, out, _err = told(capsys, UPDATE, "--format", "ndjson")
    (line,) = map(json.loads, out.splitlines())
    assert status == 1
    assert list(line) == ["id", "levels", "algorithm", "reasons", "assumptions"]
    assert line["id"] == "two-buyers"
    assert list(line["levels"]) == list(LEVELS[TRANSACTIONS])
    assert line["levels"]["snapshot-isolation"] == "violated"
    assert line["levels"]["read-committed"] == "holds"
    assert set(line["algorithm"]) == set(line["levels"])
    assert "chairs" in line["reasons"]["snapshot-isolation"]


@pytest.mark.integration
@pytest.mark.parametrize("arguments", [STALE, FIXED, [UPDATE]])
def test_the_json_is_as_its_schema_says_and_its_rows_are_there(capsys, arguments):
    _status, out, _err = told(capsys, *arguments, "--format", "json")
    content = json.loads(out)
    jsonschema.Draft202012Validator(schema("consistency")).validate(content)
    (history,) = content["histories"]
    n = history["transactions"] or history["operations"]
    for answer in history["levels"].values():
        rows = [
            row
            for rows in (answer["rows"], answer["order"] or [], *answer["views"].values())
            for row in rows
        ]
        assert all(0 <= row < n for row in rows)
        assert len(answer["witness"]) == len(answer["rows"])
        if answer["verdict"] == "violated":
            assert answer["reason"]


@pytest.mark.integration
def test_the_status_is_about_the_strongest_level_or_those_asked_for(capsys):
    assert told(capsys, *FIXED)[0] == 0
    assert told(capsys, *STALE)[0] == 1
    assert told(capsys, *STALE, "--levels", "sequential,cc")[0] == 0
    assert told(capsys, *STALE, "--levels", "sequential,linearizable")[0] == 1
    assert told(capsys, UPDATE, "--levels", "read-atomic")[0] == 0


def test_where_nothing_was_timed_sessions_are_what_is_left():
    timed = transactions_of("transactions", [Transaction([("w", "x", 1)], 0, 0, 1)])
    untimed = transactions_of("transactions", [Transaction([("w", "x", 1)], 0)])
    operations = history_of("register", [Operation("write", 1, process=0, returned=0)] * 2)
    asked = [
        judged.asked for h in (timed, untimed, operations) for judged in spanproof.consistency(h)
    ]
    assert asked == [("strict-serializable",), ("serializable",), ("sequential",)]


ENQUEUED = """\
{"process": "A", "f": "enq", "arg": 1, "invoke": 0, "return": 5}
{"process": "A", "f": "deq", "ret": 1, "invoke": 3, "return": 7}
"""
COMMITTED = """\
{"session": "A", "begin": 0, "commit": 5, "ops": [["w", "x", 1]]}
{"session": "A", "begin": 3, "commit": 7, "ops": [["r", "x", 0]]}
"""


@pytest.mark.parametrize(
    ("text", "level", "verdict"),
    [
        (ENQUEUED, "linearizable", Verdict.HOLDS),
        (COMMITTED, "serializable", Verdict.UNKNOWN),
    ],
)
def test_sessions_of_a_file_that_do_two_things_at_once_are_reported_and_not_judged(
    text, level, verdict, tmp_path
):
    path = tmp_path / "history.jsonl"
    path.write_text(text, encoding="utf-8")
    (judged,) = spanproof.consistency(str(path))
    assert judged.answers[level].verdict is verdict
    assert judged.notes == (
        "operations of one session overlap once, so session order is not checked",
    )


def test_a_search_without_budget_ends_in_unknown(capsys, tmp_path):
    path = tmp_path / "register.jsonl"
    ops = [
        {"f": "write", "arg": i % 2, "invoke": 0, "return": 50 + i, "process": i} for i in range(20)
    ]
    ops.append({"f": "read", "ret": 1, "invoke": 0, "return": 99, "process": 99})
    path.write_text(json.dumps({"id": "busy", "object": "register", "ops": ops}) + "\n")
    asked = (str(path), "--levels", "linearizable")
    status, out, _err = told(capsys, *asked, "--budget", "steps=1")
    assert status == 3
    assert out.startswith("unknown: unknown whether linearizable\n")
    assert told(capsys, *asked)[0] == 0


def test_a_trace_may_come_through_a_pipe(capsys):
    """It is read as a history first, and nobody can read a pipe twice."""
    trace = ROOT / "tests/data/consistency/told/isolation.jsonl"
    end, begin = os.pipe()
    os.write(begin, trace.read_bytes())
    os.close(begin)
    try:
        status, out, _err = told(capsys, f"/dev/fd/{end}")
    finally:
        os.close(end)
    assert status == 1
    assert "\ntransactions: 2 transactions in 2 sessions" in out


def test_names_of_any_length_leave_the_reason_readable(capsys, tmp_path):
    path, name = tmp_path / "long.jsonl", "k" * 3000
    answers = [("write", 1), ("write", 2), ("read", 2), ("read", 1)]
    ops = [
        {"f": f, "value": value, "key": name, "session": f + name, "invoke": i, "return": i}
        for i, (f, value) in enumerate(answers)
    ]
    path.write_text("".join(json.dumps(op) + "\n" for op in ops))
    _status, out, _err = told(capsys, str(path), "--levels", "pram,monotonic-reads,linearizable")
    assert out.startswith("failed: ")
    assert max(map(len, out.splitlines())) < 800


@pytest.mark.parametrize(
    "line",
    [
        {"f": "write", "arg": 1, "invoke": 30, "return": 10},
        {"begin": 30, "commit": 10, "ops": [["w", "x", 1]]},
    ],
)
def test_what_ended_before_it_began_is_refused(capsys, tmp_path, line):
    path = tmp_path / "turned.jsonl"
    path.write_text(json.dumps(line) + "\n")
    status, out, err = told(capsys, str(path))
    assert (status, out) == (2, "")
    assert " 1 ended at 10, before it began at 30\n" in err


@pytest.mark.integration
def test_of_several_histories_each_has_a_line_and_one_can_be_asked_for(capsys):
    path = str(ROOT / "tests/data/consistency/objects/mutex.jsonl")
    asked = (path, "--object", "mutex", "--levels", "linearizable")
    _status, out, _err = told(capsys, *asked)
    first, blank, *lines = out.splitlines()
    assert first.startswith("failed: 40 histories: ")
    assert (blank, lines[-1]) == ("", "help: show one in full with --id NAME")
    assert sum(line.startswith(("✓ ", "✗ ")) for line in lines) == 40
    name = lines[0].split()[1]
    assert f"\n{name}: " in told(capsys, *asked, "--id", name)[1]


def test_of_a_trace_that_was_cut_off_the_rest_is_judged_and_nothing_holds(capsys, tmp_path):
    """The last line is the late read; without it every answer can be explained."""
    trace = ROOT / "examples/consistency/stale-read.jsonl"
    mapping = str(ROOT / "examples/consistency/spanproof.toml")
    path = tmp_path / "cut.jsonl"
    path.write_bytes(trace.read_bytes()[:-40])
    asked = (str(path), "--mapping", mapping, "--levels", "linearizable")
    status, _out, err = told(capsys, *asked)
    assert (status, "--keep-going" in err) == (2, True)
    status, out, _err = told(capsys, *asked, "--keep-going")
    assert status == 3
    assert "1 part of the traces could not be read" in out


@pytest.mark.integration
@pytest.mark.parametrize("form", ["svg", "html", "json", "ndjson", "txt"])
def test_the_ending_of_the_file_says_in_which_form(capsys, tmp_path, form):
    path = tmp_path / f"answer.{form}"
    status, out, err = told(capsys, UPDATE, "-o", str(path))
    assert (status, out) == (1, "")
    assert err == f"failed: not strict-serializable, but prefix holds; wrote {path}\n"
    begins = {"svg": "<svg ", "html": "<!doctype", "json": "{\n", "ndjson": '{"id"', "txt": "fail"}
    assert path.read_text("utf-8").startswith(begins[form])


@pytest.mark.integration
@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--levels", "linearizable"], "does not apply to transactions\n  help: levels: strict-"),
        (["--levels", "seralizable"], "help: did you mean serializable?"),
        (
            ["--object", "regster"],
            "'regster' is not a known object\n  help: did you mean register?",
        ),
        (["--why", "cm"], "--why cm: that level was not checked"),
        (
            ["--id", "two-buyer"],
            "no history is named 'two-buyer'\n  help: did you mean two-buyers?",
        ),
        (["--format", "json", "-o", UPDATE], "is also an input"),
        (["--mapping", str(ROOT / "pyproject.toml")], "pyproject.toml"),
    ],
)
def test_what_does_not_go_together_is_said(capsys, arguments, message):
    status, out, err = told(capsys, UPDATE, *arguments)
    assert (status, out) == (2, "")
    assert message in err


@pytest.mark.parametrize("budget", ["steps", "steps=x", "step=1", "bytes=-1", "seconds=1e99"])
def test_a_budget_that_is_none_is_refused(capsys, budget):
    with pytest.raises(SystemExit, match="2"):
        main(["consistency", UPDATE, "--budget", budget])
    assert "argument --budget" in capsys.readouterr().err


def test_python_gets_what_the_command_tells():
    history = history_of(
        "register",
        [
            Operation("write", 1, None, 0, 10, "web"),
            Operation("read", None, 0, 20, 30, "app"),
        ],
    )
    (judged,) = spanproof.consistency(history)
    assert judged.verdict is Verdict.VIOLATED
    assert judged.answers["sequential"].verdict is Verdict.HOLDS
    assert str(judged).startswith("failed: not linearizable, but sequential\n")
    assert judged._repr_svg_().startswith("<svg ")
    assert set(judged.answers) == set(LEVELS[OPERATIONS])
    with pytest.raises(UsageError, match="no history"):
        spanproof.consistency([])


def test_no_file_makes_us_import_a_module(capsys, tmp_path):
    """Only who asks names a module; `this` prints a poem when it is imported."""
    own = tmp_path / "own.jsonl"
    own.write_text('{"object": "this:x", "ops": [{"f": "read", "invoke": 0}]}\n')
    spans = (ROOT / "tests/data/consistency/told/linearizable.jsonl").read_text("utf-8")
    traces = tmp_path / "traces.jsonl"
    traces.write_text(spans.replace('"stringValue":"register"', '"stringValue":"this:x"'))
    for path in (own, traces):
        status, out, err = told(capsys, str(path))
        assert (status, out) == (2, "")
        assert re.search("no object|not a known object", err)
    assert "this" not in sys.modules


def test_a_value_that_nobody_wrote_is_no_violation_where_operations_are_missing():
    history = history_of("register", [Operation("read", None, 7, 0, 1, "web")])
    verdicts = [
        spanproof.consistency(history, levels=["linearizable"], complete=complete)[0].verdict
        for complete in (True, False)
    ]
    assert verdicts[0] is Verdict.VIOLATED
    assert verdicts[1] is not Verdict.VIOLATED


@pytest.mark.integration
@pytest.mark.parametrize(("name", "level"), [("causal", "cc"), ("causal+", "ccv")])
def test_a_level_by_its_usual_name(capsys, name, level):
    asked = [told(capsys, *STALE, "--levels", each, "--why", each) for each in (name, level)]
    assert asked[0] == asked[1]
    assert asked[0][0] != 2


def test_what_a_specification_prints_stays_out_of_the_answer(capfd, tmp_path, monkeypatch):
    (tmp_path / "noisy_spec.py").write_text(
        "import spanproof\nprint('loading')\n"
        "SPEC = spanproof.Spec(init=0, step=lambda *_: print('step') or [(1, 0)])\n"
    )
    (history := tmp_path / "h.edn").write_text(
        "{:type :invoke :f :write :value 1 :process 0}\n{:type :ok :f :write :value 1 :process 0}\n"
    )
    monkeypatch.syspath_prepend(tmp_path)
    _status, out, err = told(capfd, str(history), "--object", "noisy_spec:SPEC", "--json")
    assert json.loads(out)["histories"]
    assert "loading\nstep" in err

"""`spanproof refine` answers each assertion by itself, and as soon as it can."""

import json

import pytest

from spanproof.cli import main
from spanproof.topics.processes.csp.checking import Checker
from spanproof.topics.processes.cspm.script import Script, load
from spanproof.topics.processes.lts.sources import ModelError

HEAD = "channel a\nchannel c : {0}\nP = a -> P\nBad(s) = c!head(s) -> Bad(tail(s))\n"


@pytest.mark.integration
@pytest.mark.parametrize(
    "wrong",
    [
        "Bad(<0>) :[deadlock free]",
        "Missing [T= P",
        "P [V= P",
        "P :[deadlok free]",
        "P :[has trace]: <c.1>",
        "(P [T=\n   (let x = _",
        "P [T= P P",
        "P [T=",
    ],
)
def test_an_error_in_one_assertion_keeps_the_others(tmp_path, capsys, wrong):
    text = f"{HEAD}assert P [T= P\nassert {wrong}\nassert {wrong}\nassert Q [T= P\nQ = STOP\n"
    (path := tmp_path / "x.csp").write_text(text)
    assert main(["refine", str(path), "--format", "json"]) == 2
    out, err = capsys.readouterr()
    answers = json.loads(out)["assertions"]
    assert [each["verdict"] for each in answers] == ["holds", "unknown", "unknown", "violated"]
    assert f"x.csp:{answers[1]['error']['place']}: {answers[1]['reason']}" in err
    assert main(["refine", str(path), "-o", str(tmp_path / "out.txt"), "--format", "text"]) == 2
    assert (tmp_path / "out.txt").read_text().endswith("1 passed, 1 failed, 2 errors\n")


def test_loading_still_refuses_a_script_with_a_wrong_assertion():
    with pytest.raises(ModelError, match="Missing is not defined"):
        Script.of(f"{HEAD}assert Missing [T= P")


@pytest.mark.parametrize("options", [[], ["--brief"], ["--format", "json"]])
def test_an_answer_is_printed_before_the_next_is_sought(tmp_path, capsys, monkeypatch, options):
    (path := tmp_path / "x.csp").write_text(f"{HEAD}assert P [T= STOP\nassert P [F= P\n")
    printed, check = [], Checker.check

    def watched(checker, assertion):
        printed.append(capsys.readouterr().out)
        return check(checker, assertion)

    monkeypatch.setattr(Checker, "check", watched)
    assert main(["refine", str(path), *options]) == 0
    assert "P [T= STOP" in printed[1]


def test_includes_also_start_at_the_loaded_script(tmp_path):
    (tmp_path / "lib").mkdir()
    (top := tmp_path / "main.csp").write_text('include "lib/one.csp"')
    (tmp_path / "lib/one.csp").write_text('include "two.csp"')
    (tmp_path / "two.csp").write_text("x = 1")
    script = load(str(top))
    assert (script.evaluate("x"), script.notes) == ("1", ())
    (tmp_path / "lib/two.csp").write_text("x = 2")
    script = load(str(top))
    assert script.evaluate("x") == "2"
    assert script.notes[0].endswith(f"FDR would include {tmp_path / 'two.csp'}")

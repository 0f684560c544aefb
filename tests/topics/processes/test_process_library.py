"""The library of models keeps its assertions; others' models keep their verdicts."""

import json
import re
from pathlib import Path

import pytest
from tests.support.shared import shared

import spanproof
from spanproof import processes
from spanproof.cli import main
from spanproof.topics.processes import loading

pytestmark = pytest.mark.integration

MODELS = Path(loading.__file__).with_name("models")
ASSERTION = re.compile(r"(?m)^(?:\*|--) assert (not )?(\S+) (\S+) (.+)$")


@pytest.mark.parametrize("path", sorted(MODELS.glob("*.csp")), ids=lambda path: path.name)
def test_scripts(path, capsys):
    assert main(["refine", str(path), "--format", "json"]) == 0
    assert len(json.loads(capsys.readouterr().out)["assertions"]) > 1


@pytest.mark.parametrize(
    "path", sorted([*MODELS.glob("*.ccs"), *MODELS.glob("*.pi")]), ids=lambda path: path.name
)
def test_assertions_in_comments(path):
    assertions = ASSERTION.findall(path.read_text("utf-8"))
    assert len(assertions) == path.read_text("utf-8").count(" assert ") > 1
    for negated, left, relation, right in assertions:
        process = processes.load(f"{path}:{left}")
        if relation == "|=":
            answer = processes.satisfies(process, right)
        else:
            answer = processes.equivalent(process, processes.load(f"{path}:{right}"), relation)
        assert answer.verdict.value == ("violated" if negated else "holds"), (left, relation, right)


@pytest.mark.parametrize("name", ["peterson.ccs", "alternating-bit.csp", "handover.pi"])
def test_a_run_is_a_sound_trace_and_its_seed_decides_its_bytes(name, tmp_path):
    def written(seed):
        assert (
            main(["run", "process", str(MODELS / name), "--seed", seed, "--emit-trace", str(out)])
            == 0
        )
        return out.read_bytes()

    out = tmp_path / "run.json"
    assert written("1") == written("1") != written("2")
    assert main(["check", "--fail-on", "note", str(out)]) == 0
    table = spanproof.read(out)
    assert table.resources.num_rows > 2
    assert table.links.num_rows > 2


def test_known_verdicts_of_formulas(tmp_path):
    folder = shared("algebra/ccs")
    for case in json.loads((folder / "hml.json").read_text()):
        (tmp_path / "x.ccs").write_text(case.get("program") or (folder / case["file"]).read_text())
        variable = ["--variable", case["variable"]] * bool(case["variable"])
        asked = [f"{tmp_path}/x.ccs:{case['process']}", "--formula", case["formula"], *variable]
        holds = case["verdict"] and case["id"] != "hml-own-10"  # which says that tau.a.0 diverges
        assert main(["lts", "check", *asked]) == (not holds), case["id"]

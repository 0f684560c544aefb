"""A damaged schedule or file of faults is never passed without a word."""

import json
import re

import pytest
from tests.support.paths import ROOT

from spanproof import UsageError
from spanproof.cli import main
from spanproof.simulation.conditions import weather


def misspelt(text, pattern):
    """The text with each match in turn one letter short."""
    return [text[: word.end() - 1] + text[word.end() :] for word in re.finditer(pattern, text)]


@pytest.mark.integration
@pytest.mark.parametrize(
    "making",
    ["run paxos --mutant own-value --seed 1", "explore two-phase-commit --nodes 2 --stops 1"],
)
def test_schedules(making, tmp_path, capfd):
    path, words = tmp_path / "schedule.json", making.split()
    assert main([*words, "--save", str(path)]) == 1
    variants = misspelt(path.read_text(), r'(?<=")[A-Za-z][\w.-]+(?=")')
    assert len(variants) > 25
    for variant in variants:
        path.write_text(variant)
        capfd.readouterr()
        status = main(["run", words[1], "--replay", str(path)])
        assert status or "could not be taken" in capfd.readouterr().err, variant


def test_unknown_keys_of_a_schedule_are_named(tmp_path, capfd):
    schedule = json.loads((ROOT / "examples/protocols/duel.json").read_text())
    schedule["mutnat"], schedule["steps"][1]["nht"] = "own-value", 1
    (tmp_path / "a.json").write_text(json.dumps(schedule))
    assert main(["run", "paxos", "--replay", str(tmp_path / "a.json")]) == 3
    assert re.search("2 keys not used: 'mutnat' .*mutant.*'nht' of step 2", capfd.readouterr().out)


def test_a_message_that_is_taken_for_another_is_named(tmp_path, capfd):
    schedule = json.loads((ROOT / "examples/protocols/duel.json").read_text())
    schedule["steps"][1]["nth"] = 5
    (tmp_path / "a.json").write_text(json.dumps(schedule))
    main(["run", "paxos", "--replay", str(tmp_path / "a.json")])
    assert (
        "`nth` is too large, so the oldest message was delivered: step 2\n"
        in capfd.readouterr().err
    )


def test_files_of_faults(tmp_path):
    text = re.sub("#.*", "", (ROOT / "examples/protocols/outage.toml").read_text())
    variants = misspelt(text, "[a-z][a-z_-]{2,}")
    assert len(variants) > 10
    for extra in ('how = "torn"', "nodes = [2]", "amount = 1", 'at = "2s"'):
        variants.append(f'duration = "1s"\n[[fault]]\nkind = "pause"\nnode = 1\n{extra}')
    for variant in [*variants, 'random = "no"', '[[fault]]\nkind = "crash"\nnode = -5']:
        (tmp_path / "a.toml").write_text(variant)
        with pytest.raises(UsageError):
            weather(str(tmp_path / "a.toml"))

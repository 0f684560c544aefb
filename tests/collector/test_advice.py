"""Each kind of advice, followed as it is printed, cures its fault and causes no other."""

import re

import pytest
from tests.collector import following, judging, playing, scenarios, trials

pytestmark = pytest.mark.extended

_DUPLICATING = {"resent", "deadline"}  # the other causes are those of a loss


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("advice")


@pytest.fixture(scope="module")
def fixed_trials(folder):
    def prepare(cause, component, scenario):
        entries = trials.list_entries(scenario.config, folder)
        (entry,) = (
            one for one in entries if (one["cause"], one["component"]) == (cause, component)
        )
        return trials.prepare(scenario, entry)

    return [prepare(*case) for case in trials.CASES]


@pytest.fixture(scope="module")
def drawn_advice(otelcol, fixed_trials, folder):
    """One configuration and entry for each kind of advice that asks for an edit."""
    # These faults are in the configuration itself, and would spoil the trial of another.
    drawn = [s for s in scenarios.draw_all() if not s.kinds & {"memory", "eviction", "late"}]
    advised = [trial.after for trial in fixed_trials if trial.entry["cause"] == "queue_full"]
    kinds = {}
    for config in (*(one.config for one in (*drawn, *advised)), *trials.RARE_FILES):
        for entry in filter(following.match_edits, trials.list_entries(config, folder)):
            kinds.setdefault(trials.name_kind(entry), (config, entry))
    return list(kinds.values())


def identify(entry):
    return entry.get("kind", "note"), entry["component"], entry["cause"]


def list_foretold(trial, kinds, folder):
    """The harms of which the user was warned, and which other entries of the new report name."""
    possible = {cause for cause, faults in trials.FAULTS.items() if set(faults) <= kinds}
    possible |= {"queue_full", "resent"}  # a burst can fill a small queue
    warned = {one["cause"] for one in trials.list_entries(trial.before.config, folder)}
    for price, causes in following.PRICES.items():
        if re.search(price, trial.entry["help"]):
            warned |= causes
    harms = set()
    for entry in trials.list_entries(trial.after.config, folder):
        kind, _, cause = identify(entry)
        if cause not in possible & warned or identify(entry) == identify(trial.entry):
            continue
        if kind in ("note", "lost", "dropped", "duplicates"):
            harms.add("duplicate" if cause in _DUPLICATING else "loss")
        if (kind, cause) == ("note", "disk_full"):
            harms.add("duplicate")
        if (kind, cause) == ("note", "shutdown"):
            harms.add("hang")
    return harms


def list_harms(run):
    """Without the known price of `storage`: a kill before the deletion repeats a delivery."""
    is_killed = run.hung or "crash" in run.scenario.kinds
    copies = (n for counts in run.copies.values() for n in counts.values())
    is_repeated = is_killed and max(copies, default=0) > 1
    return judging.list_harms(run) - ({"duplicate"} if is_repeated else set())


def list_new_harms(chosen, otelcol, folder):
    """Under each trial's own fault, and under stress."""
    plays = [(trial, one) for trial in chosen for one in (trial.after, trial.stressed)]
    runs = playing.play_all([scenario for _, scenario in plays], otelcol, folder)
    lines = []
    for (trial, _), run in zip(plays, runs, strict=True):
        if harms := list_harms(run) - list_foretold(trial, run.scenario.kinds, folder):
            lines.append(f"{run.folder}: {sorted(harms)} after {trial.entry['help']!r}")
    return lines, runs


def test_one_piece_of_advice_ends_the_harm_that_it_names(otelcol, fixed_trials, folder):
    before = playing.play_all([trial.before for trial in fixed_trials], otelcol, folder)
    assert [run.folder for run in before if not judging.list_harms(run)] == []
    lines, runs = list_new_harms(fixed_trials, otelcol, folder)
    assert not lines, "\n".join(lines)
    assert [run.folder for run in runs[::2] if list_harms(run)] == []
    assert [run.folder for run in runs[::2] if not all(run.copies.values())] == []


def test_the_advice_on_drawn_files_does_no_harm(otelcol, drawn_advice, folder, capsys):
    chosen = [
        trials.prepare(trials.provoke(f"{n}-{entry['cause']}", config, entry), entry)
        for n, (config, entry) in enumerate(drawn_advice)
        if entry["cause"] in trials.FAULTS
    ]
    with capsys.disabled():
        print(
            f"\n{len(chosen)} kinds of advice on drawn files, and {len(trials.CASES)} fixed cases"
        )
    lines, _ = list_new_harms(chosen, otelcol, folder)
    assert not lines, "\n".join(lines)


def test_every_cause_has_a_fixed_case_and_every_edit_is_tried(drawn_advice, fixed_trials):
    assert {entry["cause"] for _, entry in drawn_advice} <= {case.cause for case in trials.CASES}
    tried = [trial.entry for trial in fixed_trials]
    tried += [entry for _, entry in drawn_advice if entry["cause"] in trials.FAULTS]
    used = {one.re.pattern for entry in tried for one in following.match_edits(entry)}
    assert set(following.EDITS) - used == set()

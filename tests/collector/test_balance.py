"""From the files of a real run, `spanproof check` claims no more loss than the backends saw."""

from collections import Counter

import pytest
from tests.collector.asking import ask

pytestmark = pytest.mark.extended


def count_claims(run):
    """By the component at which the spans were lost. "Some" counts as one."""
    files = (run.folder / name for name in ("collector.yaml", "collector.log", "metrics.txt"))
    claims = Counter()
    for entry in ask("check", *(path for path in files if path.exists()))["entries"]:
        if entry["fate"] == "lost" and entry["bound"] != "at_most":
            claims[entry["component"]] += max(entry["count"], 1)
    return claims


def count_missing(run, component):
    """The units that this component can have lost."""
    names = [component] if component in run.copies else run.copies
    # A refused unit may still have entered another branch, and a kill also ends accepted calls.
    hides_entry = len(run.copies) > 1 or "crash" in run.scenario.kinds
    entered = [one.number for one in run.attempts if hides_entry or one.answer != "refused"]

    def is_missing(unit, name):  # no file shows whether a unit that was given up has a copy
        return not run.copies[name][unit] or unit in run.given_up[name]

    return sum(any(is_missing(unit, name) for name in names) for unit in entered)


def test_no_more_is_said_to_be_lost_than_is_missing(drawn_runs, capsys):
    claims = [(run, *claim) for run in drawn_runs for claim in count_claims(run).items()]
    with capsys.disabled():
        print(f"\n`check` names a loss in {len({run.folder for run, _, _ in claims})} scenarios")
    assert claims
    lines = [
        f"{run.folder}: {component} is said to lose {n}, but only {missing} are missing"
        for run, component, n in claims
        if n > (missing := count_missing(run, component))
    ]
    assert not lines, "\n".join(lines)

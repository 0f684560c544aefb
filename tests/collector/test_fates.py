"""A real Collector does nothing that the model excludes, in scenarios drawn from a seed."""

from collections import Counter

import pytest
from tests.collector import components, judging, playing, scenarios
from tests.collector.configurations import list_used
from tests.collector.units import WANTED

from spanproof.topics.processes.collector.shutdown import RUNNING, Shutdown

pytestmark = pytest.mark.extended

FATES = [
    f"{answer}, {what}"
    for answer in ("acknowledged", "not acknowledged")
    for what in ("delivered", "missing at one backend", "missing")
] + ["acknowledged, delivered twice"]


def test_the_model_allows_every_fate_and_every_hang(drawn_runs, otelcol, tmp_path):
    doubted = [run for run in drawn_runs if judging.list_excluded(run)]
    # On a busy machine, a short timeout can also end a call that the backend has not yet seen.
    # That is an outage which nobody injected, so these get a second run with a long timeout.
    late = [run.scenario for run in doubted if "late" in run.scenario.kinds]
    doubted = [run for run in doubted if run.scenario not in late]
    doubted += playing.play_all(list(map(scenarios.lengthen_timeouts, late)), otelcol, tmp_path)
    lines = [f"{run.folder}: {one}" for run in doubted for one in judging.list_excluded(run)]
    assert not lines, "\n".join(lines)


def test_a_model_without_the_order_of_shutdown_is_refuted(drawn_runs, monkeypatch):
    """In that model, the signal ends all retries at once."""

    def interrupts(_shutdown, action, phase, _thread):
        return phase.turn != RUNNING and action.fault and action.fault.kind in ("stop", "deadline")

    (hung,) = (run for run in drawn_runs if run.scenario.name == "hang")
    assert judging.list_excluded(hung) == []
    monkeypatch.setattr(Shutdown, "_interrupts", interrupts)
    assert "the shutdown hangs" in judging.list_excluded(hung)


def test_the_scenarios_show_every_fate_fault_and_component(drawn_runs, capsys):
    fates, faults, used = Counter(), Counter(), Counter()
    for run in drawn_runs:
        wanted = (one for one in run.attempts if one.name == WANTED)
        fates.update(judging.name_fate(judging.observe(run, one)) for one in wanted)
        faults.update(run.scenario.kinds or ["none"])
        config = run.scenario.config
        names = [*list_used(config, "receivers"), *list_used(config, "processors")]
        names += [*config["connectors"], *config["exporters"], *config.get("extensions", ())]
        used.update({name.partition("/")[0] for name in names})
    harms = Counter(harm for run in drawn_runs for harm in judging.list_harms(run))
    tallies = {"units": fates, "runs with a": harms, "faults": faults, "components": used}
    with capsys.disabled():
        print(f"\n{len(drawn_runs)} scenarios on a Collector v{components.RELEASE}")
        for title, tally in tallies.items():
            print(f"  {title}: " + "; ".join(f"{key} {n}" for key, n in tally.most_common()))
    assert set(FATES) <= set(fates)
    assert set(harms) == {"loss", "duplicate", "hang"}
    assert set(faults) == {"none", *scenarios.KINDS}
    written = {"debug", "file"}  # test_outputs.py runs these
    assert set(used) | written == {name for names in components.RUN.values() for name in names}

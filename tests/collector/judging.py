"""Compares a run with what the model allows for the faults that were injected into it."""

from collections import Counter
from functools import cache

from tests.collector.configurations import SMALL, list_queues
from tests.collector.units import NOISE
from tests.support.collector_fates import Outcome, allowed


def observe(run, attempt):
    copies = ((name, min(counts[attempt.number], 2)) for name, counts in run.copies.items())
    return Outcome(attempt.answer == "acknowledged", tuple(sorted(copies)))


def list_faults(run, attempt=None):
    """The scenario's own, and those that follow from them for this unit."""
    faults = set(run.scenario.faults)
    for name, queue in list_queues(run.scenario.config).items():
        if queue.get("queue_size") == SMALL and not queue.get("block_on_overflow"):
            faults.add(("overflow", name))
    if attempt and attempt.name == NOISE:
        faults.add(("selection", None))
    if attempt and attempt.answer == "given up":  # also without a deadline, before a shutdown
        faults.add(("deadline", None))
    return frozenset(faults)


def list_outcomes(config, faults, outcomes):
    """A filter can drop one unit of a batch whose callers all get the answer to the others."""
    shares_answer = list_queues(config).get("queue_batch", {}).get("wait_for_result")
    if not (shares_answer and "filter" in config["processors"] and ("selection", None) in faults):
        return outcomes
    none = tuple((name, 0) for name in sorted(config["exporters"]))
    return outcomes | {Outcome(one.acknowledged, none) for one in outcomes}


def list_excluded(run):
    """What happened in the run although the model excludes it."""
    ask = cache(lambda faults: allowed(run.folder / "collector.yaml", faults))
    seen = Counter((observe(run, one), list_faults(run, one)) for one in run.attempts)
    excluded = [
        f"{n} × {outcome} with the faults {sorted(faults, key=str)}"
        for (outcome, faults), n in seen.items()
        if outcome not in list_outcomes(run.scenario.config, faults, ask(faults).outcomes)
    ]
    if run.hung and not ask(list_faults(run)).hangs:
        excluded.append("the shutdown hangs")
    return excluded


def name_fate(outcome):
    counts = [n for _, n in outcome.copies]
    answer = "acknowledged" if outcome.acknowledged else "not acknowledged"
    if max(counts) > 1:
        return f"{answer}, delivered twice"
    if min(counts) == 1:
        return f"{answer}, delivered"
    return f"{answer}, {'missing at one backend' if max(counts) else 'missing'}"


def list_harms(run):
    """What a user would complain of. To a user, all attempts at a request are the same data."""
    harms = {"hang"} if run.hung else set()
    wanted = [one for one in run.attempts if one.name != NOISE]
    for counts in run.copies.values():
        copies = Counter()
        for one in wanted:
            copies[one.request] += counts[one.number]
        if any(
            one.answer in ("acknowledged", "rejected") and not copies[one.request] for one in wanted
        ):
            harms.add("loss")
        if max(copies.values()) > 1:
            harms.add("duplicate")
    return harms

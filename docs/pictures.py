"""The pictures of docs/reference, drawn as the commands draw them."""

from __future__ import annotations

from pathlib import Path
from typing import Any, Final

import spanproof

EXAMPLES: Final = Path(__file__).parents[1] / "examples"


def history() -> str:
    """An example of a history and its lattice, for the page that explains them."""
    folder = EXAMPLES / "consistency"
    (judged,) = spanproof.consistency(
        folder / "stale-read.jsonl", mapping=str(folder / "spanproof.toml")
    )
    return judged.svg


def lts() -> str:
    """An exporter that hangs, for the tutorial."""
    from spanproof.cli.lts.common import picture
    from spanproof.topics.processes.loading import load

    return picture(load(f"{EXAMPLES}/processes/export.ccs:Hanging"), "svg")


def metrics() -> str:
    """What two instances of a shop counted over time."""
    from spanproof.topics.metrics.answer import metric_report
    from spanproof.topics.metrics.svg import STEPS_MAX, svg

    shop = EXAMPLES / "metrics/shop.jsonl"
    return svg(metric_report(shop, by=["service.instance.id"], steps_max=STEPS_MAX))


def pram() -> str:
    """A program on a model that forbids what it does, for the page that explains both."""
    from spanproof.machines.pram import Model
    from spanproof.topics.machines.pram.answer import played
    from spanproof.topics.machines.pram.programs import PROGRAMS
    from spanproof.topics.machines.pram.svg import svg

    return svg(played(PROGRAMS["prefix-sum"], [8], model=Model.EREW)[1])


def scaling() -> str:
    """An example of runs on more and more workers, for the page that explains them."""
    from spanproof.topics.speed.scaling.svg import svg

    return svg(spanproof.scaling(EXAMPLES / "parallel/importing.jsonl.gz"))


def space_time() -> str:
    """An example as a space-time diagram, for the pages that explain it."""
    return spanproof.draw(EXAMPLES / "shop/recorded/one-clock.jsonl.gz", width=1000).svg


def _machine(name: str, tape: str = "") -> Any:
    from spanproof.topics.machines.turing.answer import answer, machines

    ((_name, machine, _own),) = machines(str(EXAMPLES / f"machines/{name}.yaml"))
    return answer(f"{name}.yaml", machine, tape=tape)


def turing_tape() -> str:
    """A run of an example, time running down."""
    from spanproof.topics.machines.turing import tape as drawn

    return drawn.svg(_machine("copy", "1" * 9))


def turing_states() -> str:
    from spanproof.topics.machines.turing import diagram as drawn

    return drawn.svg(_machine("palindrome").machine)


def turing_growth() -> str:
    from spanproof.topics.machines.complexity import report as drawn
    from spanproof.topics.machines.complexity.answer import complexity

    return drawn.svg(complexity("copy.yaml", _machine("copy").machine, range(1, 41)))


def figure_8() -> str:
    from spanproof.experiments.svg import svg
    from spanproof.protocols.catalogue import protocol
    from spanproof.simulation.schedule_files import read
    from spanproof.simulation.schedules import Replay

    return svg(Replay(*read(f"{EXAMPLES}/protocols/figure-8.json", protocol("raft"))).world)


def cap() -> str:
    from spanproof.experiments.cap.measures import measured
    from spanproof.experiments.cap.report import Result
    from spanproof.experiments.cap.schedule import Schedule
    from spanproof.experiments.cap.svg import svg

    schedule = Schedule(5, 0, 150, 500_000_000)
    stores = [measured(schedule, schedule.store(x)) for x in ("raft", "quorum", "lww", "crdt")]
    return svg(Result(schedule, stores, None))


def flp() -> str:
    from spanproof.experiments.flp.escapes import escapes
    from spanproof.experiments.flp.proof import proved, setup_for
    from spanproof.experiments.flp.svg import svg
    from spanproof.protocols.catalogue import protocol

    proof = proved(setup_for(protocol("paxos"), 3), 1)
    return svg(proof, list(escapes(proof, range(20), lambda _what: None)))

"""What a protocol lacks, with the run that shows it; and that run as a certificate."""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import Any, Final

from spanproof.errors import UsageError
from spanproof.experiments.flp.adversary import Adversary, Moment, Run
from spanproof.experiments.flp.graph import (
    BOTH,
    ONE,
    ZERO,
    Graph,
    TooLargeError,
    all_inputs,
    graph_of,
)
from spanproof.experiments.flp.processes import Processes
from spanproof.experiments.flp.replayer import SCHEMA
from spanproof.experiments.trials import trial
from spanproof.protocols import Protocol
from spanproof.simulation.host import REQUEST, TIMER
from spanproof.simulation.setup import Setup

CONFIGURATIONS_MAX: Final = 1_000_000
Inputs = tuple[int, ...]


@dataclass(frozen=True, kw_only=True)
class Proof:
    """`chain`: the valences of the inputs 0…00, 10…0, … 1…11 (lemma 2); `critical`: neighbours in
    it that are 0-valent and 1-valent. `bivalent`: inputs that are, and `deciding` a run from them
    to each decision. `endless`: a run in which nobody decides; `wrong`: one that breaks agreement
    or validity."""

    setup: Setup
    window: int
    graph: Graph
    chain: dict[Inputs, int]
    critical: tuple[Inputs, Inputs] | None
    bivalent: Inputs | None
    deciding: tuple[Run, ...]
    endless: Run | None
    wrong: Run | None
    lacks: str | None


def setup_for(protocol: Protocol, n_nodes: int) -> Setup:
    """Raises UsageError for a protocol that does not decide on a bit."""
    if (binary := protocol.binary) is None:
        raise UsageError(
            f"{protocol.name} is not declared as a binary consensus protocol",
            "set `binary=Binary(…)` in its Protocol; see docs/cap-flp.md",
        )
    played = replace(protocol, node=binary.node or protocol.node)
    return trial(played, nodes=n_nodes, faults="disk=0", settings=binary.settings).setup(0)


def proved(
    setup: Setup,
    window: int,
    most: int = CONFIGURATIONS_MAX,
    progress: Callable[[int], None] = lambda _n: None,
) -> Proof:
    """Raises UsageError if the graph has more than `most` configurations."""
    assert setup.protocol.binary is not None
    processes = Processes(setup, setup.protocol.binary, window)
    try:
        graph = graph_of(processes, most, progress)
    except TooLargeError:
        raise UsageError(
            f"{setup.protocol.name} on {setup.n_nodes} nodes has over {most:,} configurations",
            "lower --nodes or --window, or raise --max-configurations",
        ) from None
    valences = {
        each: graph.valence_of(processes.initial(each)) or 0 for each in all_inputs(processes)
    }
    n = len(next(iter(valences)))
    chain = {each: valences[each] for each in ((1,) * k + (0,) * (n - k) for k in range(n + 1))}
    adversary = Adversary(graph)
    undecided = [inputs for inputs, valence in (chain | valences).items() if valence == BOTH]
    endless = next(filter(None, map(adversary.endless, undecided)), None)
    bivalent = endless.inputs if endless else next(iter(undecided), None)
    pairs = (pair for pair in pairwise(chain) if {chain[each] for each in pair} == {ZERO, ONE})
    if (critical := next(pairs, None)) and not endless:
        endless = adversary.blocked(
            critical[0], processes.binary.proposers(setup.ids)[sum(critical[0])]
        )
    endless = endless or adversary.blocked()
    lacks, wrong = "termination" if endless else None, None
    for value in (0, 1):
        if valences[(1 - value,) * n] & (ZERO, ONE)[value]:
            lacks, wrong = (
                "validity",
                adversary.shortest(graph.to_decision[value], (1 - value,) * n),
            )
    if (disagreeing := graph.decided == BOTH).any():
        lacks, wrong = "agreement", adversary.shortest(graph.distances(disagreeing))
    return Proof(
        setup=setup,
        window=window,
        graph=graph,
        chain=chain,
        critical=critical,
        bivalent=bivalent,
        deciding=tuple(adversary.shortest(to, bivalent) for to in graph.to_decision if bivalent),
        endless=endless,
        wrong=wrong,
        lacks=lacks,
    )


def step_of(moment: Moment) -> dict[str, Any]:
    step: dict[str, Any] = {"node": moment.node}
    if moment.event is not None:
        source, what = moment.event
        if source == REQUEST:
            step["input"] = what[1]
        else:
            step |= {"timer": what} if source == TIMER else {"from": source, "message": repr(what)}
    return step | ({"coins": list(moment.coins)} if moment.coins else {})


def certificate(proof: Proof) -> str:
    """JSON, a step a line."""

    def listed(moments: Sequence[Moment]) -> str:
        return "[" + ",".join(f"\n    {json.dumps(step_of(each))}" for each in moments) + "\n  ]"

    assert proof.endless is not None
    run = proof.endless
    head = {"schema": SCHEMA, "protocol": proof.setup.protocol.name, "nodes": proof.setup.n_nodes}
    parts = {
        name: json.dumps(value)
        for name, value in (head | {"inputs": run.inputs, "stopped": run.stopped}).items()
    }
    if run.inputs == proof.bivalent:
        parts |= {f"decides_{v}": listed(each.prefix) for v, each in enumerate(proof.deciding)}
    parts |= {"prefix": listed(run.prefix), "cycle": listed(run.cycle)}
    return "{\n" + ",\n".join(f'  "{name}": {text}' for name, text in parts.items()) + "\n}\n"

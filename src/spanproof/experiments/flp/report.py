"""What is said of a proof, as text and as JSON."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, Final

import numpy as np

from spanproof.experiments.flp.adversary import Moment
from spanproof.experiments.flp.graph import ONE, VALENCES, ZERO
from spanproof.experiments.flp.proof import Inputs, Proof, step_of
from spanproof.experiments.report import table
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.simulation.host import REQUEST, TIMER

SCHEMA: Final = "spanproof.flp/1"
_STEPS_MAX: Final = 30
_ESCAPES: Final = {
    "gst": "timeouts, once delays are bounded",
    "coin": "a fair coin",
    "detector": "a failure detector, with f crashes",
}


def valences(proof: Proof) -> dict[str, int]:
    counts = np.bincount(proof.graph.valence, minlength=len(VALENCES))
    return {name: int(counts[valence]) for valence, name in VALENCES.items()}


def content(proof: Proof, escapes: Sequence[dict[str, Any]], file: str | None) -> dict[str, Any]:
    """The configuration graph, the violation that was found, and the workarounds.

    - `configurations` is the size of the graph, and `valences` counts them by valence.
    - `chain` has the valences of the inputs 0…00, 10…0 and so on, up to 1…11.
    - `initial` has bivalent `inputs` with the runs `decides_0` and `decides_1`, or is null.
    - `certificate` has the `file`, the numbers of steps in its `prefix` and `cycle`, and the node
      that is `stopped`. It is null if every run decides.
    - `lacks` is `termination`, `agreement` or `validity`. For the last two, `counterexample` is a
      run that violates the property.
    - `escapes` lists the workarounds, each with `kind`, `runs`, `decided` and `mean_rounds`. `gst`
      continues the adversary's run on a timely network, `coin` runs Ben-Or with a fair coin, and
      `detector` runs Chandra–Toueg with heartbeats and f crashes.
    """
    endless, wrong = proof.endless, proof.wrong
    chain = [{"inputs": inputs, "valence": VALENCES[each]} for inputs, each in proof.chain.items()]
    deciding = {f"decides_{v}": list(map(step_of, r.prefix)) for v, r in enumerate(proof.deciding)}
    return {
        "schema": SCHEMA,
        "protocol": proof.setup.protocol.name,
        "n": proof.setup.n_nodes,
        "window": proof.window,
        "configurations": len(proof.graph.rows),
        "steps": proof.graph.sources.size,
        "steps_beyond_window": proof.graph.n_cut,
        "valences": valences(proof),
        "chain": chain,
        "initial": proof.bivalent and {"inputs": proof.bivalent, "valence": "bivalent", **deciding},
        "certificate": endless
        and {
            "file": file,
            "prefix": len(endless.prefix),
            "cycle": len(endless.cycle),
            "stopped": endless.stopped,
        },
        "lacks": proof.lacks,
        "counterexample": wrong
        and {"inputs": wrong.inputs, "steps": [*map(step_of, wrong.prefix)]},
        "escapes": escapes,
    }


def spelt(inputs: Inputs) -> str:
    return "".join(map(str, inputs))


def headline(proof: Proof) -> str:
    subject = f"{printable(proof.setup.protocol.name)} on {proof.setup.n_nodes} nodes"
    if proof.lacks is None:
        return f"no violation found in {subject} within a window of {plural(proof.window, 'round')}"
    return f"{subject} lacks {proof.lacks}"


def reason(proof: Proof) -> str:
    if proof.lacks == "agreement":
        return "two nodes decide differently"
    if proof.wrong:
        return f"all inputs are {proof.wrong.inputs[0]}, and a node decides the other value"
    if proof.endless is None:
        return "try a wider --window"
    if proof.endless.stopped is not None:
        return f"if node {proof.endless.stopped} stops, the others wait forever"
    return "no node fails, every message arrives, and no node ever decides"


def label(moment: Moment) -> str:
    if moment.event is None:
        return "waits"
    source, what = moment.event
    if source < 0:
        return {REQUEST: f"input {what[-1]}", TIMER: f"timer {what}"}[source]
    said = str(what)
    if isinstance(what, tuple):
        fields = ("?" if each is None else str(each) for each in what)
        said = f"{type(what).__name__}({', '.join(fields)})"
    return printable(said + "".join(f", coin {coin}" for coin in moment.coins), 60)


def escape_rows(escapes: Sequence[dict[str, Any]]) -> list[tuple[str, str, str, str]]:
    def rounds(escape: dict[str, Any]) -> str:
        if by_nodes := escape.get("mean_rounds_by_nodes"):
            means = ", ".join(f"{mean or 0:.1f}" for mean in by_nodes.values())
            return f"{means} on {', '.join(by_nodes)} nodes"
        if escape["mean_rounds"] is None:
            return ""
        waited = escape.get("max_ms_after_gst")
        return f"{escape['mean_rounds']:.1f}" + (f"; within {waited:.0f} ms" if waited else "")

    return [
        (_ESCAPES[e["kind"]], printable(e["protocol"]), f"{e['decided']} of {e['runs']}", rounds(e))
        for e in escapes
    ]


def text(proof: Proof, escapes: Sequence[dict[str, Any]], replay: str | None) -> str:
    said = "".join(f"{line}\n" for line in _lines(proof))
    said += f"replay: {replay}\n" if replay else ""
    return (
        said
        + "\n"
        + table([("workaround", "protocol", "decided", "mean rounds"), *escape_rows(escapes)])
    )


def _lines(proof: Proof) -> Iterator[str]:
    graph, ids = proof.graph, proof.setup.ids
    yield f"{headline(proof)}: {reason(proof)}"
    yield ""
    counts = ", ".join(f"{n:,} {name}" for name, n in valences(proof).items() if n)
    yield (
        f"{plural(len(graph.rows), 'configuration')}, {plural(graph.sources.size, 'step')}: "
        f"{counts}"
    )
    if graph.n_cut:
        yield (
            f"  round numbers are relative; nodes are at most {plural(proof.window, 'round')} apart"
        )
    proposers = graph.processes.binary.proposers(ids)
    whose = f" of nodes {', '.join(map(str, proposers))}" if proposers != ids else ""
    yield f"inputs{whose}: " + ", ".join(
        f"{spelt(i)} {VALENCES[v]}" for i, v in proof.chain.items()
    )
    if proof.bivalent:
        zero, one = (plural(len(run.prefix), "step") for run in proof.deciding)
        yield (
            f"  from inputs {spelt(proof.bivalent)}, a run of {zero} decides 0 and a run of {one} "
            "decides 1"
        )
    elif pair := proof.critical:
        yield (
            f"  no input is bivalent; {spelt(pair[0])} and {spelt(pair[1])} differ only at node "
            f"{proposers[sum(pair[0])]}, so the others cannot decide without it"
        )
    else:
        yield "  no input is bivalent"
    if proof.wrong:
        yield from ("", f"from inputs {spelt(proof.wrong.inputs)}:", *_steps(proof.wrong.prefix, 1))
    elif run := proof.endless:
        start = f"from inputs {spelt(run.inputs)}, after {plural(len(run.prefix), 'step')}"
        yield from ("", f"{start}, this cycle repeats forever:")
        yield from _steps(run.cycle, len(run.prefix) + 1)


def _steps(moments: Sequence[Moment], first: int) -> Iterator[str]:
    rows = []
    for nth, moment in enumerate(moments[:_STEPS_MAX], first):
        source = moment.event.source if moment.event else -1
        who = f"{source} → {moment.node}" if source >= 0 else f"node {moment.node}"
        avoided = [VALENCES[each] for each in (ZERO, ONE) if each in moment.ways]
        note = "has no effect" if moment.event and not moment.ways else ""
        if first > 1 and avoided:
            note = f"avoids a {' or '.join(avoided)} configuration"
        elif moment.decision is not None:
            note = f"decides {moment.decision}"
        rows.append((f"{nth:>4}", who, label(moment), note))
    yield from table(rows).splitlines()
    if len(moments) > _STEPS_MAX:
        yield f"      … and {len(moments) - _STEPS_MAX:,} more"

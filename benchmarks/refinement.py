"""State spaces of networks and refinement checks, against mCRL2's ltscompare.

    python benchmarks/run.py refinement

ltscompare is timed as a whole process, reading its files. Ours is timed inside a running
interpreter: from columns, and again from the same files, which gives the ratio.
Without ltscompare on the PATH, the baselines are figures that
mCRL2 202607 reached in another run on two cores, and are marked so.
"""

from __future__ import annotations

import resource
import shutil
import subprocess
import tempfile
from dataclasses import replace
from functools import partial
from itertools import product
from pathlib import Path

import lts_workloads as workloads
import numpy as np
from measuring import Ratio, cpu, row

from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.lts.aut import read_aut, write_aut
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.refinement.comparison import compare

PREORDERS = {"weak-trace": "weak-trace-ac", "failures-divergence": "failures-divergence"}
FD, T, TWICE = "failures-divergence", "weak-trace", "≥ 0.5 × mCRL2's antichains"


def nth_last(n: int) -> Lts:
    """Allows all words over a and b, and guesses whether the n-th last letter is a: 2ⁿ subsets."""
    moves = [(i, letter, i + 1 if i else 0) for i in range(n) for letter in "ab"]
    return Lts.listed([*moves, (0, "a", 1), (n, "end", n)])


def cases():
    """Name, implementation, specification, preorder, mCRL2's seconds in another run, goal."""
    buffers, fifo = workloads.explored(workloads.buffers(12)), workloads.fifo(12)
    yield "buffers 12 against FIFO 12, FD", buffers, fifo, FD, 1.86, "≤ 0.45 s"
    yield "FIFO 12 against buffers 12, FD", fifo, buffers, FD, None, ""
    buffers = workloads.explored(workloads.buffers(11))
    yield "buffers 11 against FIFO 9, FD (fails)", buffers, workloads.fifo(9), FD, 0.49, ""
    for name, n, p_tau, seconds in (("random τ", 1000, 0.3, 0.02), ("random", 2000, 0.0, 0.01)):
        spec = workloads.random(3 * n, p_tau, n, n_labels=3)
        yield f"{name}, {n:,} states, against itself, T", spec, spec, T, seconds, TWICE
    for name, n, p_tau in (("random τ", 200, 0.3), ("random", 2000, 0.0)):
        spec = workloads.random(3 * n, p_tau, n, n_labels=3)
        part = spec.where(np.arange(spec.n_transitions) % 20 < 19)
        yield f"{name}, {n:,} states, 95 % of it against it, T", part, spec, T, None, TWICE
    words = Lts.listed((i, a, (2 * i + k) % 199) for i in range(199) for k, a in enumerate("ab"))
    words = words.where(np.arange(words.n_transitions) % 97 < 96)
    yield "199 states against 2¹⁴ subsets, T", words, nth_last(14), T, None, TWICE


def ltscompare(paths: list[str], relation: str, verdict: Verdict) -> float:
    """Its processor seconds. It must agree with us."""
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    command = ["ltscompare", f"--preorder={PREORDERS[relation]}", *paths]
    said = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    assert ("true" in said) == (verdict is Verdict.HOLDS), said
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before


def measure(folder, repeats, name, impl, spec, relation, recorded, goal) -> None:
    def check(*, explain: bool = False):  # `replace` forgets what a system has cached
        return compare(replace(impl), replace(spec), relation, "preorder", explain=explain)

    def from_files():
        return compare(*map(read_aut, paths), relation, "preorder", explain=False)

    paths = [f"{folder}/impl.aut", f"{folder}/spec.aut"]
    for lts, path in zip((impl, spec), paths, strict=True):
        with Path(path).open("wb") as file:
            write_aut(lts, file)
    explained = Ratio(partial(cpu, partial(check, explain=True)), partial(cpu, check), repeats)
    figure, ratio = f"{explained.baseline:.3f} s", ""
    here = shutil.which("ltscompare")
    if here or recorded:
        peer = partial(ltscompare, paths, relation, check().verdict) if here else lambda: recorded
        r = Ratio(partial(cpu, from_files), peer, repeats)
        figure += f"; from files {r.piece:.3f} s; mCRL2 {r.baseline:.3f} s"
        ratio = f"{r.of(lambda a, b: b / a)} × mCRL2" + ("" if here else " (of another run)")
    row(name, figure, ratio, goal)
    times = explained.of(lambda a, b: a / b)
    row(f"{name}, explained", f"{explained.piece:.3f} s", f"{times} × the check's time", "≤ 2 ×")


def list_successors(network, by_first_part, state):
    """The states to which the rules that can fire lead."""
    offers = {}
    for c, own in enumerate(state):
        for label, target in network.components[c].moves(own):
            offers.setdefault((c, label), []).append(target)
    for offer in offers:
        for rule in by_first_part.get(offer, ()):
            for targets in product(*(offers.get(part, ()) for part in rule.parts)):
                after = list(state)
                for (c, _), target in zip(rule.parts, targets, strict=True):
                    after[c] = target
                yield tuple(after)


def plain(network) -> int:
    """The transitions of a network, counted with tuples for states."""
    by_first_part = {}
    for rule in network.all_rules:
        by_first_part.setdefault(rule.parts[0], []).append(rule)
    states, seen, m = [network.initial], {network.initial}, 0
    for state in states:
        for after in list_successors(network, by_first_part, state):
            m += 1
            if after not in seen:
                seen.add(after)
                states.append(after)
    return m


def refinement(_n_spans: int, repeats: int) -> None:
    small, large = workloads.philosophers(7), workloads.philosophers(10)
    m_small, m = plain(small), workloads.explored(large).n_transitions
    packed, tuples = partial(workloads.explored, large), partial(plain, small)
    r = Ratio(partial(cpu, packed), partial(cpu, tuples), repeats)
    row(
        f"state space of philosophers 10, packed, {m:,} transitions",
        f"{m / r.piece / 1e6:.1f} M transitions/s; baseline {m_small / r.baseline / 1e6:.2f} M",
        f"{r.of(lambda a, b: b * m / m_small / a)} × plain Python",
        "≥ 5 M transitions/s",
    )
    with tempfile.TemporaryDirectory() as folder:
        for case in cases():
            measure(folder, repeats, *case)


PARTS = {"refinement": refinement}

"""The reduced searches, the refutations and the monitor agree with trying every linearisation."""

import random

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.oracles.conformance import Language, linearisations
from tests.support.properties import examples

from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.conformance.components import Observation
from spanproof.topics.processes.conformance.judging import Judge
from spanproof.topics.processes.conformance.monitor import Monitor
from spanproof.topics.processes.conformance.posets import Case, poset_of
from spanproof.topics.processes.conformance.product import Product
from spanproof.topics.processes.conformance.refutation import clash, doomed
from spanproof.topics.processes.conformance.specification import Specification
from spanproof.topics.processes.csp.process import CspProcess
from spanproof.topics.processes.cspm.script import Script
from spanproof.topics.processes.loading import load
from spanproof.topics.processes.lts.bounds import DEFAULT
from spanproof.topics.processes.lts.process import explore

pytestmark = pytest.mark.kernels

VERDICT = {True: Verdict.HOLDS, False: Verdict.VIOLATED}
OPERATORS = ("|||", "[| {c} |]", "[| {b, c} |]", "[{a, b, c} || {c, d, e}]", "[{a, d} || {c, d}]")


def some_process(draw):
    lines = ["channel a, b, c, d, e"]
    for name, events in (("P", draw.choice(["ab", "abc"])), ("Q", draw.choice(["de", "cde"]))):
        n = draw.randint(1, 3)
        for k in range(n):
            offers = draw.choices(events, k=draw.randint(1, 3))
            choice = draw.choice([" [] ", " |~| "])
            lines += [
                f"{name}{k} = " + choice.join(f"{a} -> {name}{draw.randrange(n)}" for a in offers)
            ]
    return CspProcess(Script.of("\n".join(lines)).process(f"P0 {draw.choice(OPERATORS)} Q0"), "S")


def some_trace(draw, language):
    """Mostly a walk, damaged here and there, with a random part of its order."""
    word = ()
    for _ in range(draw.randint(1, 6)):
        word += (draw.choice(language.offered(word) or "bcde"),)
    labels = [draw.choice("bcde") if draw.random() < 0.15 else a for a in word]
    if draw.random() < 0.3:
        draw.shuffle(labels)
    edges = [(i, j) for j in range(len(word)) for i in range(j) if draw.random() < 0.15]
    return labels, draw.choices("xyz", k=len(word)), edges


def agree(seed):
    draw = random.Random(seed)
    process, unseen = some_process(draw), draw.choice([(), (), (("a",), ()), ((), ("c",))])
    language = Language(explore(process)[0].transitions(), *unseen)
    spec = Specification(process, Observation(*unseen), on_the_fly=draw.random() < 0.2)
    for _ in range(4):
        labels, chains, edges = some_trace(draw, language)
        words = {run: tuple(labels[e] for e in run) for run in linearisations(chains, edges)}
        lengths, n = list(map(language.allowed, words.values())), len(labels)
        verdicts = VERDICT[max(lengths) == n], VERDICT[min(lengths) == n]
        poset = poset_of(labels, chains, edges)
        found = Judge(spec).outcome(Case(0, poset, range(n), chains))
        assert (found.exists, found.forall, len(found.run)) == (*verdicts, max(lengths))
        assert tuple(found.run) in {run[: max(lengths)] for run in words}
        if max(lengths) < n:
            assert list(found.offered) == language.offered(tuple(labels[e] for e in found.run))
            least = min(map(language.distance, set(words.values())))
            assert (len(found.repair.edits), found.repair.minimal) == (least, True)
        elif min(lengths) < n:
            assert len(found.forbidden) == min(lengths) + 1

        word = np.array(list(map(spec.number, labels)), np.int32)
        product = Product(spec, poset, word, spec.initial, DEFAULT)
        assert n - doomed(product).events.sum() >= max(lengths)
        assert max(lengths) < n or not clash(product, np.arange(n // 2, dtype=np.int32))

        monitor = Monitor(spec, list("xyz"), DEFAULT)
        for e in range(n):
            after = {chains[i]: chains[: i + 1].count(chains[i]) for i, j in edges if j == e}
            monitor.add({"chain": chains[e], "event": labels[e], "after": after})
        assert monitor.judged(0).outcome[:2] == verdicts


@pytest.mark.integration
@examples(120)
@given(st.integers(0, 2**32))
def test_verdicts_and_evidence_are_those_of_all_linearisations(seed):
    agree(seed)


def test_a_search_outgrows_its_first_table():
    spec = Specification(load("a." * 8 + "0", "ccs"), on_the_fly=True)
    found = Judge(spec).outcome(Case(0, poset_of("a" * 9, range(9), []), range(9), range(9)))
    assert (found.exists, len(found.run), found.optimal) == (Verdict.VIOLATED, 8, True)

"""Bisimilarity of random π terms: against the twin, and by the laws of the calculus."""

from __future__ import annotations

import random

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.oracles import pi as twin
from tests.support.properties import examples

from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.lts.sources import Source
from spanproof.topics.processes.pi.canonical import Canon
from spanproof.topics.processes.pi.comparison import RELATIONS, compare, run
from spanproof.topics.processes.pi.process import load

pytestmark = pytest.mark.integration

NAMES = "abx"
FORMS = ("tau", "tau", "in", "in", "out", "out", "=", "#", "new", "+", "+", "|")
NIL = ("0",)
dice = st.integers(0, 2**32).map(random.Random)


def term(die, size, forms=FORMS):
    if size <= 0:
        return NIL
    form, arity = die.choice(forms), die.choice([0, 1, 1, 1, 1, 2])
    if form in "+|":
        part = die.randint(1, max(size - 1, 1))
        return form, term(die, part, forms), term(die, size - part, forms)
    x, y = die.sample(NAMES, 2)
    fields = {
        "tau": (),
        "in": (x, tuple(die.sample(NAMES, arity))),
        "out": (x, tuple(die.choices(NAMES, k=arity))),
        "new": (x,),
    }.get(form, (x, y))
    return form, *fields, term(die, size - (form in ("tau", "in", "out")), forms)


def near(die, p):
    """A term that differs in one place, often by something that some relations ignore."""
    if p != NIL and die.random() < 0.6:
        changed = (*p[:-1], near(die, p[-1]))
        return die.choice([changed, ("+", p, changed)])
    x, y = die.sample(NAMES, 2)
    cases = ("+", ("=", x, y, p), ("#", x, y, p))
    return die.choice([("tau", p), cases, ("+", p, ("=", x, y, term(die, 1))), ("new", x, p), NIL])


def pair(die):
    if die.random() < 0.6:
        p = term(die, die.randint(1, 4))
        return p, near(die, p)
    prefix, one, other = term(die, 1, ["tau", "in", "in"])[:-1], term(die, 1), term(die, 1)
    x, y = die.sample(NAMES, 2)
    p = ("+", (*prefix, one), (*prefix, other))
    return p, ("+", p, (*prefix, ("+", ("=", x, y, one), ("#", x, y, other))))


def holds(left, right, relation, source=None):
    sides = {"left": load(source, left), "right": load(source, right)}
    answer = compare(*sides.values(), relation)
    if answer.verdict is Verdict.HOLDS:
        assert list(answer.related.rows())
        return True
    labels = [step.label for step in run(sides[answer.side], answer.trace)]
    assert [a for a in labels if a != "tau"] == [a for a in answer.trace if a != "tau"]
    return False


@examples(90)
@given(dice)
def test_every_relation_agrees_with_the_twin(die):
    p, q = pair(die)
    for relation in RELATIONS:
        texts = twin.text(p), twin.text(q)
        assert holds(*texts, relation) == twin.bisimilar(p, q, relation), (*texts, relation)


@examples(60)
@given(dice)
def test_open_implies_late_implies_early_and_strong_implies_weak(die):
    """With recursion, where the twin cannot follow."""
    p = term(die, 4, FORMS[:-1])
    left, right = (
        twin.text(t).replace("0", f"a<>.{name}(b,x,a)")
        for t, name in ((p, "L"), (near(die, p), "R"))
    )
    source = Source("m.pi", f"L(a,b,x) = {left}\nR(a,b,x) = {right.replace('|', '+')}")
    found = {relation: holds("L", "R", relation, source) for relation in RELATIONS}
    assert found["open"] <= found["late"] <= found["early"]
    assert found["weak-late"] <= found["weak-early"]
    assert found["weak-open"] <= found["weak-late"] or "#" in source.text
    assert all(found[strong] <= found[f"weak-{strong}"] for strong in RELATIONS[:3])


def canonical(canon, text):
    program = load(None, text).program
    return canon.term(program.term.renamed([ord(x) for x in program.constants]))


@examples(45)
@given(dice)
def test_structurally_congruent_terms_are_one(die):
    p, q, r = (twin.text(term(die, 3)) for _ in range(3))
    private, canon = q.replace("x", "z"), Canon()
    for left, right in [
        (f"{p} | ({q} | {r})", f"({r} | 0 | {p}) | {q}"),
        (f"{p} + ({q} + {r})", f"({r} + 0 + {p}) + {q}"),
        (f"new z.({p} | {private})", f"{p} | new z.{private}"),
        (f"new x.{q}", f"new z.{private}"),
        (f"a(x).{q}", f"a(z).{private}"),
        (f"new z.[a=a]{p}", p),
        (f"!tau.{p}", f"tau.{p} | !tau.{p}"),
    ]:
        assert canonical(canon, left) == canonical(canon, right), (left, right)
    assert holds(f"new a.new b.{p}", f"new b.new a.{p}", "open")


@examples(45)
@given(dice)
def test_expansion(die):
    p, q = twin.text(term(die, 2)), twin.put(term(die, 2), ["x"], ["z"])
    sender, receiver = f"a<x>.{p}", f"b(z).{twin.text(q)}"
    interleaved = f"a<x>.({p} | {receiver}) + b(z).({sender} | {twin.text(q)})"
    meeting = f"[a=b]tau.({p} | {twin.text(twin.put(q, ['z'], ['x']))})"
    assert holds(f"{sender} | {receiver}", interleaved, "late")
    assert not holds(f"{sender} | {receiver}", interleaved, "open")
    assert holds(f"{sender} | {receiver}", f"{interleaved} + {meeting}", "open")


@examples(45)
@given(dice)
def test_a_state_is_shown_as_a_term_with_the_twins_reductions(die):
    p = ("|", term(die, 3), term(die, 3))
    process = load(None, twin.text(p), semantics="reduction")
    assert holds(process.show(process.initial), twin.text(p), "open")
    ours = [process.show(target) for _, target in process.moves(process.initial)]
    theirs = [twin.text(move[-1]) for move in twin.moves(p) if move[0] == "tau"]
    choices = [" + ".join(["0", *(f"tau.({q})" for q in side)]) for side in (ours, theirs)]
    assert holds(*choices, "early")

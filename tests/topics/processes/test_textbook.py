"""Textbook notation means what its ASCII twin means, or is refused; it is never another name."""

import json
import unicodedata

import pytest

from spanproof.cli import main
from spanproof.errors import TraceError
from spanproof.findings import Verdict
from spanproof.processes import equivalent, load, satisfies
from spanproof.topics.processes.csp.checking import Checker
from spanproof.topics.processes.csp.process import CspProcess
from spanproof.topics.processes.cspm.script import Script
from spanproof.topics.processes.lts.sources import ModelError

HOLDS, VIOLATED, _ = Verdict


def rows(text):
    return [tuple(map(str.strip, line.split(" ⇒ "))) for line in text.strip().splitlines()]


def spellings(text):
    """Precomposed, with combining macrons, and with overlines."""
    apart = unicodedata.normalize("NFD", text).replace("=\u0338", "≠")
    return {unicodedata.normalize("NFC", text), apart, apart.replace("\u0304", "\u0305")}


CCS = r"""
(a.0 | ā.0) \ {a} ⇒ tau.0
s̄ēn̄d̄.s̄end.send̄.ōut1.a¯.0 ⇒ 'send.'send.'send.'out1.'a.0
ā₁.a₁′.𝑏.’c.𝟎 ⇒ 'a1.a1'.b.'c.0
(ᾱ.0 ∣ α·τ.0) ∖ {α} ⇒ tau.tau.0
(νa)(a.b.0 | ā.0) | a.0 ⇒ tau.b.0 | a.0
(ν a b)(a.0 + b.0 + c.0) + νd.d.0 + (νe.e.0) ⇒ c.0
μX.(a.X + μ.0) ⇒ rec Y.(a.Y + μ.0)
(a.0)[τ/a] ⇒ tau.0
"""
PI = """
(νx)(x̄⟨y⟩.0 | x(z).z̄⟨w⟩.0) ⇒ tau.y<w>.0
ā⟨b, c⟩.ō<b>.ōūt̄⟨b⟩.ōut⟨b⟩.x̄₁⟨y′⟩ ⇒ a<b,c>.o<b>.out<b>.out<b>.x1<y'>
x̄y.x̄ y.x̄₁y₂.ōūt̄y.𝟎 ⇒ x<y>.x<y>.x1<y2>.out<y>
x̄.0 | x.0 ⇒ x<> | x()
(νx, y)ā⟨x, y⟩ + (ν x y)b̄⟨x, y⟩ ⇒ new x,y.a<x,y> + new x,y.b<x,y>
νx.ā⟨x⟩ | (new y)b̄⟨y⟩ | (νz c̄⟨z⟩) ⇒ new x.a<x> | new y.b<y> | new z.c<z>
(νx)x̄⟨a⟩ | x(y) ⇒ x(y)
a(x).[x≠b]τ ⇒ a(x).[x#b]tau
größe⟨α⟩ ⇒ größe<α>
"""


@pytest.mark.integration
@pytest.mark.parametrize(
    ("language", "relation", "typeset", "plain"),
    [("ccs", "strong", *row) for row in rows(CCS)] + [("pi", "early", *row) for row in rows(PI)],
)
def test_a_typeset_term_is_its_twin(language, relation, typeset, plain):
    for text in spellings(typeset):
        assert equivalent(load(text, language), load(plain, language), relation).verdict is HOLDS


@pytest.mark.integration
@pytest.mark.parametrize(
    ("language", "term", "words"),
    rows(r"""
ccs ⇒ a.0 | а.0 ⇒ Cyrillic Small Letter A
ccs ⇒ a.0 | ã.0 ⇒ ã and a differ only by an accent
ccs ⇒ 'ā.0 ⇒ leave out the bar
ccs ⇒ a.0 \ {ā} ⇒ leave out the bar
ccs ⇒ τ̄.0 ⇒ tau has no co-action
ccs ⇒ a².0 ⇒ Superscript Two
ccs ⇒ τa.0 ⇒ Greek Small Letter Tau
ccs ⇒ a.Ā ⇒ expected a process, found `Ā`
pi ⇒ x̄(y).0 ⇒ textbooks use it in two ways
pi ⇒ x(ȳ).0 ⇒ only the channel of an output
pi ⇒ s̄end.0 ⇒ the channel name is unclear
pi ⇒ (νxy)x̄⟨y⟩ ⇒ (νx, y)
pi ⇒ (νxνy)x̄⟨y⟩ ⇒ Greek Small Letter Nu
pi ⇒ x⃗⟨y⟩ ⇒ the only accent allowed is a bar
pi ⇒ (vx)x<y> ⇒ write a restriction
cspm ⇒ a → STOP ‖ a → STOP ⇒ to synchronise, or P ||| Q
cspm ⇒ ā → STOP ⇒ CSP has no co-actions
cspm ⇒ a → STOP | b → STOP ⇒ write a choice
"""),
)
def test_what_could_be_misread_is_refused(language, term, words):
    with pytest.raises(ModelError) as caught:
        load(term, language)
    assert words in str(caught.value)


def test_formulas_are_read_as_they_are_printed_in_books():
    process = load("tau.'a.b.0", "ccs")
    for formula in ("⟨τ⟩⟨ā⟩⊤ ∧ ¬⟨ā⟩T", "⟪ā⟫[−]F ∨ ⟨⟨ā⟩⟩⟨b⟩tt", "⟪ε⟫<'a>tt"):
        assert all(satisfies(process, text).verdict is HOLDS for text in spellings(formula))
    assert satisfies(process, "⟦ā⟧⊥").verdict is VIOLATED
    assert satisfies(process, "T min= <tau>T").verdict is VIOLATED


def test_a_formula_that_passes_names_an_action_that_nothing_does():
    process = load("a.error.0", "ccs")
    assert "can perform eror" in satisfies(process, "[a][eror]ff").reason
    assert satisfies(process, "[error]ff").reason == ""


def test_tau_in_an_aut_file_is_internal(tmp_path):
    (tmp_path / "x.aut").write_text('des (0,1,2)\n(0,"τ",1)\n', encoding="utf-8")
    assert equivalent(load(str(tmp_path / "x.aut")), load("0", "ccs"), "weak").verdict is HOLDS


SCRIPT = Script.of("""
channel a, b
channel c : {0..1}
A = {a}
P₁ ≙ a → c!0 → SKIP
Q = a → b → STOP □ c?x → STOP
""")


@pytest.mark.integration
@pytest.mark.parametrize(
    ("typeset", "plain"),
    rows(r"""
P₁ □ Q ⊓ STOP ⇒ P1 [] Q |~| STOP
P₁ |[A]| Q ⫴ Q ⇒ P1 [|A|] Q ||| Q
P₁|[{a, c}]|Q ⇒ P1 [|{|a, c|}|] Q
P₁ |[a, c]| Q |[]| Q ⇒ P1 [|{|a, c|}|] Q [|{}|] Q
P₁ |[{a, c} | {a, b}]| Q ⇒ P1 [{|a, c|} || {a, b}] Q
P₁ [A ‖ ⦃a, b⦄] Q ⇒ P1 [A || {a, b}] Q
P₁ ‖_A (Q ∥_{c} P₁) ⇒ P1 [|A|] (Q [|{|c|}|] P1)
(P₁ △ Q ▷ P₁⟦a ← b⟧) ∖ A ∖ ∅ ⇒ (P1 /\ Q [> P1[[a <- b]]) \ A
□ x ∈ {0, 1} • (x ≠ 0 ∧ ¬(⟨x⟩ ⌢ ⟨⟩ ≤ ⟨⟩)) & c.x → STOP ⇒ c.1 -> STOP
|[A]| x : {0, 1} • a → c.x → STOP ⇒ [|A|] x : {0, 1} @ a -> c.x -> STOP
μ X • a → μ Y . (b → Y □ a → X) ⇒ let X = a -> Y  Y = b -> Y [] a -> X within X
"""),
)
def test_typeset_csp_is_its_twin(typeset, plain):
    left, right = (CspProcess(SCRIPT.process(text), text) for text in (typeset, plain))
    assert equivalent(left, right, "strong").verdict is HOLDS


@pytest.mark.parametrize(
    ("signs", "model"), [("⊑T ⊑_T ⊑ₜ ⊑[T]", "T"), ("⊑F ⊑_{F}", "F"), ("⊑ ⊑FD ⊑_FD", "FD")]
)
def test_refinement_has_its_model_and_its_direction(signs, model):
    for sign in [*signs.split(), f"⊑ {model}"]:
        assertion = SCRIPT.assertion(f"Q ⊓ P₁ {sign} Q")
        assert assertion.model == model
        assert " ⊑ Q" not in assertion.text  # the model is shown
        assert Checker().check(assertion).verdict is HOLDS
        assert Checker().check(SCRIPT.assertion(f"Q {sign} Q ⊓ P₁")).verdict is VIOLATED


PROJECT = {
    "id": None,
    "title": "door",
    "ccs": "* a door\r\nDoor = open.'shut.Door;\r\nSpec = open.Spec;",
    "properties": [
        {
            "className": "TraceInclusion",
            "status": 0,
            "options": {"type": "weak", "firstProcess": "Door", "secondProcess": "Spec"},
        },
        {"className": "HML", "options": {"process": "Door", "topFormula": "<open>T;"}},
    ],
    "inputMode": "CCS",
}


def test_a_project_of_caal_opens_and_says_what_was_not_used(tmp_path, capsys):
    (path := tmp_path / "door.caal").write_text(json.dumps(PROJECT))
    assert main(["lts", "compare", f"{path}:Door", f"{path}:Spec"]) == 1
    [note] = capsys.readouterr().err.splitlines()
    assert "did not check the project's 2 properties" in note
    assert note.endswith("weak trace inclusion of Door and Spec; Door satisfies <open>T")


@pytest.mark.parametrize(
    ("text", "words"),
    [
        (json.dumps(PROJECT | {"inputMode": "TCCS"}), "timed CCS"),
        (json.dumps(PROJECT | {"ccs": "\nDoor = ;"}), "door.caal:2:8"),
        (json.dumps(PROJECT)[:-9], "broken JSON"),
        ("{}", "no program"),
    ],
)
def test_a_project_that_cannot_be_used_is_refused(tmp_path, text, words):
    (path := tmp_path / "door.caal").write_text(text)
    with pytest.raises(TraceError, match=words):
        load(f"{path}:Door")

"""Transition systems as columns and as files, and formulas on them, against plain Python."""

import gzip
import io

import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.oracles import logic
from tests.support.properties import examples

from spanproof.errors import SpanproofError
from spanproof.findings.verdicts import Verdict
from spanproof.processes import load, satisfies
from spanproof.topics.processes.logic import formulas
from spanproof.topics.processes.logic.parser import parse
from spanproof.topics.processes.lts.aut import write_aut
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.parquet import write_parquet
from spanproof.topics.processes.lts.process import Process, Stored
from spanproof.topics.processes.lts.sources import Source

pytestmark = pytest.mark.kernels

STATES = set(range(5))
STATE, LABELS = st.integers(0, 4), ("tau", "a", "b")
TRANSITIONS = st.lists(st.tuples(STATE, st.sampled_from(LABELS), STATE), max_size=14)


class Listed(Process):
    name, initial = "listed", 0

    def __init__(self, transitions):
        self.transitions = sorted(set(transitions))

    def moves(self, state):
        return [(a, t) for s, a, t in self.transitions if s == state]


def formula(rng, depth, names):
    def part():
        return formula(rng, depth - 1, names)

    if depth == 0 or rng.random() < 0.1:
        return rng.choice(["tt", "ff", *names * 2])
    action, brackets = rng.choice([*LABELS, "-"]), ["< >", "[ ]", "<< >>", "[[ ]]", "<< >", "[[ ]"]
    match rng.choice(["and", "or"] * 3 + ["not", "diverges", "until", *brackets]):
        case "and" | "or" as word:
            return word, part(), part()
        case "not":
            return "not", (rng.choice(brackets), action, ("not", part()))
        case "diverges":
            return "diverges", part()
        case "until":
            return "until", part(), action, part()
        case modality:
            return modality, action, part()


@examples(60)
@given(TRANSITIONS)
def test_columns_agree_with_lists(transitions):
    lts = Lts.listed(transitions * 3, 5)
    assert lts.transitions() == sorted(transitions * 3, key=lambda row: row[0])
    assert lts.tidy().transitions() == sorted(
        {*transitions}, key=lambda r: (r[0], lts.ids[r[1]], r[2])
    )
    assert lts.deterministic == (len({row[:2] for row in transitions}) == len({*transitions}))
    assert {*lts.divergent.nonzero()[0]} == logic.meaning(
        ("diverges", "tt"), STATES, transitions, {}
    )
    reached = logic.fixed(lambda x: x | {t for s, _, t in transitions if s in x}, {0})
    assert lts.reachable().n_states == len(reached)


@pytest.mark.integration
@examples(240)
@given(TRANSITIONS, st.randoms(use_true_random=True))
def test_games_agree_with_nested_fixed_points_and_a_witness_alone_gives_the_verdict(
    transitions, rng
):
    equations = [(name, rng.choice(["min", "max"]), formula(rng, 3, "XYZ")) for name in "XYZ"]
    asked = rng.choice([*"XYZ", ("not", "X"), ("not", "Z")])
    text = "".join(f"{x} {kind}= {logic.text(f)}; " for x, kind, f in equations) + logic.text(asked)
    values = logic.solution(equations, STATES, transitions, {})
    holds = 0 in logic.meaning(asked, STATES, transitions, values)
    for process in (Listed(transitions), Stored(Lts.listed(transitions))):
        verdict, witness, _ = satisfies(process, text)
        assert verdict is (Verdict.HOLDS if holds else Verdict.VIOLATED)
    assert satisfies(Stored(witness.part), text).verdict is verdict


@examples(60)
@given(st.randoms(use_true_random=True))
def test_a_printed_formula_reads_back(rng):
    inner = parse(Source("", logic.text(formula(rng, 4, "")))).formula
    made = formulas.may(('say("hi", 1)', "-", "'a", "tt"), inner)
    assert parse(Source("", formulas.text(made))).formula is made


@pytest.mark.integration
def test_a_deep_formula_with_shared_parts_is_printed_in_linear_size():
    made = formulas.must("a", formulas.FALSE)
    for _ in range(400):
        made = formulas.all_of([formulas.may("a", made), formulas.must("a", made)])
    text = formulas.text(made)
    assert len(text) < 400 * 40
    chains = [Stored(Lts.listed((i, "a", i + 1) for i in range(n))) for n in (400, 401)]
    assert [satisfies(chain, text).verdict.value for chain in chains] == ["holds", "violated"]


AUT = 'des (1,3,3)\n(0,"tau",1)\n(1,"a",0)\n(1,"f(é, 2)",2)\n'


@pytest.mark.parametrize(
    "data",
    [
        *(AUT.encode(encoding) for encoding in ("utf-8", "utf-8-sig", "utf-16")),
        *(AUT.replace("\n", end).encode() for end in ("\r\n", "\r", " \n\n")),
        gzip.compress(AUT.encode(), mtime=0),
        'des(1, 4, 3)\n( 1 , "f(é, 2)" , 2 )\n(1,a,0)\n(1,\ta,0)\n(0, i, 1)'.encode(),
    ],
    ids=range(8),
)
def test_every_spelling_is_written_back_canonically_also_through_parquet(data, tmp_path):
    (tmp_path / "x.aut").write_bytes(data)
    with (tmp_path / "x.parquet").open("wb") as file:
        write_parquet(load(f"{tmp_path}/x.aut").lts(), file)
    write_aut(load(f"{tmp_path}/x.parquet").lts(), written := io.BytesIO())
    assert written.getvalue().decode() == AUT


def test_many_labels(tmp_path):
    rows = [(0, f"a{i}", 0) for i in range(1100)]
    with (tmp_path / "x.aut").open("wb") as file:
        write_aut(Lts.listed(rows), file)
    assert load(f"{tmp_path}/x.aut").lts().transitions() == sorted(rows)


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("", "aut:1: expected the header"),
        ("des (0,2,2)\n(0,a,1)", "declares 2 transitions, but the file has 1"),
        ("des (0,0,2)\n(0,a,1)", "declares 0 transitions, but the file has 1"),
        ("des (0,999999999999,2)", "the file has 0"),
        ("des (0,0,999999999999)", "--max-states"),
        ("des (2,0,2)", "aut:1: expected an initial state below 2"),
        ("des (0,1,2)\n\n(0,a,4294967296)", "aut:3: expected state numbers below 2"),
        *(
            (f"des (0,1,2)\n{line}", "aut:2: expected a transition")
            for line in ("(0,a,1", '(0,"a,1)', '(0,",1)', "(-1,a,1)", "(0,,1)", "(0,1)", ",,")
        ),
    ],
)
def test_a_broken_file_is_refused_with_its_line(text, said, tmp_path):
    (tmp_path / "x.aut").write_text(text)
    with pytest.raises(SpanproofError, match=said):
        load(f"{tmp_path}/x.aut")


def test_parquet_of_other_tools(tmp_path):
    path = f"{tmp_path}/x.parquet"
    pq.write_table(pa.table({"target": [1, 0], "label": ["a", "tau"], "source": [0, 1]}), path, 1)
    assert load(path).lts().transitions() == [(0, "a", 1), (1, "tau", 0)]
    for columns, said in (
        ({}, "columns"),
        ({"source": [-1]}, "exist"),
        ({"source": [None]}, "null"),
    ):
        pq.write_table(pa.table({"target": [1], "label": ["a"]} | columns), path)
        with pytest.raises(SpanproofError, match=said):
            load(path)

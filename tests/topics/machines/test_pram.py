"""PRAM: steps, programs and their bounds, and conflicts as the definition has them."""

from __future__ import annotations

import xml.etree.ElementTree as ET
from itertools import accumulate
from math import ceil, log2
from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.oracles import pram as oracle
from tests.support.properties import examples

import spanproof
from spanproof import LimitError, UsageError
from spanproof.formats.otlp.protobuf_writer import encode
from spanproof.machines.pram import Model, run
from spanproof.order import build
from spanproof.recording import Recording
from spanproof.recording.conversion import write_traces
from spanproof.table import Table
from spanproof.table.building import attributes
from spanproof.table.values import python_value
from spanproof.topics.machines.pram.answer import played
from spanproof.topics.machines.pram.judge import judge
from spanproof.topics.machines.pram.program import play
from spanproof.topics.machines.pram.programs import PROGRAMS
from spanproof.topics.machines.pram.spans import trace_of
from spanproof.topics.machines.pram.svg import svg
from spanproof.vocabulary import pram as names

SVG = "{http://www.w3.org/2000/svg}"
SIZES = [1, 2, 3, 5, 8, 13, 16]


def product(given, n):
    a, b = given[: n * n], given[n * n :]
    return [sum(a[i * n + k] * b[k * n + j] for k in range(n)) for i in range(n) for j in range(n)]


def ranks(given, _n):
    def rank(i):
        return 0 if given[i] == -1 else 1 + rank(given[i])

    return [rank(i) for i in range(len(given))]


ANSWERS = {  # what the answer is, said in the plainest way
    "prefix-sum": lambda given, _n: list(accumulate(given)),
    "prefix-sum-tree": lambda given, _n: list(accumulate(given)),
    "list-ranking": ranks,
    "matrix-product": product,
    "odd-even-merge-sort": lambda given, _n: sorted(given),
    "or": lambda given, _n: [int(any(given))],
    "maximum": lambda given, _n: [max(given)],
    "first": lambda given, n: [given.index(1) if any(given) else n],
}
STEPS = {  # T(n) from 2 on, as the literature has it
    "prefix-sum": lambda n: ceil(log2(n)),
    "prefix-sum-tree": lambda n: 2 * ceil(log2(n)),
    "list-ranking": lambda n: 1 + ceil(log2(n)),
    "matrix-product": lambda n: 1 + ceil(log2(n)),
    "odd-even-merge-sort": lambda n: ceil(log2(n)) * (ceil(log2(n)) + 1) // 2,
    "or": lambda _n: 1,
    "maximum": lambda _n: 2,
    "first": lambda _n: 1,
}


def taken(program, given, n, model, *, alone=False, seed=0):
    """(steps, answer)."""
    steps, memory = play(program, given, n, model, sequential=alone, seed=seed)
    return list(steps), program.answer(memory, n)


@pytest.mark.integration
@pytest.mark.parametrize("name", PROGRAMS)
def test_a_program_is_right_in_as_many_steps_as_it_claims(name):
    program = PROGRAMS[name]
    for n in SIZES:
        given = program.example(Random(n), n)
        steps, answer = taken(program, given, n, program.needs)
        alone, same = taken(program, given, n, program.needs, alone=True)
        assert answer == same == ANSWERS[name](given, n)
        assert {len(step) for step in alone} <= {1}
        if n > 1:
            assert len(steps) == STEPS[name](n), n
            # Whoever needs more steps alone than all others together is a poor opponent.
            assert len(alone) <= sum(map(len, steps))


@pytest.mark.integration
@pytest.mark.parametrize("name", PROGRAMS)
def test_a_program_is_legal_where_it_claims_and_reported_on_every_weaker_model(name):
    program = PROGRAMS[name]
    for model in Model:
        [told] = played(program, [4], model=model)[1]
        weaker = list(Model).index(model) < list(Model).index(program.needs)
        by_luck = (name, model) == ("first", Model.ARBITRARY)  # legal, and the answer is anybody's
        assert (told.n_conflicts > 0) == (weaker and not by_luck), model
        assert (told.model, told.size) == (model.value, 4)


# -- any processors, on any model


def following(script):
    """A processor that reads and writes what stands there, whatever the others do."""
    for cells, writes in script:
        yield tuple(cells)
        yield writes


N_CELLS = 3
CELLS = st.integers(0, N_CELLS - 1)
SCRIPTS = st.lists(
    st.lists(
        st.tuples(
            st.lists(CELLS, max_size=2, unique=True), st.dictionaries(CELLS, st.integers(0, 1))
        ),
        max_size=4,
    ),
    min_size=2,
    max_size=4,
)


def told(model):
    return {names.MODEL: model.value, names.PROGRAM: "any", names.SEQUENTIAL: False}


def judged(steps, model):
    return judge(Recording(build(trace_of(steps, told(model)))))


@pytest.mark.integration
@given(SCRIPTS, st.integers(0, 3))
@examples(40)
def test_conflicts_are_what_the_definition_says(scripts, seed):
    for model in Model:
        steps = list(run(list(map(following, scripts)), [0] * N_CELLS, model, seed=seed))
        answer = judged(steps, model)
        found = {(f.evidence["step"], f.evidence["cell"]) for f in answer.findings}
        assert found == oracle.conflicts(steps, model.value)
        assert {f.code for f in answer.findings} <= {"pram.conflict"}  # no value from nowhere
        assert sum(answer.counts.values()) == len(found)
        assert answer.lacking == ""


@pytest.mark.integration
@given(SCRIPTS)
@examples(30)
def test_what_a_model_allows_every_stronger_one_does(scripts):
    steps = list(run(list(map(following, scripts)), [0] * N_CELLS, Model.PRIORITY))
    models = (Model.EREW, Model.CREW, Model.COMMON, Model.PRIORITY)
    found = [sum(judged(steps, model).counts.values()) for model in models]
    assert found == sorted(found, reverse=True)


def test_all_read_before_anybody_writes():
    def swap(i):
        (other,) = yield (1 - i,)
        yield {i: other}

    memory = [7, 8]
    assert len(list(run([swap(0), swap(1)], memory, Model.CREW))) == 1
    assert memory == [8, 7]


def test_who_wins_a_cell():
    def write(i):
        yield {0: i}

    def left(model, seed=0):
        memory = [-1]
        list(run([write(i) for i in range(9)], memory, model, seed=seed))
        return memory[0]

    assert left(Model.PRIORITY) == 0
    winners = [left(Model.ARBITRARY, seed) for seed in range(30)]
    assert winners == [left(Model.ARBITRARY, seed) for seed in range(30)]
    assert len(set(winners)) > 4


def test_what_no_step_has_room_for():
    def asking(what):
        yield what

    for what, said in (
        ((9,), "processor 1 accesses cell 9 of 3"),
        ((-1,), "cell -1 of 3"),
        ({3: 0}, "cell 3 of 3"),
        ((0, 1, 2, 0, 1), "5 cells in one step"),
    ):
        with pytest.raises(UsageError, match=said):
            list(run([asking({}), asking(what)], [0] * 3, Model.EREW))
    with pytest.raises(LimitError, match="more than 10 processor steps"):
        list(run([following([([0], {})] * 11)], [0], Model.EREW, work_max=10))


# -- traces


@pytest.mark.integration
@pytest.mark.parametrize("name", PROGRAMS)
def test_a_legal_run_passes_every_check(name, tmp_path):
    write_traces(played(PROGRAMS[name], [1, 3])[0], str(tmp_path / "run.json"))
    report = spanproof.check(tmp_path / "run.json")
    assert (report.verdict, report.counts) == (spanproof.Verdict.HOLDS, {})
    assert "pram" in [result.check for result in report.checks]


def test_the_same_run_has_the_same_bytes():
    one, two, other = (played(PROGRAMS["or"], [4], seed=seed)[0] for seed in (1, 1, 2))
    one.validate()
    assert encode(one) == encode(two) != encode(other)


def changed(table: Table, row: int, **values) -> Table:
    """The same trace, a span's attributes replaced."""
    told = [{} for _ in range(len(table))]
    for key in names.MEANINGS:
        for own, value in zip(told, table.attribute("spans", key), strict=True):
            if value is not None:
                own[key] = tuple(python_value(value)) if isinstance(value, bytes) else value
    told[row] |= {getattr(names, key): value for key, value in values.items()}
    return table.replacing(span_attributes=attributes("span_attributes", told))


def test_a_value_from_nowhere_is_found():
    steps = run([following([([0], {0: 5}), ([0], {})])], [3], Model.EREW)
    table = trace_of(steps, told(Model.EREW))
    assert judge(Recording(build(changed(table, 2)))).counts == {}
    [finding] = judge(Recording(build(changed(table, 2, VALUES_READ=(3,))))).findings
    assert finding.code == "pram.value"
    assert finding.message == (
        "any on erew, step 2, cell 0: processor 0 reads 3, and the cell holds 5"
    )
    assert finding.rows == (2, 1)


@pytest.mark.parametrize(
    ("values", "lacking"),
    [
        ({"CELLS_READ": (0, 1)}, "steps are missing or unreadable in 1 run"),
        ({"VALUES_READ": b"\xff"}, "steps are missing or unreadable in 1 run"),
        ({"VALUES_READ": "3"}, "steps are missing or unreadable in 1 run"),
        ({"STEP": "two"}, "steps are missing or unreadable in 1 run"),
    ],
)
def test_what_cannot_be_read_is_no_pass(values, lacking):
    steps = run([following([([0], {0: 5}), ([0], {})])], [3], Model.EREW)
    assert (
        judge(Recording(build(changed(trace_of(steps, told(Model.EREW)), 2, **values)))).lacking
        == lacking
    )


def test_a_run_without_all_its_spans_or_with_no_known_model_is_unknown():
    steps = list(run([following([([0], {0: 5}), ([0], {})])], [3], Model.EREW))
    table = trace_of(steps, told(Model.EREW))
    assert judge(Recording(build(changed(table, 0, WORK=3)))).lacking
    assert (
        judge(Recording(build(changed(table, 0, MODEL="qrqw")))).lacking
        == "there is no model 'qrqw'"
    )


# -- processors that are none


def letting_pass():
    while True:
        yield {}


def asking_for(what):
    yield what


@pytest.mark.parametrize(
    ("processor", "said"),
    [
        (None, "processor 0 is None"),
        (asking_for([0]), r"processor 0 yields \[0\]"),
        (asking_for(0), "processor 0 yields 0"),
        (asking_for(None), "processor 0 yields None"),
        (asking_for(("0",)), "accesses cell '0' of 1"),
        (asking_for({0: 0.5}), "no cell can hold 0.5"),
        (asking_for({0: 2**63}), f"no cell can hold {2**63}"),
    ],
)
def test_what_is_no_processor_is_told(processor, said):
    with pytest.raises(UsageError, match=said):
        list(run([processor], [3], Model.EREW))


def test_truth_values_are_numbers_in_a_cell():
    memory = [3]
    [[step]] = run([asking_for({0: True})], memory, Model.EREW)
    assert [type(value) for value in (*memory, *step.writes.values())] == [int, int]


def test_who_lets_every_step_pass_is_stopped():
    with pytest.raises(LimitError):
        for _step in run([letting_pass()], [], Model.EREW, work_max=10):
            pass


# -- pictures


def squares(picture):
    """(what the tooltip says, its colour) of each cell that is drawn."""
    groups = [
        g for g in ET.fromstring(picture).iter(f"{SVG}g") if g.find(f"{SVG}title") is not None
    ]
    return [(g.findtext(f"{SVG}title"), g.find(f"{SVG}rect").attrib["class"]) for g in groups]


def test_a_picture_has_every_cell_that_was_touched_and_what_was_forbidden_in_red():
    runs = played(PROGRAMS["or"], [4], model=Model.CREW)[1]
    read = [(f"step 1, cell {i}: read by 1", "r") for i in range(4)]
    assert squares(svg(runs)) == [*read, ("step 1, cell 4: written by 2", "x")]


@pytest.mark.extended
def test_pictures_end_somewhere():
    runs = played(PROGRAMS["prefix-sum"], [2, 1000])[1]
    assert len(squares(svg(runs))) == len(runs[0].cells)
    assert "too large to draw: 1,000 cells, 10 steps" in svg(runs)
    assert "5 more runs" in svg([runs[0]] * 25)

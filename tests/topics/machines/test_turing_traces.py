"""Turing machines, traced: one run, told in columns and live; what no machine does is found."""

from __future__ import annotations

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.oracles import turing as oracle
from tests.support.properties import examples
from tests.support.turing_worlds import machines_with_inputs, ran, span_rows

from spanproof import UsageError, build
from spanproof.errors import LimitError
from spanproof.machines.turing import Machine, Transition, parse
from spanproof.recording import Recording
from spanproof.runtime.recorder import Recorder
from spanproof.table.values import python_value
from spanproof.topics.machines.turing.judge import judge
from spanproof.topics.machines.turing.live import TuringMachineTracer
from spanproof.topics.machines.turing.runs import runs_of
from spanproof.topics.machines.turing.spans import Sampling, trace_of
from spanproof.vocabulary import turing as names

pytestmark = pytest.mark.kernels

WORLDS = machines_with_inputs()


@given(WORLDS, st.integers(0, 40), st.integers(0, 5))
@examples(60)
def test_a_trace_ends_where_the_run_does(world, max_steps, reach):
    machine, word = world
    found = ran("m", machine, tape=word, max_steps=max_steps)
    table = trace_of(found, max_steps=max_steps, reach=reach)
    table.validate()
    order = build(table)
    assert judge(Recording(order)).counts == {}
    (run,) = runs_of(order)
    last, final = run.seen[-1], found.run.final
    assert (run.n_configurations, run.n_cells) == (found.run.steps + 1, found.run.cells)
    assert (last.head, last.state) == (final.head, machine.state_name(final.state))
    window = final.window(final.head - reach, final.head + reach + 1)
    assert list(last.tape) == [machine.symbols[i] for i in window]
    # The way there is that of the definition as well.
    for seen in run.seen:
        _result, _n, tape, head, state, _cells = oracle.run(machine, word, seen.step)
        assert (seen.head, seen.state) == (head, state)
        assert seen.read == tape.get(head, machine.blank)


@given(WORLDS, st.integers(0, 30))
@examples(40)
def test_watched_live_it_is_the_same_run(world, max_steps):
    machine, word = world
    recorder = Recorder()
    running = TuringMachineTracer(machine, word, tracer=recorder.get_tracer("test"))
    result = running.run(max_steps)
    found = ran("m", machine, tape=word, max_steps=max_steps)
    assert (result, running.steps) == (found.run.result, found.run.steps)
    live = sorted(span_rows(recorder.table()), key=lambda row: row[1].get(names.STEP, -1))
    columns = span_rows(trace_of(found, max_steps=max_steps))
    for rows in (live, columns):
        rows[0][1].pop(names.TIMES)
        rows[0][1].pop(names.MACHINE, None)
    assert live == columns


def test_names_of_several_characters_are_lists():
    machine = Machine(
        states=("go",),
        input_alphabet=("one",),
        tape_alphabet=("one", "blank"),
        delta={("go", "one"): Transition("go", "blank", "R")},
        start="go",
        blank="blank",
    )
    found = ran("m", machine, tape="one one")
    table = trace_of(found, max_steps=9, reach=1)
    tapes = [python_value(tape) for tape in table.attribute("spans", names.TAPE)[1:]]
    assert tapes == [["blank", "one", "one"], ["blank", "one", "blank"], ["blank"] * 3]
    assert judge(Recording(build(table))).counts == {}


def test_signs_beyond_ascii():
    machine = Machine(
        states=("→",),
        input_alphabet=("é", "\U0001f600"),
        tape_alphabet=("é", "\U0001f600", "⊔"),
        delta={("→", "é"): Transition("→", "\U0001f600", "R")},
        start="→",
        blank="⊔",
    )
    table = trace_of(ran("m", machine, tape="é\U0001f600"), max_steps=9, reach=1)
    assert table.attribute("spans", names.TAPE)[1:] == ["⊔é\U0001f600", "\U0001f600" * 2 + "⊔"]


@given(st.integers(0, 500), st.integers(1, 50), st.integers(0, 20))
def test_a_sample_has_every_nth_and_both_ends(last, every, ends):
    steps = Sampling(every=every, ends=ends).steps(last).tolist()
    assert steps == [
        step for step in range(last + 1) if step % every == 0 or step < ends or step > last - ends
    ]


def test_a_sampled_run_says_so_and_is_judged():
    found = ran("bb4", parse("1RB1LB_1LA0LC_1RZ1LD_1RD0RA"))
    table = trace_of(found, max_steps=200, sampling=Sampling(every=10, ends=5))
    assert table.attribute("spans", names.EVERY)[0] == 10
    assert table.attribute("spans", names.ENDS)[0] == 5
    judged = judge(Recording(build(table)))
    assert (judged.counts, judged.covered["transitions"], judged.lacking) == ({}, 8, "")
    alone = judge(
        Recording(build(trace_of(found, max_steps=200, sampling=Sampling(every=10, ends=0))))
    )
    assert alone.lacking == "no two configurations that were recorded are one step apart"
    with pytest.raises(LimitError, match="--every 5"):
        Sampling().steps(5_000_000)


@given(WORLDS, st.data())
@examples(60)
def test_a_head_that_jumps_is_always_found(world, data):
    """Two cells further at one place: no neighbour of it can be right."""
    machine, word = world
    table = trace_of(ran("m", machine, tape=word, max_steps=20), max_steps=20)
    n = len(table) - 1
    if n < 2:
        return
    row = data.draw(st.integers(1, n))
    attributes = table.span_attributes
    codes, texts = table.codes("span_attributes", "key")
    head = (codes == texts.to_pylist().index(names.HEAD)) & (
        table.numbers("span_attributes", "parent_id") == row
    )
    integers = attributes.column("int").to_pylist()
    integers[int(np.flatnonzero(head)[0])] += 4
    wrong = table.with_columns("span_attributes", {"int": _longs(integers)})
    assert "turing.step" in judge(Recording(build(wrong))).counts


def _longs(values):
    import pyarrow as pa

    return pa.array(values, pa.int64())


def test_a_run_that_ended_takes_no_step():
    recorder = Recorder()
    tracer = recorder.get_tracer("test")
    with TuringMachineTracer("1RB1LB_1LA1RZ", tracer=tracer) as running:
        taken = [running.step() for _ in range(7)]
        assert taken[0] == ("B", "1", "R")
        assert taken[-1] is None
        with pytest.raises(UsageError, match="has ended"):
            running.step()
    with TuringMachineTracer("1RA1RA", tracer=tracer) as running:
        running.step()
    assert running.result == "timeout"
    assert judge(Recording(build(recorder.table()))).counts == {}


def test_the_input_is_part_of_the_trace_id():
    machine = parse("1RB1LB_1LA1RZ")
    tables = [trace_of(ran("m", machine, tape=word), max_steps=9) for word in ("", "1", "")]
    ids = [table.spans.column("trace_id")[0].as_py() for table in tables]
    assert ids[0] == ids[2] != ids[1]
    assert tables[0].equals(tables[2])

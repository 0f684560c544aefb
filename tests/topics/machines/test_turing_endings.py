"""What a run says of its end, against its last configuration; and runs that lost spans."""

from __future__ import annotations

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry.trace import set_span_in_context
from tests.support.properties import examples
from tests.support.turing_worlds import machines_with_inputs, ran, span_rows

from spanproof.machines.turing import parse
from spanproof.recording import Recording
from spanproof.runtime import Recorder
from spanproof.topics.machines.turing.judge import judge
from spanproof.topics.machines.turing.spans import trace_of
from spanproof.vocabulary import turing as names

RESULTS = ("accept", "reject", "halt", "undefined", "timeout")


def spans_of(machine, name="m", word="", reach=2, max_steps=12):
    """(name, attributes, events) of the run, then of each configuration."""
    answer = ran(name, machine, tape=word, max_steps=max_steps)
    return span_rows(trace_of(answer, max_steps=max_steps, reach=reach))


def beaver(line="1RB1LB_1LA1RZ", **options):
    return spans_of(parse(line), line, **options)


def judged(spans, *, without=(), **changes):
    """With other attributes on the run's span, and without some attributes anywhere."""
    recorder = Recorder()
    tracer = recorder.get_tracer("test")
    context = None
    for i, (name, attributes, events) in enumerate(spans, 10**18):
        kept = {key: value for key, value in attributes.items() if key not in without}
        kept |= changes if context is None else {}
        span = tracer.start_span(name, context, attributes=kept, start_time=i)
        for event in events:
            span.add_event(names.TRANSITION, event)
        span.end(i + 1)
        context = context or set_span_in_context(span)
    return judge(Recording(recorder.table()))


@pytest.mark.integration
@given(machines_with_inputs())
@examples(21)
def test_only_the_true_result_and_count_pass(world):
    machine, word = world
    spans = spans_of(machine, word=word)
    result, steps = (spans[0][1][key] for key in (names.RESULT, names.STEPS_TAKEN))
    assert (judged(spans).counts, judged(spans).lacking) == ({}, "")
    for other in {*(RESULTS if machine.halting else ["timeout"])} - {result}:
        assert judged(spans, result=other).counts == {"turing.result": 1}
    assert judged(spans, steps_taken=steps - 1).counts == {"turing.result": 1}
    if result != "timeout":
        assert judged(spans, steps_taken=steps + 1).counts == {"turing.result": 1}


@pytest.mark.integration
@given(machines_with_inputs(), st.data(), st.sampled_from([(), (names.STEP,)]))
@examples(45)
def test_lost_configurations_accuse_nobody_and_are_named(world, data, without):
    run, *seen = spans_of(world[0], word=world[1])
    lost = data.draw(st.sets(st.sampled_from(range(len(seen))), min_size=1))
    left = [span for i, span in enumerate(seen) if i not in lost]
    judgement = judged([run, *left], without=without)
    assert judgement.counts == {}
    if not (run[1][names.RESULT] == "timeout" and len(lost) == 1):
        assert re.search("missing|no configuration|no two", judgement.lacking)


def test_what_is_missing_is_said():
    spans = beaver()
    assert judged(spans[:-1]).lacking == (
        "a run's configurations after step 5 are missing: its result cannot be checked"
    )
    assert judged(spans[:3] + spans[5:]).lacking == (
        "2 of a run's 7 configurations are missing, the first at step 2"
    )


def test_a_run_that_was_given_up_needs_no_span_after_its_last_step():
    judgement = judged(beaver(max_steps=4)[:-1])
    assert (judgement.counts, judgement.lacking) == ({}, "")


@pytest.mark.parametrize("end", [None, -1])
def test_a_line_says_how_its_machine_ends_even_if_the_last_span_is_lost(end):
    (finding,) = judged(beaver()[:end], result="Accepted").findings
    assert "result is accept, but it ends in state Z, which only halts" in finding.message


def test_a_machine_does_not_halt_where_it_has_a_transition():
    spans = beaver(max_steps=4)
    spans[-1][1][names.HALTED] = True
    for without in ((), (names.MACHINE,)):
        (finding,) = judged(spans, result="undefined", without=without).findings
        assert "has a transition for state A, reading '0'" in finding.message


@pytest.mark.integration
@pytest.mark.parametrize(
    ("state", "wrong"), [("q_accept", {"reject"}), ("Rej", {"accept"}), ("accumulate", set())]
)
def test_where_nobody_says_which_state_accepts_only_its_name_tells(state, wrong):
    spans = beaver()
    spans[-1][1][names.STATE] = spans[-2][2][0][names.TO_STATE] = state
    found = {r for r in RESULTS[:4] if judged(spans, result=r, without=[names.MACHINE]).counts}
    assert found == wrong


def test_every_cell_of_the_last_tape_that_was_seen_before_must_follow():
    spans = beaver(reach=2)
    tape = spans[-1][1][names.TAPE]
    for cell in range(len(tape)):  # the last one was out of sight for some steps
        spans[-1][1][names.TAPE] = tape[:cell] + "10"[int(tape[cell])] + tape[cell + 1 :]
        assert "turing.step" in judged(spans).counts

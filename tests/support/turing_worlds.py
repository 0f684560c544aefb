"""Random Turing machines and inputs for property tests."""

from __future__ import annotations

from itertools import chain

from hypothesis import strategies as st

from spanproof.machines.turing import Machine, Transition, run
from spanproof.topics.machines.turing.engine import Answer
from spanproof.topics.machines.turing.yaml_nodes import parse_fields
from spanproof.topics.machines.turing.yaml_table import read_machine
from spanproof.vocabulary import turing as names


@st.composite
def machines(draw, *, n_states=4, n_symbols=3):
    """Machines of up to so many working states and symbols, every way to end among them."""
    working = [f"q{i}" for i in range(draw(st.integers(1, n_states)))]
    symbols = ["_", "0", "1", "x", "y"][: draw(st.integers(1, n_symbols))]
    ends = {"accept": "yes", "reject": "no", "halt": "stop"}
    kept = {field: name for field, name in ends.items() if draw(st.booleans())}
    entry = st.builds(
        Transition,
        st.sampled_from([*working, *working, *kept.values()]),
        st.sampled_from(symbols),
        st.sampled_from("LR"),
    )
    delta = {(q, a): draw(entry) for q in working for a in symbols if draw(st.integers(0, 9)) != 0}
    return Machine(
        states=(*working, *kept.values()),
        input_alphabet=tuple(symbols[1:]),
        tape_alphabet=tuple(symbols),
        delta=delta,
        start="q0",
        **kept,
    )


@st.composite
def machines_with_inputs(draw):
    """A machine and symbols for its tape."""
    machine = draw(machines())
    return machine, tuple(draw(st.lists(st.sampled_from(machine.tape_alphabet), max_size=6)))


def ran(name, machine, tape="", max_steps=100_000_000):
    """What `turing.answer` gives, without asking whether the machine ever halts."""
    word = machine.read(tape)
    return Answer(name, machine, word, run(machine, tape, max_steps), None)


def span_rows(table):
    """(name, attributes, events) of every span."""
    columns = {key: table.attribute("spans", key) for key in chain(*_levels())}
    events = [[] for _ in range(len(table))]
    of_events = {key: table.attribute("events", key) for key in names.SPANS[names.TRANSITION][1]}
    for i, owner in enumerate(table.numbers("events", "parent_id").tolist()):
        events[owner].append({key: column[i] for key, column in of_events.items()})
    rows = []
    for i, name in enumerate(table.spans.column("name").to_pylist()):
        values = {key: column[i] for key, column in columns.items() if column[i] is not None}
        rows.append((name, values, events[i]))
    return rows


def _levels():
    return [levels for span, (_meaning, levels) in names.SPANS.items() if span != names.TRANSITION]


def parse_table(text: str) -> Machine:
    return read_machine(parse_fields(text), text)

"""Random Turing machines and inputs for property tests."""

from __future__ import annotations

from hypothesis import strategies as st

from spanproof.topics.machines.turing.api import Answer, Machine, Transition, run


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

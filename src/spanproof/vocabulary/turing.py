"""The names under which runs of Turing machines are recorded.

Decides the spelling, once, for those who write it and those who read it, and what each attribute
says. Refuses to know machines.
"""

from __future__ import annotations

from typing import Final

EXECUTION: Final = "tm_execution"
STATE_SPAN: Final = "state_"  # and the state's name
TRANSITION: Final = "transition"

MAX_STEPS: Final = "max_steps"
STEPS_TAKEN: Final = "steps_taken"
RESULT: Final = "result"
MACHINE: Final = "spanproof.tm.machine"
HALTING_STATES: Final = {  # result: the attribute that names its state
    "accept": "spanproof.tm.accept_state",
    "reject": "spanproof.tm.reject_state",
    "halt": "spanproof.tm.halt_state",
}
BLANK: Final = "spanproof.tm.blank"
INPUT_LENGTH: Final = "spanproof.tm.input_length"
REACH: Final = "spanproof.tm.reach"
EVERY: Final = "spanproof.tm.every"
ENDS: Final = "spanproof.tm.ends"
TIMES: Final = "spanproof.tm.times"

STATE: Final = "tm.state"
TAPE: Final = "tm.tape"
HEAD: Final = "tm.head_position"
SYMBOL_READ: Final = "tm.symbol_read"
HALTED: Final = "halted"
TAPE_START: Final = "spanproof.tm.tape_start"
STEP: Final = "spanproof.tm.step"

FROM_STATE: Final = "from_state"
TO_STATE: Final = "to_state"
SYMBOL_WRITTEN: Final = "symbol_written"
DIRECTION: Final = "direction"

TIMEOUT: Final = "timeout"  # the one result of a run that did not end by itself
SYNTHETIC: Final = "synthetic"
MEASURED: Final = "measured"

_REQUIRED: Final = "required"
_RECOMMENDED: Final = "recommended"
_SAMPLED: Final = "if not every configuration has a span"

SPANS: Final = {  # span or event: (what it tells, how much each of its attributes is needed)
    EXECUTION: (
        "a run, from its first configuration to its last",
        {
            MAX_STEPS: _RECOMMENDED,
            STEPS_TAKEN: _RECOMMENDED,
            RESULT: _RECOMMENDED,
            MACHINE: _RECOMMENDED,
            BLANK: _RECOMMENDED,
            INPUT_LENGTH: _RECOMMENDED,
            REACH: _RECOMMENDED,
            TIMES: _RECOMMENDED,
            **dict.fromkeys(
                HALTING_STATES.values(), "if the machine has one that its table does not identify"
            ),
            EVERY: _SAMPLED,
            ENDS: _SAMPLED,
        },
    ),
    f"{STATE_SPAN}<q>": (
        "a configuration, until the next one; a child of the run",
        {
            STATE: _REQUIRED,
            HEAD: _REQUIRED,
            SYMBOL_READ: _REQUIRED,
            TAPE: _RECOMMENDED,
            TAPE_START: "with the tape",
            STEP: f"{_REQUIRED} {_SAMPLED} (otherwise start times give the order)",
            HALTED: _RECOMMENDED,
        },
    ),
    TRANSITION: (
        "the transition that was taken, as an event of the configuration that it leaves",
        {
            FROM_STATE: _RECOMMENDED,
            TO_STATE: _REQUIRED,
            SYMBOL_WRITTEN: _REQUIRED,
            DIRECTION: _REQUIRED,
        },
    ),
}

MEANINGS: Final = {  # attribute: (type, what it says, example)
    MAX_STEPS: ("int", "the step limit of the run", "1000000"),
    STEPS_TAKEN: ("int", "steps from the first configuration to the last", "107"),
    RESULT: ("string", "accept, reject, halt, undefined, timeout", "accept"),
    MACHINE: ("string", "the machine's name", "1RB1LB_1LA1RZ"),
    HALTING_STATES["accept"]: ("string", "the state that accepts", "yes"),
    HALTING_STATES["reject"]: ("string", "the state that rejects", "no"),
    HALTING_STATES["halt"]: ("string", "the halting state that does neither", "done"),
    BLANK: ("string", "the blank symbol", "_"),
    INPUT_LENGTH: ("int", "the length of the input, in cells", "4"),
    REACH: ("int", "how many cells of the tape are recorded on either side of the head", "16"),
    EVERY: ("int", "the number of steps between configurations that have a span", "1000"),
    ENDS: ("int", "how many of the first and of the last configurations also have a span", "100"),
    TIMES: ("string", "synthetic: a step takes a microsecond; or measured", "synthetic"),
    STATE: ("string", "the state", "q0"),
    TAPE: (
        "string",
        "the cells around the head, one character each, or a list of strings if symbols are longer",
        "00110",
    ),
    HEAD: ("int", "the cell under the head; the run begins on 0", "-3"),
    SYMBOL_READ: ("string", "the symbol under the head", "1"),
    HALTED: ("boolean", "no step follows: the state halts, or δ has no entry", "false"),
    TAPE_START: ("int", "the position of the first cell of `tm.tape`", "-5"),
    STEP: ("int", "steps taken until this configuration", "17"),
    FROM_STATE: ("string", "the state before the step", "q0"),
    TO_STATE: ("string", "the state after the step", "q1"),
    SYMBOL_WRITTEN: ("string", "the symbol that is written", "0"),
    DIRECTION: ("string", "L or R", "R"),
}  # fmt: skip

"""What programs import as `spanproof.machines.turing`."""

from spanproof.topics.machines.turing.configuration import Configuration
from spanproof.topics.machines.turing.engine import Answer, Result, Run, resume, run
from spanproof.topics.machines.turing.line import parse, print_line
from spanproof.topics.machines.turing.machine import (
    ACCEPT,
    HALT,
    REJECT,
    UNDEFINED,
    Arrays,
    Machine,
    Transition,
)

__all__ = [
    "ACCEPT",
    "HALT",
    "REJECT",
    "UNDEFINED",
    "Answer",
    "Arrays",
    "Configuration",
    "Machine",
    "Result",
    "Run",
    "Transition",
    "parse",
    "print_line",
    "resume",
    "run",
]

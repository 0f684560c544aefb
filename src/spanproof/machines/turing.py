"""Define, load and run Turing machines."""

from spanproof.topics.machines.turing.engine import Result, run
from spanproof.topics.machines.turing.line import parse
from spanproof.topics.machines.turing.machine import Machine, Transition

__all__ = ["Machine", "Result", "Transition", "parse", "run"]

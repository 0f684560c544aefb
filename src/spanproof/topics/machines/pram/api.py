"""What programs import as `spanproof.machines.pram`."""

from spanproof.topics.machines.pram.machine import Model, Processor, Step, run
from spanproof.topics.machines.pram.program import Program, play
from spanproof.topics.machines.pram.programs import PROGRAMS

__all__ = ["PROGRAMS", "Model", "Processor", "Program", "Step", "play", "run"]

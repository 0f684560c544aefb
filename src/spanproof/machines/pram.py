"""Simulate a parallel random-access machine (PRAM)."""

from spanproof.topics.machines.pram.machine import Model, Processor, run
from spanproof.topics.machines.pram.program import Program

__all__ = ["Model", "Processor", "Program", "run"]

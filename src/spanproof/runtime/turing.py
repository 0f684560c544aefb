"""Trace a running Turing machine, with a span for each configuration."""

from spanproof.topics.machines.turing.live import TuringMachineTracer

__all__ = ["TuringMachineTracer"]

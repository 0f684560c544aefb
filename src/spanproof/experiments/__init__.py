"""Protocols run in the simulator and judged by their traces: seeds, mutants, shrunk failures."""

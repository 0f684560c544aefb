"""Machines: Turing machines and the PRAM, run, traced, and judged by their traces."""

"""Turing machines, proofs that they never halt, and the PRAM, for use from Python."""

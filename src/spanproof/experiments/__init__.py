"""Runs systems and checks their traces: random seeds, mutants, CAP, FLP and Maelstrom."""

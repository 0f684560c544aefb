"""Runs and traces Turing machines and the PRAM, and checks their traces."""

"""Turing machines: the value, its formats, the engine, its traces and their judge."""

"""Turing machines: their definition, formats, engine, traces and check."""

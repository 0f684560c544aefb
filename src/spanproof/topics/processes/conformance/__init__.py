"""Checks whether a recorded trace is a possible behaviour of a process."""

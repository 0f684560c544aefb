"""Prepare spans for the checks, from Python. The readers of files are in `formats`."""

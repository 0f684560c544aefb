"""Holds the released path of `spanproof.recording.names`. Readers of files are in `formats`."""

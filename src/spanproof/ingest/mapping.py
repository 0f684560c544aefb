"""Map your own span and attribute names to those of the conventions."""

from spanproof.recording.names import read_names, renamed

__all__ = ["read_names", "renamed"]

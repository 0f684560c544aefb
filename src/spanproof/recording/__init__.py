"""Turns paths and options into one `Recording`, which is read, normalised and ordered once."""

from spanproof.formats.how import Options
from spanproof.recording.recording import Recording, Source

__all__ = ["Options", "Recording", "Source"]

"""Turns paths and options into one `Recording`, which is read, normalised and ordered once.

The command `record` is in `cli/record.py` and `runtime/`.
"""

from spanproof.formats.how import Options
from spanproof.recording.recording import Recording, Source

__all__ = ["Options", "Recording", "Source"]

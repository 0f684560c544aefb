"""From paths and options to one `Recording`: opened, renamed, repaired and ordered, once."""

from spanproof.formats.how import Options
from spanproof.recording.recording import Recording, Source

__all__ = ["Options", "Recording", "Source"]

"""Record spans inside your program, with little overhead."""

from spanproof.runtime.recorder import Recorder

__all__ = ["Recorder"]

"""An import path for `spanproof.recording.names`, kept for compatibility."""

from typing import TYPE_CHECKING

from spanproof.released import face

if TYPE_CHECKING:
    from spanproof.recording.names import *  # noqa: F403 - a face

face(__name__, "recording.names")

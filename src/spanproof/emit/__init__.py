"""An import path for `spanproof.runtime.recorder`, kept for compatibility."""

from typing import TYPE_CHECKING

from spanproof.released import face

if TYPE_CHECKING:
    from spanproof.runtime.recorder import *  # noqa: F403 - a face

face(__name__, "runtime.recorder")

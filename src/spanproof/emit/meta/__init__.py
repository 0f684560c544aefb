"""An import path for `spanproof.runtime.meta`, kept for compatibility."""

from typing import TYPE_CHECKING

from spanproof.released import face

if TYPE_CHECKING:
    from spanproof.runtime.meta import *  # noqa: F403 - a face

face(__name__, "runtime.meta")

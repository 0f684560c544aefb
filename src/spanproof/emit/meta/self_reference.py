"""An import path for `spanproof.runtime.meta.self_reference`, kept for compatibility."""

from typing import TYPE_CHECKING

from spanproof.released import face

if TYPE_CHECKING:
    from spanproof.runtime.meta.self_reference import *  # noqa: F403 - a face

face(__name__, "runtime.meta.self_reference")

"""An import path for `spanproof.topics.machines.universal`, kept for compatibility."""

from typing import TYPE_CHECKING

from spanproof.released import face

if TYPE_CHECKING:
    from spanproof.topics.machines.universal import *  # noqa: F403 - a face

face(__name__, "topics.machines.universal")

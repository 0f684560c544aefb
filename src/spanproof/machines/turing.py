"""An import path for `spanproof.topics.machines.turing.api`, kept for compatibility."""

from typing import TYPE_CHECKING

from spanproof.released import face

if TYPE_CHECKING:
    from spanproof.topics.machines.turing.api import *  # noqa: F403 - a face

face(__name__, "topics.machines.turing.api")

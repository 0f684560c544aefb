"""An import path for `spanproof.topics.speed.critical`, kept for compatibility."""

from typing import TYPE_CHECKING

from spanproof.released import face

if TYPE_CHECKING:
    from spanproof.topics.speed.critical import *  # noqa: F403 - a face

face(__name__, "topics.speed.critical")

"""An import path for `spanproof.topics.metrics.api`, kept for compatibility."""

from typing import TYPE_CHECKING

from spanproof.released import face

if TYPE_CHECKING:
    from spanproof.topics.metrics.api import *  # noqa: F403 - a face

face(__name__, "topics.metrics.api")

"""An import path for `spanproof.topics.speed.scaling`, kept for compatibility."""

from spanproof.released import face

face(__name__, "topics.speed.scaling")

"""Released path of `spanproof.topics.speed.scaling`."""

from spanproof.released import face

face(__name__, "topics.speed.scaling")

"""Released path of `Threads`, `check`, `read` and `convert`."""

from spanproof.released import face

face(__name__, "report.run", "report.picture", "recording.tables", "recording.conversion")

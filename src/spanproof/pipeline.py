"""Released path of `Threads`, and of the functions that `spanproof` itself exports."""

from spanproof.released import face

face(__name__, "report.run", "report.picture", "recording.tables", "recording.conversion")

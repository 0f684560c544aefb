"""An import path for `Threads`, `check`, `read` and `convert`, kept for compatibility."""

from spanproof.released import face

face(__name__, "report.run", "report.picture", "recording.tables", "recording.conversion")

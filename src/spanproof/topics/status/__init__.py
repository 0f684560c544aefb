"""Status: the errors that spans report, by where they began."""

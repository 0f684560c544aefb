"""`spanproof order`: shows which spans are ordered and which may be concurrent."""

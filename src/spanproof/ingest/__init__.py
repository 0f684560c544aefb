"""Contains a compatibility path for `spanproof.recording.names`. File readers are in `formats`."""

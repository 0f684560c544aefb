"""`why`: opens the input, compares two periods of it, and writes the answer."""

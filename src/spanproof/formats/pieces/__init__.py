"""Files of any size, read a piece at a time by the readers of whole files."""

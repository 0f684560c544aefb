"""A sample of whole traces that fits in memory, from files of any size."""

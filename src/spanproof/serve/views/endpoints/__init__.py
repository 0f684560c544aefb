"""The entry points of a period, and one of them over time."""

"""The views of metrics: those of a period, and one over time."""

"""`/api/view/services`: the traffic of a period, from a sample if it is large."""

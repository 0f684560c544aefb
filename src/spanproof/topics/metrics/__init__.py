"""Aggregates counters, gauges and histograms, and finds points that contradict each other."""

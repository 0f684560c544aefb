"""Metrics: counters, gauges and histograms added up, and points that contradict each other."""

"""Latency and scaling: what requests wait for, and how much more workers help."""

"""Metrics → the list of them, and their charts."""

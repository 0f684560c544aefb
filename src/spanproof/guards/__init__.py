"""Safeguards: size limits on input, time limits on patterns, and atomic output."""

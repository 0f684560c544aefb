"""Safeguards: size limits on input, time limits on patterns and checks, and atomic output."""

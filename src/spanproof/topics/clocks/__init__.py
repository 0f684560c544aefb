"""Finds the offsets between clocks, and timestamps that no offset or drift explains."""

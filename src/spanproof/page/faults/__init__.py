"""Findings as faults with cases and cards, for reports and for the server alike."""

"""Finds threads that are deadlocked, or that could deadlock under another schedule."""

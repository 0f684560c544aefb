"""Monitors: a small state machine for each key of a service's log."""

"""Checks that the timestamps of log records are in order and agree with their spans."""

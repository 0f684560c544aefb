"""Checks complete traces in a child process, and keeps one finding for each fault."""

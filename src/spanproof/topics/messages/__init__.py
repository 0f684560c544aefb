"""Checks the messages of channels, and the behaviour of actors and supervisors."""

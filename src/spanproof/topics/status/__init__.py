"""Finds where the errors that spans report began."""

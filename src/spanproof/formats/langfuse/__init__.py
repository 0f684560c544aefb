"""Langfuse's traces, as downloaded from its UI or returned by its API."""

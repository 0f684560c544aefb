"""Finds bugs in requests, such as N+1 queries, retry storms and lost context: one file a rule."""

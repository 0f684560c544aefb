"""Checks that each request is one trace, and each trace one request."""

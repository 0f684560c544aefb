"""Zipkin's JSON, versions 1 and 2."""

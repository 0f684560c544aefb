"""Spans and log records → the document from which the page draws traces."""

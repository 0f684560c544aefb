"""Traces inside other text: logs, Markdown, search responses and malformed JSON."""

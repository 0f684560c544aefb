"""Traces within other text: logs, Markdown, answers of search engines, JSON that is not quite."""

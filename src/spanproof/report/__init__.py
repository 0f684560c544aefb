"""Runs all checks, and writes the report as text, JSON, SARIF, JUnit or HTML."""

"""One run over all checks, and its verdict as text, JSON, SARIF, JUnit, HTML."""

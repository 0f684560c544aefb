"""One run over all checks (`registry.py`), and its verdict as text, JSON, SARIF, JUnit, HTML."""

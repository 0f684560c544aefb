"""What spanproof answers: a folder a topic, with its judge, its words and its pictures.

A check is a folder with a judge.py, and a row in registry.py: docs/architecture.md.
"""

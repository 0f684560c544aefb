"""The checks and analyses, with one package for each topic's logic, texts and pictures.

A check is a folder with a judge.py, and a row in registry.py: docs/extending.md.
"""

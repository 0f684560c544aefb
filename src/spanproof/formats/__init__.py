"""Bytes ↔ tables: a folder a format, reader beside writer.

A new format is a folder here, its mark in recognition.py, and a row in readers.py. Refuses to know
order and checks.
"""

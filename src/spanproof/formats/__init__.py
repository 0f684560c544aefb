"""Readers and writers, with one package for each format.

A new format is a folder here, its mark in recognition.py, and a row in readers.py. Refuses to know
order and checks.
"""

"""Explains a race that a replay has proved: its kind, its harm, its fix, and its text.

The verdict comes from `probe/races/`. Nothing here can change it.
"""

"""Checks that every trace is a tree of spans with unique ids."""

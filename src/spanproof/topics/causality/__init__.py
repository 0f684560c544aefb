"""Finds what happened before what, even in traces that contradict themselves."""

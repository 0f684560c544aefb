"""The model of requests and calls: which spans they are, and each one's key, label and outcome.

It hides how instrumentations differ, both in the names of attributes and in the shapes of trees.
"""

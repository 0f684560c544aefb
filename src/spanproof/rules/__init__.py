"""What a check is, and how a user's own is loaded, run and validated.

The built-in rules, such as the one for N+1 queries, are in `topics/`.
"""

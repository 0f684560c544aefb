"""What a report takes from the project's own files. Nothing here writes, or runs what it reads.

Anybody who can send spans can name any file. So only `dev` and the pytest plugin give a project,
and `files.py` decides which of its files are read.
"""

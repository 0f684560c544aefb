"""Reads the catalogs of the application's databases, and adds them to the spans of its queries.

All of it runs in the process of `dev`, so the application's connections never see a statement of
ours. `logins.py` receives what the probe knows of each database, `connecting.py` opens it,
`reading.py` asks for its tables, `tables.py` and `definitions.py` make sense of the answer, and
`attaching.py` decides when to ask again.
"""

"""What an edit did to a finding under `dev`: the next request to its route decides.

`dev` marks each request with the version of its code (`serve/dev/marks.py`), or infers that for a
program with its own SDK (`serve/dev/restarts.py`). The judge begins a new window with each version,
so a fault's newest card describes only the newest code.

`measuring.py` turns the requests of a window into the values of `records.py`. `comparing.py`
compares a request with a fault's last case, with `loops.py` for an N+1 and `signs.py` for what both
need. `history.py` knows whether the edit has changed any code, by the hashes of `meaning.py`.
`remarks.py` words the results, and `following.py` keeps them for each route. A race is decided by
its replay instead (`replays.py`).
"""

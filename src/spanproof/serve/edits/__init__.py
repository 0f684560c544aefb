"""What an edit did to a finding under `dev`: the next request to its route decides.

`dev` marks each request with the version of its code (`serve/dev/marks.py`), and the judge begins
a new window with each version. So a fault's newest card describes only the newest code.

`measuring.py` turns the requests of a window into the values of `records.py`. `comparing.py`
compares a request with a fault's last case, `following.py` keeps the results for each route, and
`remarks.py` words them for the terminal. A race is decided by its replay instead (`replays.py`).
"""

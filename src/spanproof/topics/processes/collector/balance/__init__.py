"""Where a running Collector's data went, from its configuration, its log and its own metrics.

`lines.py`, `log.py` and `scrape.py` read what the Collector wrote into `telemetry.py`'s values.
`layout.py` says where an error ends, and `flow.py` how much data passed each point. `failures.py`
counts the errors, `outcomes.py` and `holding.py` make the entries, and `rows.py` makes the table.
`account.py` puts these together, and the other modules word them.
"""

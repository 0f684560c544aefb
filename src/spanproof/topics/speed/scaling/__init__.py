"""Measures how work scales with workers, and fits scaling laws to the runs.

`runs` finds parallel executions in a table and what each was like, `laws` has the laws as a
literal table, `fitting` their parameters, `intervals` how far those may be believed, `estimate`
what a set of runs can say at all. Refuses to know files, wording and pictures.
"""

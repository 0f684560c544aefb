"""The model of requests and calls: which spans they are, and each one's key, label and outcome.

It hides how instrumentations differ, both in the names of attributes and in the shapes of trees.

Begin with `requests`, which divides a trace into requests, then read `keys` (when two calls are the
same) and `outgoing` (which span stands for a call). `trees`, `waits` and `paths` find critical
paths, and use *call* in a wider sense: any child that its parent waited for.

A *row* is the index of a span in its table, and an array *by row* has a value for every span. A
function that takes `rows` mostly works *by place*: its value i belongs to the span `rows[i]`. As a
row, a place or a code, −1 means none. NumPy reads index −1 as the last element, so such a result is
either masked afterwards, or the array has a spare element at its end.
"""

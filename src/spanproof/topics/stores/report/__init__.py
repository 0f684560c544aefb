"""Reports the levels that a history satisfies, and the operations that violate the others.

`model` holds the answers to one history, `wording` calls operations by their names, `drawing` says
what is in its picture; `text`, `svg`, `json_report` and `html` are the forms of it.
"""

"""Draws which threads wait for each other and when, and which accesses race.

`model` says what is in a picture; `waits`, `timeline` and `race` draw one kind each as SVG,
`text` all of them in characters.
"""

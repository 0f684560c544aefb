"""Adds OpenTelemetry's agent and our extension of it to a command that starts Java.

`launching.py` decides, and sets the variables. `fetching.py` gets the agent, `compiling.py` builds
the code in `probe/java`, and `sources.py` finds the application's own.
"""

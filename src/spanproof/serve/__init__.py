"""`spanproof serve`: receives OTLP, stores it, answers queries and checks complete traces.

Its storage of spans is in `formats/store/`, because `check` reads that too.
"""

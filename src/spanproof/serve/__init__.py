"""`spanproof serve`: receives OTLP, stores it, answers queries and checks complete traces."""

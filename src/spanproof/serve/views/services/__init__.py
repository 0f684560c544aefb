"""The services and the endpoints of a period, counted in the span index."""

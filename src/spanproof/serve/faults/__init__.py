"""What the server remembers of faults: their occurrences, their states, and users' decisions."""

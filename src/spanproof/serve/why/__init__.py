"""`/api/why`: two periods of the store, compared in a process of their own."""

"""Selects the procedure that decides each relation, on a whole system or on the fly."""

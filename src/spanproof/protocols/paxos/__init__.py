"""Paxos: Lamport 2001, Paxos Made Simple; section 2 for one value, section 3 for a log."""

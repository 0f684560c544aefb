"""Checks the properties of Raft, Paxos, broadcasts and two-phase commit."""

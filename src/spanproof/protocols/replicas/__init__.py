"""Stores without a leader: quorums, last-writer-wins and CRDTs, over one way to spread updates."""

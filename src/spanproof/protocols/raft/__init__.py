"""Raft: Ongaro & Ousterhout 2014 ("the paper"), and Ongaro's thesis of 2014 for the rest."""

"""Consensus on one bit: the problem of Fischer, Lynch & Paterson, and the ways around them."""

"""`spanproof diff`: compares the causal orders of two traces."""

"""Lock contention: which threads wait for locks, and which threads hold those locks."""

"""Gilbert & Lynch 2002, Brewer's conjecture: under a partition a store is linearizable or
available. Measured from the spans of its clients."""

"""A deterministic world that drives protocols: time, network, disks, faults, all interleavings."""

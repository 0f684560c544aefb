"""A deterministic simulator for protocols, with time, network, disks, faults and interleavings."""

"""Fischer, Lynch & Paterson 1985, Impossibility of distributed consensus with one faulty process:
its lemmas, carried out on a protocol's code."""

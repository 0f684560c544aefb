"""Finds the consistency levels that a history of store operations satisfies.

Levels of consistency and isolation, from linearizable down to eventual, each with a witness.
A level holds if some order of the operations (or one for each session or key) explains all answers
and respects what the level requires: real time, session order or causality. Each answer names the
algorithm that decided it:

- Linearizability with unique values: rules about intervals, O(n log n) (`linearizable.rules`).
- Linearizability otherwise: a search over the concurrent operations, key by key. It is slow if many
  operations overlap, especially those that never returned.
- `sequential`, `cm`, `pram`: the orders that follow from the reads, then a search for the rest
  (`sessions`). It is slow if values are written twice.
- `ccv`, `cc`, read committed, read atomic: vector clocks and one search for a cycle.
- Snapshot isolation, serializability: the known dependencies, then a search over the order of
  writes that no read separates (`transactions`). It is slow if there are many such writes.
- List-append: the lists themselves show the version order (`versions`).

`lattice` then compares the answers with the implications between levels. A contradiction is a bug
in spanproof, and is raised as one. The sources are listed in docs/consistency.md.
"""

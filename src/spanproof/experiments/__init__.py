"""Systems that are run and then judged by their traces: seeds, mutants, CAP, FLP, Maelstrom."""

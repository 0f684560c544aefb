"""Try to prove that a Turing machine never halts."""

from spanproof.topics.machines.deciders import Certificate, Effort, decide, proves

__all__ = ["Certificate", "Effort", "decide", "proves"]

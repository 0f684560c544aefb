"""The systems that `spanproof run` plays: a module each, made like a command's."""

from typing import Final

SYSTEMS: Final = {  # name: what is played; its code is the module of that name here, - as _
    "busy-beaver": "all Turing machines of a size: which halt last, and which never do",
    "cap": "stores under a partition: which stay consistent, and which available",
    "failures": "every protocol under every failure model: what stays safe, and what live",
    "flp": "the run in which a consensus protocol never decides, and the ways out",
    "meta-tracing": "a tracer that is traced, and what each level of that costs",
    "mutants": "known bugs of Raft, Paxos and others: which property catches each, and how soon",
    "parallel": "tasks on more and more workers: the speed-up, and what limits it",
    "pram": "parallel programs in lockstep, and what their model of memory forbids",
    "process": "a CCS, CSP or π process, step by step: at random, from a seed or by hand",
    "self-reference": (
        "a predicate that claims to know what will be traced, and the trace that refutes it"
    ),
    "supervisor": "scenarios of a supervisor and its children, by the rules of Erlang/OTP",
    "turing": "Turing machines: how each one ends, and what it does until then",
    "universal": "Turing machines, run by the universal one",
}

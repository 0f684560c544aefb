"""The systems that `spanproof run` plays: a module each, made like a command's."""

from typing import Final

SYSTEMS: Final = {  # name: what is played; its code is the module of that name here, - as _
    "busy-beaver": "find the longest-running Turing machines of a size",
    "cap": "compare stores during a network partition",
    "failures": "check every protocol under every failure model",
    "flp": "find a run in which consensus is never reached",
    "meta-tracing": "measure the cost of tracing a tracer",
    "mutants": "inject known bugs into protocols, and catch them",
    "parallel": "measure the speed-up of tasks with more workers",
    "pram": "simulate processors in lockstep with a shared memory",
    "process": "run a CCS, CSP or π process step by step",
    "self-reference": "refute a predicate that predicts what will be traced",
    "supervisor": "simulate an Erlang/OTP supervisor and its children",
    "turing": "run Turing machines, and show how each one ends",
    "universal": "run Turing machines on the universal machine",
}

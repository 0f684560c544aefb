"""A universal Turing machine, which can run any other Turing machine.

`table` is the machine, written in the notation of `assembler`; `description` is what stands on its
tape, `simulation` what it makes of that.
"""

from spanproof.topics.machines.universal.description import decode, encode, widths
from spanproof.topics.machines.universal.simulation import Fetch, Simulation, fetches, simulate
from spanproof.topics.machines.universal.table import UNIVERSAL

__all__ = [
    "UNIVERSAL",
    "Fetch",
    "Simulation",
    "decode",
    "encode",
    "fetches",
    "simulate",
    "widths",
]

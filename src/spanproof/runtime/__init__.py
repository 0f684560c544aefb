"""Code that runs inside the traced program: logical clocks, and traced concurrency primitives.

`vector_clock` holds the values, `delivery` the state of one process (no I/O), `causal` the
tracker that makes spans of it, `propagation` the clock's way through W3C baggage. `locks` and
`aio` have the traced synchronisation of threads and of asyncio, `memory` and `attributes`
shared variables, `channels` and `pi` what is sent between tasks, `actors` those that handle one
message after another and who restarts them, `parallel` tasks on several workers at once,
`consensus` the steps of Raft and Paxos, `nodes` the protocols over sockets;
`instrument` puts traced locks in the place of the standard library's. Each name is loaded when it
is asked for.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from spanproof.runtime.actors import Actor, ActorSystem, Child, Supervisor
    from spanproof.runtime.attributes import traced_attributes
    from spanproof.runtime.causal import CausalConsistencyTracker
    from spanproof.runtime.channels import Channel, Topic
    from spanproof.runtime.consensus import PaxosTracer, RaftTracer
    from spanproof.runtime.delivery import Delivery, Missing, Record, Stamp
    from spanproof.runtime.instrumentation import instrument, uninstrument
    from spanproof.runtime.memory import TracedCell, TracedDict, TracedList
    from spanproof.runtime.pi import PiCalculusContext
    from spanproof.runtime.propagation import VectorClockPropagator
    from spanproof.runtime.recorder import Recorder
    from spanproof.runtime.vector_clock import VectorClock

__all__ = [
    "Actor",
    "ActorSystem",
    "CausalConsistencyTracker",
    "Channel",
    "Child",
    "Delivery",
    "Missing",
    "PaxosTracer",
    "PiCalculusContext",
    "RaftTracer",
    "Record",
    "Recorder",
    "Stamp",
    "Supervisor",
    "Topic",
    "TracedCell",
    "TracedDict",
    "TracedList",
    "VectorClock",
    "VectorClockPropagator",
    "instrument",
    "traced_attributes",
    "uninstrument",
]

_LATER: Final = {  # name: the module here that has it
    "Actor": "actors",
    "ActorSystem": "actors",
    "CausalConsistencyTracker": "causal",
    "Channel": "channels",
    "Child": "actors",
    "Delivery": "delivery",
    "Missing": "delivery",
    "PaxosTracer": "consensus",
    "PiCalculusContext": "pi",
    "RaftTracer": "consensus",
    "Record": "delivery",
    "Recorder": "recorder",
    "Stamp": "delivery",
    "Supervisor": "actors",
    "Topic": "channels",
    "TracedCell": "memory",
    "TracedDict": "memory",
    "TracedList": "memory",
    "VectorClock": "vector_clock",
    "VectorClockPropagator": "propagation",
    "instrument": "instrumentation",
    "traced_attributes": "attributes",
    "uninstrument": "instrumentation",
}


def __getattr__(name: str) -> Any:
    if name in _LATER:
        return getattr(import_module(f"{__name__}.{_LATER[name]}"), name)
    if name in _LATER.values():
        return import_module(f"{__name__}.{name}")
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")

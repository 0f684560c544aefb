"""Traced replacements for the primitives of `threading`. Each operation records a span.

Decides what is written when threads wait for one another; the waiting itself is the standard
library's. `mutex` has the locks, `condition`, `signals` and `queue` what is built on them,
`rwlock` a lock that readers share, `thread` the threads.
"""

from spanproof.runtime.locks.condition import Condition
from spanproof.runtime.locks.mutex import Lock, RLock
from spanproof.runtime.locks.queue import SimpleQueue
from spanproof.runtime.locks.rwlock import ReadWriteLock
from spanproof.runtime.locks.signals import Barrier, BoundedSemaphore, Event, Semaphore
from spanproof.runtime.locks.thread import Thread

__all__ = [
    "Barrier",
    "BoundedSemaphore",
    "Condition",
    "Event",
    "Lock",
    "RLock",
    "ReadWriteLock",
    "Semaphore",
    "SimpleQueue",
    "Thread",
]

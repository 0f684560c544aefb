"""Traced replacements for the primitives of `asyncio`. Each operation records a span.

An event loop runs one step at a time, so what is counted between two awaits is counted with
the operation. `locks`, `condition`, `signals` and `rwlock` mirror the package for threads;
`task`, `groups` and `future` have what tasks wait for one another by, `queues` what they hand
on.
"""

from spanproof.runtime.aio.condition import Condition
from spanproof.runtime.aio.future import Future
from spanproof.runtime.aio.locks import Lock
from spanproof.runtime.aio.queues import LifoQueue, PriorityQueue, Queue
from spanproof.runtime.aio.rwlock import ReadWriteLock
from spanproof.runtime.aio.signals import Barrier, BoundedSemaphore, Event, Semaphore
from spanproof.runtime.aio.task import Task, task_factory

__all__ = [
    "Barrier",
    "BoundedSemaphore",
    "Condition",
    "Event",
    "Future",
    "LifoQueue",
    "Lock",
    "PriorityQueue",
    "Queue",
    "ReadWriteLock",
    "Semaphore",
    "Task",
    "task_factory",
]

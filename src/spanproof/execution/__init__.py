"""The operations of threads on shared objects, one in each row, in a possible order of execution.

Decides how locks, memory, threads and signals lie in memory for those who judge them, and
how spans become such events. Refuses to know files, and what is right.
"""

from spanproof.execution.events import Execution, Op

__all__ = ["Execution", "Op"]

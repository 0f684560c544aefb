"""Spans recorded at low cost, inside the program that makes them.

`provider` is what an application gets (`Recorder`), `tracer` and `spans` what is done at every
span, `store` the bound on memory, `columns` how many spans become a table at once, `outbox` in
which pieces that goes to a file (`sinks`) or a receiver (`endpoint`, `posting`), `settings` what
arguments and the environment say of it, `watching` the thread that sees to it while the program
runs, `lifetime` what happens when it forks or ends.
"""

from spanproof.runtime.recorder.provider import Recorder

__all__ = ["Recorder"]

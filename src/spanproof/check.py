"""Compatibility paths for the single checks and `Budget`. The checks are in `topics`.

The function `check` is in `report/run.py`, and the command in `cli/check.py`.
"""

from spanproof.released import face

__path__: list[str] = []
face(f"{__name__}.causality", "topics.causality.judge")
face(f"{__name__}.log", "topics.causality.logs.judge")
face(f"{__name__}.consistency", "topics.stores.levels")
face(f"{__name__}.concurrency")
face(f"{__name__}.concurrency.deadlock", "topics.threads.deadlock.judge")
face(f"{__name__}.concurrency.race", "topics.threads.race.judge")

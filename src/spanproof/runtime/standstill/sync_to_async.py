"""Finds calls of asgiref's `sync_to_async` that wait for the thread of an earlier one.

By default they all run in one thread, whose executor the program cannot change.
Source: `SyncToAsync` in `asgiref/sync.py`.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from spanproof.runtime.standstill import frames
from spanproof.runtime.standstill.futures import Scene, Wait, list_blockers
from spanproof.runtime.standstill.parties import Party
from spanproof.runtime.standstill.requests import SIGNALS
from spanproof.vocabulary.standstill import Fact, LocalFact

_AWAITS: Final = "asgiref.sync.SyncToAsync.__call__"
_RUNS: Final = "asgiref.sync.SyncToAsync.thread_handler"


def list_shared_threads(scene: Scene, waits: Mapping[str, Wait]) -> Iterator[Fact]:
    """The thread waits for a queued call, or for a signal that one might give."""
    calls = {p.name: call for p in scene.standing if p.is_suspended and (call := _read(p, _AWAITS))}
    for party in scene.standing:
        if not (running := _read(party, _RUNS)):
            continue
        # Each call makes a wrapper of its own, and passes it to the thread.
        own = [name for name, call in calls.items() if call.get("func") is running.get("func")]
        executors = [calls[name].get("executor") for name in own]
        queued = [
            n for n, call in calls.items() if n not in own and call.get("executor") in executors
        ]
        wait, blockers = waits[party.name], list_blockers(party.name, waits)
        awaited = [name for name in queued if name in blockers]
        if awaited or (queued and wait.doing in SIGNALS and not wait.on):
            yield Fact(LocalFact.THREAD_SENSITIVE, (awaited or queued)[0], concerns=(party.name,))


def _read(party: Party, function: str) -> dict[str, Any]:
    """Return the variables of its innermost frame of that method, if the call is sensitive."""
    inside = (frame for frame in party.stack if frames.called(frame) == function)
    variables = next(map(frames.read_variables, inside), {})
    return variables if getattr(variables.get("self"), "_thread_sensitive", False) else {}

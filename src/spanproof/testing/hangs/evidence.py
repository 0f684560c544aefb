"""Records the process in memory, and freezes what its threads and tasks wait for at a hang.

Decides who is left out: pytest's own threads, and those that have been stuck since an earlier hang,
unless the test waits for them.
"""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from copy import copy
from itertools import takewhile
from typing import Any, Final, NamedTuple

from spanproof.runtime.instrumentation import instrument_program, uninstrument
from spanproof.runtime.interrupts import hide_threads
from spanproof.runtime.recorder import Recorder
from spanproof.runtime.recorder.operations import Recorded, span_of
from spanproof.runtime.recorder.spans import Span
from spanproof.runtime.standstill import frames
from spanproof.runtime.standstill.failures import forget_failures
from spanproof.runtime.standstill.futures import CHANGED
from spanproof.runtime.standstill.onlooker import Onlooker
from spanproof.runtime.standstill.parties import parties
from spanproof.vocabulary import standstill as names
from spanproof.vocabulary.attributes import SERVICE_NAME
from spanproof.vocabulary.concurrency import PROC, STACK

_SPANS_MAX: Final = 200_000  # of one test; later ones are counted as dropped
_BY_ITSELF: Final = (names.EndsBy.OUTSIDE.value, names.EndsBy.TIME.value)
_PYTEST_THREADS: Final = ("execnet", "pytest_rerunfailures")
_ANYIO_CALLER: Final = "TestRunner._call_in_runner_task"  # a task that only awaits the test
_PLUGGY: Final = f"{os.sep}pluggy{os.sep}"

Frame = tuple[str, int, str]  # file, line and function


class Evidence(NamedTuple):
    """Spans that no longer change, and the stack of the test's thread, innermost first."""

    resource: dict[str, Any]
    spans: list[Recorded]
    stack: list[Frame]


def read_stack(ident: int) -> list[Frame]:
    """Return a thread's frames without ours, up to where pytest called the test or fixture."""
    stack: list[Frame] = []
    for frame in frames.of_thread(sys._current_frames().get(ident)):  # noqa: SLF001 - documented
        package = str(frame.f_globals.get("__name__")).partition(".")[0]
        if package == "pluggy" and stack:
            break
        if package not in ("spanproof", "_pytest", "pluggy"):
            stack.append((frame.f_code.co_filename, frame.f_lineno, frame.f_code.co_qualname))
    return stack


class Witness:
    """Traces locks, threads and tasks from its creation until `close`."""

    def __init__(self) -> None:
        self._recorder = Recorder({SERVICE_NAME: "pytest"}, spans_max=_SPANS_MAX, environment={})
        self._store = self._recorder.get_tracer("spanproof.recorder").store
        self._stuck: set[tuple[str, str]] = set()  # names and stacks, since an earlier hang
        self._has_frozen = False  # in the last test
        instrument_program(self._recorder)
        hide_threads()

    def forget(self) -> None:
        """Forget what earlier tests did."""
        self._recorder.clear()
        forget_failures()
        if self._has_frozen:  # the interrupt has moved some, as by cancelling a task
            self._has_frozen = False
            with suppress(*CHANGED):
                self._stuck |= {(one.name, frames.text(one.stack)) for one in parties()}

    def close(self) -> None:
        """Stop tracing new objects."""
        uninstrument()

    def begin_looking(self, still_s: float) -> None:
        """Prepare for `look`. Whoever does not move for `still_s` seconds stands still."""
        self._own = Recorder(environment={}).get_tracer("spanproof.recorder")  # it has room
        self._onlooker = Onlooker(self._own, still_s)

    def look(self) -> None:
        """Note where each thread and task is."""
        self._onlooker.look(self._count_spans())

    def freeze(self, ident: int) -> Evidence:
        """Take a last look. `ident` is the thread that runs the test."""
        self._onlooker.interrupt(self._count_spans(), "the time limit", None)
        stack, (ended, still_open) = read_stack(ident), self._store.held()
        self._has_frozen = True
        standstills = self._own.store.still_open()[-1:]
        gone = {name for span in standstills for name in self._leave_out_bystanders(span)}
        spans: list[Recorded] = [*ended, *map(_copy_open, still_open)]
        if gone:
            spans = [span for span in map(span_of, spans) if span.attributes.get(PROC) not in gone]
        return Evidence(self._store.resource, [*spans, *standstills], stack)

    def _count_spans(self) -> int:
        return self._store.started() + self._store.n_dropped + self._own.store.started()

    def _leave_out_bystanders(self, standstill: Span) -> set[str]:
        """Remove their events from the span, and return their names."""
        events = standstill.detailed().events
        waits = {e.attributes[PROC]: e.attributes for e in events if e.name == names.STANDING}
        places = {(name, wait.get(STACK, "")) for name, wait in waits.items()}
        plugins = {name for name, stack in places if _is_pytest(stack)}
        earlier = {name for name, _stack in places & self._stuck}
        gone = plugins | {name for name in earlier if not name.startswith("MainThread#")}
        self._stuck |= places
        involved = [name for name in waits if name not in gone]
        for name in involved:  # grows while it is walked
            wait = waits[name]
            needed = gone & {*wait.get(names.WAITS_FOR, ()), *wait.get(names.HOLDERS, ())}
            involved += needed
            gone -= needed
        for wait in waits.values():
            lines = wait.get(STACK, "").splitlines()  # pytest's script would pass for a caller
            wait[STACK] = "\n".join(takewhile(lambda line: _PLUGGY not in line, lines))
        # Whoever can go on alone might still end the test's wait, so that is no proof.
        n_free = sum(waits[name][names.ENDS_BY] in _BY_ITSELF for name in gone - plugins)
        standstill.set_attribute(names.OMITTED, standstill.attributes[names.OMITTED] + n_free)
        gone |= {name for name in waits if _ANYIO_CALLER in name}

        def concerns_only_them(attributes: dict[str, Any]) -> bool:
            concerned = attributes.get(names.FACT_CONCERNS) or [attributes.get(PROC)]
            return gone.issuperset(concerned)

        events[:] = [event for event in events if not concerns_only_them(event.attributes)]
        return gone


def _is_pytest(stack: str) -> bool:
    """Whether a plugin started the thread. The test's own has pytest's frames further in."""
    lines = stack.splitlines()
    is_plugin = any(name in line for line in lines for name in _PYTEST_THREADS)
    return is_plugin and not any("_pytest" in line for line in lines)


def _copy_open(span: Span) -> Span:
    """The interrupt will end the original."""
    frozen = copy(span)
    frozen.attributes, frozen.end_ns, frozen.details = span.attributes.copy(), None, None
    return frozen

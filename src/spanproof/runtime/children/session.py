"""Records one process of a program, from its start until it exits or calls `exec`."""

from __future__ import annotations

import atexit
import logging
import os
from _thread import get_ident
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from os import getpid
from typing import TYPE_CHECKING, Any, Final

from opentelemetry import trace

from spanproof.runtime import tasks
from spanproof.runtime.children.launching import Launcher, wrap_builtin
from spanproof.runtime.children.plan import VARIABLE, Plan
from spanproof.runtime.children.teardown import end_after_teardown
from spanproof.runtime.children.unrecorded import write_unrecorded
from spanproof.runtime.instrumentation import instrument_program, uninstrument
from spanproof.runtime.interrupts import hide_threads, notice_interrupts
from spanproof.runtime.light import leave_out_libraries
from spanproof.runtime.patching import Function
from spanproof.runtime.processes.census import set_root
from spanproof.runtime.recorder import Recorder
from spanproof.runtime.recorder.lifetime import save
from spanproof.runtime.recorder.settings import silence
from spanproof.runtime.recorder.sinks import File
from spanproof.runtime.recording import Span, SpanWriter, here, tracer_of
from spanproof.runtime.standstill.onlooker import Onlooker
from spanproof.runtime.system import time_ns
from spanproof.runtime.task_spans import TaskSpans
from spanproof.vocabulary.attributes import PROCESS_CREATED, RUN_ID
from spanproof.vocabulary.children import PROCESS_PARENT_PID, TEARDOWN
from spanproof.vocabulary.concurrency import PROGRAM

if TYPE_CHECKING:
    from spanproof.runtime.items.hooks import Hooks

SPANS_MAX: Final = 1_000_000
"""Spans that wait to be written; a program that makes more of them at a time loses some."""


def _skip_unused_logging() -> None:
    """Leave `logging.shutdown` unrecorded if the program has no handler."""
    here.writing = all(handler() is logging.lastResort for handler in vars(logging)["_handlerList"])


class Session:
    """Creating it instruments the process. Forked children continue it."""

    def __init__(self, plan: Plan, file: File) -> None:
        self.plan, self.file = plan, file
        set_root(plan.root_pid)
        if getpid() != plan.root_pid:
            self._become_child()
        else:
            atexit.register(self._mark_teardown)  # this runs after the recorder has shut down
        resource = {
            RUN_ID: plan.run_id,
            PROCESS_PARENT_PID: os.getppid(),
            PROCESS_CREATED: datetime.now(UTC).isoformat(),  # `exec` keeps the process's id
            **plan.resource,
        }
        self._recorder = Recorder(
            resource,
            path=file,
            spans_max=SPANS_MAX,
            deadlock_after=plan.deadlock_after,
            environment={},
        )
        self.tracer = tracer_of(self._recorder)
        self._spans = TaskSpans(SpanWriter(self.tracer))
        self._main: tuple[Span, tasks.Proc] | None = None
        self._main_thread, self._pid, self._has_begun = get_ident(), getpid(), False
        self._is_fork_server = False
        if plan.light:
            leave_out_libraries()
        else:  # what `set_tracer_provider` sets, but a program that calls it still may
            trace._TRACER_PROVIDER = self._recorder  # noqa: SLF001
        self.hooks: Hooks | None = None
        if plan.attributes or plan.variables:
            from spanproof.runtime.items.setup import watch_memory

            self.hooks = watch_memory(plan.attributes, self.tracer)
        instrument_program(self._recorder)
        notice_interrupts()
        hide_threads()
        atexit.register(uninstrument)  # before the recorder writes the rest
        atexit.unregister(logging.shutdown)  # we have imported it, so it would run unrecorded
        atexit.register(logging.shutdown)
        atexit.register(_skip_unused_logging)
        atexit.register(self._stop_watching)
        Launcher(self).install()
        wrap_builtin("os", "_exit", self._exit)
        if hasattr(os, "register_at_fork"):
            os.register_at_fork(after_in_child=self._enter_fork)

    def set_main_file(self, path: str) -> None:
        """Tell the children which file is the program. With `-m`, that is not known at first."""
        self.plan = self.plan._replace(main_file=os.path.realpath(path))
        if self.plan.children:
            os.putenv(VARIABLE, self.plan.encode())

    def begin(self) -> None:
        """Start the span of the main thread, once."""
        if self._has_begun:
            return
        self._has_begun = True
        thread = tasks.of_thread()
        span = self._spans.began(thread)
        self._main = span, thread
        if self.plan.light:
            thread.step()  # a gap, since those of threads that never end go unnoticed
        if self._pid == self.plan.root_pid:
            span.set_attribute(PROGRAM, True)
            if self.plan.light:
                self.name_unrecorded(0, "locking inside libraries", "--light leaves it out")
        self._recorder.dump()  # the program may keep every other thread from running

    def end(self, error: BaseException | None = None) -> None:
        """End the span of the main thread, once."""
        main, self._main = self._main, None
        if main is not None:
            self._spans.end_thread(*main, error)

    def serve_forks(self) -> None:
        """This is the fork server, which only waits for requests. Watch its children instead."""
        self._has_begun = self._is_fork_server = True
        self._recorder.attend(None)

    def name_unrecorded(self, pid: int, program: str, reason: str) -> None:
        """Note a child that is not recorded."""
        write_unrecorded(self._recorder, pid, program, reason)

    @contextmanager
    def hand_over(self) -> Iterator[None]:
        """End the program before an `exec`, and resume it if that fails."""
        was_running = self._main is not None
        self.plan = self.plan._replace(first_task=tasks.take_number())
        self._recorder.attend(None)
        self.end()
        try:
            yield
        finally:
            self._recorder.attend(Onlooker)
            if was_running and get_ident() == self._main_thread:
                tasks.of_thread().has_ended = self._has_begun = False
                self.begin()

    def _stop_watching(self) -> None:
        if self.hooks and self._has_begun:
            self.hooks.close(is_root=getpid() == self.plan.root_pid)

    def _mark_teardown(self) -> None:
        if getpid() == self.plan.root_pid and self._has_begun and not self.file.failure:
            tracer, now_ns = self._recorder.get_tracer("spanproof.recorder"), time_ns()
            span = tracer.span_between(now_ns, now_ns, TEARDOWN, {PROGRAM: True})
            with suppress(OSError):
                end_after_teardown(self.file, self._recorder._resource, span)  # noqa: SLF001 - not public

    def _become_child(self) -> None:
        silence()
        self.file.pin()

    def _enter_fork(self) -> None:
        self._become_child()
        self._main, self._main_thread, self._pid = None, get_ident(), getpid()
        if self.hooks:
            self.hooks.watchlist.enter_fork()
        if self._is_fork_server:
            self._is_fork_server = False
            self._recorder.attend(Onlooker)

    def _exit(self, original: Function, /, *args: Any, **options: Any) -> None:
        """An exit by another thread may be a watchdog's, so it leaves a standstill open."""
        with suppress(BaseException):  # not even Ctrl-C may prevent the exit
            if self._pid == getpid():  # a fork in C leaves the parent's spans here
                self._stop_watching()
                if get_ident() == self._main_thread:
                    self._recorder.attend(None)
                    self.end()
                save()
        original(*args, **options)

"""The span that a `with` or a decorator makes the current one.

Does what `opentelemetry.trace.use_span` does, without a generator's cost. Refuses to know how a
span is recorded.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from inspect import iscoroutinefunction
from types import TracebackType
from typing import Any, TypeVar

from opentelemetry.context import attach, detach
from opentelemetry.trace import Span, set_span_in_context

F = TypeVar("F", bound=Callable[..., Any])


class Current:
    """`begin` starts the span; an exception that leaves the block is handed to `failed`.

    As a decorator it starts a span for each call, and of a coroutine function it ends that when
    the coroutine does.
    """

    __slots__ = ("_begin", "_ends", "_failed", "_span", "_token")

    def __init__(
        self,
        begin: Callable[[], Span],
        failed: Callable[[Span, Exception], None],
        ends: bool,  # the span, when the block is left
    ) -> None:
        self._begin, self._failed, self._ends = begin, failed, ends

    def __enter__(self) -> Span:
        self._span = span = self._begin()
        self._token = attach(set_span_in_context(span))
        return span

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        detach(self._token)
        if isinstance(error, Exception):  # no GeneratorExit, no SystemExit
            self._failed(self._span, error)
        if self._ends:
            self._span.end()

    def __call__(self, function: F) -> F:
        def anew() -> Current:
            return Current(self._begin, self._failed, self._ends)

        @wraps(function)
        def call(*args: Any, **kwargs: Any) -> Any:
            with anew():
                return function(*args, **kwargs)

        @wraps(function)
        async def call_async(*args: Any, **kwargs: Any) -> Any:
            with anew():
                return await function(*args, **kwargs)

        return call_async if iscoroutinefunction(function) else call  # type: ignore[return-value] # each wrapper has the function's type

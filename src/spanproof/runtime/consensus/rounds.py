"""`Round`: one span in which a node asks its peers through the user's transport.

Decides that a transport may be plain or `async`, and that a peer which cannot be reached has not
agreed. Refuses to know what is asked, and what the answers decide.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from dataclasses import dataclass
from inspect import isawaitable, iscoroutine, iscoroutinefunction
from typing import Any

from opentelemetry.trace import Span

from spanproof.errors import UsageError
from spanproof.journal.events import whole


@dataclass(frozen=True, kw_only=True)
class Round:
    """`send(peer, *arguments)` asks one peer, within `child(peer)`. `hear` gets each answer, or
    None; `conclude` gives the result, and is told whether the round was broken off."""

    span: Callable[[], AbstractContextManager[Span]]
    send: Callable[..., Any]
    peers: Sequence[Any]
    arguments: tuple[Any, ...]
    hear: Callable[[Span, Any, Any], None]
    conclude: Callable[[Span, bool], Any]
    child: Callable[[Any], AbstractContextManager[Any]] = nullcontext

    def run(self) -> Any:
        """The result; where `send` is `async`, a coroutine that asks all peers at once."""
        if iscoroutinefunction(self.send):
            return self._run_async()
        with self._open() as span:
            for peer in self.peers:
                answer = None
                with self.child(peer), suppress(OSError):
                    answer = self.send(peer, *self.arguments)
                if isawaitable(answer):
                    if iscoroutine(answer):
                        answer.close()
                    raise UsageError("the transport returned an awaitable", "write `async def`")
                self.hear(span, peer, answer)
            return self.conclude(span, True)

    async def _run_async(self) -> Any:
        import asyncio

        async def ask(peer: Any) -> None:
            answer = None
            with self.child(peer), suppress(OSError):
                answer = await self.send(peer, *self.arguments)
            self.hear(span, peer, answer)

        with self._open() as span:
            tasks = [asyncio.ensure_future(ask(peer)) for peer in self.peers]
            try:
                await asyncio.gather(*tasks)
            finally:
                for task in tasks:
                    task.cancel()
            return self.conclude(span, True)

    @contextmanager
    def _open(self) -> Iterator[Span]:
        with self.span() as span:
            try:
                yield span
            except BaseException:
                self.conclude(span, False)
                raise


def agrees(answer: Any, name: str) -> bool:
    """A refusal in an object or a dictionary must not count for its truth value."""
    value = answer.get(name, answer) if isinstance(answer, dict) else getattr(answer, name, answer)
    if value not in (True, False, None):
        raise UsageError(
            f"the transport answered {answer!r:.40}",
            f"return True, False, None for no answer, or an object with `{name}`",
        )
    return bool(value)


def checked_number(given: Any, name: str) -> int:
    """A term, an index or a proposal number. Raises UsageError."""
    try:
        return whole(given, name)
    except ValueError as error:
        raise UsageError(str(error)) from None

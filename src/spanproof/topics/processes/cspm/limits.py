"""What one evaluation may cost, and the errors that end one."""

from __future__ import annotations

import sys
import threading
from collections.abc import Callable
from typing import Final, TypeVar

from spanproof.errors import LimitError, TraceError
from spanproof.topics.processes.cspm.tokens import Token
from spanproof.topics.processes.lts.sources import ModelError

T = TypeVar("T")

INTEGER_MAX: Final = 2**63 - 1
ELEMENTS_MAX: Final = 2_000_000  # of a set or a sequence that is held whole
STEPS_MAX: Final = 5_000_000  # calls, and elements drawn by generators and inputs
_ATTEMPT_STEPS: Final = 1000
FRAMES_MAX: Final = 600_000  # of Python's; a call in CSPm takes three to five
_STACK_BYTES: Final = 1 << 30  # address space, touched only as far as it is used
_DEEP: Final = threading.Lock()  # the recursion limit belongs to the whole interpreter


class EvaluationError(TraceError):
    """An operation on values failed. The nearest expression around it gives it a place."""

    def __init__(self, found: str, hint: str) -> None:
        super().__init__(found, hint=hint)

    def at(self, token: Token) -> ModelError:
        return token.error(self.found, self.hint)


class UnlistableError(EvaluationError):
    """A set or a sequence is infinite, or too large to hold."""


class CycleError(Exception):
    """A value was asked for while it was being evaluated; `names` grows as the stack unwinds."""

    def __init__(self, start: object) -> None:
        super().__init__()
        self.start: object | None = start
        self.names: list[Token] = []

    def passes(self, value: object, name: Token | None) -> None:
        if self.start is not None and name:
            self.names.append(name)
        if value is self.start:
            self.start = None

    def at(self, token: Token) -> ModelError:
        hint = "guard the recursion with an event (P = a -> P) or an element (s = <1> ^ s)"
        if not self.names:
            return token.error("this value depends on itself", hint)
        first, *others = reversed(self.names)
        cycle = [
            first.text,
            *(name.text for name in others[:20]),
            *["…"] * (len(others) > 20),
            first.text,
        ]
        return first.error(f"{first.text} depends on itself: {' → '.join(cycle)}", hint)


def check_size(n_elements: int, what: str) -> None:
    if n_elements > ELEMENTS_MAX:
        raise UnlistableError(
            f"{what} has more than {ELEMENTS_MAX:,} elements", "use a smaller, finite range"
        )


class Meter:
    """Runs evaluations one at a time, each with all the steps and all the stack."""

    __slots__ = ("_steps",)

    def __init__(self) -> None:
        self._steps = STEPS_MAX

    def step(self) -> None:
        self._steps -= 1
        if self._steps < 0:
            raise LimitError(f"evaluation takes more than {STEPS_MAX:,} steps")

    def attempt(self, work: Callable[..., T], *arguments: object) -> T | None:
        """The result of work that may not be needed; None if it fails or takes many steps."""
        steps = self._steps
        self._steps = allowed = min(steps, _ATTEMPT_STEPS)
        try:
            return work(*arguments)
        except (ModelError, EvaluationError, CycleError, LimitError, RecursionError):
            return None
        finally:
            self._steps += steps - allowed

    def run(self, at: Token, work: Callable[..., T], *arguments: object) -> T:
        """The result of work that may be begun twice. Raises ModelError, and no other error."""
        self._steps = STEPS_MAX
        hint = "check that each recursion has a base case and that each search terminates"
        try:
            try:
                return work(*arguments)
            except RecursionError:
                pass
            return self._on_deep_stack(lambda: work(*arguments))
        except (EvaluationError, CycleError) as error:
            raise error.at(at) from None
        except RecursionError:
            raise at.error("the recursion or the nesting is too deep", hint) from None
        except LimitError as error:
            raise at.error(error.found, hint) from None

    def _on_deep_stack(self, work: Callable[[], T]) -> T:
        """Only a new thread can be given a larger stack."""
        from concurrent.futures import Future

        outcome: Future[T] = Future()

        def deeply() -> None:
            with _DEEP:
                usual = sys.getrecursionlimit()
                sys.setrecursionlimit(FRAMES_MAX)
                try:
                    outcome.set_result(work())
                except Exception as error:  # noqa: BLE001  raised again in the caller's thread
                    outcome.set_exception(error.with_traceback(None))
                sys.setrecursionlimit(usual)

        thread = threading.Thread(target=deeply, daemon=True)
        usual = threading.stack_size(_STACK_BYTES)
        try:
            thread.start()
            thread.join()
        except RuntimeError:  # the system has no such stack to give
            raise RecursionError from None
        except KeyboardInterrupt:
            self._steps = 0  # which ends the thread
            raise
        finally:
            threading.stack_size(usual)
        return outcome.result()

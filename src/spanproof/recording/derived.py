"""What several steps of an analysis need of a part, computed once for as long as it is loaded."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Generic, TypeVar
from weakref import WeakKeyDictionary

if TYPE_CHECKING:
    from spanproof.recording.recording import Recording

T = TypeVar("T")


class Derived(Generic[T]):
    """`compute(*arguments, part)`, kept until the part or the analysis is dropped.

    It is pickled without its values. A value must not refer to its recording.
    """

    def __init__(self, compute: Callable[..., T], *arguments: Any) -> None:
        self._compute, self._arguments = compute, arguments
        self._values: WeakKeyDictionary[Recording, T] = WeakKeyDictionary()

    def __call__(self, part: Recording) -> T:
        if part not in self._values:
            self._values[part] = self._compute(*self._arguments, part)
        return self._values[part]

    def __reduce__(self) -> tuple[Any, ...]:
        return Derived, (self._compute, *self._arguments)
